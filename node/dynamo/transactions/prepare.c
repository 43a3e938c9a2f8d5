// SPDX-License-Identifier: Apache-2.0
// Prepares all items in parallel: each is read, evaluated, and replaced with a mark by
// compare-and-set. A mark has no expiry, so a committed write cannot vanish with the old item.
#include "base/err.h"
#include "node/dynamo/transactions/transact.h"

enum { ATTEMPTS_MAX = 20 };

static void attempt(struct operation *op, struct transact_action *action);

static void action_end(struct operation *op, struct transact *transact)
{
    if (--transact->open == 0)
        transact->then(op, transact);
}

static void marked(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct transact_action *action = what;
    struct transact *transact = action->transact;
    struct completion_item *item = &transact->completion.items[action - transact->actions];

    if (answer->err == ERR_PRECONDITION && ++action->attempts < ATTEMPTS_MAX) {
        attempt(op, action);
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

static void mark_put(struct operation *op, struct transact_action *action,
                     const struct dynamo_answer *read)
{
    struct dynamo_question question = operation_question(DYNAMO_PUT, &action->write.place);
    struct buffer value = {0};

    item_mark_write(&action->mark, &value);
    question.value = buffer_slice(&value);
    question.condition = read->found ? DYNAMO_UNCHANGED : DYNAMO_ABSENT;
    question.token = read->token;
    question.priority = DYNAMO_FINISHING;
    question.may_overfill = action->keeps_item || !action->mark.new.value.size;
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
    action->mark.new = (struct item_image){arena_copy(&action->arena, buffer_slice(&text)),
                                           table_expires_ms(write->table, &write->new, op->now_ms)};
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

    write->scope = (struct scope){.arena = &write->arena};
    action->mark =
        (struct item_mark){transact->completion.key, transact->completion.record.attempt, old, old};
    transact->size -= transact->is_read ? action->old_size : action->new_size;
    action->new_size = 0;
    if (write_evaluate(op, write, answer) == 0 && !action->keeps_item)
        image_make(op, action);
    else if (write->scope.of_store)
        transact_fail(op, transact, ERR_DAMAGED);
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

    if (answer->err == ERR_CONFLICT)
        transact_conflict(action);
    else if (answer->err)
        transact_fail(op, transact, answer->err);
    else
        evaluate(op, action, answer);
    if (transact_has_failed(op, transact))
        action_end(op, transact);
    else
        mark_put(op, action, answer);
}

static void attempt(struct operation *op, struct transact_action *action)
{
    struct marks_reader reader = {action->write.place, MARKS_PREPARE, DYNAMO_FINISHING,
                                  &action->transact->completion.record};

    arena_reset(&action->arena);
    action->entries = NULL;
    marks_get(op, &reader, item_fetched, action);
}

void transact_prepare(struct operation *op, struct transact *transact, transact_then *then)
{
    transact->then = then;
    transact->open = transact->count;
    for (uint32_t i = 0; i < transact->count; i++)
        attempt(op, &transact->actions[i]);
}
