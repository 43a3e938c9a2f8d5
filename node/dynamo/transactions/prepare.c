// SPDX-License-Identifier: Apache-2.0
// Locks and reads all items, evaluates the actions, and then replaces each item with a mark by
// compare-and-set. A mark has no expiry, so a committed write cannot vanish with the old item.
//
// The locks make competitors take turns; only the marks make the transaction serializable. All
// locks are tried at once. If one is busy, the transaction releases those after it in the order of
// the items' names, waits for it, and tries the rest again. Waiting in one order cannot deadlock.
#include "base/err.h"
#include "node/dynamo/operations/deadline.h"
#include "node/dynamo/operations/engine.h"
#include "node/dynamo/operations/lease.h"
#include "node/dynamo/transactions/transact.h"

#include <stdlib.h>

enum { ATTEMPTS_MAX = 20 };

static void attempt(struct operation *op, struct transact_action *action,
                    enum dynamo_lock_mode mode);
static void reads_ended(struct operation *op, struct transact *transact);

static struct completion_item *item_of(const struct transact_action *action)
{
    return &action->transact->completion.items[action - action->transact->actions];
}

static void action_end(struct operation *op, struct transact *transact)
{
    if (--transact->open == 0)
        (transact->is_marking ? transact->then : reads_ended)(op, transact);
}

void transact_prepare_resume(struct operation *op, struct transact *transact)
{
    action_end(op, transact);
}

static void mark_put(struct operation *op, struct transact_action *action);

// Marks that were written under an earlier description stay valid, because the job that follows the
// change finds them.
static void verified(struct operation *op, struct write *write, enum lease_verdict verdict, int err)
{
    struct transact_action *action =
        (void *)((char *)write - offsetof(struct transact_action, write));
    struct transact *transact = action->transact;

    action->table->table = write->table;
    transact_fail(op, transact, err);
    if (verdict == LEASE_UNFIT)
        transact_table_changed(op, action);
    else if (verdict == LEASE_DELETED) // transact_tables_judge finds out whether it was recreated
        transact_cancel(action, FAULT_CONFLICT, "The table has changed");
    if (transact->err || action->fault)
        action_end(op, transact);
    else if (verdict == LEASE_SAME && write->is_judged)
        mark_put(op, action);
    else
        attempt(op, action, DYNAMO_UNLOCKED); // it has the lock already
}

static void marked(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct transact_action *action = what;
    struct transact *transact = action->transact;
    struct completion_item *item = item_of(action);

    if (answer->err == ERR_UNVERIFIED) {
        lease_verify(op, &action->write, answer->ticket, verified);
        return;
    }
    if (answer->err == ERR_PRECONDITION && ++action->attempts < ATTEMPTS_MAX &&
        !deadline_is_near(op)) {
        attempt(op, action, DYNAMO_UNLOCKED);
        return;
    }
    item->may_be_marked = !answer->err || err_outcome_unknown(answer->err);
    if (answer->err == ERR_PRECONDITION) {
        transact_conflict(action);
    } else if (answer->err) {
        transact_fail(op, transact, answer->err);
    } else {
        item->mark = &action->mark;
        item->token = arena_copy(&action->arena, answer->token);
    }
    action_end(op, transact);
}

static void mark_put(struct operation *op, struct transact_action *action)
{
    struct dynamo_question question = operation_question(DYNAMO_PUT, &action->write.place);
    struct buffer value = {0};

    item_mark_write(&action->mark, &value);
    question.value = buffer_slice(&value);
    question.condition = action->mark.old.value.size ? DYNAMO_UNCHANGED : DYNAMO_ABSENT;
    question.token = action->token;
    question.lock = item_of(action)->lock;
    question.premise = action->write.premise;
    question.priority = DYNAMO_FINISHING;
    question.may_overfill = action->mark.new.value.size <= action->mark.old.value.size;
    throttle_ask(op, &action->transact->completion.throttle, &question, marked, action);
    buffer_done(&value);
}

static size_t size_of(const struct attribute *item)
{
    return item->count ? attribute_item_size(item) : 0;
}

static void image_make(struct operation *op, struct transact_action *action)
{
    const struct write *write = &action->write;
    struct buffer text = {0};

    if (write->new.count)
        attribute_write_members(&write->new, &text);
    action->mark.new =
        (struct item_image){arena_copy(&action->arena, buffer_slice(&text)),
                            table_expires_ms(write->table, &write->new, operation_time_ms(op))};
    action->new_size = size_of(&write->new);
    transact_entries_plan(op, action);
    buffer_done(&text);
}

// An abort restores the expiry that was stored, whatever the table's TTL setting is by then.
static void evaluate(struct operation *op, struct transact_action *action,
                     const struct dynamo_answer *answer)
{
    struct transact *transact = action->transact;
    struct write *write = &action->write;
    struct item_image old = {arena_copy(&action->arena, answer->value), answer->expires_ms};

    action->token = arena_copy(&action->arena, answer->token);
    write->scope = (struct scope){.arena = &write->arena};
    action->mark = (struct item_mark){transact->completion.key, transact->completion.record.attempt,
                                      old, old, !answer->found};
    transact->size -= transact->is_read ? action->old_size : action->new_size;
    action->new_size = 0;
    if (write_evaluate(op, write, answer) == 0 && !action->keeps_item)
        image_make(op, action);
    else if (write->scope.of_store)
        transact_fail(op, transact, deadline_has_passed(op) ? ERR_UNAVAILABLE : ERR_DAMAGED);
    else if (write->scope.fault)
        transact_cancel(action, write->scope.fault, write->scope.message);
    action->old_size = size_of(&write->old);
    transact->size += transact->is_read ? action->old_size : action->new_size;
    if (transact->size > TRANSACT_SIZE_MAX)
        scope_invalid(&op->scope, TRANSACT_TOO_LARGE);
    write_done(write); // a parsed item takes many times its size
}

static void item_fetched(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct transact_action *action = what;
    struct transact *transact = action->transact;

    action->write.is_judged = answer->err != ERR_UNVERIFIED;
    if (!action->write.is_judged) {
        lease_verify(op, &action->write, answer->ticket, verified);
        return;
    }
    if (answer->err == ERR_CONFLICT && !transact->is_marking &&
        item_of(action)->lock.mode == DYNAMO_TRY)
        action->is_busy = true;
    else if (answer->err == ERR_CONFLICT)
        transact_conflict(action);
    else if (answer->err)
        transact_fail(op, transact, answer->err);
    else
        evaluate(op, action, answer);
    if (transact->is_marking && !transact_has_failed(op, transact))
        mark_put(op, action);
    else
        action_end(op, transact);
}

static void attempt(struct operation *op, struct transact_action *action,
                    enum dynamo_lock_mode mode)
{
    struct marks_reader reader = {.place = action->write.place,
                                  .policy = MARKS_PREPARE,
                                  .premise = action->write.premise,
                                  .priority = DYNAMO_FINISHING,
                                  .own = &action->transact->completion.record};

    if (mode)
        reader.lock = item_of(action)->lock = operation_lock(op, mode);
    arena_reset(&action->arena);
    action->entries = NULL;
    action->is_busy = false;
    marks_get(op, &reader, item_fetched, action);
}

// ---- the order of the locks ---------------------------------------------------------------------

static void locks_try(struct operation *op, struct transact *transact)
{
    transact->open = transact->count - transact->locked + transact->is_unrecorded;
    while (transact->locked < transact->count)
        attempt(op, transact->order[transact->locked++],
                transact->open > 1 ? DYNAMO_TRY : DYNAMO_EXCLUSIVE);
}

static void locks_release(struct operation *op, struct transact *transact, uint32_t from)
{
    while (transact->locked > from) {
        struct completion_item *item = item_of(transact->order[--transact->locked]);

        operation_unlock(op, &item->place, &item->lock);
    }
}

static void reads_ended(struct operation *op, struct transact *transact)
{
    uint32_t busy = 0;

    while (busy < transact->locked && !transact->order[busy]->is_busy)
        busy++;
    if (busy < transact->locked && deadline_is_near(op))
        transact_conflict(transact->order[busy]);
    if (deadline_forbids_marks(op) && !transact_has_failed(op, transact))
        transact_overdue(transact);
    if (transact_has_failed(op, transact)) {
        locks_release(op, transact, 0);
        transact->then(op, transact);
    } else if (busy < transact->locked) {
        locks_release(op, transact, busy);
        transact->open = 1;
        attempt(op, transact->order[transact->locked++], DYNAMO_EXCLUSIVE);
    } else if (transact->locked < transact->count) {
        locks_try(op, transact);
    } else {
        transact->is_marking = true;
        transact->has_waited = deadline_is_near(op);
        transact->open = transact->count;
        for (uint32_t i = 0; i < transact->count; i++)
            mark_put(op, &transact->actions[i]);
    }
}

static int by_name(const void *left, const void *right)
{
    const struct place *a = &(*(struct transact_action *const *)left)->write.place;
    const struct place *b = &(*(struct transact_action *const *)right)->write.place;
    int order = slice_compare(a->bucket, b->bucket);

    order = order ? order : slice_compare(a->group, b->group);
    return order ? order : slice_compare(a->rest, b->rest);
}

void transact_prepare(struct operation *op, struct transact *transact, transact_then *then)
{
    transact->then = then;
    transact->order = arena_alloc(&op->arena, transact->count * sizeof(struct transact_action *));
    for (uint32_t i = 0; i < transact->count; i++)
        transact->order[i] = &transact->actions[i];
    qsort(transact->order, transact->count, sizeof(struct transact_action *), by_name);
    if (deadline_forbids_marks(op) && !transact->is_unrecorded)
        reads_ended(op, transact);
    else
        locks_try(op, transact);
}
