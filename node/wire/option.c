// SPDX-License-Identifier: Apache-2.0
#include "node/wire/option.h"

#include "base/err.h"
#include "base/pack.h"
#include "base/text.h"
#include "node/wire/shape.h"
#include "node/wire/value.h"

struct option {
    struct field field;
    uint32_t methods; // bit per enum method
    uint32_t set;     // BUCKET_SET_*: written when request.set has it, and notes there that it came
};

#define M(method)   (1u << METHOD_##method)
#define STORES      (M(PUT) | M(DELETE))
#define LOCAL_LISTS (M(REPLICAS) | M(HELD) | M(KEYS))

#define IF_RELAYED(id, name, title, args, params, result, scope, rights, flags)                    \
    | (M_RELAYED & (flags) ? M(id) : 0)
#define IF_INSTANT(id, name, title, args, params, result, scope, rights, flags)                    \
    | (M_INSTANT & (flags) ? M(id) : 0)
enum { RELAYED = 0 METHOD_MAP(IF_RELAYED), INSTANT = 0 METHOD_MAP(IF_INSTANT) };

// These methods take a timeout only for the relay. A plan also uses it for its commit.
enum { RELAY_TIMED = RELAYED & ~M(PLAN) };

// With the greatest value of a number.
#define OPTION(name, type, member, max, methods)                                                   \
    {                                                                                              \
        FIELD_ROW(name, type, request, member, max, 0, NULL), methods, 0                           \
    }
#define PROPERTY(name, type, max, words, set)                                                      \
    {                                                                                              \
        FIELD_ROW(#name, type, request, bucket_set.properties.name, max, 0, words), M(BUCKET_SET), \
            BUCKET_SET_##set                                                                       \
    }

static const char *const blind_names[] = {"default", "siblings", "overwrite", NULL};

// A row may name only the head of the request, or the union member that all its methods select.
static const struct option options[] = {
    OPTION("r", LEVEL, r, 0, M(GET) | M(EXPIRE) | M(GROUP)),
    OPTION("w", LEVEL, w, 0, STORES | M(EXPIRE) | M(ADD)),
    OPTION("pr", LEVEL, pr, 0, M(GET) | M(GROUP)),
    OPTION("pw", LEVEL, pw, 0, STORES | M(EXPIRE) | M(ADD)),
    OPTION("strict", BOOL, strict, 0, M(GET) | STORES | M(EXPIRE) | M(ADD) | M(GROUP)),
    OPTION("context", TOKEN, write.token, 0, STORES),
    {FIELD_WORDS("blind", ENUM, request, write.blind, blind_names), STORES, 0},
    {FIELD_WORDS("if", ENUM, request, write.condition, condition_names), STORES, 0},
    OPTION("latest", BOOL, latest, 0, M(GET)),
    OPTION("ttl_ms", U64, write.ttl_ms, TTL_MS_MAX, M(PUT)),
    {FIELD_ROW("expires_ms", U64, request, write.expires_ms, 2 * TTL_MS_MAX, 0, NULL),
     M(PUT) | M(EXPIRE), PUT_SET_EXPIRES},
    {FIELD_ROW("ttl_ms", U64, request, write.ttl_ms, TTL_MS_MAX, 0, NULL), M(EXPIRE),
     EXPIRE_SET_TTL},
    OPTION("timeout_ms", U32, timeout_ms, TIMEOUT_MS_MAX, ~(INSTANT | RELAY_TIMED | M(LOGIN))),
    OPTION("node", ID, about, 0, RELAYED),
    OPTION("timeout_ms", U32, timeout_ms, TIMEOUT_MS_MAX, RELAY_TIMED),
    OPTION("explain", BOOL, explain, 0, M(GET) | STORES | M(EXPIRE) | M(ADD)),
    {FIELD_WORDS("owners", ENUM, request, owners, owners_rule_names),
     M(GET) | STORES | M(EXPIRE) | M(ADD) | M(GROUP), 0},
    OPTION("amount", I64, write.amount, 0, M(ADD)),
    OPTION("bucket", BIN, bucket, 0, M(SCAN)),
    OPTION("after", BIN, list.after, 0, M(SCAN) | M(HELD) | M(KEYS) | M(GROUP)),
    OPTION("items", U32, list.items_max, SCAN_ITEMS_MAX, M(SCAN) | LOCAL_LISTS | M(GROUP)),
    OPTION("count", BOOL, list.counts, 0, M(GROUP)),
    OPTION("distinct", BOOL, list.distinct, 0, M(GROUP)),
    OPTION("ordered", BOOL, list.ordered, 0, M(GROUP)),
    OPTION("from", BIN, list.from, 0, M(GROUP)),
    OPTION("to", BIN, list.to, 0, M(GROUP)),
    OPTION("reverse", BOOL, list.reverse, 0, M(GROUP)),
    OPTION("prefix", BIN, list.prefix, 0, M(KEYS) | M(SIZES)),
    OPTION("prefix", BIN, feed.prefix, 0, M(CHANGES)),
    OPTION("behind", BIN, list.behind, 0, M(KEYS) | M(SIZES)),
    OPTION("start", BOOL, list.recount, 0, M(SIZES)),
    OPTION("start", BOOL, compact.start, 0, M(COMPACT)),
    OPTION("cursor", BIN, feed.cursor, 0, M(CHANGES)),
    {FIELD_WORDS("from", ENUM, request, feed.start, feed_start_names), M(CHANGES), 0},
    OPTION("resync", BOOL, feed.resync, 0, M(CHANGES)),
    OPTION("raw", BOOL, feed.raw, 0, M(CHANGES)),
    OPTION("whole", BOOL, feed.whole, 0, M(CHANGES)),
    OPTION("limit", U32, feed.limit, SCAN_ITEMS_MAX, M(CHANGES)),
    OPTION("wait_ms", U32, feed.wait_ms, FEED_WAIT_MS_MAX, M(CHANGES)),
    OPTION("mark_ms", U32, feed.mark_ms, FEED_MARK_MS_MAX, M(CHANGES)),
    OPTION("part", U32, feed.part, SHARDS_MAX - 1, M(CHANGES)),
    OPTION("parts", U32, feed.parts, SHARDS_MAX, M(CHANGES)),
    {FIELD_WORDS("do", ENUM, request, plan.action, plan_action_names), M(PLAN), 0},
    OPTION("steps", BIN, plan.steps, 0, M(PLAN)),
    {FIELD_WORDS("do", ENUM, request, access.action, access_action_names), M(ACCESS), 0},
    OPTION("user", BIN, access.user, 0, M(ACCESS)),
    OPTION("secret", BIN, access.secret, 0, M(ACCESS)),
    OPTION("id", BIN, access.key_id, 0, M(ACCESS)),
    OPTION("bucket", BIN, bucket, 0, M(ACCESS)),
    OPTION("prefix", BIN, access.prefix, 0, M(ACCESS)),
    OPTION("rights", U32, access.rights, ACCESS_ALL, M(ACCESS)),
    PROPERTY(conflict, ENUM, 0, conflict_names, CONFLICT),
    PROPERTY(r, LEVEL, 0, NULL, R),
    PROPERTY(w, LEVEL, 0, NULL, W),
    PROPERTY(pr, LEVEL, 0, NULL, PR),
    PROPERTY(pw, LEVEL, 0, NULL, PW),
    PROPERTY(ttl_ms, U64, TTL_MS_MAX, NULL, TTL),
    PROPERTY(strict, BOOL, 0, NULL, STRICT),
    {FIELD_ROW("max_rate", U64, request, bucket_set.properties.quota.max_rate, QUOTA_MAX, 0, NULL),
     M(BUCKET_SET), BUCKET_SET_MAX_RATE},
    {FIELD_ROW("max_bytes", U64, request, bucket_set.properties.quota.max_bytes, QUOTA_MAX, 0,
               NULL),
     M(BUCKET_SET), BUCKET_SET_MAX_BYTES},
    OPTION("reset", BOOL, bucket_set.reset, 0, M(BUCKET_SET)),
    OPTION("reset", BOOL, slow.reset, 0, M(SLOW)),
    OPTION("nodes", U32, init.nodes, MEMBERS_MAX, M(CLUSTER_INIT)),
    OPTION("shards", U32, init.shards, SHARDS_MAX, M(CLUSTER_INIT)),
    OPTION("shards", U32, list.shards, SHARDS_MAX, M(REPLICAS) | M(HELD)),
    OPTION("regions", BIN, init.regions, 0, M(CLUSTER_INIT)),
    OPTION("replicas", U32, init.replicas, REPLICAS_MAX, M(CLUSTER_INIT)),
    OPTION("partners", U32, init.partners, PARTNERS_MAX, M(CLUSTER_INIT)),
};

enum { OPTIONS_COUNT = sizeof options / sizeof options[0] };

static bool option_suits(const struct option *option, enum method method)
{
    return option->methods >> method & 1;
}

// ---- writing ------------------------------------------------------------------------------------

static bool is_written(const struct option *option, const struct request *request,
                       const struct request *defaults)
{
    const struct field *field = &option->field;
    const char *at = (const char *)request + field->place;
    bool is_wide = field->type == FIELD_U64 || field->type == FIELD_I64 || field->type == FIELD_ID;
    size_t size = field->type == FIELD_BOOL ? 1 : is_wide ? 8 : 4;

    if (!option_suits(option, request->method))
        return false;
    if ((option->methods == RELAYED || option->methods == RELAY_TIMED) && !request->about)
        return false; // a direct request needs neither option
    if (option->set)
        return request->set & option->set;
    if (field->type == FIELD_TOKEN)
        return request->write.has_token;
    if (field->type == FIELD_BIN)
        return ((const struct slice *)(const void *)at)->size != 0;
    return memcmp(at, (const char *)defaults + field->place, size) != 0;
}

bool options_write(const struct request *request, struct buffer *out)
{
    const struct option *written[OPTIONS_COUNT];
    struct request defaults;
    uint32_t count = 0;

    request_init(&defaults, request->method);
    for (unsigned i = 0; i < OPTIONS_COUNT; i++) {
        if (is_written(&options[i], request, &defaults))
            written[count++] = &options[i];
    }
    if (count == 0)
        return false;
    pack_map(out, count);
    for (uint32_t i = 0; i < count; i++) {
        write_name(out, written[i]->field.name);
        if (written[i]->field.type == FIELD_TOKEN)
            write_bin(out, request->write.token); // an empty one is none that was left out
        else
            field_write(&written[i]->field, request, out);
    }
    return true;
}

// ---- reading ------------------------------------------------------------------------------------

// Binary, or the text by which tokens are shown.
static int read_token(const msgpack_object *value, struct wire_decoder *decoder,
                      struct request *request)
{
    struct slice token;

    if (pack_take_raw(value, &token))
        return ERR_TOKEN;
    if (value->type == MSGPACK_OBJECT_STR) {
        decoder->scratch.size = 0;
        if (text_read_base64(token, &decoder->scratch))
            return ERR_TOKEN;
        token = arena_copy(&decoder->arena, buffer_slice(&decoder->scratch));
    }
    request->write.token = token;
    request->write.has_token = true;
    return 0;
}

// What would have been right, as the end of a sentence.
static const char *wanted(const struct field *field, struct arena *arena)
{
    switch (field->type) {
    case FIELD_LEVEL:
        return arena_text(arena, "0..%d, one, quorum, all, local, each or default", REPLICAS_MAX);
    case FIELD_BOOL:
        return "true or false";
    case FIELD_I64:
        return "a signed 64-bit integer";
    case FIELD_ID:
        return "a member's id: 16 hex digits";
    case FIELD_BIN:
        return "bytes from an earlier reply, or a string";
    case FIELD_TOKEN:
        return "the causal context of an earlier reply: binary, or a base64url string";
    case FIELD_ENUM:
        return field->more == blind_names         ? "siblings or overwrite"
               : field->more == condition_names   ? "absent, present, unchanged or any"
               : field->more == owners_rule_names ? "any, first, next or check"
               : field->more == feed_start_names  ? "now or snapshot"
               : field->more == plan_action_names ? "show, add, commit or abort"
               : field->more == access_action_names
                   ? "show, on, off, add, password, remove, grant, revoke, key, remove-key, seal, "
                     "seal-only, unseal or export"
                   : "siblings or lww";
    default:
        return arena_text(arena, "a whole number 0..%llu", (unsigned long long)field->max);
    }
}

static struct slice explain_unknown(struct slice name, enum method method, struct arena *arena)
{
    struct buffer text = {0};
    struct slice kept;
    const char *between = "; it has ";

    buffer_add_format(&text, "%s: no option ", method_name(method));
    text_add_shown(&text, name);
    for (unsigned i = 0; i < OPTIONS_COUNT; i++) {
        if (!option_suits(&options[i], method))
            continue;
        buffer_add_format(&text, "%s%s", between, options[i].field.name);
        between = ", ";
    }
    kept = arena_copy(arena, buffer_slice(&text));
    buffer_done(&text);
    return kept;
}

static const struct option *option_find(struct slice name, enum method method)
{
    for (unsigned i = 0; i < OPTIONS_COUNT; i++) {
        if (option_suits(&options[i], method) && slice_is(name, options[i].field.name))
            return &options[i];
    }
    return NULL;
}

static int read_pair(const msgpack_object_kv *pair, struct wire_decoder *decoder,
                     struct request *request, struct slice *out_text)
{
    const char *method = method_name(request->method);
    const struct option *option;
    struct slice name;
    int err;

    if (pack_take_raw(&pair->key, &name)) {
        *out_text = slice_of_text(
            arena_text(&decoder->arena, "%s: the name of an option must be a string", method));
        return ERR_INVALID;
    }
    option = option_find(name, request->method);
    if (!option) {
        *out_text = explain_unknown(name, request->method, &decoder->arena);
        return ERR_INVALID;
    }
    if (pair->val.type == MSGPACK_OBJECT_NIL)
        return 0;
    err = option->field.type == FIELD_TOKEN
              ? read_token(&pair->val, decoder, request)
              : field_read(&option->field, &pair->val, &decoder->arena, request);
    if (err)
        *out_text =
            slice_of_text(arena_text(&decoder->arena, "%s: %s must be %s", method,
                                     option->field.name, wanted(&option->field, &decoder->arena)));
    else
        request->set |= option->set;
    return err;
}

int options_read(const msgpack_object *map, struct wire_decoder *decoder, struct request *request,
                 struct slice *out_text)
{
    if (map->type == MSGPACK_OBJECT_NIL)
        return 0;
    if (map->type != MSGPACK_OBJECT_MAP) {
        *out_text = slice_of_text(arena_text(&decoder->arena, "%s: the options must be a map",
                                             method_name(request->method)));
        return ERR_INVALID;
    }
    for (uint32_t i = 0; i < map->via.map.size; i++) {
        int err = read_pair(&map->via.map.ptr[i], decoder, request, out_text);

        if (err)
            return err;
    }
    return 0;
}
