// SPDX-License-Identifier: Apache-2.0
// Lists the keys of a bucket. Each member tells those that it holds itself, and what they tell is
// put together (listed.h):
//
//     topology ─▶ members that are well ─▶ the others, when some shard lacks an owner's word
//                                          │
//       reads of the keys about which owners differ ◀─ in order, as far as all have told
//
// A member tells a page in order or, where it has to look for them, goes through all of its keys in
// many answers. Its word counts for the topology that it was asked by: when owners change meanwhile
// all are asked anew.
#include "client/lib/keys.h"
#include "base/check.h"
#include "base/err.h"
#include "client/lib/api.h"
#include "client/lib/loop.h"
#include "client/lib/machine/operation.h"
#include "node/data/advice.h"
#include "node/data/listed.h"

#include <stdlib.h>

enum { PAGE = SCAN_ITEMS_MAX, PAUSE_MS = 100, DOUBTS = 64 };

struct keys;

// A member, and how far it is.
struct source {
    struct keys *keys;
    struct teller *teller;
    uint64_t member; // its id; 0: it was removed as dead, and is not asked
    bool is_well;    // by what is known before it is asked
    bool asked;
    bool stale;                  // it follows another topology
    struct operation *operation; // in flight, or NULL
    struct result_box box;
};

struct keys {
    struct alarm grace; // first; ends the wait for the members that are not needed
    struct quorate_client *client;
    const struct quorate_keys_options *options;
    struct request request;
    uint32_t items_max;
    int r;           // level
    uint32_t wanted; // the same as a number
    struct topology *topology;
    struct source *sources; // by member
    struct teller *tellers;
    size_t waiting;
    struct result_box *out;
};

// ---- a member tells -----------------------------------------------------------------------------

static void source_ask(struct source *source, struct slice after);

static void source_told(void *data, const struct quorate_result *result)
{
    struct source *source = data;
    const struct reply *reply = &source->box.keys;

    source->keys->waiting -= 1;
    source->operation = NULL;
    source->stale = !result->err && reply->keys.epoch != source->keys->topology->epoch;
    if (result->err || source->stale)
        teller_done(source->teller);
    else if (!teller_take(source->teller, source->keys->topology, reply))
        source_ask(source, reply->after);
}

static void source_ask(struct source *source, struct slice after)
{
    struct request request = source->keys->request;

    request.about = source->member;
    request.list.after = after;
    if (after.size > 0)
        request.list.items_max = PAGE;
    source->asked = true;
    source->keys->waiting += 1;
    loop_stamp(source->keys->client);
    source->operation =
        operation_create(source->keys->client, &request, quorate_done(source_told, source));
    source->operation->box = &source->box;
    operation_start(source->operation, NULL);
}

static void keys_wait(struct keys *keys, size_t waiting_max)
{
    while (keys->waiting > waiting_max)
        (void)uv_run(&loop_of(keys->client)->own_loop, UV_RUN_ONCE);
}

static void grace_ended(struct alarm *alarm)
{
    struct keys *keys = (struct keys *)alarm;

    for (uint32_t i = 0; i < keys->topology->member_count; i++) {
        if (keys->sources[i].operation)
            operation_refuse(keys->sources[i].operation, ERR_TIMEOUT, "the member is late");
    }
}

static void sources_ask(struct keys *keys, bool well)
{
    for (uint32_t i = 0; i < keys->topology->member_count; i++) {
        struct source *source = &keys->sources[i];

        if (source->asked || source->is_well != well || !source->member)
            continue;
        keys_wait(keys, keys->client->options.in_flight_max - 1);
        source_ask(source, (struct slice){0});
    }
    while (keys->waiting && tellers_short(keys->topology, keys->tellers, keys->wanted))
        keys_wait(keys, keys->waiting - 1);
    keys->grace.ring = grace_ended;
    alarm_set(&loop_of(keys->client)->turn, &keys->grace, turn_now_ms() + LISTED_GRACE_MS);
    keys_wait(keys, 0);
    alarm_clear(&loop_of(keys->client)->turn, &keys->grace);
}

// ---- all of them --------------------------------------------------------------------------------

static void sources_new(struct keys *keys)
{
    const struct quorate_client *client = keys->client;
    uint32_t count = client->topology->member_count;

    keys->topology = topology_clone(client->topology);
    keys->sources = memory_new(count * sizeof *keys->sources);
    keys->tellers = memory_new(count * sizeof *keys->tellers);
    for (uint32_t i = 0; i < count; i++) {
        struct source *source = &keys->sources[i];
        const struct site *site = client->view_sites[i];

        source->keys = keys;
        source->teller = &keys->tellers[i];
        source->teller->names.most = keys->items_max;
        result_box_reset(&source->box);
        if (keys->topology->members[i].role == ROLE_DEAD)
            continue;
        source->member = keys->topology->members[i].id;
        source->is_well = client->views[i].state == MEMBER_ALIVE && (!site || !site->failures);
    }
}

static void sources_free(struct keys *keys)
{
    for (uint32_t i = 0; keys->topology && i < keys->topology->member_count; i++) {
        teller_done(&keys->tellers[i]);
        result_box_done(&keys->sources[i].box);
    }
    free(keys->sources);
    free(keys->tellers);
    topology_free(keys->topology);
    keys->sources = NULL;
    keys->tellers = NULL;
    keys->topology = NULL;
}

static void keys_fail(struct keys *keys, int err, const char *message)
{
    keys->out->result.err = err;
    keys->out->result.message = result_text(keys->out, slice_of_text(message));
}

// Learns the topology, unless it is known and `anew` is false.
static int topology_know(struct keys *keys, bool anew)
{
    struct quorate_result *result;
    int err;

    if (keys->client->topology && !anew)
        return 0;
    err = quorate_topology(keys->client, &result);
    if (err)
        keys_fail(keys, err, result->message);
    else if (!keys->client->topology)
        keys_fail(keys, err = ERR_NO_CLUSTER, "keys: the nodes belong to no cluster yet");
    quorate_result_free(result);
    return err;
}

// Names the members that have not told.
static void short_say(struct keys *keys)
{
    const struct topology *topology = keys->topology;
    uint32_t shards = tellers_short(topology, keys->tellers, keys->wanted);
    const char *before = " (";
    struct buffer text = {0};

    buffer_add_format(&text, "keys: too few owners answered for %u of %u shards", shards,
                      topology->shards);
    for (uint32_t i = 0; i < topology->member_count; i++) {
        const struct source *source = &keys->sources[i];
        int err = source->member ? source->box.result.err : ERR_CONNECT;

        if (source->teller->told && !source->teller->lacks)
            continue;
        buffer_add_format(&text, "%s%s %s", before, topology->members[i].name,
                          source->stale          ? "has a different topology"
                          : source->teller->told ? "has no complete replica"
                                                 : err_text(err));
        before = ", ";
    }
    buffer_add_format(&text, "%s: try again when they are back%s", before[0] == ',' ? ")" : "",
                      keys->wanted > 1 ? ADVICE_LISTING : "");
    buffer_add_u8(&text, 0);
    keys_fail(keys, ERR_UNAVAILABLE, (const char *)text.data);
    buffer_done(&text);
}

// 0, or what a member says is wrong with the request itself.
static int refusal_find(struct keys *keys)
{
    for (uint32_t i = 0; i < keys->topology->member_count; i++) {
        const struct quorate_result *result = &keys->sources[i].box.result;

        if (result->err == ERR_INVALID || result->err == ERR_DENIED ||
            result->err == ERR_WRONG_CLUSTER) {
            keys_fail(keys, result->err, result->message);
            return result->err;
        }
    }
    return 0;
}

// One round. 0, ERR_AGAIN: too few have told; or a failure that it has told.
static int keys_round(struct keys *keys)
{
    int wanted;

    sources_new(keys);
    wanted = level_resolve(keys->r, keys->topology->replicas);
    if (wanted < 1) {
        keys_fail(keys, ERR_INVALID, "keys: r must be between 1 and the replication factor");
        return ERR_INVALID;
    }
    keys->wanted = (uint32_t)wanted;
    keys->request.list.items_max = teller_share(keys->topology, keys->items_max);
    sources_ask(keys, true);
    if (tellers_short(keys->topology, keys->tellers, keys->wanted) == 0)
        return 0;
    sources_ask(keys, false);
    if (refusal_find(keys))
        return keys->out->result.err;
    return tellers_short(keys->topology, keys->tellers, keys->wanted) > 0 ? ERR_AGAIN : 0;
}

// Asks until enough owners of each shard have told. For a while: a node that has gone is found out,
// and owners that change are followed, within moments.
static int keys_gather(struct keys *keys, uint32_t patience_ms)
{
    uint64_t end_ms = turn_now_ms() + patience_ms;
    int err = topology_know(keys, false);

    if (!err)
        err = keys_round(keys);
    while (err == ERR_AGAIN && turn_now_ms() < end_ms && !keys->client->options.no_retry) {
        sources_free(keys);
        uv_sleep(PAUSE_MS);
        err = topology_know(keys, true);
        if (!err)
            err = keys_round(keys);
    }
    if (err == ERR_AGAIN)
        short_say(keys);
    return keys->out->result.err;
}

// ---- the page -----------------------------------------------------------------------------------

struct found {
    struct quorate_key key;
    bool doubted; // owners differ about it
    bool gone;
};

struct doubts {
    struct quorate_get_options options;
    struct quorate_key keys[DOUBTS];
};

static struct ask doubt_make(const void *data, size_t index)
{
    const struct doubts *doubts = data;
    struct ask ask = ask_get(doubts->keys[index], &doubts->options);

    ask.is_record = true;
    return ask;
}

// Reads some of the keys about which owners differ; *at: how far it came.
static int doubts_read(struct keys *keys, struct found *found, size_t count, size_t *at)
{
    struct doubts some = {
        .options = {.r = keys->options->r, .pr = 1, .timeout_ms = keys->options->timeout_ms}};
    struct quorate_result *results[DOUBTS];
    struct found *asked[DOUBTS];
    size_t doubts = 0;

    for (; *at < count && doubts < DOUBTS; ++*at) {
        if (!found[*at].doubted)
            continue;
        asked[doubts] = &found[*at];
        some.keys[doubts++] = found[*at].key;
    }
    (void)ask_wait_all(keys->client, (struct ask_series){doubt_make, &some, doubts}, results);
    for (size_t i = 0; i < doubts; i++) {
        asked[i]->gone = !results[i]->found;
        if (results[i]->err && !keys->out->result.err)
            keys_fail(keys, results[i]->err, results[i]->message);
        quorate_result_free(results[i]);
    }
    return keys->out->result.err;
}

static void page_fill(struct keys *keys, const struct found *found, size_t count, bool more)
{
    struct quorate_key *listed = arena_alloc(&keys->out->arena, count * sizeof *listed);
    struct quorate_listing *listing = arena_new(&keys->out->arena, sizeof *listing);

    for (size_t i = 0; i < count; i++) {
        if (!found[i].gone)
            listed[listing->key_count++] = found[i].key;
    }
    listing->keys = listed;
    listing->more = more;
    if (count > 0)
        listing->after = found[count - 1].key.key;
    keys->out->result.listing = listing;
}

// Puts together what all have told.
static void page_make(struct keys *keys)
{
    uint32_t members = keys->topology->member_count;
    struct arena *arena = &keys->out->arena;
    struct roll roll = {.topology = keys->topology,
                        .tellers = keys->tellers,
                        .bucket = keys->request.bucket,
                        .at = arena_new(arena, members * sizeof *roll.at)};
    struct quorate_bytes bucket = bytes_of_slice(arena_copy(arena, keys->request.bucket));
    size_t count = 0, at = 0, most = 0;
    bool is_readable = !bucket_class_of(keys->request.bucket)->is_reserved;
    struct roll_name name;
    struct found *found;

    for (uint32_t i = 0; i < members; i++)
        most += keys->tellers[i].names.count;
    found = memory_new((most + 1) * sizeof *found);
    while (count < keys->items_max && roll_next(&roll, &name))
        found[count++] =
            (struct found){.key = {bucket, bytes_of_slice(arena_copy(arena, name.key))},
                           .doubted = !name.agreed && is_readable};
    while (at < count && doubts_read(keys, found, count, &at) == 0)
        ;
    if (!keys->out->result.err)
        page_fill(keys, found, count, roll_more(&roll));
    free(found);
}

// ---- asking -------------------------------------------------------------------------------------

static const char *keys_refusal(const struct keys *keys)
{
    const struct request *request = &keys->request;

    if (!keys->client->blocking)
        return "blocking calls are not allowed on a client that is attached to an event loop";
    if (request->bucket.size > BUCKET_SIZE_MAX)
        return "keys: a bucket name has at most 255 bytes";
    if (request->list.prefix.size > KEY_SIZE_MAX || request->list.behind.size > KEY_SIZE_MAX)
        return "keys: prefix and after are limited to 2048 bytes, like keys";
    if (keys->r <= LEVEL_LOCAL)
        return "keys: r cannot be local or each; with all, the list includes every local write";
    return NULL;
}

int keys_list(struct quorate_client *client, struct quorate_bytes bucket,
              const struct quorate_keys_options *options, struct quorate_result **out)
{
    static const struct quorate_keys_options defaults;
    struct result_box *box = result_box_new();
    struct keys keys = {.client = client, .options = options ? options : &defaults, .out = box};
    uint64_t started_us = turn_now_us();
    const char *refusal;

    request_init(&keys.request, METHOD_KEYS);
    keys.request.bucket = bucket.size > 0 ? slice_of_bytes(bucket) : slice_of_text("default");
    keys.request.list.prefix = slice_of_bytes(keys.options->prefix);
    keys.request.list.behind = slice_of_bytes(keys.options->after);
    keys.request.timeout_ms = keys.options->timeout_ms;
    keys.items_max = keys.options->items_max ? keys.options->items_max : PAGE;
    keys.r = keys.options->r ? level_of_public(keys.options->r) : LEVEL_QUORUM;
    refusal = keys_refusal(&keys);
    if (refusal)
        keys_fail(&keys, ERR_INVALID, refusal);
    else if (keys_gather(&keys, keys.options->timeout_ms ? keys.options->timeout_ms
                                                         : client->options.timeout_ms) == 0)
        page_make(&keys);
    sources_free(&keys);
    box->result.elapsed_us = turn_now_us() - started_us;
    return result_hand_over(&box->result, out);
}

int quorate_keys(struct quorate_client *client, struct quorate_bytes bucket,
                 const struct quorate_keys_options *options, struct quorate_result **out)
{
    static const struct quorate_keys_options defaults;

    if (slice_is(slice_of_bytes(bucket), BUCKET_PROPERTIES))
        return result_answer(ERR_INVALID, "keys: bucket names that begin with '$' are reserved",
                             out);
    if (!bucket_is_redis(slice_of_bytes(bucket)))
        return keys_list(client, bucket, options, out);
    return keys_list_typed(client, bucket, options ? options : &defaults, out);
}
