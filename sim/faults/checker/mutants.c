// SPDX-License-Identifier: Apache-2.0
// Plants errors in the final state of a key. An acknowledged value is erased, a replaced or deleted
// value comes back instead of its successor, or a value appears again under a second dot. All
// replicas have the error, so comparing them would not reveal it.
#include "sim/faults/checker/book.h"

#include "base/check.h"
#include "base/rng.h"

enum { SAMPLE_KEYS = 3 };

// One key of a run, renumbered as key 0.
struct sample {
    struct history history;
    struct replica_object stored;
    const struct judge_settings *settings;
    uint64_t now;
    struct verdict *verdict;
    struct arena arena;
};

// Checks the stored object without the value `removed` and with `added`. The value 0 means none.
static bool is_rejected(struct sample *sample, uint64_t removed, struct history_sibling added)
{
    const struct object *stored = sample->stored.object;
    uint64_t *values = arena_new(&sample->arena, (stored->count + 1) * sizeof *values);
    struct object object = {
        .versions = arena_new(&sample->arena, (stored->count + 1) * sizeof *object.versions)};
    struct replica_object mutant = {.object = &object, .values = values};
    struct replica_state state = {.objects = &mutant, .object_count = 1};
    struct verdict scratch = verdict_scratch(sample->verdict);

    for (uint32_t i = 0; i < stored->count; i++) {
        if (sample->stored.values[i] == removed)
            continue;
        values[object.count] = sample->stored.values[i];
        object.versions[object.count++] = stored->versions[i];
    }
    if (added.value) {
        values[object.count] = added.value;
        object.versions[object.count++].dot = added.dot;
    }
    judge_final(&sample->history, sample->settings, &(struct replica_states){&state, 1},
                sample->now, &scratch);
    return verdict_discard(&scratch);
}

static bool replaces(const struct history_op *write, const struct history_op *put)
{
    return write != put && op_writes(write) && write->sent && clock_contains(write->sent, put->dot);
}

// Whether the operation is an acknowledged write that has not expired.
static bool is_lasting(const struct sample *sample, const struct history_op *op)
{
    return op_is_acknowledged_write(op) && op->dot.counter &&
           (!op->expires || op->expires > sample->now + sample->settings->expiry_early);
}

// Whether the write is a delete, or a put that is stored and that no write has tried to replace.
static bool is_in_effect(const struct sample *sample, const struct history_op *write)
{
    bool is_stored = false;

    for (uint32_t i = 0; i < sample->stored.object->count; i++)
        is_stored |= sample->stored.values[i] == write->value;
    for (uint32_t i = 0; is_stored && i < sample->history.op_count; i++)
        is_stored = !replaces(&sample->history.ops[i], write);
    return is_stored || write->method == HISTORY_DELETE;
}

static void write_mutate(struct sample *sample, const struct history_op *write)
{
    const struct history_sibling none = {0}, twin = {write->value, {write->dot.actor, UINT32_MAX}};

    check(!is_rejected(sample, 0, none));
    if (write->method == HISTORY_PUT) {
        verdict_add_mutant(sample->verdict, MUTANT_NATIVE, MUTATION_ERASE,
                           is_rejected(sample, write->value, none));
        verdict_add_mutant(sample->verdict, MUTANT_NATIVE, MUTATION_DUPLICATE,
                           is_rejected(sample, 0, twin));
    }
    for (uint32_t i = sample->history.op_count; i-- > 0;) {
        const struct history_op *old = &sample->history.ops[i];

        if (old->method != HISTORY_PUT || !is_lasting(sample, old) || !replaces(write, old))
            continue;
        verdict_add_mutant(
            sample->verdict, MUTANT_NATIVE, MUTATION_REVERT,
            is_rejected(sample, write->value, (struct history_sibling){old->value, old->dot}));
        return;
    }
}

static struct replica_object stored_find(const struct replica_states *states, uint32_t key)
{
    static const struct object absent;

    for (const struct replica_state *state = states->list; state < states->list + states->count;
         state++) {
        for (uint32_t i = 0; i < state->object_count; i++) {
            if (state->objects[i].key == key)
                return state->objects[i];
        }
    }
    return (struct replica_object){.object = &absent};
}

// Mutates the last write of the key that is still in effect.
static void key_mutate(struct sample *sample, const struct history *history, uint32_t key)
{
    struct history_op *ops = arena_alloc(&sample->arena, history->op_count * sizeof *ops);
    uint32_t count = 0;

    for (uint32_t i = 0; i < history->op_count; i++) {
        if (history->ops[i].key != key || !op_writes(&history->ops[i]))
            continue;
        ops[count] = history->ops[i];
        ops[count++].key = 0;
    }
    sample->history = (struct history){.keys = 1,
                                       .ops = ops,
                                       .op_count = count,
                                       .losses = history->losses,
                                       .loss_count = history->loss_count};
    while (count-- > 0) {
        if (is_lasting(sample, &ops[count]) && is_in_effect(sample, &ops[count])) {
            write_mutate(sample, &ops[count]);
            return;
        }
    }
}

void judge_mutants(const struct history *history, const struct judge_settings *settings,
                   const struct replica_states *states, uint64_t now, struct verdict *verdict)
{
    if (!history->op_count || !verdict_is_clean(verdict))
        return;
    for (uint32_t i = 0; i < SAMPLE_KEYS && i < history->keys; i++) {
        uint32_t key = (history->ops[rng_mix(now) % history->op_count].key + i) % history->keys;
        struct sample sample = {.stored = stored_find(states, key),
                                .settings = settings,
                                .now = now,
                                .verdict = verdict};

        key_mutate(&sample, history, key);
        arena_done(&sample.arena);
    }
}
