// SPDX-License-Identifier: Apache-2.0
// What has gone wrong with a transaction, and what its client is told.
#include "base/err.h"
#include "base/json.h"
#include "node/dynamo/operations/alter.h"
#include "node/dynamo/operations/capacity.h"
#include "node/dynamo/operations/deadline.h"
#include "node/dynamo/operations/item.h"
#include "node/dynamo/transactions/transact.h"

// ---- failures -----------------------------------------------------------------------------------

// The store's explanation of an unknown outcome is about one step, and would mislead the client.
void transact_fail(struct operation *op, struct transact *transact, int err)
{
    if (!err || transact->err)
        return;
    transact->err = err;
    transact->why = err_outcome_unknown(err) ? NULL : op->why;
}

void transact_cancel(struct transact_action *action, enum fault fault, const char *message)
{
    if (action->fault)
        return;
    action->fault = fault;
    action->message = arena_text(&action->arena, "%s", message);
    action->transact->is_cancelled = true;
}

void transact_conflict(struct transact_action *action)
{
    transact_cancel(action, FAULT_CONFLICT, "Transaction is ongoing for the item");
}

void transact_overdue(struct transact *transact)
{
    for (uint32_t i = 0; i < transact->count; i++)
        transact_cancel(&transact->actions[i], FAULT_CONFLICT,
                        "The transaction took too long and was aborted");
}

// A cached description may have been stale before the request arrived, so the request starts again.
// A late one is cancelled instead, because it would have to wait for this attempt's cleanup.
void transact_table_changed(const struct operation *op, struct transact_action *action)
{
    action->transact->must_restart |= action->table->is_cached && !deadline_is_near(op);
    transact_cancel(action, FAULT_CONFLICT, "The table has changed");
}

void transact_tables_judge(struct operation *op, struct transact *transact)
{
    for (uint32_t i = 0; i < transact->count; i++) {
        struct transact_action *action = &transact->actions[i];

        if (action->table->is_recreated && action->table->is_cached)
            transact_table_changed(op, action);
        else if (action->table->is_deleted)
            scope_refuse(&op->scope, FAULT_NOT_FOUND, "Requested resource not found");
        else if (action->table->current && !action->write.premise.id && !action->keeps_item &&
                 !alter_same_upkeep(action->table->current, action->write.table))
            transact_cancel(action, FAULT_CONFLICT,
                            "The indexes or the TTL setting of the table have changed");
    }
}

bool transact_has_failed(const struct operation *op, const struct transact *transact)
{
    return transact->err || transact->is_cancelled || op->scope.fault;
}

void transact_done(struct transact *transact)
{
    for (uint32_t i = 0; i < transact->count; i++)
        arena_done(&transact->actions[i].arena);
}

// ---- items --------------------------------------------------------------------------------------

// Writes the member "Item" unless the old item is absent or expired. ERR_DAMAGED.
static int old_item_add(struct operation *op, struct transact_action *action)
{
    struct slice value = action->mark.old.value;
    struct arena arena = {0};
    struct attribute item;
    int err = item_read(&arena, action->write.table,
                        &(struct dynamo_answer){.found = value.size > 0, .value = value},
                        op->expiry_ms, &item);

    if (!err && item.count) {
        action->old_size = attribute_item_size(&item);
        json_name(&op->body, "Item");
        item_project(&arena, &action->projection, &item, &op->body);
    }
    arena_done(&arena);
    return err;
}

static int responses_add(struct operation *op, struct transact *transact)
{
    size_t size = 0;

    json_open(&op->body, "Responses", '[');
    for (uint32_t i = 0; i < transact->count; i++) {
        json_open(&op->body, NULL, '{');
        if (old_item_add(op, &transact->actions[i]))
            return operation_store_fault(&op->scope, ERR_DAMAGED);
        json_close(&op->body, '}');
        size += transact->actions[i].old_size;
        if (size > TRANSACT_SIZE_MAX)
            return scope_invalid(&op->scope, TRANSACT_TOO_LARGE);
    }
    json_close(&op->body, ']');
    return 0;
}

static void write_count(struct operation *op, const struct transact_action *action,
                        struct capacity *capacity)
{
    struct slice images[] = {action->mark.old.value, action->mark.new.value};
    struct attribute items[] = {{.type = ATTRIBUTE_M}, {.type = ATTRIBUTE_M}};
    struct arena arena = {0};

    for (int i = 0; i < 2; i++) // the evaluation has already parsed or written both
        (void)item_read(&arena, capacity->table,
                        &(struct dynamo_answer){.found = images[i].size > 0, .value = images[i]},
                        i == 0 ? op->expiry_ms : 0, &items[i]);
    for (int phase = 0; phase < 2; phase++)
        capacity_count_write(op, capacity, &items[0], &items[1]);
    arena_done(&arena);
}

// Amazon charges each item twice, for the prepare and the commit. It charges a repeated transaction
// for reading its items, whose sizes are estimated from the request here.
static void capacity_add(struct operation *op, const struct transact_table *used)
{
    const struct transact *transact = used->transact;
    bool reads = transact->is_read || transact->is_repeat;
    struct capacity capacity = {.table = used->table,
                                .kind = reads ? "ReadCapacityUnits" : "WriteCapacityUnits"};

    for (uint32_t i = 0; i < transact->count; i++) {
        const struct transact_action *action = &transact->actions[i];
        size_t size =
            transact->is_read ? action->old_size : attribute_item_size(&action->write.given);

        if (action->table == used && !reads)
            write_count(op, action, &capacity);
        for (int phase = 0; action->table == used && reads && phase < 2; phase++)
            capacity_count_read(op, &capacity, NULL, size, true);
    }
    capacity_add_element(op, &capacity);
}

void transact_respond(struct operation *op, struct transact *transact)
{
    json_open(&op->body, NULL, '{');
    if (transact->is_read && responses_add(op, transact)) {
        op->body.size = 0;
        operation_reject(op, &op->scope);
        return;
    }
    if (capacity_is_wanted(op)) {
        json_open(&op->body, "ConsumedCapacity", '[');
        for (uint32_t i = 0; i < transact->table_count; i++)
            capacity_add(op, &transact->tables[i]);
        json_close(&op->body, ']');
    }
    json_close(&op->body, '}');
    operation_respond(op);
}

// ---- exceptions ---------------------------------------------------------------------------------

static const char *reason_add(struct operation *op, struct transact_action *action)
{
    const char *code = !action->fault                     ? "None"
                       : action->fault == FAULT_CONDITION ? "ConditionalCheckFailed"
                       : action->fault == FAULT_CONFLICT  ? "TransactionConflict"
                                                          : "ValidationError";

    json_open(&op->body, NULL, '{');
    json_text(&op->body, "Code", code);
    if (action->fault)
        json_text(&op->body, "Message", action->message);
    if (action->fault == FAULT_CONDITION &&
        slice_is(json_member_text(action->json, "ReturnValuesOnConditionCheckFailure"), "ALL_OLD"))
        (void)old_item_add(op, action); // the evaluation has parsed it already
    json_close(&op->body, '}');
    return code;
}

static void cancellation_note(struct operation *op, struct transact *transact)
{
    struct buffer codes = {0};

    json_open(&op->body, NULL, '[');
    for (uint32_t i = 0; i < transact->count; i++)
        buffer_add_format(&codes, "%s%s", i ? ", " : "", reason_add(op, &transact->actions[i]));
    json_close(&op->body, ']');
    scope_refuse(&op->scope, FAULT_CANCELED,
                 "Transaction cancelled, please refer cancellation reasons for specific reasons "
                 "[%.*s]",
                 (int)codes.size, (const char *)codes.data);
    buffer_done(&codes);
}

// SDKs retry status 500 by themselves, which is safe only with a token.
static void uncertainty_note(struct operation *op, const struct transact *transact)
{
    bool has_token = json_member(op->request, "ClientRequestToken");

    scope_refuse(&op->scope, has_token ? FAULT_SERVER : FAULT_UNREPEATABLE,
                 "%s The transaction may have been committed, in full or not at all; %s",
                 err_code(transact->err),
                 has_token ? "repeat it with the same ClientRequestToken"
                           : "without a ClientRequestToken, repeating it may apply it twice");
}

static void store_fault_note(struct operation *op, const struct transact *transact)
{
    int err = err_outcome_unknown(transact->err) ? ERR_UNAVAILABLE : transact->err;

    operation_store_fault(&op->scope, err);
    op->why = arena_text(&op->arena, "%s This request has changed nothing. One step failed: %s",
                         err_code(err), transact->why ? transact->why : err_code(transact->err));
}

void transact_reject(struct operation *op, struct transact *transact)
{
    if (transact->is_uncertain && !transact->is_read)
        uncertainty_note(op, transact);
    else if (transact->err && !op->scope.fault)
        store_fault_note(op, transact);
    else if (!op->scope.fault)
        cancellation_note(op, transact);
    operation_reject(op, &op->scope);
}
