// SPDX-License-Identifier: Apache-2.0
// The client waits for each reply, so every key has exactly one right value.
#include "sim/faults/check/transfer.h"

#include "base/check.h"
#include "base/err.h"
#include "node/data/group.h"
#include "node/data/typed.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/check/deferral.h"
#include "sim/faults/check/inspect.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

// So few requests never lower the repair rate (BUDGET_SAMPLES_MIN).
enum { SECOND_US = 1000000, WRITE_US = 20000, REPAIR_KEYS_PER_S = 150, PAGE_KEYS = 32 };
enum {
    KEYS = 2500,
    OUTAGE_WRITES = 2000,
    CATCH_UP_WRITES_MAX = 5000, // they take six times as long as an idle transfer
    LOOK_WRITES = 100,
    KEYS_MAX = KEYS + OUTAGE_WRITES + CATCH_UP_WRITES_MAX
};

enum load { LOAD_NEW, LOAD_OVERWRITE, LOAD_ADD, LOAD_EXPIRE, LOAD_CONDITIONAL, LOAD_HOT, LOADS };

struct transfer {
    const struct trial *trial;
    struct sim *sim;
    struct verdict *verdict;
    struct rng rng;
    uint32_t shift;     // of the limits
    uint32_t loads;     // a bit for each kind of write that the client uses
    uint32_t spread;    // the keys that it chooses from
    uint32_t owners[3]; // the last one is replaced or down, and the others serve the client
    uint32_t receiver;  // the node that catches up
    uint32_t runs_most; // that its clock has had
    uint32_t key_count;
    int64_t values[KEYS_MAX];
    uint64_t tickets;
    bool is_waiting;
    uint32_t withheld; // percent of the writes that only the first owner gets; 0: no faults
    int64_t number;    // of the last reply
};

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    struct transfer *run = data;

    if (ticket >> SIM_TICKET_METHOD_BITS != run->tickets)
        return;
    run->is_waiting = false;
    run->number = reply_kv(reply)->number;
    if (reply->err)
        verdict_add(run->verdict, VERDICT_TRANSFER, "%s fails at %" PRIu64 ": %s %.*s",
                    method_name(reply->method), sim_now_us(run->sim), err_code(reply->err),
                    (int)reply->text.size, (const char *)reply->text.data);
}

static void on_message(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    (void)to;
    deferral_message(((struct transfer *)data)->sim, from, message);
}

static void on_applied(void *data, uint32_t node, const struct key *key, const struct delta *delta)
{
    struct transfer *run = data;

    deferral_applied(run->sim, delta);
    adoption_check(run->sim, node, key, delta, run->verdict);
}

static bool on_drops(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    struct transfer *run = data;

    (void)to;
    if (!run->withheld || from != run->owners[0])
        return false;
    return message->kind == MESSAGE_SYNCED ||
           (message->kind == MESSAGE_APPLY && rng_below(&run->rng, 100) < run->withheld);
}

static void on_line(void *data, uint64_t now_us, int node, const char *text)
{
    const struct trial *trial = ((struct transfer *)data)->trial;

    trial->line(trial->data, now_us, node, text);
}

static void on_configure(void *data, struct node_settings *settings)
{
    (void)data;
    settings->repair_page_items = PAGE_KEYS;
}

static void pass(struct transfer *run, uint64_t us)
{
    sim_run(run->sim, sim_now_us(run->sim) + us);
}

// ---- the client ---------------------------------------------------------------------------------

static void ask(struct transfer *run, const struct request *request)
{
    sim_ask(run->sim, run->owners[rng_below(&run->rng, 2)],
            sim_ticket(++run->tickets, request->method), request);
    for (run->is_waiting = true; run->is_waiting;)
        (void)sim_step(run->sim, UINT64_MAX);
}

static void key_write(struct transfer *run, uint32_t key, enum load load)
{
    bool adds = load == LOAD_ADD || load == LOAD_HOT;
    struct buffer name = {0}, value = {0};
    struct request request;
    char text[24];

    request_init(&request, adds ? METHOD_ADD : load == LOAD_EXPIRE ? METHOD_EXPIRE : METHOD_PUT);
    snprintf(text, sizeof text, "k%" PRIu32, key);
    group_encode(slice_of_text(text), slice_of_text(""), &name);
    request.bucket = slice_of_text("$redis.0");
    request.key = buffer_slice(&name);
    request.w = run->withheld ? 1 : LEVEL_DEFAULT;
    if (adds) {
        request.write.amount = 1;
        run->values[key] += 1;
    } else if (load == LOAD_EXPIRE) {
        request.set = EXPIRE_SET_TTL;
        request.write.ttl_ms = 3600000;
    } else {
        run->values[key] = (int64_t)run->tickets;
        snprintf(text, sizeof text, "%" PRId64, run->values[key]);
        typed_write_text(slice_of_text(text), &value);
        request.write.value = buffer_slice(&value);
        request.write.condition = load == LOAD_CONDITIONAL ? CONDITION_ANY : CONDITION_NONE;
    }
    ask(run, &request);
    if (adds && run->number != run->values[key] && verdict_is_clean(run->verdict))
        verdict_add(run->verdict, VERDICT_TRANSFER, "k%" PRIu32 " is %" PRId64 ", not %" PRId64,
                    key, run->number, run->values[key]);
    buffer_done(&name);
    buffer_done(&value);
}

// Key 0 is a lock, and the next two keys are hot.
static void load_run(struct transfer *run, uint32_t writes)
{
    while (writes && verdict_is_clean(run->verdict)) {
        enum load load = (enum load)rng_below(&run->rng, LOADS);
        uint32_t key = 3 + (uint32_t)rng_below(&run->rng, run->spread);
        const struct store *store = host_store(run->sim, run->receiver);

        if (!(run->loads >> load & 1))
            continue;
        if (load == LOAD_NEW)
            key = run->key_count++;
        key_write(run, load == LOAD_CONDITIONAL ? 0 : load == LOAD_HOT ? 1 + key % 2 : key, load);
        pass(run, WRITE_US);
        if (store && store_shards(store) && store_clock(store, 0)->count > run->runs_most)
            run->runs_most = store_clock(store, 0)->count;
        writes -= 1;
    }
}

// ---- the cluster --------------------------------------------------------------------------------

static void cluster_make(struct transfer *run, enum transfer_event event)
{
    bool has_short_log =
        event == TRANSFER_OVERFLOW || (event < TRANSFER_BACKLOG && rng_below(&run->rng, 4) == 0);
    uint32_t turn = event == TRANSFER_ORPHANS ? 0 : (uint32_t)rng_below(&run->rng, 3);
    const struct topology *topology;
    struct sim_settings settings;

    sim_settings_init(&settings);
    settings.seed = run->trial->seed;
    settings.nodes = event <= TRANSFER_REMOVE ? 4 : 3;
    settings.founders = event == TRANSFER_MOVE ? 3 : 0;
    settings.segment_bytes = event == TRANSFER_ORPHANS ? 16 << 10 : 1 << 20; // soon full
    settings.memtable_bytes = 8 << 20;
    settings.dot_log_bytes = has_short_log ? 32 << 10 : 1 << 20;
    settings.feed_bytes = rng_below(&run->rng, 2) << 20;
    settings.repair_keys_per_s = REPAIR_KEYS_PER_S;
    settings.limit_shift = run->shift;
    settings.data = run;
    settings.calls = (struct sim_calls){.reply = on_reply,
                                        .message = on_message,
                                        .applied = on_applied,
                                        .drops = on_drops,
                                        .configure_node = on_configure,
                                        .line = run->trial->line ? on_line : NULL};
    run->sim = sim_new(&settings);
    check(sim_init(run->sim, 1, 3) == 0 && host_start(run->sim, settings.nodes - 1) == 0);
    pass(run, UINT64_C(3) * SECOND_US);
    topology = node_topology(host_node(run->sim, 0));
    for (uint32_t node = 0; node < settings.nodes; node++) {
        int member = topology_member(topology, host_member(run->sim, node)->id);
        int rank = topology_rank(topology, 0, member);

        *(rank < 0 ? &run->receiver : &run->owners[((uint32_t)rank + turn) % 3]) = node;
    }
    if (event > TRANSFER_REMOVE)
        run->receiver = run->owners[2];
    while (run->key_count < KEYS)
        key_write(run, run->key_count++, LOAD_NEW);
    pass(run, UINT64_C(5) * SECOND_US);
}

static void event_cause(struct transfer *run, enum transfer_event event)
{
    const char *name = host_member(run->sim, run->owners[2])->name;
    struct request request;
    char step[2 * sizeof host_member(run->sim, 0)->name + 16];

    if (event != TRANSFER_MOVE) {
        host_stop(run->sim, run->owners[2], HOST_KILLED);
        pass(run, UINT64_C(5) * SECOND_US);
        load_run(run, event == TRANSFER_REPLACE ? 0 : OUTAGE_WRITES);
    }
    if (event == TRANSFER_REPLACE)
        host_empty(run->sim, run->receiver);
    if (event > TRANSFER_REMOVE) {
        check(host_start(run->sim, run->receiver) == 0);
        return;
    }
    snprintf(step, sizeof step, event == TRANSFER_MOVE ? "replace %s n4" : "remove %s --dead",
             name);
    request_init(&request, METHOD_PLAN);
    request.plan.action = PLAN_COMMIT;
    request.plan.steps = slice_of_text(step);
    request.timeout_ms = TIMEOUT_MS_MAX;
    ask(run, &request);
}

// Whether the receiver is a complete owner with the writes of `earlier`.
static bool has_caught_up(const struct transfer *run, const struct clock *earlier)
{
    const struct topology *topology = node_topology(host_node(run->sim, run->owners[0]));
    const struct store *store = host_store(run->sim, run->receiver);
    struct store_shard shard = {0};

    if (store_shards(store))
        store_shard(store, 0, &shard);
    return shard.born && !shard.filling && !topology->handover_count &&
           clock_covers(store_clock(store, 0), earlier);
}

// A sync may scatter one window. A former fallback node starts with the gaps that it had.
static void catch_up(struct transfer *run, enum transfer_event event)
{
    uint32_t runs_max = run->runs_most + (STORE_ITEM_RUNS_MAX >> run->shift), writes = 0;
    struct clock earlier = {0};
    bool has_ended;

    do {
        clock_copy(&earlier, store_clock(host_store(run->sim, run->owners[0]), 0));
        load_run(run, LOOK_WRITES);
        writes += LOOK_WRITES;
        has_ended = has_caught_up(run, &earlier);
    } while (!has_ended && writes < CATCH_UP_WRITES_MAX);
    if (verdict_is_clean(run->verdict) && (!has_ended || run->runs_most > runs_max))
        verdict_add(run->verdict, VERDICT_TRANSFER,
                    "n%" PRIu32 " %s after %" PRIu32 " writes, and its clock had %" PRIu32
                    " runs of at most %" PRIu32 " (transfer=%d, loads %#" PRIx32 ")",
                    run->receiver + 1, has_ended ? "has caught up" : "is still behind", writes,
                    run->runs_most, runs_max, (int)event, run->loads);
    if (has_ended)
        probe_hit(run->sim, PROBE_CAUGHT_UP);
    clock_done(&earlier);
}

// The receiver now serves the client, whose increments show a sample of the values.
static void values_check(struct transfer *run)
{
    run->owners[0] = run->owners[1] = run->receiver;
    pass(run, UINT64_C(10) * SECOND_US);
    for (uint32_t key = 0; key < run->key_count && verdict_is_clean(run->verdict);
         key += 1 + key / 64)
        key_write(run, key, LOAD_ADD);
}

// Only transfer pages and carried versions bring some writes of the first owner to the others. It
// then loses its disk. In half of the runs, the receiver's disk is full for a while.
static void orphans_cause(struct transfer *run)
{
    uint32_t source = run->owners[0];

    run->loads =
        (run->loads & ~(1U << LOAD_CONDITIONAL)) | 1U << (LOAD_OVERWRITE + rng_below(&run->rng, 2));
    event_cause(run, TRANSFER_REPLACE);
    // Each delivered write leaves a lasting gap, and a clock with too many cannot be copied.
    run->withheld = 96 + (uint32_t)rng_below(&run->rng, 4);
    load_run(run, 200 + (uint32_t)rng_below(&run->rng, OUTAGE_WRITES));
    host_stop(run->sim, source, HOST_KILLED);
    host_empty(run->sim, source);
    run->withheld = 0;
    pass(run, rng_below(&run->rng, 100) * SECOND_US);
    if (rng_below(&run->rng, 2))
        host_fill_disk(run->sim, run->receiver, 0);
    check(host_start(run->sim, source) == 0);
    pass(run, UINT64_C(150) * SECOND_US);
    host_room_disk(run->sim, run->receiver);
    pass(run, UINT64_C(300) * SECOND_US);
}

// The client deletes nothing, so the first keys must all exist.
static void replicas_check(struct transfer *run)
{
    struct inspect inspect = {0};
    struct store_shard shard;

    pass(run, UINT64_C(90) * SECOND_US);
    store_shard(host_store(run->sim, run->receiver), 0, &shard);
    if (shard.keys < KEYS || sim_counts(run->sim)->digest_alarms)
        verdict_add(run->verdict, VERDICT_TRANSFER,
                    "%" PRIu64 " keys remain, after %" PRIu64 " digest alarms", shard.keys,
                    sim_counts(run->sim)->digest_alarms);
    inspect_read(&inspect, run->sim, node_topology(host_node(run->sim, run->receiver)));
    states_converged(&inspect.states, 3, run->verdict);
    inspect_done(&inspect);
}

void transfer_check(const struct trial *trial, enum transfer_event event, struct sim *parent,
                    struct verdict *verdict)
{
    struct transfer *run = memory_new(sizeof *run);

    run->trial = trial;
    run->verdict = verdict;
    rng_init(&run->rng, rng_mix(trial->seed) ^ 0x7a5f);
    run->shift = rng_below(&run->rng, 3) ? 6 : 4;
    run->spread = event == TRANSFER_BACKLOG ? KEYS / 10 : KEYS - 3;
    run->loads = event == TRANSFER_REMOVE ? 1U << LOAD_CONDITIONAL : 0;
    for (uint64_t count = 1 + rng_below(&run->rng, 2) * rng_below(&run->rng, LOADS); count; count--)
        run->loads |= 1U << rng_below(&run->rng, LOADS);
    sim_tell(parent, -1, "---- another cluster catches up under load");
    cluster_make(run, event);
    if (event == TRANSFER_ORPHANS) {
        orphans_cause(run);
    } else {
        event_cause(run, event);
        catch_up(run, event);
        values_check(run);
    }
    if (verdict_is_clean(verdict))
        replicas_check(run);
    for (int i = 0; i < PROBE_COUNT; i++)
        sim_counts(parent)->probes[i] += sim_counts(run->sim)->probes[i];
    sim_free(run->sim);
    free(run);
}
