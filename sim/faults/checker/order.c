// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/checker/order.h"

#include "base/arena.h"
#include "sim/faults/checker/linear.h"

#include <stdlib.h>

enum { STEPS_MAX = 2000000 };

struct state {
    uint32_t value;   // ORDER_EMPTY, or 1 + the call that wrote it
    uint32_t readers; // required calls that saw this value and are not placed yet
    uint32_t fills;   // unseen writes that have filled an empty register so far
};

struct entry {
    uint64_t began;
    uint32_t call;
    uint32_t fill; // 1 + its rank among the unseen writes that suit an empty register, or 0
};

struct model {
    const struct order_calls *calls;
    struct entry *entries; // ordered by `began`, like the operations of the search
    uint32_t *readers;     // for each value, the required calls that saw it
};

static bool suits(const struct order_calls *calls, uint32_t call, uint32_t value)
{
    uint32_t saw = calls->list[call].saw;

    return saw == ORDER_ANY ? calls->suits(calls->data, call, value) : saw == value;
}

// Whether the call is a write that may happen at any time, and whose value no call saw.
static bool is_unseen(const struct model *model, uint32_t call)
{
    const struct order_call *it = &model->calls->list[call];

    return it->optional && it->effect == ORDER_WRITES && it->ended == UINT64_MAX &&
           it->before == ORDER_ANY && !model->readers[call + 1];
}

static enum linear_step step(void *data, uint32_t op, uint32_t choice, void *bytes)
{
    const struct model *model = data;
    const struct entry *entry = &model->entries[op];
    const struct order_call *call = &model->calls->list[entry->call];
    struct state *state = bytes;

    if (choice > 0 || !suits(model->calls, entry->call, state->value))
        return LINEAR_NO_MORE;
    if (state->value != ORDER_EMPTY && call->saw == state->value && !call->optional)
        state->readers -= 1;
    if (call->effect == ORDER_KEEPS)
        return LINEAR_YES;
    if (state->readers > 0)
        return LINEAR_NO_MORE;
    // Unseen writes are interchangeable, so they are tried only in the order in which they began.
    if (is_unseen(model, entry->call) &&
        (state->value != ORDER_EMPTY || entry->fill != ++state->fills))
        return LINEAR_NO_MORE;
    state->value = call->effect == ORDER_WRITES ? entry->call + 1 : ORDER_EMPTY;
    state->readers = call->effect == ORDER_WRITES ? model->readers[state->value] : 0;
    return LINEAR_YES;
}

static int entry_compare(const void *a, const void *b)
{
    const struct entry *left = a;
    const struct entry *right = b;

    if (left->began != right->began)
        return left->began < right->began ? -1 : 1;
    return left->call < right->call ? -1 : left->call > right->call;
}

static struct model model_new(const struct order_calls *calls, struct arena *arena)
{
    size_t values = (size_t)calls->count + 1;
    struct model model = {calls, arena_new(arena, values * sizeof *model.entries),
                          arena_new(arena, values * sizeof *model.readers)};
    uint32_t fills = 0;

    for (uint32_t i = 0; i < calls->count; i++) {
        model.entries[i] = (struct entry){.began = calls->list[i].began, .call = i};
        if (calls->list[i].saw != ORDER_ANY && !calls->list[i].optional)
            model.readers[calls->list[i].saw] += 1;
    }
    qsort(model.entries, calls->count, sizeof *model.entries, entry_compare);
    for (struct entry *entry = model.entries; entry < model.entries + calls->count; entry++) {
        if (is_unseen(&model, entry->call) && suits(calls, entry->call, ORDER_EMPTY))
            entry->fill = ++fills;
    }
    return model;
}

static const struct linear_op *ops_new(const struct model *model, struct arena *arena)
{
    size_t count = model->calls->count;
    struct linear_op *ops = arena_new(arena, (count + 1) * sizeof *ops);
    uint32_t *op_of = arena_new(arena, (count + 1) * sizeof *op_of);

    for (uint32_t i = 0; i < count; i++)
        op_of[model->entries[i].call] = i;
    for (uint32_t i = 0; i < count; i++) {
        const struct order_call *call = &model->calls->list[i];

        ops[op_of[i]] =
            (struct linear_op){.began = call->began,
                               .ended = call->ended,
                               .is_optional = call->optional,
                               .lapses = call->optional && call->ended != UINT64_MAX,
                               .before = call->before == ORDER_ANY ? 0 : op_of[call->before] + 1};
    }
    return ops;
}

// The last call that still saw the value after `stuck` could have replaced it, or ORDER_ANY.
static uint32_t later_reader(const struct order_calls *calls, uint32_t stuck, uint32_t value)
{
    uint32_t last = ORDER_ANY;

    for (uint32_t i = 0; i < calls->count; i++) {
        const struct order_call *call = &calls->list[i];

        if (call->saw == value && call->began > calls->list[stuck].ended &&
            (last == ORDER_ANY || call->ended >= calls->list[last].ended))
            last = i;
    }
    return suits(calls, stuck, value) ? last : ORDER_ANY;
}

enum order_result order_search(const struct order_calls *calls, struct order_stuck *out)
{
    struct arena arena = {0};
    struct model model = model_new(calls, &arena);
    struct state initial = {0}, reached = {0};
    struct linear_stuck stuck = {.state = &reached};
    struct linear_history history = {.ops = ops_new(&model, &arena),
                                     .count = calls->count,
                                     .initial = &initial,
                                     .state_size = sizeof initial,
                                     .step = step,
                                     .data = &model,
                                     .steps_max = STEPS_MAX};
    enum linear_result result = linear_search(&history, &stuck);
    uint32_t call = model.entries[stuck.op].call;

    arena_done(&arena);
    if (result != LINEAR_IMPOSSIBLE)
        return result == LINEAR_FOUND ? ORDER_FOUND : ORDER_UNDECIDED;
    *out = (struct order_stuck){call, stuck.placed, reached.value,
                                later_reader(calls, call, reached.value)};
    return ORDER_NONE;
}
