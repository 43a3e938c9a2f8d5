// SPDX-License-Identifier: Apache-2.0
// The keeper (upkeep.h) walks the transaction records and completes the overdue ones. No request
// waits for this, since requests resolve the marks that they meet. It removes the marks that no
// request meets, which would keep their items from expiring. Any node also removes the marks that
// one of its feeds is waiting for.
#include "base/check.h"
#include "node/data/group.h"
#include "node/dynamo/operations/alter.h"
#include "node/dynamo/operations/engine.h"
#include "node/dynamo/transactions/api.h"
#include "node/dynamo/transactions/completion.h"

#include <stdlib.h>

enum {
    PAUSE_FACTOR = 10, // times as long as the pass took
    PAUSE_MS_MIN = 15000,
    PAUSE_MS_MAX = 600000,
    RETRY_MS = 1000,
    PAGE_BYTES = 64 << 10
};

struct transact_sweeper {
    struct buffer after; // the key of the last record seen; empty between passes
    struct arena arena;  // of one page
    uint32_t open;       // the page's read and its completions
    uint64_t began_ms;   // these two by the monotonic clock
    uint64_t due_ms;
};

static void page_read(struct operation *op, struct transact_sweeper *sweeper);

static void work_ended(struct transact_sweeper *sweeper)
{
    if (--sweeper->open == 0)
        arena_reset(&sweeper->arena);
}

// After a failure, the next pass finds the record again.
static void completed(struct operation *op, struct completion *completion)
{
    (void)op;
    work_ended(completion->what);
}

// A transaction that no request has aborted blocks no client, so a slow one gets more time.
static bool is_abandoned(const struct operation *op, struct slice value)
{
    struct transact_record record;

    return transact_record_read(value, &record) == 0 && record.state != TRANSACT_DONE &&
           marks_age_ms(op, &record) >= PAUSE_MS_MIN;
}

static void record_sweep(struct operation *op, struct transact_sweeper *sweeper,
                         const struct dynamo_record *stored)
{
    struct completion *completion = arena_alloc(&sweeper->arena, sizeof *completion);

    if (completion_read(&sweeper->arena, stored, completion))
        return;
    completion->priority = DYNAMO_PACED;
    completion->then = completed;
    completion->what = sweeper;
    sweeper->open++;
    completion_begin(op, completion);
}

static void listed(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct transact_sweeper *sweeper = what;
    uint64_t now_ms = op->dynamo->duty.monotonic_ms;
    uint64_t pause_ms = PAUSE_FACTOR * (now_ms - sweeper->began_ms);

    for (uint32_t i = 0; i < answer->count; i++) {
        if (is_abandoned(op, answer->records[i].value))
            record_sweep(op, sweeper, &answer->records[i]);
    }
    if (!answer->err)
        sweeper->after.size = 0;
    if (answer->more)
        buffer_add_slice(&sweeper->after, answer->records[answer->count - 1].group);
    pause_ms = pause_ms < PAUSE_MS_MIN ? PAUSE_MS_MIN : pause_ms;
    pause_ms = pause_ms > PAUSE_MS_MAX ? PAUSE_MS_MAX : pause_ms;
    sweeper->due_ms = now_ms + (answer->err ? RETRY_MS : answer->more ? 0 : pause_ms);
    work_ended(sweeper);
    if (answer->more && !sweeper->open)
        page_read(op, sweeper);
}

static void page_read(struct operation *op, struct transact_sweeper *sweeper)
{
    struct place place = marks_record_place(buffer_slice(&sweeper->after));
    struct dynamo_question question = operation_question(DYNAMO_WALK, &place);

    if (!sweeper->after.size)
        sweeper->began_ms = op->dynamo->duty.monotonic_ms;
    question.behind = sweeper->after.size > 0;
    question.level = DYNAMO_QUORUM;
    question.priority = DYNAMO_PACED;
    question.size_max = PAGE_BYTES;
    sweeper->open++;
    operation_ask(op, &question, listed, sweeper);
}

static void tidied(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    (void)what;
    (void)answer; // the feed reports the item again if its mark stays
    op->dynamo->tidying--;
}

static void provisional_tidy(struct dynamo *dynamo)
{
    struct operation *op = operation_new_own(dynamo, dynamo->duty.now_ms);
    struct reader names = reader_of(arena_copy(&op->arena, dynamo->duty.provisional));
    struct marks_reader reader = {.policy = MARKS_TIDY};
    bool may_tidy = !dynamo->tidying;
    // A report from before the end of a release would end the lease of the new description.
    bool may_release = !dynamo->releases && !dynamo->has_released;

    while (reader_left(&names)) {
        reader.place.bucket = reader_slice(&names, reader_varint(&names));
        if (group_decode(reader_slice(&names, reader_varint(&names)), &reader.place.group,
                         &reader.place.rest))
            continue;
        if (slice_is(reader.place.bucket, DYNAMO_TABLES_BUCKET)) {
            if (may_release)
                alter_release(dynamo, reader.place.rest);
        } else if (may_tidy) {
            dynamo->tidying++;
            marks_get(op, &reader, tidied, NULL);
        }
    }
    operation_leave(op);
}

void transact_sweeper_tick(struct dynamo *dynamo)
{
    struct transact_sweeper *sweeper = dynamo->sweeper;
    struct operation *op;

    if (dynamo->duty.provisional.size)
        provisional_tidy(dynamo);
    dynamo->has_released = false;
    if (!dynamo->duty.is_keeper)
        return;
    if (!sweeper) {
        sweeper = dynamo->sweeper = memory_new(sizeof *sweeper);
        sweeper->due_ms = dynamo->duty.monotonic_ms + PAUSE_MS_MIN;
    }
    if (sweeper->open || dynamo->duty.monotonic_ms < sweeper->due_ms)
        return;
    op = operation_new_own(dynamo, dynamo->duty.now_ms);
    page_read(op, sweeper);
    operation_leave(op);
}

void transact_sweeper_free(struct dynamo *dynamo)
{
    if (!dynamo->sweeper)
        return;
    buffer_done(&dynamo->sweeper->after);
    arena_done(&dynamo->sweeper->arena);
    free(dynamo->sweeper);
}
