// SPDX-License-Identifier: Apache-2.0
// From the request to a list of validated actions on known tables.
#include "base/err.h"
#include "base/rng.h"
#include "node/dynamo/operations/catalog.h"
#include "node/dynamo/operations/lease.h"
#include "node/dynamo/operations/params.h"
#include "node/dynamo/transactions/transact.h"

// ---- actions ------------------------------------------------------------------------------------

static int get_read(struct scope *scope, struct transact_action *action)
{
    static const struct params_style style = {{NULL}, {"ProjectionExpression"}, ""};
    struct terms terms;

    return params_begin(scope, action->json, &style, &terms) ||
           params_projection(scope, &terms, action->json, &action->projection) ||
           terms_check_used(scope, &terms);
}

static int expressions_read(struct scope *scope, struct transact_action *action)
{
    static const struct params_style style = {
        {NULL}, {"UpdateExpression", "ConditionExpression"}, "ConditionExpression is null"};
    struct terms terms;
    struct read how = {scope, &terms, "UpdateExpression"};
    struct expression *condition = NULL;
    struct change *changes = NULL;

    if (params_begin(scope, action->json, &style, &terms) ||
        (action->write.kind == WRITE_UPDATE &&
         read_update(&how, json_member_text(action->json, how.parameter), &changes)) ||
        params_condition(scope, &terms, action->json, &condition))
        return ERR_INVALID;
    action->write.condition = condition;
    action->write.changes = changes;
    return terms_check_used(scope, &terms);
}

// ConditionCheck and Get are evaluated as deletions, which test the condition and nothing else.
static int action_read(struct scope *scope, const struct json *element,
                       struct transact_action *action)
{
    struct write *write = &action->write;

    if (element->count != 1)
        return scope_invalid(scope,
                             "TransactItems can only contain one of Check, Put, Update or Delete");
    action->json = element->first;
    write->kind = json_member(element, "Put")      ? WRITE_PUT
                  : json_member(element, "Update") ? WRITE_UPDATE
                                                   : WRITE_DELETE;
    action->keeps_item = write->kind == WRITE_DELETE && !json_member(element, "Delete");
    if (action->transact->is_read ? get_read(scope, action) : expressions_read(scope, action))
        return ERR_INVALID;
    return params_attributes(scope, action->json, write->kind == WRITE_PUT ? "Item" : "Key",
                             &write->given);
}

static int sizes_check(struct scope *scope, const struct transact *transact)
{
    size_t total = 0;

    for (uint32_t i = 0; i < transact->count; i++) {
        size_t size = attribute_item_size(&transact->actions[i].write.given);

        if (size > ITEM_SIZE_MAX)
            return scope_invalid(scope, "Item size has exceeded the maximum allowed size");
        total += size;
    }
    return total > TRANSACT_SIZE_MAX ? scope_invalid(scope, TRANSACT_TOO_LARGE) : 0;
}

// ---- tables -------------------------------------------------------------------------------------

static bool has_wrong_type(const struct table_key *key, const struct attribute *given)
{
    const struct attribute *value = attribute_member(given, key->name);

    return value && value->type != key->type;
}

// A key of the wrong type cancels the transaction, and so does any invalid key of a Get. Amazon
// reports only the first such key. Other faults make the whole request invalid.
static int action_refuse(struct scope *scope, struct transact_action *action)
{
    const struct write *write = &action->write;

    if (!action->transact->is_read && !has_wrong_type(&write->table->keys.hash, &write->given) &&
        !has_wrong_type(&write->table->keys.range, &write->given))
        return ERR_INVALID;
    if (!action->transact->is_cancelled)
        transact_cancel(action, scope->fault, scope->message);
    scope_forgive(scope);
    return 0;
}

static int action_locate(struct operation *op, struct transact_action *action)
{
    struct write *write = &action->write;

    write->table = action->table->table;
    if (write_check(&op->scope, write))
        return action_refuse(&op->scope, action);
    if (!action->transact->is_read)
        write->premise = lease_premise(op, write->table);
    write->place = place_of_item(&op->arena, write->table, &write->given);
    for (const struct transact_action *one = action->transact->actions; one < action; one++) {
        if (place_equal(&one->write.place, &write->place))
            return scope_invalid(&op->scope, "Transaction request cannot include multiple "
                                             "operations on one item");
    }
    return 0;
}

static struct slice table_name_of(const struct transact_action *action)
{
    return json_member_text(action->json, "TableName");
}

static struct transact_table *table_add(struct transact *transact, const struct table *table,
                                        bool is_cached)
{
    struct transact_table *used = &transact->tables[transact->table_count++];

    *used = (struct transact_table){.transact = transact, .table = table, .is_cached = is_cached};
    return used;
}

// NULL if the description has to be read.
static struct transact_table *table_of(struct operation *op, struct transact *transact,
                                       struct slice name)
{
    const struct table *cached;

    for (uint32_t i = 0; i < transact->table_count; i++) {
        if (slice_equal(transact->tables[i].table->name, name))
            return &transact->tables[i];
    }
    cached = transact->is_optimistic ? lease_cached(op, name) : NULL;
    return cached ? table_add(transact, cached, true) : NULL;
}

static void actions_locate(struct operation *op, struct transact_action *from);

static void table_found(struct operation *op, void *what, const struct table *table)
{
    struct transact_action *action = what;
    struct transact *transact = action->transact;

    if (!table) {
        params_no_table(op);
        transact_done(transact);
        return;
    }
    action->table = table_add(transact, table, false);
    actions_locate(op, action);
}

static void actions_locate(struct operation *op, struct transact_action *from)
{
    struct transact *transact = from->transact;

    for (struct transact_action *one = from; one < transact->actions + transact->count; one++) {
        if (!one->table)
            one->table = table_of(op, transact, table_name_of(one));
        if (!one->table) {
            operation_table(op, table_name_of(one), table_found, one);
            return;
        }
        if (action_locate(op, one))
            break;
    }
    if (transact_has_failed(op, transact) && transact->is_optimistic) {
        transact_restart(op, transact, transact->then);
        return;
    }
    if (transact_has_failed(op, transact)) {
        transact_reject(op, transact);
        transact_done(transact);
        return;
    }
    transact->then(op, transact);
}

static int actions_read(struct operation *op, struct transact *transact)
{
    const struct json *list = json_member(op->request, "TransactItems");

    transact->actions = arena_new(&op->arena, list->count * sizeof *transact->actions);
    transact->tables = arena_new(&op->arena, list->count * sizeof *transact->tables);
    for (const struct json *one = list->first; one; one = one->next) {
        struct transact_action *action = &transact->actions[transact->count++];

        action->transact = transact;
        if (action_read(&op->scope, one, action))
            return ERR_INVALID;
    }
    return sizes_check(&op->scope, transact);
}

void transact_request_read(struct operation *op, enum transact_kind kind, transact_then *then)
{
    struct transact *transact = arena_new(&op->arena, sizeof *transact);

    transact->is_read = kind == TRANSACT_GET;
    transact->is_optimistic = kind == TRANSACT_OPTIMISTIC;
    transact->then = then;
    op->cache_ms = 0;
    if (actions_read(op, transact))
        operation_reject(op, &op->scope);
    else
        actions_locate(op, transact->actions);
}

void transact_restart(struct operation *op, struct transact *transact, transact_then *then)
{
    transact_done(transact);
    while (op->table_count)
        known_leave(op->tables[--op->table_count]);
    scope_forgive(&op->scope);
    op->why = NULL;
    op->read_bytes = 0;
    op->random = rng_mix(op->random); // the ID of the attempt
    transact_request_read(op, TRANSACT_WRITE, then);
}

static void table_checked(struct operation *op, void *what, struct known *known, int err)
{
    struct transact_table *used = what;
    struct transact *transact = used->transact;

    transact_fail(op, transact, err);
    used->is_deleted = !err && (!known || known->table.id != used->table->id);
    used->is_recreated = known && used->is_deleted;
    used->current = known && !used->is_deleted ? operation_keep(op, known) : NULL;
    if (--transact->open == 0)
        transact->then(op, transact);
}

void transact_tables_check(struct operation *op, struct transact *transact, transact_then *then)
{
    transact->then = then;
    transact->open = transact->table_count;
    for (uint32_t i = 0; i < transact->table_count; i++)
        catalog_read(op, transact->tables[i].table->name, table_checked, &transact->tables[i]);
}
