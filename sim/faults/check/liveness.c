// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/liveness.h"

#include "base/check.h"
#include "node/core/runtime/machine.h"
#include "node/data/region.h"
#include "node/store/engine.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/faults/check/machines.h"
#include "sim/faults/native/retriers.h"

#include <inttypes.h>

enum {
    SECOND_US = 1000000,
    CORE_US = 3000000,  // for which clients use a healed core
    MARGIN_US = 200000, // of load before a node stops, and after it has returned
    RESTART_US_MAX = 60000000
};

static void pass(struct running *run, uint64_t us)
{
    sim_run(run->sim, sim_now_us(run->sim) + us);
}

static void natives_start(struct running *run, uint64_t nodes, bool must_succeed)
{
    run->users->nodes = nodes;
    run->users->within = must_succeed;
    if (run->knobs.at[KNOB_NATIVE])
        users_start(run->users);
}

static void natives_stop(struct running *run)
{
    run->users->stopped = true;
    running_settle(run);
    run->users->within = false;
}

// ---- a healed core ------------------------------------------------------------------------------

// So many nodes may stay away that each shard still has enough owners; the victim of a lost disk
// first, because nobody else may be away then.
static uint64_t core_choose(struct running *run)
{
    const uint64_t *at = run->knobs.at;
    uint64_t most = at[KNOB_W] > at[KNOB_R] ? at[KNOB_W] : at[KNOB_R];
    uint64_t away = at[KNOB_REPLICAS] - most;
    uint64_t mask = (UINT64_C(1) << at[KNOB_NODES]) - 1;
    int victim = faults_victim(run->faults);
    struct rng rng;

    rng_init(&rng, rng_mix(rng_mix(run->trial->seed) ^ 0xc04e));
    if (run->faults->lost)
        return away >= run->layout.copies[run->layout.losable] ? mask & ~run->faults->lost : mask;
    if (victim >= 0)
        return away ? mask & ~(UINT64_C(1) << victim) : mask;
    for (away = rng_below(&rng, away + 1); away > 0; away--) {
        uint64_t node = rng_below(&rng, at[KNOB_NODES]);

        if (mask & (mask - 1))
            mask &= ~(UINT64_C(1) << node);
    }
    return mask;
}

// A slowed link can delay a message by 100 s. It is not healthy until that message has arrived.
static void settle_after_faults(struct running *run)
{
    uint64_t due_us = net_due_us(run->sim);

    running_settle(run);
    if (due_us <= sim_now_us(run->sim))
        return;
    sim_run(run->sim, due_us);
    running_settle(run);
}

static bool has_incomplete_owner(struct running *run)
{
    const struct topology *topology = moves_look(&run->moves);

    for (uint32_t node = 0; node < sim_nodes(run->sim); node++) {
        const struct store *store = host_store(run->sim, node);
        int member = topology_member(topology, host_member(run->sim, node)->id);

        for (uint32_t shard = 0; store && member >= 0 && shard < store_shards(store); shard++) {
            if (shard < topology->shards && topology_rank(topology, shard, member) >= 0 &&
                !store_is_born(store, shard))
                return true;
        }
    }
    return false;
}

// An emptied disk is refilled at the configured rate. It gets the time that this rate requires.
static void await_refill(struct running *run)
{
    const uint64_t *at = run->knobs.at;
    uint64_t most_us = 0;

    for (uint32_t node = 0; node < sim_nodes(run->sim); node++) {
        const struct store *store = host_store(run->sim, node);
        uint64_t us = 0;

        for (uint32_t shard = 0; store && shard < store_shards(store); shard++) {
            struct store_shard state;

            store_shard(store, shard, &state);
            us += state.keys * SECOND_US / at[KNOB_REPAIR_KEYS] +
                  state.bytes * SECOND_US / (at[KNOB_REPAIR_KIB] << 10);
        }
        most_us = us > most_us ? us : most_us;
    }
    if (!has_incomplete_owner(run))
        return;
    pass(run, most_us);
    running_settle(run);
}

// A node whose disk hangs stays up, as the only one outside the core, if the core can spare it.
// Returns its bit, or ends the hang and returns 0.
static uint64_t hang_choose(struct running *run)
{
    const uint64_t *at = run->knobs.at;
    uint64_t hung = run->faults->hung;
    int victim = faults_victim(run->faults);
    bool is_used = at[KNOB_REDIS] && at[KNOB_LOCAL_DEFAULT] && hung & run->frontend->setup.nodes;

    if (at[KNOB_REPLICAS] == at[KNOB_W] || at[KNOB_REPLICAS] == at[KNOB_R] || is_used ||
        run->faults->lost || (victim >= 0 && hung != UINT64_C(1) << victim))
        faults_end_hang(run->faults);
    return run->faults->hung;
}

// L4. A node notices that its disk hangs, even if only a checkpoint does and no client writes.
static void hang_await(struct running *run, uint32_t node)
{
    enum { NOTICE_US = 40000000 };
    uint64_t until_us = sim_now_us(run->sim) + NOTICE_US;

    if (!host_node(run->sim, node) || !node_topology(host_node(run->sim, node)))
        return;
    store_checkpoint(host_store(run->sim, node));
    while (!node_disk_is_stalled(host_node(run->sim, node)) && sim_step(run->sim, until_us))
        continue;
    if (!node_disk_is_stalled(host_node(run->sim, node)))
        verdict_add(&run->verdict, VERDICT_UNANSWERED,
                    "n%" PRIu32 " does not notice that its disk hangs", node + 1);
    pass(run, MARGIN_US + 2 * (run->knobs.at[KNOB_TAIL_US] + run->knobs.at[KNOB_WAN_US]));
}

void liveness_check_core(struct running *run)
{
    const uint64_t *at = run->knobs.at;
    uint64_t hung = hang_choose(run);
    uint64_t core = hung ? ((UINT64_C(1) << at[KNOB_NODES]) - 1) & ~hung : core_choose(run);
    bool must_serve = at[KNOB_SPEED_UP] || (!at[KNOB_MOVES_MS] && machines_keep_up(&run->knobs));

    if (at[KNOB_REDIS] && at[KNOB_LOCAL_DEFAULT]) // the clients need their regions
        core |= run->frontend->setup.nodes;
    sim_tell(run->sim, -1, "---- a core is healed");
    for (uint32_t node = 0; node < at[KNOB_NODES]; node++) {
        if (!((core | hung) >> node & 1))
            faults_hold(run->faults, node, true);
    }
    faults_end(run->faults);
    watchers_relax(run->watchers);
    machines_speed_up(&run->knobs, run->sim, at[KNOB_SPEED_UP]);
    settle_after_faults(run);
    if (faults_victim(run->faults) >= 0 || run->faults->lost)
        await_refill(run);
    if (hung)
        hang_await(run, (uint32_t)__builtin_ctzll(hung));
    frontend_restrict(run->frontend, core);
    frontend_enter(run->frontend, FRONTEND_CORE);
    frontend_restrict(run->frontend, UINT64_MAX);
    if (at[KNOB_NATIVE]) {
        sim_counts(run->sim)->probes[PROBE_CORE_SERVED] += must_serve;
        natives_start(run, core, must_serve);
        pass(run, CORE_US);
        natives_stop(run);
    }
    faults_end_hang(run->faults);
    machines_speed_up(&run->knobs, run->sim, false);
}

// NULL if the member is down, has a hung disk, or was declared dead.
static const struct store *store_of(const struct running *run, const struct member *member)
{
    for (uint32_t node = 0; member->role != ROLE_DEAD && node < sim_nodes(run->sim); node++) {
        if (host_member(run->sim, node)->id == member->id)
            return run->faults->hung >> node & 1 ? NULL : host_store(run->sim, node);
    }
    return NULL;
}

// Whether a new owner waits for an absent node, or needs a full transfer at the configured rate.
static bool awaits_handoff(const struct running *run, const struct store *store, uint32_t shard,
                           const struct handover *handover)
{
    bool has_shard = shard < store_shards(store);
    bool waits = has_shard && !store_is_born(store, shard);

    for (uint32_t i = 0; i < handover->need_count; i++) {
        const struct store *source = store_of(run, &run->moves.newest->members[handover->needs[i]]);

        waits |= !source || (has_shard && shard < store_shards(source) &&
                             !clock_covers(store_clock(store, shard), store_floor(source, shard)));
    }
    return waits;
}

// Counts the owners that are up, and those of them that await a handoff.
static uint32_t owners_up(const struct running *run, const struct key *key, uint32_t *out_waiting)
{
    const struct topology *topology = run->moves.newest;
    uint32_t shard = key_shard(key, topology->shards), up = 0;

    *out_waiting = 0;
    for (uint32_t rank = 0; rank < topology->replicas; rank++) {
        const struct handover *handover = topology_handover(topology, shard, rank);
        const struct store *store =
            store_of(run, &topology->members[topology_owners(topology, shard)[rank]]);

        up += store != NULL;
        *out_waiting += store && handover && awaits_handoff(run, store, shard, handover);
    }
    return up;
}

void liveness_see_failure(struct running *run, struct asked *asked, const struct key *key,
                          const struct reply *reply)
{
    const struct topology *topology;
    uint32_t needed, up, waiting;

    if (!asked->op.within_reach)
        return;
    sim_tell(run->sim, -1, "op %" PRIu64 " fails: %.*s", asked->number, (int)reply->text.size,
             reply->text.size ? (const char *)reply->text.data : "");
    if (run->users->mode != USERS_ANY)
        return;
    topology = moves_look(&run->moves);
    needed = asked->word || asked->condition || asked->latest ? topology->replicas / 2 + 1
                                                              : asked->level;
    up = owners_up(run, key, &waiting);
    if (up < needed ||
        (up - waiting < needed && verdict_exempts(&run->verdict, EXEMPT_AWAITS_HANDOFF)))
        asked->op.within_reach = false;
}

// ---- graceful restarts --------------------------------------------------------------------------

// Whether every level that the clients use is met without the node.
static bool can_spare(const struct running *run, uint32_t node)
{
    const struct topology *topology = run->moves.newest;
    const uint64_t *at = run->knobs.at;
    const char *region = host_member(run->sim, node)->region;

    if (run->frontend && at[KNOB_LOCAL_DEFAULT] &&
        __builtin_popcount(topology_region_ranks(topology, 0, region)) < 3)
        return false;
    return topology->replicas > 2 && topology->replicas > at[KNOB_W] &&
           topology->replicas > at[KNOB_R];
}

static void restart_under_load(struct running *run, uint32_t node)
{
    uint64_t others = ~(UINT64_C(1) << node);
    uint64_t starts = sim_counts(run->sim)->starts;
    uint64_t until_us = sim_now_us(run->sim) + RESTART_US_MAX;

    sim_tell(run->sim, -1, "---- n%" PRIu32 " restarts gracefully", node + 1);
    probe_hit(run->sim, PROBE_ROLLED);
    frontend_restrict(run->frontend, others);
    frontend_enter(run->frontend, FRONTEND_ROLLING);
    natives_start(run, others, true);
    pass(run, MARGIN_US);
    host_terminate(run->sim, node);
    while ((sim_counts(run->sim)->starts == starts || !net_is_linked(run->sim)) &&
           sim_step(run->sim, until_us))
        continue;
    pass(run, MARGIN_US);
    while (host_node(run->sim, node) && host_node(run->sim, node)->is_restarting &&
           sim_now_us(run->sim) < until_us)
        pass(run, MARGIN_US);
    run->users->stopped = true;
    frontend_enter(run->frontend, FRONTEND_ROLLED);
    frontend_restrict(run->frontend, UINT64_MAX);
    natives_stop(run);
}

void liveness_check_rolling(struct running *run)
{
    struct rng rng;

    rng_init(&rng, rng_mix(rng_mix(run->trial->seed) ^ 0x4011));
    machines_speed_up(&run->knobs, run->sim, true);
    pass(run, 2 * (run->knobs.at[KNOB_TAIL_US] + run->knobs.at[KNOB_TREE_US]));
    for (uint64_t i = 0; i < run->knobs.at[KNOB_ROLLING]; i++) {
        uint32_t node = (uint32_t)rng_below(&rng, sim_nodes(run->sim));

        // A node with a corrupt disk might come back empty.
        if (can_spare(run, node) && !faults_is_victim(run->faults, node))
            restart_under_load(run, node);
    }
    machines_speed_up(&run->knobs, run->sim, false);
}

// ---- a silent node ------------------------------------------------------------------------------

static void silence_set(struct running *run, uint32_t node, bool pauses, bool is_on)
{
    if (pauses)
        (is_on ? host_pause : host_resume)(run->sim, node);
    for (uint32_t other = 0; !pauses && other < sim_nodes(run->sim); other++) {
        net_cut(run->sim, node, other, is_on);
        net_cut(run->sim, other, node, is_on);
    }
}

// The limits are those of the guarantees, plus what a new term and a write cost on these machines.
void liveness_check_silence(struct running *run)
{
    enum { WRITE_US = 1500000, READ_US = 1000000, HOPS = 24 };
    const uint64_t *at = run->knobs.at;
    uint64_t slack_us = HOPS * (2 * at[KNOB_DELAY_US] + at[KNOB_WAN_US] + at[KNOB_DISK_US]) +
                        (machines_keep_up(&run->knobs) ? 4 * at[KNOB_TAIL_US] : 0);
    uint64_t draw = rng_mix(rng_mix(run->trial->seed) ^ 0x511e);
    uint32_t node = (uint32_t)(draw % sim_nodes(run->sim));

    if (run->moves.newest->replicas < 3)
        return;
    machines_speed_up(&run->knobs, run->sim, true);
    running_settle(run);
    sim_tell(run->sim, -1, "---- n%" PRIu32 " falls silent", node + 1);
    probe_hit(run->sim, PROBE_SILENCED);
    silence_set(run, node, draw >> 32 & 1, true);
    retriers_check_waits(run->frontend, node,
                         (struct retriers_limits){WRITE_US + slack_us, READ_US + slack_us});
    silence_set(run, node, draw >> 32 & 1, false);
    machines_speed_up(&run->knobs, run->sim, false);
    running_settle(run);
}
