// SPDX-License-Identifier: Apache-2.0
// Clients work in rounds. In each round they all send a few calls in a row, mostly about the same
// item, so that a run has many races although it has only a few hundred calls.
#include "sim/faults/dynamo/workload.h"

#include "base/check.h"
#include "node/data/region.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/dynamo/audit.h"
#include "sim/faults/dynamo/mirror.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    CALLS = 300,        // under faults, about
    BURST = 3,          // calls of a client in a round
    SHUTTLE_CALLS = 24, // of the client that moves a value between two items
    CALM_ROUNDS = 2,    // in each later phase
    KINDS_MAX = 64,
    PREPARE_TRIES = 10,
    DEADLINE_US = 10000000,
    MIRROR_US = 200000,
    ROUND_CALM_US = 1000000,
    AUDIT_PAUSE_US = 10000000, // items expire sooner
    AUDITS_MAX = 30            // the background check of indexes has run several times by then
};

struct play {
    struct caller caller;
    struct frontend *frontend;
    struct rng rng;
    enum frontend_phase phase;
    uint32_t weights[KINDS_MAX];
    uint32_t weight;  // their sum
    uint64_t epoch_s; // the wall clock at time 0
    uint32_t rounds;  // left in this phase
    uint32_t table;   // that this round concentrates on
    uint32_t key;
    bool churns;           // this round only creates and deletes its item, and scans an index
    bool is_transactional; // half of this run's calls are transactions
    uint32_t tokens;
    uint32_t open;  // bursts, or other calls of this phase, that have not ended
    uint32_t tries; // of this phase
    struct audit audit;
    struct mirror mirror;
    bool is_busy;
};

struct burst {
    struct play *play;
    enum frontend_phase phase;
    uint32_t left;
    uint32_t shuttle; // the first of two items between which a value moves; 0: an ordinary burst
    bool moves;       // this client moves it, and the others read
};

static uint32_t draw(struct play *play, uint32_t bound)
{
    return (uint32_t)rng_below(&play->rng, bound);
}

static void later(struct play *play, uint64_t us, void (*call)(void *data, uint64_t phase))
{
    struct sim *sim = play->frontend->setup.sim;

    sim_call(sim, sim_now_us(sim) + us, call, play, play->phase);
}

// ---- choosing calls -----------------------------------------------------------------------------

// In the calm phases, clients use only nodes that are members of the cluster.
static uint32_t node_draw(struct play *play)
{
    struct sim *sim = play->frontend->setup.sim;
    uint32_t node = draw(play, sim_nodes(sim));

    for (uint32_t i = 0; play->phase != FRONTEND_FAULTS && i < sim_nodes(sim); i++) {
        const struct node *machine = host_node(sim, node);
        const struct topology *topology = machine ? node_topology(machine) : NULL;

        if (topology && (play->phase != FRONTEND_ROLLING || play->frontend->nodes >> node & 1) &&
            topology_member(topology, host_member(sim, node)->id) >= 0)
            break;
        node = (node + 1) % sim_nodes(sim);
    }
    return node;
}

static const struct call_kind *kind_draw(struct play *play)
{
    uint32_t left = draw(play, play->weight);
    uint32_t i = 0;

    while (left >= play->weights[i])
        left -= play->weights[i++];
    return &call_kinds[i];
}

static void call_restrict(struct play *play, struct call *call)
{
    uint64_t now_s = play->epoch_s + sim_now_us(play->frontend->setup.sim) / 1000000;

    if (call->kind->is_of_stable)
        call->table = MODEL_STABLE;
    if (call->kind->record == result_create_table || call->kind->record == result_delete_table)
        call->table = !MODEL_STABLE;
    if (call->kind->record == result_delete && call->key == MODEL_KEY_KEPT)
        call->key++;
    if (call->kind->record != result_query && call->kind->record != result_scan)
        call->index = CALL_TABLE;
    if (call->index && !call->group)
        call->group = 1;
    call->writer = play->caller.writers[call->table][call->key];
    if (call->condition == CALL_IF_WRITER && !call->writer)
        call->condition = CALL_IF_ABSENT;
    if (call->table == MODEL_STABLE && call->key == MODEL_KEY_EXPIRING && draw(play, 2))
        call->expires_s = now_s + 1 + draw(play, 4);
}

// The index byh has no range key.
static void bounds_draw(struct play *play, struct call *call)
{
    if (call->kind->record != result_query || call->index == CALL_BY_H)
        return;
    call->is_reverse = draw(play, 2);
    call->limit = draw(play, 2) ? 0 : 1 + draw(play, 3);
    call->least = draw(play, 3) ? 0 : draw(play, MODEL_KEYS);
    call->below = draw(play, 3) ? 0 : call->least + 1 + draw(play, MODEL_KEYS);
    call->start = draw(play, 4) ? 0 : 1 + draw(play, MODEL_KEYS);
}

// ---- choosing transactions ----------------------------------------------------------------------

static void action_draw(struct play *play, struct call *call, uint32_t target)
{
    struct call_action *action = &call->actions[call->action_count++];

    action->target = target;
    // The first action always leaves a trace, so that no two transactions are the same request.
    action->verb = (enum call_verb)draw(play, call->action_count == 1 ? CALL_DELETE : CALL_VERBS);
    action->condition =
        draw(play, 4) ? CALL_ALWAYS : (enum call_condition)draw(play, CALL_CONDITIONS);
    action->writer = play->caller.writers[target / MODEL_KEYS][target % MODEL_KEYS];
    if (action->verb == CALL_DELETE && target % MODEL_KEYS == MODEL_KEY_KEPT)
        action->verb = CALL_PUT;
    if (action->verb == CALL_CHECK && !action->condition)
        action->condition = draw(play, 2) ? CALL_IF_WRITER : CALL_IF_PRESENT;
    if (action->condition == CALL_IF_WRITER && !action->writer)
        action->condition = CALL_IF_ABSENT;
}

// Neighbouring items, so that transactions overlap in part. The third is in the other table.
static void transaction_draw(struct play *play, struct call *call)
{
    uint32_t first = call->table * MODEL_KEYS;
    uint32_t step = draw(play, 2) ? 1 : MODEL_KEYS - 1;

    action_draw(play, call, first + call->key);
    action_draw(play, call, first + (call->key + step) % MODEL_KEYS);
    if (draw(play, 3) == 0)
        action_draw(play, call, (first + MODEL_KEYS) % REGISTER_TABLE + call->key);
    call->token = draw(play, 4) ? ++play->tokens : 0;
}

// A client may send a transaction again, or use the token of a failed one for another.
static void transaction_follow(struct play *play, const struct call *before, struct call *call)
{
    uint32_t node = call->node;
    uint32_t choice = draw(play, before->status == 200 ? 8 : 3);

    if (choice == 0) {
        *call = *before;
        call->node = node;
        call->repeats = before->repeats ? before->repeats : before->number;
        call->status = 0;
        memset(call->writers, 0, sizeof call->writers);
    } else if (before->status == 500) {
        *call = (struct call){.kind = before->kind, .node = node, .table = MODEL_STABLE};
        call->key = (before->key + MODEL_KEYS / 2) % MODEL_KEYS;
        transaction_draw(play, call);
        call->token = before->token;
    }
}

// Exactly one of the two items exists, so every snapshot includes an absent one. The mover scans
// the table after each move.
static void shuttle_draw(const struct burst *burst, struct call *call)
{
    const char *mover = burst->left % 2 ? "TransactWriteItems" : "Scan";
    uint32_t side = burst->left / 2 % 2;

    *call = (struct call){.kind = call_kind_find(burst->moves ? mover : "TransactGetItems"),
                          .node = call->node,
                          .table = MODEL_STABLE,
                          .group = call->group,
                          .actions = {{CALL_PUT, burst->shuttle + side, CALL_ALWAYS, 0},
                                      {CALL_DELETE, burst->shuttle + 1 - side, CALL_ALWAYS, 0}},
                          .action_count = 2};
}

// One client writes two items in a transaction and reads them, while the others put them in turn.
// Without a condition, return values or an index, a put does not read its item first.
static void blind_race_draw(const struct burst *burst, struct call *call)
{
    const char *mover = burst->left == BURST - 1 ? "TransactWriteItems" : "TransactGetItems";
    uint32_t table = !MODEL_STABLE;

    *call = (struct call){.kind = call_kind_find(burst->moves ? mover : "PutItem"),
                          .node = call->node,
                          .table = table,
                          .key = burst->left % 2,
                          .actions = {{CALL_PUT, table * MODEL_KEYS, CALL_ALWAYS, 0},
                                      {CALL_PUT, table * MODEL_KEYS + 1, CALL_ALWAYS, 0}},
                          .action_count = burst->moves ? 2 : 0};
}

// ---- choosing any call --------------------------------------------------------------------------

// One statement for each draw, since the order within an initializer is unspecified.
static struct call call_draw(struct play *play)
{
    struct call call = {.kind = kind_draw(play)};

    call.node = node_draw(play);
    call.table = draw(play, 5) ? play->table : draw(play, MODEL_TABLES);
    call.key = draw(play, 5) ? play->key : draw(play, MODEL_KEYS);
    call.group = draw(play, 2) ? 1 : draw(play, MODEL_GROUPS + 1);
    call.condition = draw(play, 2) ? CALL_ALWAYS : (enum call_condition)draw(play, CALL_CONDITIONS);
    call.index = (enum call_index)draw(play, CALL_INDEXES);
    call.is_consistent = draw(play, 3);
    call.wants_old = draw(play, 2);
    call.wants_index = draw(play, 2);
    call.enables = draw(play, 3);
    if (play->churns) {
        static const char *const operations[] = {"PutItem", "DeleteItem", "Scan"};

        call.kind = call_kind_find(operations[draw(play, 5) / 2]);
        call.condition = CALL_ALWAYS;
        call.index = CALL_BY_G;
        call.group = 1;
    }
    if (play->is_transactional && !play->churns && draw(play, 2))
        call.kind = call_kind_find(draw(play, 4) ? "TransactWriteItems" : "TransactGetItems");
    call_restrict(play, &call);
    bounds_draw(play, &call);
    if (call.kind->record == result_transact_write || call.kind->record == result_transact_get)
        transaction_draw(play, &call);
    return call;
}

// ---- rounds -------------------------------------------------------------------------------------

static bool must_succeed(const struct play *play)
{
    const struct frontend_setup *setup = &play->frontend->setup;

    return play->phase == FRONTEND_ROLLING || play->phase == FRONTEND_ROLLED ||
           (play->phase == FRONTEND_HEALTHY && setup->keeps_up);
}

// Whether the call needs only its own region, which is healthy.
static bool must_succeed_locally(const struct play *play, const struct call *call)
{
    const struct frontend_setup *setup = &play->frontend->setup;
    bool reads = call->kind->record == result_get || call->kind->record == result_scan ||
                 call->kind->record == result_query;

    return setup->is_local && setup->has_faults && !setup->has_local_faults && !setup->has_moves &&
           setup->keeps_up && play->phase == FRONTEND_FAULTS && call->table == MODEL_STABLE &&
           !call->index &&
           (reads ? !call->is_consistent : call->kind->record == result_describe_table);
}

// A node must refuse a `local` read if no committed plan gives its region a replica.
static bool is_refused_for_region(const struct play *play, const struct call *call)
{
    struct sim *sim = play->frontend->setup.sim;
    const struct node *node = host_node(sim, call->node);
    const struct topology *topology = node ? node_topology(node) : NULL;

    return topology && call->is_local && (!call->is_consistent || call->index) &&
           call_failed_with(call, "", "has no replicas") &&
           regions_find(&topology->regions, host_member(sim, call->node)->region) < 0;
}

// L4. NULL if the call was answered as well as it had to be.
static const char *availability_problem(const struct play *play, const struct call *call)
{
    if (must_succeed(play) && call->ended - call->began > DEADLINE_US)
        return "took over ten seconds on a healthy cluster";
    // A write that races DeleteTable may end with an unknown outcome even without faults.
    if (!call_failed_with(call, "InternalServerError", "") ||
        call_failed_with(call, "", "was deleted") || is_refused_for_region(play, call))
        return NULL;
    if (must_succeed(play))
        return "failed on a healthy cluster";
    return must_succeed_locally(play, call) ? "failed in a healthy region" : NULL;
}

static void burst_next(void *data, const struct call *before)
{
    struct burst *burst = data;
    struct play *play = burst->play;
    const struct frontend_setup *setup = &play->frontend->setup;
    const char *problem;
    struct call call;

    if (burst->phase != play->phase && burst->phase != FRONTEND_ROLLING)
        return;
    problem = before ? availability_problem(play, before) : NULL;
    if (problem)
        verdict_add(setup->verdict, VERDICT_UNANSWERED, "call %" PRIu32 ": %s %s", before->number,
                    before->kind->operation, problem);
    if (!burst->left-- || play->phase == FRONTEND_ROLLED) {
        play->open--;
        return;
    }
    call = call_draw(play);
    if (burst->shuttle)
        shuttle_draw(burst, &call);
    else if (setup->has_blind_puts)
        blind_race_draw(burst, &call);
    else if (before && before->token && before->kind->record == result_transact_write)
        transaction_follow(play, before, &call);
    caller_send(&play->caller, &call, burst_next, burst);
}

static void round_begin(struct play *play)
{
    bool shuttles = play->is_transactional && draw(play, 4) == 0;
    uint32_t shuttle = shuttles ? 1 + draw(play, MODEL_KEY_EXPIRING - 2) : 0;

    play->table = draw(play, MODEL_TABLES);
    play->key = draw(play, MODEL_KEYS);
    play->churns = play->table == MODEL_STABLE && draw(play, 3) == 0;
    for (uint32_t i = 0; i < play->frontend->setup.clients; i++) {
        struct burst *burst = arena_alloc(&play->caller.arena, sizeof *burst);

        *burst = (struct burst){play, play->phase, shuttles && i == 0 ? SHUTTLE_CALLS : BURST,
                                shuttle, i == 0};
        play->open++;
        burst_next(burst, NULL);
    }
}

static void round_under_faults(void *data, uint64_t phase)
{
    struct play *play = data;
    const struct frontend_setup *setup = &play->frontend->setup;
    uint32_t pause_us = setup->seconds * (1000000 / CALLS) * setup->clients * BURST;

    if (phase != play->phase)
        return;
    round_begin(play);
    later(play, 1 + draw(play, 2 * pause_us), round_under_faults);
}

static void mirror_under_faults(void *data, uint64_t phase)
{
    struct play *play = data;

    if (phase != play->phase)
        return;
    mirror_step(&play->mirror);
    later(play, MIRROR_US, mirror_under_faults);
}

// ---- the phases without faults ------------------------------------------------------------------

static void call_ended(void *data, const struct call *call)
{
    struct play *play = data;

    if (call_failed_with(call, "TransactionConflict", ""))
        verdict_add(play->frontend->setup.verdict, VERDICT_UNANSWERED,
                    "call %" PRIu32 ": a transaction that has long ended still blocks the item",
                    call->number);
    play->open--;
}

static void table_created(void *data, const struct call *call)
{
    struct play *play = data;
    struct call again = {.kind = call_kind_find("CreateTable"), .node = node_draw(play)};

    if (call)
        again.table = call->table + (call->status == 200 || call->status == 400);
    play->is_busy = again.table < MODEL_TABLES && play->tries++ < PREPARE_TRIES;
    if (play->is_busy)
        caller_send(&play->caller, &again, table_created, play);
}

// A condition that cannot hold returns the item, as a linearizable read.
static void items_check(struct play *play)
{
    for (uint32_t target = 0; target < MODEL_TABLES * MODEL_KEYS; target++) {
        struct call call = {.kind = call_kind_find("DeleteItem"),
                            .node = node_draw(play),
                            .table = target / MODEL_KEYS,
                            .key = target % MODEL_KEYS,
                            .condition = CALL_IF_WRITER,
                            .writer = SAW_SOME - 1};

        play->open++;
        caller_send(&play->caller, &call, call_ended, play);
    }
}

// True while the indexes may still converge.
static bool audit_continues(struct play *play)
{
    const struct frontend_setup *setup = &play->frontend->setup;

    if (play->tries && !play->audit.problem[0])
        return false;
    if (play->tries++ == AUDITS_MAX) {
        verdict_add(setup->verdict, VERDICT_DYNAMO, "%s", play->audit.problem);
        return false;
    }
    audit_begin(&play->audit, &play->caller, node_draw(play));
    return true;
}

// Takes the next step of a phase once the previous one has ended.
static void calm_step(void *data, uint64_t phase)
{
    struct play *play = data;
    uint64_t pause_us = ROUND_CALM_US;

    if (phase != play->phase)
        return;
    if (play->open || play->caller.serving || play->audit.is_running) {
        later(play, pause_us, calm_step);
        return;
    }
    if (play->rounds)
        round_begin(play);
    else
        play->is_busy = phase == FRONTEND_HEALTHY && audit_continues(play);
    play->rounds -= play->rounds > 0;
    if (phase == FRONTEND_HEALTHY && !play->rounds)
        pause_us = AUDIT_PAUSE_US;
    for (uint32_t node = 0; phase == FRONTEND_HEALTHY && node < CALLER_NODES_MAX; node++)
        play->caller.servers[node].is_idle = !play->is_busy; // replicas must come to rest
    if (play->is_busy)
        later(play, pause_us, calm_step);
}

static void round_while_rolling(void *data, uint64_t phase)
{
    struct play *play = data;

    (void)phase;
    if (!play->open && play->phase == FRONTEND_ROLLING)
        round_begin(play);
    play->is_busy = play->open > 0;
    if (play->is_busy)
        later(play, 1 + draw(play, ROUND_CALM_US / 2), round_while_rolling);
}

static void on_phase(void *data, enum frontend_phase phase)
{
    struct play *play = data;

    play->phase = phase;
    if (phase == FRONTEND_ROLLED)
        return;
    play->open = play->tries = 0;
    play->rounds = phase == FRONTEND_FINAL ? 0 : CALM_ROUNDS;
    play->is_busy = true;
    for (uint32_t node = 0; node < CALLER_NODES_MAX; node++)
        play->caller.servers[node].delays = phase == FRONTEND_FAULTS;
    if (phase == FRONTEND_PREPARE)
        table_created(play, NULL);
    else if (phase == FRONTEND_FAULTS)
        round_under_faults(play, phase);
    if (phase == FRONTEND_FAULTS)
        mirror_under_faults(play, phase);
    // These scans see the indexes before further writes or the background check can repair them.
    if (phase == FRONTEND_CORE)
        audit_begin(&play->audit, &play->caller, node_draw(play));
    if (phase == FRONTEND_FINAL)
        items_check(play);
    if (phase == FRONTEND_ROLLING)
        round_while_rolling(play, phase);
    else if (phase >= FRONTEND_CORE)
        calm_step(play, phase);
}

// ---- the run ------------------------------------------------------------------------------------

// A process does background work even if no client calls it.
static void servers_open(void *data, uint64_t phase)
{
    struct play *play = data;
    struct sim *sim = play->frontend->setup.sim;

    (void)phase;
    for (uint32_t node = 0; node < sim_nodes(sim); node++) {
        if (host_state(sim, node) == HOST_UP)
            server_open(&play->caller.servers[node]);
    }
    if (play->phase != FRONTEND_FINAL)
        later(play, ROUND_CALM_US, servers_open);
}

// Each kind of call is rare in some runs and frequent in others.
static void *on_create(struct frontend *frontend)
{
    static const uint32_t factors[] = {1, 4, 4, 12};
    struct play *play = memory_new(sizeof *play);
    struct sim *sim = frontend->setup.sim;

    play->frontend = frontend;
    play->epoch_s = (host_wall_ms(sim, 0) - sim_now_us(sim) / 1000) / 1000;
    caller_init(&play->caller, frontend);
    play->mirror.caller = &play->caller;
    rng_init(&play->rng, rng_mix(rng_mix(frontend->setup.seed) ^ 0xd1a0));
    for (uint32_t i = 0; call_kinds[i].operation; i++) {
        check(i < KINDS_MAX);
        play->weights[i] = call_kinds[i].weight * factors[draw(play, 4)];
        play->weight += play->weights[i];
    }
    play->is_transactional = draw(play, 3) == 0;
    for (uint32_t node = 0; node < CALLER_NODES_MAX; node++)
        play->caller.servers[node].is_transactional = play->is_transactional;
    servers_open(play, 0);
    return play;
}

static void on_destroy(void *data)
{
    buffer_done(&((struct play *)data)->mirror.cursor);
    caller_done(&((struct play *)data)->caller);
    free(data);
}

static bool on_is_busy(void *data)
{
    return ((struct play *)data)->is_busy;
}

static bool on_resume(void *data, uint32_t node)
{
    return server_resume(&((struct play *)data)->caller.servers[node]);
}

static void on_crashed(void *data, uint32_t node)
{
    server_close(&((struct play *)data)->caller.servers[node]);
}

static void on_judge(void *data)
{
    struct play *play = data;

    model_judge(&play->caller.model);
    model_mutants(&play->caller.model);
}

const struct frontend_workload dynamo_workload = {.create = on_create,
                                                  .destroy = on_destroy,
                                                  .phase = on_phase,
                                                  .is_busy = on_is_busy,
                                                  .resume = on_resume,
                                                  .crashed = on_crashed,
                                                  .judge = on_judge};
