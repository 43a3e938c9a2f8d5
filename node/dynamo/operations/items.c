// SPDX-License-Identifier: Apache-2.0
// GetItem, PutItem, UpdateItem and DeleteItem.
#include "base/err.h"
#include "base/json.h"
#include "node/dynamo/expressions/legacy.h"
#include "node/dynamo/operations/capacity.h"
#include "node/dynamo/operations/catalog.h"
#include "node/dynamo/operations/item.h"
#include "node/dynamo/operations/lease.h"
#include "node/dynamo/operations/marks.h"
#include "node/dynamo/operations/operations.h"
#include "node/dynamo/operations/params.h"
#include "node/dynamo/operations/recheck.h"
#include "node/dynamo/operations/write.h"

// ---- reading ------------------------------------------------------------------------------------

struct get {
    const struct table *table;
    struct attribute key;
    struct projection projection;
};

static void got(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    const struct get *get = what;
    struct attribute item = {.type = ATTRIBUTE_M};
    struct capacity capacity = {.table = get->table};
    bool consistent = params_flag(op->request, "ConsistentRead");
    bool found;

    if (answer->err || item_read(&op->arena, get->table, answer, op->expiry_ms, &item)) {
        operation_fail(op, answer->err ? answer->err : ERR_DAMAGED);
        return;
    }
    found = item.count > 0;
    json_open(&op->body, NULL, '{');
    if (found) {
        json_name(&op->body, "Item");
        item_project(&op->arena, &get->projection, &item, &op->body);
    }
    capacity_count_read(op, &capacity, NULL, found ? attribute_item_size(&item) : 0, consistent);
    capacity_add_member(op, &capacity);
    json_close(&op->body, '}');
    operation_respond(op);
}

static void get_from(struct operation *op, void *what, const struct table *table)
{
    struct get *get = what;
    struct dynamo_question question;
    struct place place;

    if (!table) {
        params_no_table(op);
        return;
    }
    if (table_check_key(&op->scope, &table->keys, &get->key)) {
        operation_reject(op, &op->scope);
        return;
    }
    get->table = table;
    place = place_of_item(&op->arena, table, &get->key);
    question = operation_question(DYNAMO_GET, &place);
    question.level = params_flag(op->request, "ConsistentRead") ? DYNAMO_QUORUM : DYNAMO_DEFAULT;
    marks_ask(op, &question, got, get);
}

void items_get(struct operation *op)
{
    static const struct params_style style = {{"AttributesToGet"}, {"ProjectionExpression"}, ""};
    struct get *get = arena_new(&op->arena, sizeof *get);
    struct terms terms;

    if (params_begin(&op->scope, op->request, &style, &terms) ||
        params_projection(&op->scope, &terms, op->request, &get->projection) ||
        terms_check_used(&op->scope, &terms) ||
        params_attributes(&op->scope, op->request, "Key", &get->key))
        operation_reject(op, &op->scope);
    else
        operation_table(op, json_member_text(op->request, "TableName"), get_from, get);
}

// ---- writing ------------------------------------------------------------------------------------

struct change_item {
    struct write write;
    struct expression *condition;
    struct change *changes;
    struct projection changed; // paths of the changes
};

// What ReturnValues wants to see; NULL: nothing.
static const struct attribute *returned(const struct operation *op,
                                        const struct change_item *change, bool *out_changed)
{
    struct slice wanted = json_member_text(op->request, "ReturnValues");

    *out_changed = slice_is(wanted, "UPDATED_OLD") || slice_is(wanted, "UPDATED_NEW");
    if (slice_is(wanted, "ALL_NEW") || slice_is(wanted, "UPDATED_NEW"))
        return &change->write.new;
    return wanted.size && !slice_is(wanted, "NONE") && change->write.old.count ? &change->write.old
                                                                               : NULL;
}

static void attributes_add(struct operation *op, const struct change_item *change)
{
    bool changed;
    const struct attribute *item = returned(op, change, &changed);
    struct attribute shown;

    if (!item)
        return;
    shown = changed ? path_project(&op->arena, item, change->changed.paths, change->changed.count)
                    : *item;
    if (shown.count == 0)
        return;
    json_name(&op->body, "Attributes");
    attribute_write_members(&shown, &op->body);
}

static void change_refuse(struct operation *op, const struct write *write)
{
    bool shows =
        slice_is(json_member_text(op->request, "ReturnValuesOnConditionCheckFailure"), "ALL_OLD");

    if (write->scope.fault == FAULT_CONDITION && shows && write->old.count)
        attribute_write_members(&write->old, &op->body);
    operation_reject(op, &write->scope);
}

static void changed(struct operation *op, struct write *write)
{
    const struct change_item *change = (const struct change_item *)(const void *)write;
    struct capacity capacity = {.table = write->table};

    if (write->scope.fault) {
        change_refuse(op, write);
    } else {
        json_open(&op->body, NULL, '{');
        attributes_add(op, change);
        capacity_count_write(op, &capacity, &write->old, &write->new);
        capacity_add_member(op, &capacity);
        json_close(&op->body, '}');
        operation_respond(op);
    }
    write_done(write);
}

static void change_in(struct operation *op, void *what, const struct table *table)
{
    struct write *write = what;

    if (!table) {
        params_no_table(op);
        return;
    }
    write->table = table;
    if (write_check(&op->scope, write))
        operation_reject(op, &op->scope);
    else
        write_begin(op, write);
}

static void change_restart(struct operation *op, struct write *write)
{
    write_done(write);
    memset(&write->restart, 0, sizeof *write - offsetof(struct write, restart));
    operation_table(op, json_member_text(op->request, "TableName"), change_in, write);
}

static void change_start(struct operation *op, struct change_item *change)
{
    struct write *write = &change->write;
    struct scope trial = {.arena = &op->arena};

    write->table = catalog_guess(op, json_member_text(op->request, "TableName"));
    write->condition = change->condition;
    write->changes = change->changes;
    write->then = changed;
    write->restart = change_restart;
    if (write->table && lease_premise(op, write->table).id && write_check(&trial, write) == 0)
        write_begin(op, write);
    else
        recheck_begin(op, write);
}

static int returns_check(struct operation *op, enum write_kind kind)
{
    struct slice wanted = json_member_text(op->request, "ReturnValues");

    if (kind == WRITE_UPDATE || wanted.size == 0 || slice_is(wanted, "ALL_OLD") ||
        slice_is(wanted, "NONE"))
        return 0;
    return scope_invalid(&op->scope, "ReturnValues can only be ALL_OLD or NONE");
}

static void change_begin(struct operation *op, enum write_kind kind, struct change_item *change,
                         struct terms *terms)
{
    const char *member = kind == WRITE_PUT ? "Item" : "Key";
    struct slice returns = json_member_text(op->request, "ReturnValues");

    change->write.kind = kind;
    change->write.wants_old = returns.size && !slice_is(returns, "NONE");
    if (returns_check(op, kind) ||
        params_condition(&op->scope, terms, op->request, &change->condition) ||
        terms_check_used(&op->scope, terms) ||
        params_attributes(&op->scope, op->request, member, &change->write.given))
        operation_reject(op, &op->scope);
    else
        change_start(op, change);
}

static const struct params_style writing = {
    {"Expected", "ConditionalOperator"}, {"ConditionExpression"}, "ConditionExpression is null"};

static void simple_begin(struct operation *op, enum write_kind kind)
{
    struct change_item *change = arena_new(&op->arena, sizeof *change);
    struct terms terms;

    if (params_begin(&op->scope, op->request, &writing, &terms))
        operation_reject(op, &op->scope);
    else
        change_begin(op, kind, change, &terms);
}

void items_put(struct operation *op)
{
    simple_begin(op, WRITE_PUT);
}

void items_delete(struct operation *op)
{
    simple_begin(op, WRITE_DELETE);
}

// ---- updates ------------------------------------------------------------------------------------

static int changes_read(struct operation *op, struct terms *terms, struct change_item *change)
{
    struct read how = {&op->scope, terms, "UpdateExpression"};
    const struct json *updates = json_member(op->request, "AttributeUpdates");
    const struct path *pair[2];
    uint32_t count = 0;
    int err = 0;

    if (json_member(op->request, how.parameter))
        err = read_update(&how, json_member_text(op->request, how.parameter), &change->changes);
    else if (updates && updates->type == JSON_OBJECT)
        err = legacy_updates(&op->scope, updates, &change->changes);
    if (err)
        return err;
    for (const struct change *one = change->changes; one; one = one->next)
        count++;
    change->changed.paths = arena_alloc(&op->arena, (count + 1) * sizeof *change->changed.paths);
    for (const struct change *one = change->changes; one; one = one->next)
        change->changed.paths[change->changed.count++] = &one->path;
    path_sort(change->changed.paths, count, pair);
    return 0;
}

void items_update(struct operation *op)
{
    static const struct params_style style = {
        {"AttributeUpdates", "Expected", "ConditionalOperator"},
        {"UpdateExpression", "ConditionExpression"},
        "UpdateExpression and ConditionExpression are null"};
    struct change_item *change = arena_new(&op->arena, sizeof *change);
    struct terms terms;

    if (params_begin(&op->scope, op->request, &style, &terms) || changes_read(op, &terms, change))
        operation_reject(op, &op->scope);
    else
        change_begin(op, WRITE_UPDATE, change, &terms);
}
