// SPDX-License-Identifier: Apache-2.0
// The checker for a healthy cluster. Expiry is an operation of its own, which takes place at about
// the time that the command asked for.
//
// Reads are regular: a write in flight may be seen by one read and not by the next. Two kinds of
// read are left to truth.c, which checks them element by element: a read that visits several
// records one by one (HMGET, KEYS) while the key is written, and a read at the moment of expiry,
// when the clocks of two nodes may disagree.
//
// Nothing comes between the operations of a block. A lock is checked under faults too, where a
// command that changes nothing counts as a read. So is a key that only programs use, and all of
// those must be linearizable.
//
// A fault can leave any other key in a state that no order explains. Once the cluster is healthy
// again, the key's order is checked from the first command that overwrites all of it.
#include "sim/faults/redis/history.h"

#include "base/check.h"
#include "sim/faults/checker/linear.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    CLOCK_SLACK_US = 300000, // nodes learn each other's clocks from messages, which take time
    STEPS_MAX = 200000,
    LINGER_US = 10000000,  // for how long the requests of a disturbed command may still arrive
    EXEMPT_STEPS_MAX = 200 // if the key need not have an order
};

struct order_state {
    uint32_t open_block; // 1 + the pipeline of a block that has begun; 0: none
    uint32_t is_unknown; // the key has not been overwritten since a fault
    struct redis_state key;
};

static uint64_t lapse_began(const struct redis_op *op)
{
    uint64_t at_us = op->began + op->ttl_ms * UINT64_C(1000);

    return at_us > op->began + CLOCK_SLACK_US ? at_us - CLOCK_SLACK_US : op->began;
}

static uint64_t lapse_ended(const struct redis_op *op)
{
    return op->ended == UINT64_MAX ? UINT64_MAX
                                   : op->ended + op->ttl_ms * UINT64_C(1000) + CLOCK_SLACK_US;
}

static bool overlaps(const struct redis_op *op, uint64_t began, uint64_t ended)
{
    return op->began <= ended && began <= op->ended;
}

static bool is_atomic(const struct redis_key *key, const struct redis_op *read)
{
    return read->is_snapshot || key->role & (ROLE_TEXT | ROLE_COUNTER) ||
           (key->role != ROLE_MIXED && redis_weight(read->action.elements) == 1);
}

static bool is_program(const struct redis_key *key, const struct redis_op *op)
{
    return key->is_led && op->is_led;
}

static bool is_checked(const struct redis_key *key, const struct redis_op *op)
{
    uint32_t count;
    const struct redis_op *ops = redis_ops(key, &count);

    if (op->action.verb != VERB_READ)
        return redis_op_writes(op);
    if (op->outcome != OUTCOME_ANSWERED || !(op->is_calm || op->is_final || is_program(key, op)))
        return false;
    for (const struct redis_op *write = ops; write < ops + count; write++) {
        if (!redis_op_writes(write))
            continue;
        if (write->ttl_ms && overlaps(op, lapse_began(write), lapse_ended(write)))
            return false;
        if (!is_atomic(key, op) && overlaps(op, write->began, write->ended))
            return false;
    }
    return true;
}

static int op_compare(const void *a, const void *b)
{
    const struct redis_op *left = a, *right = b;

    if (left->began != right->began)
        return left->began < right->began ? -1 : 1;
    if (left->command != right->command)
        return left->command < right->command ? -1 : 1;
    return (int)left->action.verb - (int)right->action.verb;
}

// The operations that may take effect after `from`. False if the key was written under faults,
// other than as a lock or by programs.
static bool collect(const struct redis_key *key, uint64_t from, struct buffer *out)
{
    bool is_promised = true;
    uint32_t count;
    const struct redis_op *ops = redis_ops(key, &count);

    for (const struct redis_op *op = ops; op < ops + count; op++) {
        struct redis_op lapse = {.action = {.verb = VERB_LAPSE, .ttl = op->action.ttl},
                                 .outcome = op->outcome,
                                 .command = op->command,
                                 .text = "its expiry",
                                 .began = lapse_began(op),
                                 .ended = lapse_ended(op)};

        if (op->ended < from)
            continue;
        if (redis_op_writes(op) && !op->is_calm && !is_program(key, op) &&
            !(key->is_lock && op->is_of_lock))
            is_promised = false;
        if (is_checked(key, op))
            buffer_add(out, op, sizeof *op);
        if (redis_op_writes(op) && op->ttl_ms)
            buffer_add(out, &lapse, sizeof lapse);
    }
    return is_promised;
}

static bool is_bound(const struct redis_key *key, const struct redis_op *op)
{
    return op->is_in_block && op->outcome == OUTCOME_ANSWERED && (!key->is_lock || key->is_led);
}

static bool is_regular_read(const struct redis_key *key, const struct redis_op *op)
{
    bool has_found = op->action.shape == SHAPE_VALUES ? op->result.present : op->result.number;

    if (is_program(key, op))
        return false;
    if (op->action.verb == VERB_READ)
        return !op->is_in_block;
    return key->is_lock && op->is_of_lock && op->outcome == OUTCOME_ANSWERED && !has_found;
}

// 1 + the index of the previous write of the same pipeline or operation of the same block, or of
// the command that an expiry belongs to.
static uint32_t predecessor(const struct redis_key *key, const struct redis_op *ops, uint32_t at)
{
    for (uint32_t i = at; i-- > 0;) {
        if (is_regular_read(key, &ops[i]) || ops[i].action.verb == VERB_LAPSE)
            continue;
        if (ops[at].action.verb == VERB_LAPSE ? ops[i].command == ops[at].command
                                              : ops[i].pipeline == ops[at].pipeline)
            return i + 1;
    }
    return 0;
}

// SET does not remove the members that a key of two types has beside its string.
static bool overwrites(const struct redis_key *key, const struct redis_op *op)
{
    const struct redis_action *action = &op->action;

    if (action->condition != IF_ALWAYS || op->result.error)
        return false;
    if (action->verb == VERB_REMOVE)
        return !action->kind && action->elements == REDIS_ALL;
    return action->verb == VERB_PUT && !action->keeps_ttl && key->role & (ROLE_TEXT | ROLE_COUNTER);
}

struct order {
    const struct redis_key *key;
    const struct redis_op *ops;
};

static enum linear_step step(void *data, uint32_t at, uint32_t choice, void *bytes)
{
    const struct order *order = data;
    const struct redis_op *op = &order->ops[at];
    struct order_state *state = bytes;
    struct redis_result result;

    if (choice > 0)
        return LINEAR_NO_MORE;
    if (state->open_block && (!op->is_in_block || state->open_block != op->pipeline + 1))
        return LINEAR_NO;
    state->open_block = op->block_goes_on ? op->pipeline + 1 : 0;
    if (state->is_unknown && !overwrites(order->key, op))
        return LINEAR_YES;
    redis_model_apply(&op->action, &state->key, &result);
    if (state->is_unknown) {
        state->is_unknown = false;
        return LINEAR_YES;
    }
    if (op->outcome == OUTCOME_UNKNOWN)
        return LINEAR_YES;
    if (op->is_partial || op->is_uneven)
        return LINEAR_NO;
    return redis_results_agree(&op->action, &op->result, &result) ? LINEAR_YES : LINEAR_NO;
}

enum scope { SCOPE_PROMISED, SCOPE_DISTURBED, SCOPE_HEALED };

// Returns true if the key needed the exemption.
static bool search(const struct redis_key *key, struct buffer *list, enum scope scope,
                   struct verdict *verdict)
{
    const struct order_state initial = {.is_unknown = scope == SCOPE_HEALED};
    struct redis_op *ops = (void *)list->data;
    uint32_t count = (uint32_t)(list->size / sizeof *ops);
    bool is_promised = scope != SCOPE_DISTURBED;
    struct linear_op *intervals = memory_new(count * sizeof *intervals);
    struct linear_history history = {.ops = intervals,
                                     .count = count,
                                     .initial = &initial,
                                     .state_size = sizeof initial,
                                     .step = step,
                                     .data = &(struct order){key, ops},
                                     .steps_max = STEPS_MAX};
    enum linear_result result;
    struct linear_stuck stuck = {0};

    qsort(ops, count, sizeof *ops, op_compare);
    for (uint32_t i = 0; i < count; i++) {
        ops[i].is_in_block = is_bound(key, &ops[i]);
        intervals[i] = (struct linear_op){.began = ops[i].began,
                                          .ended = ops[i].ended,
                                          .is_optional = ops[i].outcome == OUTCOME_UNKNOWN,
                                          .is_regular_read = is_regular_read(key, &ops[i]),
                                          .after = predecessor(key, ops, i)};
        if (ops[i].is_in_block && intervals[i].after)
            ops[intervals[i].after - 1].block_goes_on = ops[intervals[i].after - 1].is_in_block;
    }
    if (!is_promised && !(verdict->disabled >> EXEMPT_REDIS_INTERLEAVED & 1))
        history.steps_max = EXEMPT_STEPS_MAX;
    result = linear_search(&history, &stuck);
    free(intervals);
    if (!is_promised &&
        (result == LINEAR_FOUND || verdict_exempts(verdict, EXEMPT_REDIS_INTERLEAVED)))
        return result != LINEAR_FOUND;
    *(result == LINEAR_GAVE_UP ? &verdict->orders_given_up : &verdict->orders_judged) += count;
    if (result == LINEAR_IMPOSSIBLE)
        verdict_add(verdict, VERDICT_REDIS,
                    "k%" PRIu32 " has no sequential order %s: command %" PRIu32
                    " (%s) does not fit",
                    key->number,
                    key->is_led             ? "of its programs"
                    : key->is_lock          ? "as a lock"
                    : scope == SCOPE_HEALED ? "after the faults have ended"
                    : is_promised           ? "although no fault reached it"
                                            : "under faults",
                    ops[stuck.op].command, ops[stuck.op].text);
    return false;
}

bool redis_may_compare_and_set(const struct redis_key *key, const struct redis_op *op)
{
    const struct redis_action *action = &op->action;

    if (!redis_op_writes(op))
        return false;
    if (op->is_conditional || (op->is_script && !(key->role & (ROLE_HASH | ROLE_SET))))
        return true;
    if (action->verb == VERB_PUT && (action->condition != IF_ALWAYS || action->keeps_ttl))
        return true;
    return action->verb != VERB_EXPIRE && action->shape == SHAPE_VALUES; // GETSET, GETDEL
}

// The time from which no disturbed write of the key is running any longer.
static uint64_t healed_from(const struct redis_key *key)
{
    uint32_t count;
    const struct redis_op *ops = redis_ops(key, &count);
    uint64_t last = 0;

    for (const struct redis_op *op = ops; op < ops + count; op++) {
        uint64_t ended = op->outcome == OUTCOME_UNKNOWN ? op->began : op->ended;

        if (redis_op_writes(op) && !op->is_calm && ended > last)
            last = ended;
    }
    return last + LINGER_US;
}

void redis_check_order(const struct redis_key *key, struct verdict *verdict)
{
    struct buffer ops = {0};
    bool is_promised =
        collect(key, 0, &ops) || !redis_was_disturbed(key, verdict->incidents, UINT64_MAX);

    if (ops.size && search(key, &ops, is_promised ? SCOPE_PROMISED : SCOPE_DISTURBED, verdict)) {
        ops.size = 0;
        (void)collect(key, healed_from(key), &ops);
        if (ops.size)
            (void)search(key, &ops, SCOPE_HEALED, verdict);
    }
    buffer_done(&ops);
}
