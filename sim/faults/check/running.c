// SPDX-License-Identifier: Apache-2.0
// What the world tells of a run goes to the clients, the supervisor, and those who judge it as it
// happens.
#include "sim/faults/check/running.h"

#include "base/check.h"
#include "node/data/group.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/faults/check/deadlines.h"
#include "sim/faults/check/deferral.h"
#include "sim/faults/check/liveness.h"
#include "sim/faults/check/machines.h"

#include <inttypes.h>

enum {
    SECOND_US = 1000000,
    ROUND_US = 3000000,
    CONVERGE_ROUNDS = 100,
    ASKED_TIMES = 4 // see rounds_max
};

// A node stays on probation for a while after its disk has recovered.
static void disks_await(struct running *run)
{
    enum { LOOK_US = 500000, PROBATION_US_MAX = 45000000 };
    uint64_t until_us = sim_now_us(run->sim) + PROBATION_US_MAX;

    for (uint32_t node = 0; run->faults && node < sim_nodes(run->sim); node++) {
        while (!(run->faults->hung >> node & 1) && host_node(run->sim, node) &&
               node_disk_is_stalled(host_node(run->sim, node)) && sim_now_us(run->sim) < until_us)
            sim_run(run->sim, sim_now_us(run->sim) + LOOK_US);
    }
}

void running_settle(struct running *run)
{
    const uint64_t *at = run->knobs.at;
    uint64_t ms = 2 * at[KNOB_DETECT_MS] + 2 * at[KNOB_BREAK_MS] + 4 * at[KNOB_GOSSIP_MS] + 8000;

    disks_await(run);
    sim_run(run->sim, sim_now_us(run->sim) + ms * 1000 +
                          4 * (at[KNOB_TAIL_US] + at[KNOB_TREE_US] + at[KNOB_WAN_US]));
}

uint64_t running_differences(struct running *run)
{
    struct verdict verdict = {0};
    char why[MOVES_WHY_SIZE];
    uint64_t count;

    (void)moves_look(&run->moves);
    inspect_read(&run->inspect, run->sim, run->moves.newest);
    states_converged(&run->inspect.states, run->moves.newest->replicas, &verdict);
    count = verdict_count(&verdict) + !moves_settled(&run->moves, why, sizeof why);
    verdict_done(&verdict);
    return count;
}

// Where a tree hides records all owners are asked for all keys of its blocks, some times over, and
// no faster than their budgets allow.
static uint64_t rounds_max(const struct running *run)
{
    const uint64_t *at = run->knobs.at;
    uint64_t asked = ASKED_TIMES * at[KNOB_KEYS] * at[KNOB_REPLICAS];

    if (!at[KNOB_FAULT_HIDE])
        return CONVERGE_ROUNDS;
    return CONVERGE_ROUNDS + asked * SECOND_US / at[KNOB_REPAIR_KEYS] / ROUND_US;
}

void running_converge(struct running *run)
{
    for (uint64_t round = 0; round < rounds_max(run) && running_differences(run); round++)
        sim_run(run->sim, sim_now_us(run->sim) + ROUND_US);
}

void running_retire_actor(struct running *run, uint32_t node)
{
    if (!running_differences(run) || !inspect_names_lost(&run->inspect, run->sim, node))
        return;
    host_stop(run->sim, node, HOST_KILLED);
    running_settle(run);
    running_converge(run);
}

// A link that stalls for half a second makes its node look silent, and a write then fails when its
// lease ends.
static uint64_t failure_earliest_us(const struct running *run, const struct reply *reply)
{
    enum { SILENT_US = 500000, LEASE_US = 700000 };
    uint64_t half_us = UINT64_C(500) * users_timeout_ms(run->users);
    bool may_abandon = run->knobs.at[KNOB_TAIL_US] >= SILENT_US && reply->err == ERR_TIMEOUT &&
                       method_writes(reply->method);

    return may_abandon && half_us > LEASE_US ? LEASE_US : half_us;
}

// L4. Without faults, conditional writes and reads of the latest wait through topology changes.
// Slow machines excuse a failure only when most of the request's time has passed.
static void see_led(struct running *run, uint64_t ticket, const struct reply *reply)
{
    const struct asked *asked = table_find(&run->users->asked, ticket >> SIM_TICKET_METHOD_BITS);
    uint64_t now_us = sim_now_us(run->sim);

    if (!asked || !(asked->condition || asked->latest) || now_us > run->healthy_until_us)
        return;
    if (!run->healthy_from_us && net_is_linked(run->sim)) // some nodes start after cluster init
        run->healthy_from_us = now_us;
    if (!run->healthy_from_us || asked->op.began < run->healthy_from_us || !reply->err ||
        reply->err == ERR_OVERLOADED || reply->err == ERR_NO_CLUSTER || reply_tells_present(reply))
        return;
    if (machines_are_fast(&run->knobs) ||
        now_us - asked->op.began < failure_earliest_us(run, reply))
        verdict_add(&run->verdict, VERDICT_UNANSWERED,
                    "without any fault, n%" PRIu32 " fails a request after %" PRIu64
                    " us at %" PRIu64 ": %s %.*s",
                    asked->node + 1, now_us - asked->op.began, now_us, err_code(reply->err),
                    (int)reply->text.size, (const char *)reply->text.data);
}

// L4 allows the refusal of a node whose queue for a checkpoint was full during the request.
static void see_burst(struct running *run, uint64_t ticket, const struct reply *reply)
{
    struct asked *asked = table_find(&run->users->asked, ticket >> SIM_TICKET_METHOD_BITS);

    if (!asked || reply->err != ERR_OVERLOADED || !reply->text.size)
        return;
    for (uint32_t i = 0; i < sim_nodes(run->sim) && asked->op.within_reach; i++) {
        struct buffer reason = {0};

        buffer_add_format(&reason, "the disk on %s cannot", host_member(run->sim, i)->name);
        if (host_queue_full_us(run->sim, i) >= asked->op.began &&
            memmem(reply->text.data, reply->text.size, reason.data, reason.size))
            asked->op.within_reach = !verdict_exempts(&run->verdict, EXEMPT_QUEUE_FULL);
        buffer_done(&reason);
    }
}

// A write that every majority read must see.
static void see_acknowledged(struct running *run, uint64_t ticket, const struct acks_told *told)
{
    const struct asked *asked = table_find(&run->users->asked, ticket >> SIM_TICKET_METHOD_BITS);

    if (asked && asked->strict && asked->method != METHOD_GET && !told->reply->err &&
        told->reply->kv.dot.counter && 2 * told->level > run->knobs.at[KNOB_REPLICAS])
        watched_acknowledged(watchers_checker(run->watchers), &told->key, told->reply->kv.dot);
}

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    struct running *run = data;
    struct acks_told told = {.reply = reply};

    run->wan.has_defaults |= reply->method == METHOD_BUCKET_SET && !reply->err;
    if (loss_reply(&run->loss, ticket, reply) || watchers_reply(run->watchers, ticket, reply) ||
        counting_reply(run->counting, ticket, reply))
        return;
    told.level = users_asked(run->users, ticket, &told.key);
    if (told.level) {
        struct asked *asked = table_find(&run->users->asked, ticket >> SIM_TICKET_METHOD_BITS);

        asked->op.holders = acks_reply(&run->acks, run->sim, &run->early, &told, &run->verdict);
        wan_see_holders(run, asked, asked->op.holders);
    }
    see_acknowledged(run, ticket, &told);
    see_led(run, ticket, reply);
    see_burst(run, ticket, reply);
    deadlines_reply(run->users, ticket, reply, &run->verdict);
    if (told.level && reply->err && !reply_tells_present(reply))
        liveness_see_failure(run, table_find(&run->users->asked, ticket >> SIM_TICKET_METHOD_BITS),
                             &told.key, reply);
    users_reply(run->users, ticket, reply);
}

static void on_refused(void *data, uint64_t ticket)
{
    struct running *run = data;

    if (!watchers_reply(run->watchers, ticket, NULL) && !counting_refused(run->counting, ticket))
        users_refused(run->users, ticket);
}

static void on_local_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    frontend_reply(((struct running *)data)->frontend, ticket, reply);
}

static bool on_resume(void *data, uint32_t node)
{
    struct running *run = data;

    return run->frontend && frontend_resume(run->frontend, node);
}

static void on_started(void *data, uint32_t node, uint64_t actor)
{
    struct running *run = data;
    uint64_t now_us = run->sim ? sim_now_us(run->sim) : 0; // the first ones are in sim_new

    issued_life(&run->issued, actor, node, now_us, &run->verdict);
}

static void on_closed(void *data, uint32_t node)
{
    struct running *run = data;

    early_closed(&run->early, node);
    contexts_closed(&run->contexts, node);
    if (run->users)
        users_closed(run->users, node);
    if (run->counting)
        counting_closed(run->counting, node);
    if (run->frontend)
        frontend_closed(run->frontend, node);
    if (run->faults)
        faults_closed(run->faults, node);
}

static void on_set_back(void *data, uint32_t node)
{
    faults_set_back(((struct running *)data)->faults, node);
}

static void on_write_lost(void *data, uint32_t node)
{
    struct running *run = data;

    if (run->faults)
        faults_write_lost(run->faults, node);
}

// S4, in every log.
static void see_dots(struct running *run, uint32_t node, const struct key *key,
                     const struct delta *delta)
{
    for (uint32_t i = 0; i < delta->count; i++) {
        struct issued_sight sight = {.dot = delta->versions[i].dot,
                                     .shard = key->shard,
                                     .key = key->low ^ key->high,
                                     .what = ISSUED_VALUE,
                                     .node = node,
                                     .time = sim_now_us(run->sim)};

        sight.value_hash = users_value_number(delta->versions[i].value);
        issued_see(&run->issued, &sight, &run->verdict);
        if (!bucket_is_redis(key->bucket) && // EXPIRE rewrites a value with the stamp that it had
            sight.dot.actor == store_mint(host_store(run->sim, node), key->shard).actor)
            issued_stamp(&run->issued, &sight, delta->versions[i].stamp, &run->verdict);
    }
}

static uint64_t clock_mix(uint64_t hash, const struct clock *clock)
{
    for (uint32_t i = 0; i < clock->count; i++)
        hash = rng_mix(rng_mix(rng_mix(hash + clock->runs[i].actor) + clock->runs[i].first) +
                       clock->runs[i].last);
    return rng_mix(hash);
}

// Identifies a delta of a key in one process.
static uint64_t delta_id(const struct store *store, const struct key *key,
                         const struct delta *delta)
{
    uint64_t id = rng_mix(rng_mix(store_life(store) + key->low) + key->high);

    for (uint32_t i = 0; i < delta->count; i++)
        id = rng_mix(rng_mix(id + delta->versions[i].dot.actor) + delta->versions[i].dot.counter);
    return clock_mix(clock_mix(id, &delta->context), &delta->dots);
}

// S10. A store reports only deltas that change it, so an owner must not report one twice. Fallback
// nodes erase what they have handed off, and can then take it again.
static void see_redelivery(struct running *run, uint32_t node, const struct key *key,
                           const struct delta *delta)
{
    const struct store *store = host_store(run->sim, node);
    uint64_t id = delta_id(store, key, delta), slots;

    if (!recorder_is_owner(&run->recorder, node, key))
        return;
    if (!table_find(&run->deltas, id)) {
        table_set(&run->deltas, id, run);
        return;
    }
    if (deferral_ends(host_store(run->sim, node), key, delta))
        return;
    slots = slots_of_shard(key->shard, store_shards(store));
    if ((run->faults && faults_is_victim(run->faults, node) &&
         verdict_exempts_after(&run->verdict, EXEMPT_REPLICA_DAMAGED, INCIDENT_DISK_LOST, slots)) ||
        (run->recorder.moved[node] & slots && verdict_exempts(&run->verdict, EXEMPT_REPLICA_MOVED)))
        return;
    verdict_add(&run->verdict, VERDICT_REDELIVERED,
                "a delta changes shard %" PRIu32 " of n%" PRIu32 " for the second time at %" PRIu64,
                key->shard, node + 1, sim_now_us(run->sim));
}

static void on_proposed(void *data, const struct key *key, const struct delta *write)
{
    proposed_add(&((struct running *)data)->proposed, key, write);
}

static void on_configure(void *data, struct node_settings *settings)
{
    settings->watch = on_proposed;
    settings->watch_data = data;
    settings->steps_aside = ((const struct running *)data)->knobs.at[KNOB_ASIDE];
}

static void see_batch(struct running *run, uint32_t node, const struct key *key,
                      const struct delta *delta)
{
    const struct delta *write;

    for (uint64_t i = 0; (write = proposed_part(&run->proposed, key, delta, i)); i++) {
        users_applied(run->users, node, key, write);
        watched_applied(watchers_checker(run->watchers), key, write);
    }
}

static void on_applied(void *data, uint32_t node, const struct key *key, const struct delta *delta)
{
    struct running *run = data;

    if (run->moves.newest) {
        if (run->loss.is_running)
            loss_applied(run, node, key, delta);
        see_batch(run, node, key, delta);
        users_applied(run->users, node, key, delta);
        recorder_applied(&run->recorder, node, key, delta);
        see_redelivery(run, node, key, delta);
        see_dots(run, node, key, delta);
        deferral_applied(run->sim, delta);
        adoption_check(run->sim, node, key, delta, &run->verdict);
        watched_applied(watchers_checker(run->watchers), key, delta);
        // Dots without a key's name are adopted: the node knew them, and nobody waits for them.
        if (key_is_named(key))
            early_applied(&run->early, run->sim, node, key, delta);
    }
}

// A rebuild asks owners without a complete copy for what little they have, as it asks guests.
// Such an owner answers a survey of bucket properties from its cache.
static void see_asked(struct running *run, const struct message *message)
{
    if (message->kind == MESSAGE_READ && (message->replica.guest || message->replica.is_survey))
        table_set(&run->asked_for_little, message->op, run);
}

// What an owner whose copy is not complete says of a key is worth nothing to a reader. An answer
// does not say which shard it is about, so this is seen where there is one.
static void see_unborn(struct running *run, uint32_t node, const struct message *message)
{
    struct store_shard shard;

    if (message->kind != MESSAGE_OBJECT || message->err ||
        store_shards(host_store(run->sim, node)) != 1 ||
        table_find(&run->asked_for_little, message->op) ||
        !recorder_is_owner(&run->recorder, node, &(struct key){0}))
        return;
    store_shard(host_store(run->sim, node), 0, &shard);
    if (!shard.born &&
        !(run->recorder.moved[node] && verdict_exempts(&run->verdict, EXEMPT_REPLICA_MOVED)))
        verdict_add(&run->verdict, VERDICT_STATE,
                    "n%" PRIu32 " answers a read from an incomplete replica", node + 1);
}

// Of one node only the disk may be destroyed, or damaged.
static void see_context(struct running *run, uint32_t node, const struct key *key)
{
    bool victim = run->faults && faults_is_victim(run->faults, node);

    if (!recorder_is_owner(&run->recorder, node, key) ||
        (victim && faults_have_corrupted(run->faults, node)))
        return;
    if (victim)
        contexts_lost(&run->contexts, node);
    contexts_look(&run->contexts, run->sim, node, key, &run->verdict);
}

// Reads and writes name their key.
static void see_key(struct running *run, uint32_t from, uint32_t to, const struct message *message)
{
    struct acks_sight sight = {run->sim, &run->early, from, to, message};
    bool named = message_has(message, BODY_REPLICA) &&
                 users_key_number(message->replica.bucket, message->replica.key) != UINT32_MAX;
    struct key key;

    if (named)
        check(key_make(run->moves.newest->seed, run->moves.newest->shards, message->replica.bucket,
                       message->replica.key, &key) == 0);
    run->loss.retractions += message->kind == MESSAGE_RETRACT && to == run->loss.returned;
    acks_message(&run->acks, &sight, named ? &key : NULL, &run->verdict);
    if (named && message->kind == MESSAGE_READ && to < sim_nodes(run->sim))
        see_context(run, to, &key);
    if (named && message->kind == MESSAGE_READ && run->users) // every rebuild begins with a read
        users_note_corruption(run->users,
                              users_key_number(message->replica.bucket, message->replica.key));
}

static void on_message(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    struct running *run = data;

    if (!run->moves.newest)
        return;
    if (message->kind == MESSAGE_APPLY_ALL)
        watched_committed(watchers_checker(run->watchers), message->payload);
    deadlines_message(run->users, to, message);
    deferral_message(run->sim, from, message);
    recorder_message(&run->recorder, from, to, message);
    early_message(&run->early, run->sim, from, message, &run->verdict);
    see_key(run, from, to, message);
    wan_see_message(run, from, to, message);
    see_asked(run, message);
    see_unborn(run, from, message);
    folds_message(&run->folds, run->sim, from, message, &run->verdict);
    if (run->faults)
        faults_message(run->faults, from, to, message);
}

static void on_topology(void *data, const struct topology *topology)
{
    struct running *run = data;

    recorder_topology(&run->recorder, topology);
    wan_see_topology(run, topology);
}

static void on_line(void *data, uint64_t now_us, int node, const char *text)
{
    struct running *run = data;

    run->trial->line(run->trial->data, now_us, node, text);
}

struct sim_calls running_calls(const struct running *run)
{
    return (struct sim_calls){.reply = on_reply,
                              .refused = on_refused,
                              .local_reply = on_local_reply,
                              .resume = on_resume,
                              .started = on_started,
                              .closed = on_closed,
                              .set_back = on_set_back,
                              .write_lost = on_write_lost,
                              .topology = on_topology,
                              .configure_node = on_configure,
                              .applied = on_applied,
                              .message = on_message,
                              .line = run->trial->line ? on_line : NULL};
}
