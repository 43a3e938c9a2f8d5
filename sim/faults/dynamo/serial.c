// SPDX-License-Identifier: Apache-2.0
// A step is a transaction, or a single access. If step R saw the write of W on an item, and X is
// another write or deletion of it, then:
//
//     W is before R;    if W is before X, so is R;    if X is before R, it is before W.
//
// If R saw no item after a write X, a deletion must fit between the two. If one of those that fit
// precedes all others, it precedes R. The rules are applied until they add nothing.
#include "sim/faults/dynamo/serial.h"

#include "base/arena.h"

#include <inttypes.h>

enum { WORD_BITS = 64 };

struct use {
    const struct model_access *access;
    uint32_t step;
    bool is_certain; // it took effect
};

struct uses {
    struct use *list;
    uint32_t count;
};

struct graph {
    struct verdict *verdict;
    struct arena arena;
    struct uses items[REGISTER_TABLE];
    const struct model_access **steps; // the first access of each
    uint32_t count;
    size_t words;    // of a row
    uint64_t *later; // for each step, the set of steps after it; transitively closed
    bool has_grown;
    bool has_failed;
};

static uint64_t *row(const struct graph *graph, uint32_t step)
{
    return graph->later + step * graph->words;
}

static void row_add(uint64_t *steps, uint32_t step)
{
    steps[step / WORD_BITS] |= UINT64_C(1) << step % WORD_BITS;
}

static bool is_before(const struct graph *graph, uint32_t first, uint32_t second)
{
    return row(graph, first)[second / WORD_BITS] >> second % WORD_BITS & 1;
}

static void fail(struct graph *graph, const struct use *one, const char *what,
                 const struct use *other)
{
    if (!graph->has_failed)
        verdict_add(graph->verdict, VERDICT_DYNAMO,
                    "not serializable: on item %" PRIu32 " of tab%" PRIu32 ", call %" PRIu32
                    " %s call %" PRIu32,
                    one->access->target % MODEL_KEYS, one->access->target / MODEL_KEYS,
                    one->access->call, what, other->access->call);
    graph->has_failed = true;
}

static void order(struct graph *graph, const struct use *first, const struct use *second)
{
    if (is_before(graph, first->step, second->step))
        return;
    if (first->step == second->step || is_before(graph, second->step, first->step)) {
        fail(graph, first, "must be both before and after", second);
        return;
    }
    graph->has_grown = true;
    for (uint32_t step = 0; step < graph->count; step++) {
        if (step != first->step && !is_before(graph, step, first->step))
            continue;
        row_add(row(graph, step), second->step);
        for (size_t word = 0; word < graph->words; word++)
            row(graph, step)[word] |= row(graph, second->step)[word];
    }
}

// ---- the rules ----------------------------------------------------------------------------------

static void value_order(struct graph *graph, const struct uses *uses, const struct use *reader)
{
    const struct use *end = uses->list + uses->count;
    const struct use *writer = uses->list;

    while (writer < end &&
           (writer->access->call != reader->access->saw || writer->access->effect != EFFECT_WRITE))
        writer++;
    if (writer == end || !writer->is_certain)
        return;
    order(graph, writer, reader);
    for (const struct use *other = uses->list; other < end; other++) {
        if (other == writer || other == reader || !other->is_certain ||
            other->access->effect == EFFECT_CHECK)
            continue;
        if (is_before(graph, writer->step, other->step))
            order(graph, reader, other);
        if (is_before(graph, other->step, reader->step))
            order(graph, other, writer);
    }
}

static bool fits(const struct graph *graph, const struct use *writer, const struct use *deletion,
                 const struct use *reader)
{
    return deletion != reader && deletion->access->effect == EFFECT_ERASE &&
           !is_before(graph, deletion->step, writer->step) &&
           !is_before(graph, reader->step, deletion->step);
}

// The reader found no item, so it precedes the writer, or a deletion comes between the two.
static void deletion_order(struct graph *graph, const struct uses *uses, const struct use *writer,
                           const struct use *reader)
{
    const struct use *end = uses->list + uses->count;
    const struct use *first = NULL;
    bool follows = is_before(graph, writer->step, reader->step);

    for (const struct use *one = uses->list; one < end; one++) {
        if (fits(graph, writer, one, reader) &&
            (!first || is_before(graph, one->step, first->step)))
            first = one;
    }
    if (!first && follows)
        fail(graph, reader, "found nothing although it must follow", writer);
    else if (!first)
        order(graph, reader, writer);
    if (!first || !follows || !first->is_certain)
        return;
    for (const struct use *one = uses->list; one < end; one++) {
        if (one != first && fits(graph, writer, one, reader) &&
            !is_before(graph, first->step, one->step))
            return;
    }
    order(graph, first, reader);
}

static void absence_order(struct graph *graph, const struct uses *uses, const struct use *reader)
{
    for (const struct use *one = uses->list; one < uses->list + uses->count; one++) {
        if (one != reader && one->is_certain && one->access->effect == EFFECT_WRITE &&
            !is_before(graph, reader->step, one->step))
            deletion_order(graph, uses, one, reader);
    }
}

static void rules_apply(struct graph *graph, const struct uses *uses)
{
    for (const struct use *one = uses->list; one < uses->list + uses->count; one++) {
        if (one->is_certain && one->access->saw == SAW_EMPTY)
            absence_order(graph, uses, one);
        else if (one->is_certain && one->access->saw < SAW_SOME)
            value_order(graph, uses, one);
    }
}

// ---- the steps ----------------------------------------------------------------------------------

static uint32_t step_of(struct graph *graph, const struct model_access *access)
{
    for (uint32_t step = 0; access->is_atomic && step < graph->count; step++) {
        if (graph->steps[step]->is_atomic && graph->steps[step]->call == access->call)
            return step;
    }
    graph->steps[graph->count] = access;
    return graph->count++;
}

static void uses_collect(struct graph *graph, const struct buffer *accesses, struct uses *out)
{
    const struct model_access *list = (const void *)accesses->data;
    size_t count = accesses->size / sizeof *list;

    out->list = arena_alloc(&graph->arena, (count + 1) * sizeof *out->list);
    for (size_t i = 0; i < count; i++) {
        const struct model_access *one = &list[i];

        if (one->effect <= EFFECT_CHECK && one->outcome != OUTCOME_REFUSED)
            out->list[out->count++] =
                (struct use){one, step_of(graph, one), one->outcome == OUTCOME_DONE || one->shown};
    }
}

static void times_order(struct graph *graph)
{
    graph->words = graph->count / WORD_BITS + 1;
    graph->later = arena_new(&graph->arena, (graph->count + 1) * graph->words * sizeof(uint64_t));
    for (uint32_t first = 0; first < graph->count; first++) {
        for (uint32_t second = 0; second < graph->count; second++) {
            if (graph->steps[first]->ended < graph->steps[second]->began)
                row_add(row(graph, first), second);
        }
    }
}

void serial_check(const struct model *model)
{
    struct graph graph = {.verdict = model->verdict, .has_grown = true};
    size_t count = 1;

    for (uint32_t target = 0; target < REGISTER_TABLE; target++)
        count += model->accesses[target].size / sizeof(struct model_access);
    graph.steps = arena_alloc(&graph.arena, count * sizeof *graph.steps);
    for (uint32_t target = 0; target < REGISTER_TABLE; target++) {
        if (target != REGISTER_EXPIRING)
            uses_collect(&graph, &model->accesses[target], &graph.items[target]);
    }
    times_order(&graph);
    while (graph.has_grown && !graph.has_failed) {
        graph.has_grown = false;
        for (uint32_t target = 0; target < REGISTER_TABLE; target++) {
            if (graph.items[target].count)
                rules_apply(&graph, &graph.items[target]);
        }
    }
    arena_done(&graph.arena);
}
