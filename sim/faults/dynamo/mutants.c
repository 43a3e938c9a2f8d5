// SPDX-License-Identifier: Apache-2.0
// Plants errors in the last write of an item. Every response after that write finds no item, finds
// the previous one, or finds that an update has counted twice.
#include "sim/faults/dynamo/model.h"

#include "base/check.h"

struct mutant {
    const struct model_access *write;
    uint32_t saw;   // what later calls find
    uint32_t added; // to the count in the item that it wrote
};

// The acknowledged write or deletion that began after all others had ended, or NULL. Only those
// that began before `until` count.
static const struct model_access *last_change(const struct buffer *accesses, uint64_t until)
{
    const struct model_access *list = (const void *)accesses->data, *last = NULL;
    size_t count = accesses->size / sizeof *list;

    for (size_t i = 0; i < count; i++) {
        if (list[i].effect <= EFFECT_ERASE && list[i].outcome == OUTCOME_DONE &&
            list[i].began < until && (!last || list[i].began > last->began))
            last = &list[i];
    }
    for (size_t i = 0; last && i < count; i++) {
        if (&list[i] != last && list[i].effect <= EFFECT_ERASE &&
            list[i].outcome != OUTCOME_REFUSED && list[i].began < until &&
            list[i].ended >= last->began)
            return NULL;
    }
    return last;
}

// Checks a model that has only the mutated item, the tables and the settings.
static bool is_rejected(const struct model *model, struct mutant mutant)
{
    uint32_t target = mutant.write->target;
    struct verdict scratch = verdict_scratch(model->verdict);
    struct model copy = {.verdict = &scratch};

    for (uint32_t i = 0; i < REGISTERS; i++) {
        if (i == target || i >= REGISTER_TABLE)
            buffer_add_slice(&copy.accesses[i], buffer_slice(&model->accesses[i]));
    }
    buffer_add_slice(&copy.items[target], buffer_slice(&model->items[target]));
    for (size_t at = 0; at < copy.accesses[target].size; at += sizeof(struct model_access)) {
        struct model_access *access = (void *)(copy.accesses[target].data + at);

        access->has_item = false;
        if (access->began > mutant.write->ended && access->outcome == OUTCOME_DONE &&
            access->effect != EFFECT_MISS && mutant.saw != SAW_UNKNOWN)
            access->saw = mutant.saw;
    }
    for (size_t at = 0; at < copy.items[target].size; at += sizeof(struct model_item)) {
        struct model_item *item = (void *)(copy.items[target].data + at);

        item->count += item->writer == mutant.write->call ? mutant.added : 0;
    }
    model_judge(&copy);
    model_clear(&copy);
    return verdict_discard(&scratch);
}

// No response shows the items of a table that stays deleted, so no error can be planted in them.
static bool is_read_later(const struct buffer *accesses, const struct model_access *write)
{
    const struct model_access *list = (const void *)accesses->data;

    for (size_t i = 0; i < accesses->size / sizeof *list; i++) {
        if (list[i].began > write->ended && list[i].outcome == OUTCOME_DONE)
            return true;
    }
    return false;
}

static void write_mutate(const struct model *model, const struct model_access *write)
{
    const struct model_access *previous =
        last_change(&model->accesses[write->target], write->began);

    check(!is_rejected(model, (struct mutant){write, SAW_UNKNOWN, 0}));
    if (write->effect == EFFECT_WRITE)
        verdict_add_mutant(model->verdict, MUTANT_DYNAMO, MUTATION_ERASE,
                           is_rejected(model, (struct mutant){write, SAW_EMPTY, 0}));
    if (previous && previous->effect == EFFECT_WRITE &&
        is_read_later(&model->accesses[write->target], write))
        verdict_add_mutant(model->verdict, MUTANT_DYNAMO, MUTATION_REVERT,
                           is_rejected(model, (struct mutant){write, previous->call, 0}));
    if (write->is_update)
        verdict_add_mutant(model->verdict, MUTANT_DYNAMO, MUTATION_DUPLICATE,
                           is_rejected(model, (struct mutant){write, SAW_UNKNOWN, 1}));
}

void model_mutants(const struct model *model)
{
    for (uint32_t target = 0; target < REGISTER_TABLE && verdict_is_clean(model->verdict);
         target++) {
        const struct model_access *write = last_change(&model->accesses[target], UINT64_MAX);

        if (write && target != REGISTER_EXPIRING)
            write_mutate(model, write);
    }
}
