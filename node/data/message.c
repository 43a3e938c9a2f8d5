// SPDX-License-Identifier: Apache-2.0
#include "node/data/message.h"

#include "base/check.h"
#include "base/err.h"

#include <assert.h>

// The second has a strict bucket: what is not strict is written as builds without strict buckets
// wrote it, so that each set of properties has one layout.
enum { PROPERTIES_VERSION = 1, PROPERTIES_STRICT = 2 };
enum { SHARDS_DEFAULT = 256, REPLICAS_DEFAULT = 3 };

enum { ACCESS_ANY = 0 };

const struct method_row method_rows[METHOD_COUNT] = {
#define X(id, name, title, args, params, result, scope, rights, flags)                             \
    {name, title, ARGS_##args, PARAMS_##params, RESULT_##result, {SCOPE_##scope, ACCESS_##rights}, \
     flags},
    METHOD_MAP(X)
#undef X
};

const struct message_row message_rows[MESSAGE_KIND_COUNT] = {
#define X(id, name, body, is_answer)                                                               \
    {{(const uint8_t *)(name), sizeof(name) - 1}, BODY_##body, is_answer},
    MESSAGE_MAP(X)
#undef X
};

const char *const member_state_names[] = {"unknown", "alive", "suspect", "dead", "left", NULL};
const char *const plan_action_names[] = {"show", "add", "commit", "abort", NULL};
const char *const access_action_names[] = {"show",   "on",        "off",    "add",    "password",
                                           "remove", "grant",     "revoke", "key",    "remove-key",
                                           "seal",   "seal-only", "unseal", "export", NULL};
const char *const owners_rule_names[] = {"any", "first", "check", "next", NULL};
const char *const conflict_names[] = {"siblings", "lww", NULL};
const char *const condition_names[] = {"none", "absent", "present", "unchanged", "any", NULL};
const char *const properties_source_names[] = {"unknown", "bucket", "cluster", NULL};

#define ENDS(type, member) (offsetof(type, member) + sizeof((type *)NULL)->member == sizeof(type))
static_assert(ENDS(struct request, list) && ENDS(struct reply, kv) && ENDS(struct message, replica),
              "the first member of each union is its largest");

const char *method_name(enum method method)
{
    check(method < METHOD_COUNT);
    return method_rows[method].name;
}

const char *method_title(enum method method)
{
    check(method < METHOD_COUNT);
    return method_rows[method].title ? method_rows[method].title : method_rows[method].name;
}

const char *message_name(enum message_kind kind)
{
    check(kind < MESSAGE_KIND_COUNT);
    return (const char *)message_rows[kind].name.data;
}

const char *member_state_name(enum member_state state)
{
    check(state <= MEMBER_LEFT);
    return member_state_names[state];
}

int level_resolve(int level, uint32_t replicas)
{
    uint32_t number = level < 0 ? 0 : (uint32_t)level;

    check(replicas <= REPLICAS_MAX);
    if (level == LEVEL_ONE)
        number = 1;
    else if (level == LEVEL_QUORUM || level == LEVEL_LOCAL || level == LEVEL_EACH)
        number = replicas / 2 + 1;
    else if (level == LEVEL_ALL)
        number = replicas;
    else if (level < 0)
        return -1;
    return number <= replicas ? (int)number : -1;
}

const char *level_name(int level)
{
    static const char *const names[] = {[-LEVEL_DEFAULT] = "default", [-LEVEL_ONE] = "one",
                                        [-LEVEL_QUORUM] = "quorum",   [-LEVEL_ALL] = "all",
                                        [-LEVEL_LOCAL] = "local",     [-LEVEL_EACH] = "each"};

    check(level <= LEVEL_DEFAULT && level >= LEVEL_LAST && level != LEVEL_UNUSED);
    return names[-level];
}

int level_read(struct slice text, int *out_level)
{
    for (int level = LEVEL_ONE; level >= LEVEL_LAST; level--) {
        if (level != LEVEL_UNUSED && slice_is(text, level_name(level))) {
            *out_level = level;
            return 0;
        }
    }
    if (text.size != 1 || text.data[0] < '0' || text.data[0] > '0' + REPLICAS_MAX)
        return ERR_INVALID;
    *out_level = text.data[0] - '0';
    return 0;
}
static_assert(REPLICAS_MAX < 10, "level_read takes one digit");

const struct bucket_properties bucket_properties_default = {
    .r = LEVEL_DEFAULT, .w = LEVEL_DEFAULT, .pr = LEVEL_DEFAULT, .pw = LEVEL_DEFAULT};

void bucket_properties_encode(const struct bucket_properties *properties, struct buffer *out)
{
    buffer_add_u8(out, properties->strict ? PROPERTIES_STRICT : PROPERTIES_VERSION);
    buffer_add_u8(out, (uint8_t)properties->conflict);
    buffer_add_u8(out, (uint8_t)properties->r);
    buffer_add_u8(out, (uint8_t)properties->w);
    buffer_add_u8(out, (uint8_t)properties->pr);
    buffer_add_u8(out, (uint8_t)properties->pw);
    buffer_add_varint(out, properties->ttl_ms);
    if (quota_is_set(&properties->quota)) {
        buffer_add_varint(out, properties->quota.max_rate);
        buffer_add_varint(out, properties->quota.max_bytes);
    }
}

static int stored_level(struct reader *reader)
{
    int level = (int8_t)reader_u8(reader);

    if (level < LEVEL_LAST || level == LEVEL_UNUSED || level > REPLICAS_MAX)
        reader->failed = true;
    return level;
}

int bucket_properties_decode(struct slice bytes, struct bucket_properties *out)
{
    struct reader reader = reader_of(bytes);
    struct bucket_properties properties = {0};
    uint8_t version = reader_u8(&reader);
    uint8_t conflict = reader_u8(&reader);

    properties.conflict = conflict == CONFLICT_LWW ? CONFLICT_LWW : CONFLICT_SIBLINGS;
    properties.r = stored_level(&reader);
    properties.w = stored_level(&reader);
    properties.pr = stored_level(&reader);
    properties.pw = stored_level(&reader);
    properties.ttl_ms = reader_varint(&reader);
    properties.strict = version == PROPERTIES_STRICT;
    if (reader_left(&reader)) {
        properties.quota.max_rate = reader_varint(&reader);
        properties.quota.max_bytes = reader_varint(&reader);
        reader.failed |= !quota_is_set(&properties.quota) ||
                         properties.quota.max_rate > QUOTA_MAX ||
                         properties.quota.max_bytes > QUOTA_MAX;
    }
    if ((version != PROPERTIES_VERSION && version != PROPERTIES_STRICT) ||
        conflict > CONFLICT_LWW || properties.ttl_ms > TTL_MS_MAX || !reader_finished(&reader))
        return ERR_PROTOCOL;
    *out = properties;
    return 0;
}

bool request_is_led(const struct request *request)
{
    return request_write(request)->condition != CONDITION_NONE || request->latest ||
           request->is_led;
}

void request_init(struct request *request, enum method method)
{
    *request = (struct request){.method = method,
                                .r = LEVEL_DEFAULT,
                                .w = LEVEL_DEFAULT,
                                .pr = LEVEL_DEFAULT,
                                .pw = LEVEL_DEFAULT};
    if (method == METHOD_ADD) {
        request->write.amount = 1;
    } else if (method == METHOD_BUCKET_SET) {
        request->bucket_set.properties = bucket_properties_default;
    } else if (method == METHOD_CLUSTER_INIT) {
        request->init.shards = SHARDS_DEFAULT;
        request->init.replicas = REPLICAS_DEFAULT;
    }
}

// The offsets of the slices in each member of the union. Each list ends with 0.
#define AT(member) offsetof(struct request, member)
static const uint16_t param_slices[PARAMS_COUNT][6] = {
    [PARAMS_WRITE] = {AT(write.value), AT(write.token), AT(write.others)},
    [PARAMS_LIST] = {AT(list.after), AT(list.prefix), AT(list.behind), AT(list.from), AT(list.to)},
    [PARAMS_FEED] = {AT(feed.cursor), AT(feed.prefix)},
    [PARAMS_PLAN] = {AT(plan.steps)},
    [PARAMS_INIT] = {AT(init.regions)},
    [PARAMS_ACCESS] = {AT(access.user), AT(access.prefix), AT(access.key_id), AT(access.secret)},
    [PARAMS_LOGIN] = {AT(login.user), AT(login.password)},
};

size_t request_bytes(const struct request *request)
{
    size_t size = request->bucket.size + request->key.size;

    for (const uint16_t *at = param_slices[method_rows[request->method].params]; *at; at++)
        size += ((const struct slice *)((const char *)request + *at))->size;
    return size;
}

static uint8_t *slice_move(struct slice *slice, uint8_t *to)
{
    if (slice->size)
        memcpy(to, slice->data, slice->size);
    slice->data = to;
    return to + slice->size;
}

struct request request_copy(const struct request *request, uint8_t *memory)
{
    struct request copy = *request;

    memory = slice_move(&copy.key, slice_move(&copy.bucket, memory));
    for (const uint16_t *at = param_slices[method_rows[copy.method].params]; *at; at++)
        memory = slice_move((struct slice *)((char *)&copy + *at), memory);
    return copy;
}

size_t reply_values_size(const struct reply *reply)
{
    size_t size = versions_size(reply_kv(reply)->versions, reply_kv(reply)->version_count);

    for (uint32_t i = 0; reply->method == METHOD_CHANGES && i < reply->feed.count; i++) {
        const struct feed_event *event = &reply->feed.events[i];

        size += event->key.size + versions_size(event->versions, event->version_count) +
                versions_size(event->later, event->later_count);
    }
    if (method_rows[reply->method].result != RESULT_SCAN)
        return size;
    for (uint32_t i = 0; i < reply->scan.item_count; i++)
        size += versions_size(reply->scan.items[i].versions, reply->scan.items[i].version_count);
    return size;
}
