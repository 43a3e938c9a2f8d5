// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/sweep.h"

#include "base/err.h"
#include "node/dynamo/operations/catalog.h"
#include "node/dynamo/operations/engine.h"

enum { SWEEP_SIZE_MAX = 64 << 10, WINDOW_MAX = 32 }; // bytes of a page; records at once

static void walk(struct operation *op, struct sweep *sweep);

static void end(struct operation *op, struct sweep *sweep, bool is_complete)
{
    arena_done(&sweep->arena);
    buffer_done(&sweep->group);
    buffer_done(&sweep->rest);
    if (sweep->then)
        sweep->then(op, sweep, is_complete);
    operation_leave(op);
}

static void stall(struct operation *op, struct sweep *sweep)
{
    sweep->window = (sweep->window + 1) / 2;
    sweep->next_stalled = op->dynamo->stalled;
    op->dynamo->stalled = sweep;
}

static void page_end(struct operation *op, struct sweep *sweep)
{
    if (sweep->has_failed) {
        stall(op, sweep);
    } else if (sweep->more) {
        sweep->window += sweep->window < WINDOW_MAX;
        sweep->group.size = sweep->rest.size = 0;
        buffer_add_slice(&sweep->group, sweep->records[sweep->count - 1].group);
        buffer_add_slice(&sweep->rest, sweep->records[sweep->count - 1].rest);
        walk(op, sweep);
    } else {
        end(op, sweep, true);
    }
}

static void feed(struct operation *op, struct sweep *sweep)
{
    while (sweep->fed < sweep->count && sweep->open < sweep->window && !sweep->has_failed) {
        const struct dynamo_record *record = &sweep->records[sweep->fed++];

        if (place_is_of(sweep->table, record->group))
            sweep->each(op, sweep, record);
    }
    if (!sweep->open)
        page_end(op, sweep);
}

void sweep_wait(struct sweep *sweep)
{
    sweep->open++;
}

void sweep_done_one(struct operation *op, struct sweep *sweep, bool has_failed)
{
    sweep->has_failed |= has_failed;
    sweep->open--;
    feed(op, sweep);
}

static void one_done(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct sweep *sweep = what;

    sweep->has_written |= answer->err != ERR_PRECONDITION;
    sweep_done_one(op, sweep, answer->err && answer->err != ERR_PRECONDITION);
}

void sweep_ask(struct operation *op, struct sweep *sweep, const struct dynamo_question *question)
{
    struct dynamo_question asked = *question;

    asked.priority = sweep->priority;
    sweep_wait(sweep);
    operation_ask(op, &asked, one_done, sweep);
}

void sweep_delete(struct operation *op, struct sweep *sweep, const struct dynamo_record *record)
{
    struct place place = {sweep->bucket, record->group, record->rest};
    struct dynamo_question question = operation_question(DYNAMO_DELETE, &place);

    question.condition = DYNAMO_UNCHANGED;
    question.token = record->token;
    sweep_ask(op, sweep, &question);
}

static void described(struct operation *op, void *what, struct known *known, int err)
{
    struct sweep *sweep = what;

    if (err)
        stall(op, sweep);
    else if (sweep->is_wanted(sweep, known ? &known->table : NULL))
        feed(op, sweep);
    else
        end(op, sweep, false);
}

static void walked(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct sweep *sweep = what;
    struct arena *arena = &sweep->arena;

    if (answer->err) {
        stall(op, sweep);
        return;
    }
    arena_reset(arena);
    sweep->records = arena_alloc(arena, (answer->count + 1) * sizeof *sweep->records);
    for (uint32_t i = 0; i < answer->count; i++) {
        const struct dynamo_record *from = &answer->records[i];

        sweep->records[i] =
            (struct dynamo_record){arena_copy(arena, from->group), arena_copy(arena, from->rest),
                                   arena_copy(arena, from->value), arena_copy(arena, from->token)};
    }
    sweep->count = answer->count;
    sweep->fed = 0;
    sweep->more = answer->more;
    sweep->has_failed = false;
    catalog_read(op, sweep->table->name, described, sweep);
}

static void walk(struct operation *op, struct sweep *sweep)
{
    struct place place = {sweep->bucket, buffer_slice(&sweep->group), buffer_slice(&sweep->rest)};
    struct dynamo_question question = operation_question(DYNAMO_WALK, &place);

    question.is_ordered = true;
    question.behind = sweep->group.size > 0;
    question.level = DYNAMO_QUORUM;
    question.priority = sweep->priority;
    question.size_max = SWEEP_SIZE_MAX;
    operation_ask(op, &question, walked, sweep);
}

void sweep_begin(struct operation *op, struct sweep *sweep)
{
    sweep->op = op;
    sweep->window = WINDOW_MAX;
    op->open++;
    walk(op, sweep);
}

struct discard {
    struct sweep sweep; // first
    const struct table_index *index;
};

// Loading a dump can bring a table back with the same id, and an index can be created again.
static bool is_gone(const struct sweep *sweep, const struct table *now)
{
    const struct table_index *index = ((const struct discard *)(const void *)sweep)->index;
    const struct table_index *present = now && index ? table_index(now, index->name) : NULL;

    if (!now || now->id != sweep->table->id)
        return true;
    return index && (!present || present->status == INDEX_DELETING);
}

static void discard_begin(struct operation *op, const struct table *table,
                          const struct table_index *index)
{
    struct discard *discard = arena_alloc(&op->arena, sizeof *discard);

    discard->index = index;
    discard->sweep = (struct sweep){.table = table,
                                    .bucket = place_bucket(&op->arena, table, index),
                                    .is_wanted = is_gone,
                                    .each = sweep_delete};
    sweep_begin(op, &discard->sweep);
}

void sweep_discard(struct operation *op, const struct table *table, bool with_items)
{
    if (with_items)
        discard_begin(op, table, NULL);
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (table->indexes[i].is_global)
            discard_begin(op, table, &table->indexes[i]);
    }
}

void sweeps_resume(struct dynamo *dynamo)
{
    struct sweep *sweep;

    while ((sweep = dynamo->stalled)) {
        dynamo->stalled = sweep->next_stalled;
        walk(sweep->op, sweep);
    }
}

void sweeps_abandon(struct dynamo *dynamo)
{
    struct sweep *sweep;

    while ((sweep = dynamo->stalled)) {
        dynamo->stalled = sweep->next_stalled;
        sweep->then = NULL;
        end(sweep->op, sweep, false);
    }
}
