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

// What ReturnValues wants to see; NULL: nothing.
static const struct attribute *returned(const struct operation *op, const struct write *write,
                                        bool *out_changed)
{
    struct slice wanted = json_member_text(op->request, "ReturnValues");

    *out_changed = slice_is(wanted, "UPDATED_OLD") || slice_is(wanted, "UPDATED_NEW");
    if (slice_is(wanted, "ALL_NEW") || slice_is(wanted, "UPDATED_NEW"))
        return &write->new;
    return wanted.size && !slice_is(wanted, "NONE") && write->old.count ? &write->old : NULL;
}

// The parts of an item that the changes name.
static struct attribute changed_parts(struct arena *arena, const struct attribute *item,
                                      const struct change *changes)
{
    const struct path **paths, *pair[2];
    uint32_t count = 0;

    for (const struct change *one = changes; one; one = one->next)
        count++;
    paths = arena_alloc(arena, (count + 1) * sizeof *paths);
    for (count = 0; changes; changes = changes->next)
        paths[count++] = &changes->path;
    path_sort(paths, count, pair);
    return path_project(arena, item, paths, count);
}

static void attributes_add(struct operation *op, const struct write *write)
{
    bool changed;
    const struct attribute *item = returned(op, write, &changed);
    struct attribute shown;

    if (!item)
        return;
    shown = changed ? changed_parts(&op->arena, item, write->changes) : *item;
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
    struct capacity capacity = {.table = write->table};

    if (write->scope.fault) {
        change_refuse(op, write);
    } else {
        json_open(&op->body, NULL, '{');
        attributes_add(op, write);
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

static void change_start(struct operation *op, struct write *write)
{
    struct scope trial = {.arena = &op->arena};

    write->table = catalog_guess(op, json_member_text(op->request, "TableName"));
    write->then = changed;
    write->restart = change_restart;
    if (write->table && lease_premise(op, write->table).id && write_check(&trial, write) == 0)
        write_begin(op, write);
    else
        recheck_begin(op, write);
}

static int changes_read(struct scope *scope, struct terms *terms, const struct json *request,
                        struct change **out)
{
    struct read how = {scope, terms, "UpdateExpression"};
    const struct json *updates = json_member(request, "AttributeUpdates");

    if (json_member(request, how.parameter))
        return read_update(&how, json_member_text(request, how.parameter), out);
    return updates && updates->type == JSON_OBJECT ? legacy_updates(scope, updates, out) : 0;
}

int items_parse(struct scope *scope, const struct json *request, struct write *write)
{
    static const struct params_style writing = {{"Expected", "ConditionalOperator"},
                                                {"ConditionExpression"},
                                                "ConditionExpression is null"};
    static const struct params_style updating = {
        {"AttributeUpdates", "Expected", "ConditionalOperator"},
        {"UpdateExpression", "ConditionExpression"},
        "UpdateExpression and ConditionExpression are null"};
    struct slice returns = json_member_text(request, "ReturnValues");
    bool updates = write->kind == WRITE_UPDATE;
    struct expression *condition = NULL;
    struct change *changes = NULL;
    struct terms terms;

    if (params_begin(scope, request, updates ? &updating : &writing, &terms) ||
        (updates && changes_read(scope, &terms, request, &changes)))
        return ERR_INVALID;
    write->wants_old = returns.size && !slice_is(returns, "NONE");
    if (!updates && write->wants_old && !slice_is(returns, "ALL_OLD"))
        return scope_invalid(scope, "ReturnValues can only be ALL_OLD or NONE");
    if (params_condition(scope, &terms, request, &condition) || terms_check_used(scope, &terms))
        return ERR_INVALID;
    write->condition = condition;
    write->changes = changes;
    write->is_whole_request = true;
    return params_attributes(scope, request, write->kind == WRITE_PUT ? "Item" : "Key",
                             &write->given);
}

static void change_begin(struct operation *op, enum write_kind kind)
{
    struct write *write = arena_new(&op->arena, sizeof *write);

    write->kind = kind;
    if (items_parse(&op->scope, op->request, write))
        operation_reject(op, &op->scope);
    else
        change_start(op, write);
}

void items_put(struct operation *op)
{
    change_begin(op, WRITE_PUT);
}

void items_delete(struct operation *op)
{
    change_begin(op, WRITE_DELETE);
}

void items_update(struct operation *op)
{
    change_begin(op, WRITE_UPDATE);
}
