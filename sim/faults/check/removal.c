// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/removal.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/ahead.h"
#include "node/data/group.h"
#include "node/data/planner/step.h"
#include "node/data/typed.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/faults/check/deferral.h"
#include "sim/faults/check/inspect.h"
#include "sim/faults/check/mirror.h"
#include "sim/faults/redis/client.h"
#include "sim/faults/redis/cluster.h"

#include <inttypes.h>
#include <stdlib.h>

enum { SECOND_US = 1000000, CALM_S = 15, PAGE_KEYS = 16, BASE = 100000, WRITES_MAX = 2048 };

// The keys are numbered: plain keys, then counters, then the strings that blocks delete.
enum { COUNTERS = 96, STRINGS = COUNTERS + 12, KEYS = STRINGS + 12 };

// A put or delete of a plain key. A put's value is its index.
struct write {
    uint32_t key, replaced_by;
    bool is_safe; // it must not be lost
    bool is_delete, may_be_replaced, is_there;
};

struct removal {
    struct redis_cluster cluster; // first, because it is the data of the world's calls
    struct redis_client redis;
    const struct trial *trial;
    struct verdict *verdict;
    struct sim *sim;
    struct rng rng;
    uint32_t gone, stay;   // a bit for each node
    uint32_t source, late; // `late` stays, and catches up from `source`, which is removed
    uint32_t pages_left;   // that may still cross the partition
    bool is_cut, returns;
    // The last reply.
    int err;
    int64_t number;
    uint64_t plan;
    uint32_t values[128], value_count;
    struct buffer token;
    // What the clients know.
    struct write writes[WRITES_MAX];
    uint32_t write_count;
    struct {
        int64_t least, most;
        bool may_be_deleted, is_deleted;
    } keys[KEYS];
    struct mirror mirror;
    struct buffer cursor;
    bool has_mark;
    struct arena arena;
};

#define complain(run, ...) verdict_add((run)->verdict, VERDICT_REMOVAL, __VA_ARGS__)

static uint32_t draw(struct removal *run, uint32_t count)
{
    return (uint32_t)rng_below(&run->rng, count);
}

static uint32_t draw_node(struct removal *run, uint32_t among)
{
    uint32_t node;

    do
        node = draw(run, sim_nodes(run->sim));
    while (!(among >> node & 1));
    return node;
}

static void pass(struct removal *run, uint64_t seconds)
{
    sim_run(run->sim, sim_now_us(run->sim) + seconds * SECOND_US);
}

static uint32_t write_of(const struct version *version)
{
    return (uint32_t)bytes_u64(version->value.data);
}

// ---- observers ----------------------------------------------------------------------------------

static void on_answer(struct redis_cluster *cluster, const struct reply *reply)
{
    struct removal *run = (struct removal *)cluster;
    const struct kv_result *kv = &reply->kv;
    struct typed_view view;

    run->err = reply->err;
    if (!reply->err && reply->method == METHOD_STATUS)
        run->number = (int64_t)reply->status->unfound_writes;
    if (!reply->err && reply->method == METHOD_PLAN)
        run->plan = steps_inline_id(reply->cluster.steps, reply->cluster.topology);
    if (!reply->err && reply->method == METHOD_CHANGES) {
        for (uint32_t i = 0; i < reply->feed.count; i++) {
            (void)mirror_apply(&run->mirror, &reply->feed.events[i]);
            run->has_mark |= reply->feed.events[i].kind == FEED_MARK;
        }
        run->cursor.size = 0;
        buffer_add_slice(&run->cursor, reply->after);
    }
    if (!reply->err && reply->method == METHOD_DELETE && reply->fallbacks >= kv->acks)
        run->number = 0; // a fallback node resets only the sums that it stores
    if (reply->err || reply->method != METHOD_GET)
        return;
    run->token.size = 0;
    buffer_add_slice(&run->token, kv->token);
    typed_view(kv->versions, kv->version_count, &view);
    run->number = view.number;
    run->value_count = kv->version_count;
    for (uint32_t i = 0; i < kv->version_count; i++)
        run->values[i] = kv->versions[i].value.size == 8 ? write_of(&kv->versions[i]) : 0;
}

static void on_redis(void *data, uint32_t at, const struct redis_reply *reply)
{
    struct removal *run = data;

    (void)at;
    run->err = reply->type <= TYPE_ERROR || memchr(reply->raw.data, '-', reply->raw.size);
    run->number = memmem(reply->raw.data, reply->raw.size, "old", 3) != NULL;
}

static void on_message(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    (void)to;
    deferral_message(((struct removal *)data)->sim, from, message);
}

static void on_applied(void *data, uint32_t node, const struct key *key, const struct delta *delta)
{
    struct removal *run = data;

    deferral_applied(run->sim, delta);
    adoption_check(run->sim, node, key, delta, run->verdict);
}

static bool on_drops(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    struct removal *run = data;
    bool is_page = message->kind == MESSAGE_SYNCED || message->kind == MESSAGE_FILLED;

    if (!run->is_cut || !(run->gone >> from & 1) || !(run->stay >> to & 1))
        return false;
    if (!is_page || message->err || !run->pages_left)
        return is_page || message->kind == MESSAGE_APPLY;
    run->pages_left -= 1;
    return false;
}

static void on_line(void *data, uint64_t now_us, int node, const char *text)
{
    const struct trial *trial = ((struct removal *)data)->trial;

    trial->line(trial->data, now_us, node, text);
}

static void on_configure(void *data, struct node_settings *settings)
{
    (void)data;
    settings->repair_page_items = PAGE_KEYS;
}

static bool on_mirror_removed(void *data, const struct mirror_key *key,
                              const struct version *version, bool in_resync)
{
    (void)data, (void)key, (void)version, (void)in_resync;
    return false;
}

static void on_mirror_wrong(void *data, const struct key *key, const char *why)
{
    (void)key;
    complain((struct removal *)data, "in the feed, %s", why);
}

// ---- clients ------------------------------------------------------------------------------------

static bool ask(struct removal *run, uint32_t among, const struct request *request)
{
    redis_cluster_ask(&run->cluster, draw_node(run, among), request);
    while (run->cluster.is_asking)
        (void)sim_step(run->sim, UINT64_MAX);
    return !run->err;
}

static struct request request_for(struct removal *run, enum method method, uint32_t key)
{
    struct slice name = slice_of_text(arena_text(&run->arena, "k%" PRIu32, key));
    struct buffer typed = {0};
    struct request request;

    request_init(&request, method);
    group_encode(name, slice_of_text(""), &typed);
    request.bucket = slice_of_text(key < COUNTERS ? "b" : "$redis.0");
    request.key = key < COUNTERS ? name : arena_copy(&run->arena, buffer_slice(&typed));
    request.timeout_ms = 300;
    buffer_done(&typed);
    return request;
}

// Reads the key on one side, and writes it with that context on the same side or the other.
static void key_update(struct removal *run, uint32_t key, uint32_t readers, uint32_t writers)
{
    struct request request = request_for(run, METHOD_GET, key);
    bool deletes = draw(run, key < STRINGS ? 8 : 2) == 0, is_acknowledged;
    bool is_safe = run->returns || !(writers & run->gone);
    bool is_alone = __builtin_popcount(readers) == 1;
    uint32_t index = run->write_count;
    uint8_t value[8];

    request.r = is_alone ? 1 : LEVEL_DEFAULT;
    if (!ask(run, readers, &request) || (key >= STRINGS && !deletes))
        return;
    request = request_for(run,
                          deletes          ? METHOD_DELETE
                          : key < COUNTERS ? METHOD_PUT
                                           : METHOD_ADD,
                          key);
    bytes_put_u64(value, index);
    request.w = is_alone || draw(run, 3) == 0 ? 1 : LEVEL_DEFAULT;
    request.write.value = slice_of(value, request.method == METHOD_PUT ? sizeof value : 0);
    request.write.amount = request.method == METHOD_ADD;
    request.write.has_token = request.method != METHOD_ADD;
    request.write.token = request.write.has_token ? buffer_slice(&run->token) : (struct slice){0};
    is_acknowledged = ask(run, writers, &request);
    run->keys[key].may_be_deleted |= deletes;
    if (key < COUNTERS) {
        check(++run->write_count < WRITES_MAX);
        run->writes[index] =
            (struct write){key, .is_safe = is_acknowledged && is_safe, .is_delete = deletes};
        for (uint32_t i = 0; i < run->value_count; i++) {
            struct write *old = &run->writes[run->values[i]];

            old->may_be_replaced = true;
            if (!run->writes[old->replaced_by].is_safe)
                old->replaced_by = index;
        }
    } else if (key < STRINGS) {
        run->keys[key].most += !deletes;
        run->keys[key].least += !deletes && is_acknowledged && is_safe;
        run->keys[key].is_deleted |= deletes && is_acknowledged && is_safe && run->number >= BASE;
    }
}

static void load_run(struct removal *run, uint32_t count, uint32_t readers, uint32_t writers)
{
    while (count--)
        key_update(run, draw(run, run->is_cut ? KEYS : STRINGS), readers, writers);
}

static bool block_run(struct removal *run, const char *command, uint32_t key)
{
    redis_client_disconnect(&run->redis);
    run->redis.node = draw_node(run, run->stay);
    (void)redis_client_add(&run->redis, slice_of_text("MULTI"));
    (void)redis_client_add(&run->redis,
                           slice_of_text(arena_text(&run->arena, "%s k%" PRIu32, command, key)));
    (void)redis_client_add(&run->redis, slice_of_text("EXEC"));
    redis_client_send(&run->redis, UINT64_C(10) * SECOND_US);
    while (run->redis.count)
        (void)sim_step(run->sim, UINT64_MAX);
    return !run->err;
}

static void blocks_run(struct removal *run)
{
    for (uint32_t key = STRINGS; key < KEYS && run->is_cut; key++) {
        run->keys[key].may_be_deleted = true;
        if (!run->keys[key].is_deleted)
            run->keys[key].is_deleted = draw(run, 2) && block_run(run, "DEL", key);
        else if (block_run(run, "GET", key) && run->number)
            complain(run, "a block reads k%" PRIu32 ", which an earlier one has deleted", key);
    }
}

// Returns whether the consumer has reached a mark.
static bool feed_follow(struct removal *run, uint32_t pages)
{
    struct request request;

    request_init(&request, METHOD_CHANGES);
    request.bucket = slice_of_text("b");
    request.feed.start = FEED_FROM_SNAPSHOT;
    request.feed.resync = true;
    request.feed.mark_ms = 1;
    request.feed.wait_ms = 200;
    for (run->has_mark = false; pages-- && !run->has_mark;) {
        request.feed.cursor = buffer_slice(&run->cursor);
        (void)ask(run, run->stay, &request);
    }
    return run->has_mark;
}

// ---- faults and plans ---------------------------------------------------------------------------

static bool plan_ask(struct removal *run, enum plan_action action, const char *steps)
{
    struct request request;

    request_init(&request, METHOD_PLAN);
    request.plan.action = action;
    request.plan.steps =
        slice_of_text(arena_text(&run->arena, STEP_INLINE "%016" PRIx64 "\n%s", run->plan, steps));
    request.timeout_ms = 10000;
    return ask(run, run->stay, &request);
}

static bool plan_commit(struct removal *run, const char *steps)
{
    return plan_ask(run, PLAN_SHOW, steps) && plan_ask(run, PLAN_COMMIT, steps);
}

static void move_commit(struct removal *run, uint32_t from, uint32_t to)
{
    (void)plan_commit(run,
                      arena_text(&run->arena, "move 0 n%" PRIu32 " n%" PRIu32, from + 1, to + 1));
}

static void removals_commit(struct removal *run)
{
    const char *steps = "";

    for (uint32_t node = 0; node < sim_nodes(run->sim); node++) {
        if (run->gone >> node & 1)
            steps = arena_text(&run->arena, "%sremove n%" PRIu32 " --dead\n", steps, node + 1);
    }
    if (!plan_commit(run, steps))
        complain(run, "a removal fails: %s", err_code(run->err));
}

static void links_cut(struct removal *run, uint32_t side, uint32_t other, bool is_cut)
{
    for (uint32_t a = 0; a < sim_nodes(run->sim); a++) {
        for (uint32_t b = 0; b < sim_nodes(run->sim); b++) {
            if ((side >> a & other >> b & 1) || (side >> b & other >> a & 1))
                net_cut(run->sim, a, b, is_cut);
        }
    }
}

// The owners of a shard, with a bit for each node.
static uint32_t owners_of(const struct removal *run, uint32_t shard)
{
    uint32_t owners = 0;

    for (uint32_t node = 0; node < sim_nodes(run->sim); node++) {
        if (owner_rank(host_node(run->sim, run->late), shard, host_member(run->sim, node)->id) >= 0)
            owners |= 1U << node;
    }
    return owners;
}

static void cluster_make(struct removal *run, uint32_t replicas)
{
    struct sim_settings settings;

    sim_settings_init(&settings);
    settings.seed = run->trial->seed;
    settings.nodes = 5 + draw(run, 3);
    settings.dot_log_bytes = draw(run, 3) ? 1 << 20 : 8 << 10;
    settings.feed_bytes = 1 << 20;
    settings.limit_shift = 6 + draw(run, 3);
    settings.calm_us = (uint64_t)CALM_S * SECOND_US;
    settings.calls = (struct sim_calls){.message = on_message,
                                        .applied = on_applied,
                                        .drops = on_drops,
                                        .configure_node = on_configure,
                                        .line = run->trial->line ? on_line : NULL};
    redis_cluster_init(&run->cluster, &settings, run->verdict);
    run->cluster.answered = on_answer;
    run->sim = run->cluster.sim;
    check(sim_init(run->sim, 1 + draw(run, 2), replicas) == 0);
    pass(run, 3);
    run->mirror.seed = node_topology(host_node(run->sim, 0))->seed;
    run->stay = (1U << settings.nodes) - 1;
}

// Every key starts on all of its owners. The first write has the index 1.
static void keys_create(struct removal *run)
{
    for (uint32_t key = 0; key < KEYS; key++) {
        struct request request =
            request_for(run, key < COUNTERS || key >= STRINGS ? METHOD_PUT : METHOD_ADD, key);
        uint8_t value[8];

        bytes_put_u64(value, key + 1);
        request.w = LEVEL_ALL;
        request.write.amount = request.method == METHOD_ADD ? BASE : 0;
        if (request.method == METHOD_PUT)
            request.write.value = key < COUNTERS ? slice_of(value, 8) : slice_of("\0old", 4);
        check(ask(run, run->stay, &request));
        run->writes[key + 1] = (struct write){key, .is_safe = key < COUNTERS};
        run->keys[key].least = run->keys[key].most = BASE;
    }
    run->write_count = COUNTERS + 1;
}

// A survivor's copy makes a write safe, even if only removed members acknowledged it.
static bool copies_find(struct removal *run, uint32_t node, bool *is_stored)
{
    for (uint32_t key = 0; key < COUNTERS; key++) {
        struct request name = request_for(run, METHOD_GET, key);
        struct store_view view;
        struct key at;

        if (key_locate(host_node(run->sim, node), name.bucket, name.key, &at) ||
            store_read(host_store(run->sim, node), &at, &run->arena, &view))
            return false;
        for (uint32_t i = 0; i < view.object.count; i++)
            is_stored[write_of(&view.object.versions[i])] = true;
    }
    return true;
}

// `late` is an owner or a pending replica. It misses writes before and during the partition, and
// then gets a few pages of them from the other side.
static void partition_cause(struct removal *run)
{
    uint32_t late = 1U << run->late, others = run->stay & ~late;
    bool is_copied[WRITES_MAX] = {0};

    if (!(owners_of(run, 0) & late))
        move_commit(run, run->source, run->late);
    host_stop(run->sim, run->late, HOST_KILLED);
    pass(run, 3);
    for (uint32_t key = STRINGS; key < KEYS; key++) {
        struct request request = request_for(run, METHOD_PUT, key);

        request.write.value = slice_of("\0old", 4);
        (void)ask(run, others | run->gone, &request);
    }
    load_run(run, draw(run, 300), others | run->gone, others | run->gone);
    run->is_cut = true;
    links_cut(run, run->gone, run->stay, true);
    pass(run, 5);
    load_run(run, 50 + draw(run, 300), run->gone, run->gone);
    load_run(run, draw(run, 2) * 8, run->gone, others);
    load_run(run, draw(run, 60), others, others);
    links_cut(run, late, others, true);
    links_cut(run, late, 1U << run->source, false);
    run->pages_left = draw(run, 8) ? 1 + draw(run, 4) : 0;
    check(host_start(run->sim, run->late) == 0);
    pass(run, 6);
    links_cut(run, late, run->gone, true);
    links_cut(run, late, others, false);
    pass(run, 6);
    check(copies_find(run, run->late, is_copied));
    for (uint32_t i = 0; i < run->write_count; i++)
        run->writes[i].is_safe |= is_copied[i];
}

static void disturb(struct removal *run, uint32_t steps)
{
    static const uint32_t pauses_s[] = {0, 1, 5, 2 * CALM_S};

    while (steps--) {
        uint32_t node = draw(run, 2) ? run->late : draw_node(run, run->stay), kind = draw(run, 6);

        if (kind < 2) {
            host_stop(run->sim, node, kind ? HOST_KILLED : HOST_POWER_OFF);
            check(host_start(run->sim, node) == 0);
            pass(run, 4);
        } else if (kind == 2) {
            move_commit(run, draw(run, 2) ? node : run->source, draw_node(run, run->stay));
        } else if (kind == 3) {
            load_run(run, 10, run->stay, run->stay);
        } else if (kind == 4 && draw(run, 3) == 0) {
            (void)plan_commit(run, "double");
        }
        blocks_run(run);
        (void)feed_follow(run, 2);
        pass(run, pauses_s[draw(run, 4)]);
    }
}

// ---- checks -------------------------------------------------------------------------------------

// While the removed members are still listed, and the survivors are calm.
static void survivors_check(struct removal *run)
{
    bool is_stored[WRITES_MAX] = {0}, is_elsewhere[WRITES_MAX] = {0};
    struct request request;

    pass(run, UINT64_C(4) * CALM_S);
    request_init(&request, METHOD_STATUS);
    for (uint32_t node = 0; node < sim_nodes(run->sim); node++) {
        if (!(run->stay >> node & 1))
            continue;
        check(copies_find(run, node, node == run->late ? is_stored : is_elsewhere));
        if (owners_of(run, 0) >> node & replica_is_ahead(host_node(run->sim, node), 0) &&
            ask(run, 1U << node, &request) && !run->number)
            complain(run, "n%" PRIu32 " is ahead, and reports no missing write", node + 1);
    }
    for (uint32_t i = 0; i < run->write_count; i++) {
        if (is_stored[i] && !is_elsewhere[i] && !run->writes[i].may_be_replaced)
            complain(run, "only n%" PRIu32 " has write %" PRIu32, run->late + 1, i);
    }
}

static void key_check(struct removal *run, uint32_t key)
{
    struct request request = request_for(run, METHOD_GET, key);
    int64_t least = run->keys[key].may_be_deleted ? 0 : run->keys[key].least;
    int64_t most = run->keys[key].most - (run->keys[key].is_deleted ? BASE : 0);
    const struct mirror_key *mirrored;
    struct key at;

    request.r = LEVEL_ALL;
    if (!ask(run, run->stay, &request) ||
        (!run->value_count && !run->keys[key].may_be_deleted && !run->keys[key].is_deleted))
        complain(run, "k%" PRIu32 " is gone: %s", key, err_code(run->err));
    if (key >= STRINGS ? run->keys[key].is_deleted && run->value_count
                       : key >= COUNTERS && (run->number < least || run->number > most))
        complain(run, "k%" PRIu32 " ends as %" PRId64 " after its increments and deletes", key,
                 run->number);
    if (key >= COUNTERS)
        return;
    check(key_make(run->mirror.seed, 1, request.bucket, request.key, &at) == 0);
    mirrored = mirror_find(&run->mirror, &at);
    for (uint32_t i = 0; i < run->value_count; i++)
        run->writes[run->values[i]].is_there = true;
    for (uint32_t i = 0; mirrored && i < mirrored->object.count; i++)
        run->value_count -=
            run->writes[write_of(&mirrored->object.versions[i])].is_there ? 1 : 1000;
    if (run->value_count)
        complain(run, "the feed ends with other values of k%" PRIu32, key);
}

static void cluster_check(struct removal *run)
{
    struct inspect inspect = {0};

    pass(run, UINT64_C(20) * CALM_S);
    if (!feed_follow(run, 100) || !feed_follow(run, 100))
        complain(run, "the feed does not reach a mark: %s", err_code(run->err));
    for (uint32_t key = 0; key < KEYS && verdict_is_clean(run->verdict); key++)
        key_check(run, key);
    for (uint32_t i = 1; i < run->write_count && verdict_is_clean(run->verdict); i++) {
        const struct write *write = &run->writes[i], *next = &run->writes[write->replaced_by];

        if (write->is_there ? next->is_safe || next->is_there
                            : write->is_safe && !write->is_delete && !write->may_be_replaced)
            complain(run, "write %" PRIu32 " of k%" PRIu32 " is %s", i, write->key,
                     write->is_there ? "back" : "lost");
    }
    inspect_read(&inspect, run->sim, node_topology(host_node(run->sim, run->late)));
    states_converged(&inspect.states, node_topology(host_node(run->sim, run->late))->replicas,
                     run->verdict);
    inspect_done(&inspect);
}

static void story_run(struct removal *run)
{
    uint32_t replicas = draw(run, 6) ? 3 : 1 + draw(run, 2), nodes, gone_count;

    cluster_make(run, replicas);
    if (draw(run, 4)) // the first plan needs all members
        check(plan_commit(run, "fold"));
    keys_create(run);
    (void)feed_follow(run, 100);
    nodes = sim_nodes(run->sim);
    run->source = draw_node(run, owners_of(run, 0));
    run->gone = 1U << run->source;
    run->late = draw_node(run, replicas > 1 && draw(run, 4) ? owners_of(run, 0) & ~run->gone
                                                            : ~owners_of(run, 0));
    gone_count = draw(run, 3) ? 1 + draw(run, (nodes - 1) / 2) : 1;
    while ((uint32_t)__builtin_popcount(run->gone) < gone_count)
        run->gone |= 1U << draw_node(run, ~(1U << run->late));
    run->stay &= ~run->gone;
    run->returns = gone_count >= replicas || draw(run, 6) == 0;
    partition_cause(run);
    if (draw(run, 3) == 0 && run->stay & ~owners_of(run, 0))
        move_commit(run, run->late, draw_node(run, run->stay & ~owners_of(run, 0)));
    disturb(run, draw(run, 3));
    removals_commit(run);
    disturb(run, draw(run, 5));
    if (gone_count < replicas && draw(run, 2))
        survivors_check(run);
    if (run->returns) {
        for (uint32_t key = STRINGS; key < KEYS; key++) // they may bring a put that no block saw
            run->keys[key].is_deleted = false;
        run->is_cut = false;
        net_heal(run->sim);
    } else {
        pass(run, 10);
        removals_commit(run);
        for (uint32_t node = 0; node < nodes; node++) {
            if (run->gone >> node & 1)
                host_stop(run->sim, node, HOST_POWER_OFF);
        }
    }
    disturb(run, draw(run, 3));
    cluster_check(run);
}

void removal_check(const struct trial *trial, struct sim *parent, struct verdict *verdict)
{
    struct removal *run = memory_new(sizeof *run);
    const uint64_t *probes;

    run->trial = trial;
    run->verdict = verdict;
    run->redis = (struct redis_client){&run->cluster.ports, .reply = on_redis, .data = run};
    run->mirror.calls = (struct mirror_calls){on_mirror_removed, NULL, on_mirror_wrong, run};
    rng_init(&run->rng, rng_mix(trial->seed) ^ 0x4e30);
    rng_init(&run->redis.rng, trial->seed);
    sim_tell(parent, -1, "---- another cluster removes a minority");
    story_run(run);
    probes = sim_counts(run->sim)->probes;
    if (probes[PROBE_PUBLISHED] && probes[PROBE_ADOPTED])
        probe_hit(parent, PROBE_REMOVAL_ADOPTED);
    for (int i = 0; i < PROBE_COUNT; i++)
        sim_counts(parent)->probes[i] += probes[i];
    redis_cluster_done(&run->cluster);
    redis_client_done(&run->redis);
    mirror_done(&run->mirror);
    buffer_done(&run->token);
    buffer_done(&run->cursor);
    arena_done(&run->arena);
    free(run);
}
