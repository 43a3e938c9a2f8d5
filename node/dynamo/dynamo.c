// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/dynamo.h"

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "node/data/hash.h"
#include "node/data/written_key.h"
#include "node/dynamo/expressions/lexer.h"
#include "node/dynamo/operations/catalog.h"
#include "node/dynamo/operations/deadline.h"
#include "node/dynamo/operations/engine.h"
#include "node/dynamo/operations/fence.h"
#include "node/dynamo/operations/marks.h"
#include "node/dynamo/operations/operations.h"
#include "node/dynamo/operations/params.h"
#include "node/dynamo/operations/sweep.h"
#include "node/dynamo/schema/shapes.h"
#include "node/dynamo/transactions/api.h"

#include <stdlib.h>
#include <string.h>

static const char version[] = "DynamoDB_20120810.";

static const struct named {
    const char *name;
    enum dynamo_right right;
    const struct shape *members;
    operation_begin *begin;
    int (*first)(struct operation *op); // before the members' shapes
} operations[] = {
    {"GetItem", DYNAMO_READ, shapes_get, items_get, NULL},
    {"PutItem", DYNAMO_WRITE, shapes_put, items_put, NULL},
    {"UpdateItem", DYNAMO_WRITE, shapes_update, items_update, NULL},
    {"DeleteItem", DYNAMO_WRITE, shapes_delete, items_delete, NULL},
    {"Query", DYNAMO_READ, shapes_query, query_begin, NULL},
    {"Scan", DYNAMO_READ, shapes_scan, scan_begin, NULL},
    {"BatchGetItem", DYNAMO_READ, shapes_batch_get, batch_get, NULL},
    {"BatchWriteItem", DYNAMO_WRITE, shapes_batch_write, batch_write, NULL},
    {"TransactGetItems", DYNAMO_READ, shapes_transact_get, transact_get_items, NULL},
    {"TransactWriteItems", DYNAMO_WRITE, shapes_transact_write, transact_write_items, NULL},
    {"CreateTable", DYNAMO_ADMIN, shapes_create_table, tables_create, tables_check_name},
    {"DescribeTable", DYNAMO_SEE, shapes_table, tables_describe, tables_check_name},
    {"ListTables", DYNAMO_ANY, shapes_list_tables, tables_list, NULL},
    {"UpdateTable", DYNAMO_ADMIN, shapes_update_table, update_table, tables_check_name},
    {"DeleteTable", DYNAMO_ADMIN, shapes_table, tables_delete, tables_check_name},
    {"DescribeTimeToLive", DYNAMO_SEE, shapes_table, time_to_live_describe, NULL},
    {"UpdateTimeToLive", DYNAMO_ADMIN, shapes_update_time_to_live, time_to_live_update, NULL},
    {"TagResource", DYNAMO_ADMIN, shapes_tag, tags_add, NULL},
    {"UntagResource", DYNAMO_ADMIN, shapes_untag, tags_remove, NULL},
    {"ListTagsOfResource", DYNAMO_SEE, shapes_list_tags, tags_list, NULL},
    {"DescribeLimits", DYNAMO_ANY, shapes_none, tables_limits, NULL},
};

struct dynamo *dynamo_new(struct dynamo_store *store)
{
    struct dynamo *dynamo = memory_new(sizeof *dynamo);

    dynamo->store = store;
    TAILQ_INIT(&dynamo->deadlines);
    return dynamo;
}

void dynamo_free(struct dynamo *dynamo)
{
    if (!dynamo)
        return;
    dynamo->is_ending = true;
    marks_abandon(dynamo);
    fences_resume(dynamo);
    sweeps_abandon(dynamo);
    check(dynamo->operations == 0);
    transact_sweeper_free(dynamo);
    upkeep_done(&dynamo->upkeep);
    known_list_done(&dynamo->known);
    free(dynamo);
}

void dynamo_tick(struct dynamo *dynamo, const struct dynamo_duty *duty)
{
    dynamo->duty = *duty;
    deadlines_tick(dynamo);
    marks_resume(dynamo);
    fences_resume(dynamo);
    if (!duty->is_idle)
        catalog_refresh(dynamo);
    upkeep_tick(dynamo);
    transact_sweeper_tick(dynamo);
}

const char *dynamo_operation_name(size_t index)
{
    return index < sizeof operations / sizeof operations[0] ? operations[index].name : NULL;
}

static const struct named *operation_find(struct slice target)
{
    size_t size = sizeof version - 1;

    if (target.size <= size || memcmp(target.data, version, size) != 0)
        return NULL;
    for (size_t i = 0; i < sizeof operations / sizeof operations[0]; i++) {
        if (slice_is(slice_of(target.data + size, target.size - size), operations[i].name))
            return &operations[i];
    }
    return NULL;
}

// Names the missing feature, if a word in the operation's name reveals it.
static void target_refuse(struct operation *op, struct slice target)
{
    static const char partiql[] = "PartiQL is not available; use GetItem, Query and the other "
                                  "item operations";
    static const char backups[] = "the backup, export and import APIs are not available; use "
                                  "quorate dump and quorate load";
    static const char recovery[] =
        "point-in-time recovery is not available; use quorate backup. If Terraform has just "
        "created the table, its next apply destroys the table unless you run terraform untaint; "
        "also remove point_in_time_recovery";
    static const char *const features[][2] = {{"Stream", "streams are not available"},
                                              {"Execute", partiql},
                                              {"UpdateContinuousBackups", recovery},
                                              {"Backup", backups},
                                              {"Restore", backups},
                                              {"Export", backups},
                                              {"Import", backups},
                                              {"GlobalTable", "global tables are not available"}};
    const char *name = text_is_utf8(target) ? scope_shown(&op->scope, target) : "?";
    const char *feature = NULL;

    for (size_t i = 0; i < sizeof features / sizeof features[0] && !feature; i++)
        feature = memmem(name, strlen(name), features[i][0], strlen(features[i][0]))
                      ? features[i][1]
                      : NULL;
    scope_refuse(&op->scope, FAULT_OPERATION,
                 "quorate does not support the operation in X-Amz-Target: '%s'%s%s", name,
                 feature ? ": " : "", feature ? feature : "");
}

// Replaces an ARN in TableName with the table's name, also in the actions of a transaction.
static void table_name_resolve(struct json *request)
{
    for (struct json *one = request->first; one; one = one->next) {
        if (one->type == JSON_STRING && slice_is(one->name, "TableName"))
            one->text = params_table_name(one->text);
        for (struct json *element = one->first; element && slice_is(one->name, "TransactItems");
             element = element->next) {
            for (struct json *action = element->first; action; action = action->next)
                table_name_resolve(action);
        }
    }
}

// The request lives as long as the operation, with all slices that are taken of it.
static int request_read(struct operation *op, const struct named *named, struct slice body,
                        struct shape_ignored **out_ignored)
{
    struct json *request;
    int err = json_read(&op->arena, arena_copy(&op->arena, body), &request);

    if (err == ERR_TOO_LARGE)
        return scope_refuse(&op->scope, FAULT_SERIALIZATION,
                            "The request has more than %d JSON values or %d levels of nesting",
                            JSON_VALUES_MAX, JSON_DEPTH_MAX);
    if (err || request->type != JSON_OBJECT)
        return scope_refuse(&op->scope, FAULT_SERIALIZATION,
                            "The request body is not a JSON object in UTF-8");
    table_name_resolve(request);
    op->request = request;
    if (named->first && named->first(op))
        return ERR_INVALID;
    return shape_check(&op->scope, named->members, request, out_ignored);
}

// Without an operator or a second operand, a condition only tests whether paths exist.
static bool expression_tests_values(struct slice expression)
{
    for (struct lexer lexer = lexer_of(expression);
         lexer.token.type != TOKEN_END && lexer.token.type != TOKEN_BAD; lexer_next(&lexer)) {
        if ((lexer.token.type == TOKEN_SIGN && strchr("=<>,", lexer.token.text.data[0])) ||
            lexer_sees_word(&lexer, "BETWEEN") || lexer_sees_word(&lexer, "IN"))
            return true;
    }
    return false;
}

// A series of such conditions would reveal a value one comparison at a time.
static bool condition_tests_values(const struct json *request)
{
    const struct json *expected = json_member(request, "Expected");

    for (const struct json *one = expected ? expected->first : NULL; one; one = one->next) {
        if (json_member(one, "Value") || json_member(one, "AttributeValueList"))
            return true;
    }
    return expression_tests_values(json_member_text(request, "ConditionExpression"));
}

// Whether a write answers with what was there, or is now: that is a read as well.
static bool shows_item(const struct json *request)
{
    struct slice returns = json_member_text(request, "ReturnValues");

    return (returns.size && !slice_is(returns, "NONE")) ||
           slice_is(json_member_text(request, "ReturnValuesOnConditionCheckFailure"), "ALL_OLD");
}

// `part` is the request, or an action of a transaction.
static int right_check(struct operation *op, const struct named *named,
                       const struct dynamo_request *request, const struct json *part,
                       struct slice table)
{
    enum dynamo_right right = slice_is(part->name, "ConditionCheck") ? DYNAMO_READ : named->right;
    const struct table wanted = {.name = table};
    struct slice bucket = {0};
    const char *why;

    if (right != DYNAMO_ANY)
        bucket = place_bucket(&op->arena, &wanted, NULL);
    why = request->refusal(request->asker, right, bucket);
    if (!why && right == DYNAMO_WRITE && (shows_item(part) || condition_tests_values(part)))
        why = request->refusal(request->asker, DYNAMO_READ, bucket);
    return why ? scope_refuse(&op->scope, FAULT_DENIED, "%s: %s", named->name, why) : 0;
}

static struct slice table_of(const struct json *request)
{
    return json_member(request, "ResourceArn") ? params_table(request)
                                               : json_member_text(request, "TableName");
}

// Whether who asks may do that with all tables that the request names. What the operation then asks
// of the store, also in `$tables` and in indexes, is asked by the node itself.
static int rights_check(struct operation *op, const struct named *named,
                        const struct dynamo_request *request)
{
    const struct json *items = json_member(op->request, "RequestItems");
    const struct json *actions = json_member(op->request, "TransactItems");
    int err = 0;

    if (!request->refusal)
        return 0;
    for (const struct json *one = actions ? actions->first : NULL; one; one = one->next) {
        for (const struct json *part = one->first; part && !err; part = part->next)
            err = right_check(op, named, request, part, json_member_text(part, "TableName"));
    }
    if (actions)
        return err;
    if (!items)
        return right_check(op, named, request, op->request, table_of(op->request));
    for (const struct json *one = items->first; one && !err; one = one->next)
        err = right_check(op, named, request, op->request, params_table_name(one->name));
    return err;
}

static int order_check(struct dynamo *dynamo, struct operation *op, const struct named *named,
                       const struct dynamo_request *request)
{
    struct buffer items = {0};
    bool is_admitted;

    if (!request->admits || (named->right != DYNAMO_WRITE && named->right != DYNAMO_ADMIN))
        return 0;
    if (named->right == DYNAMO_WRITE) {
        dynamo_parsed_keys(dynamo, op->request, &items);
    } else { // item 1 stands for the table's description
        struct written_key key = {.table = hash_64(table_of(op->request)),
                                  .item = named->begin != tables_delete};

        buffer_add(&items, &key, sizeof key);
    }
    is_admitted = request->admits(request->asker, &items);
    buffer_done(&items);
    return is_admitted ? 0 : scope_refuse(&op->scope, FAULT_DENIED, "The request was not started");
}

static bool is_consistent(const struct json *request)
{
    const struct json *items = json_member(request, "RequestItems");
    bool any = params_flag(request, "ConsistentRead");

    for (const struct json *one = items ? items->first : NULL; one; one = one->next)
        any |= params_flag(one, "ConsistentRead");
    return any;
}

static bool is_repeatable(const struct named *named, const struct json *request)
{
    return named->begin == transact_write_items ? json_member(request, "ClientRequestToken") != NULL
                                                : named->begin != items_update;
}

void dynamo_begin(struct dynamo *dynamo, const struct dynamo_request *request,
                  void (*then)(void *who, const struct dynamo_response *response), void *who)
{
    const struct named *named = operation_find(request->target);
    struct operation *op = operation_new(dynamo, request);
    struct shape_ignored *ignored = NULL;

    op->then = then;
    op->who = who;
    if (!named)
        target_refuse(op, request->target);
    if (!named || request_read(op, named, request->body, &ignored) ||
        rights_check(op, named, request) || order_check(dynamo, op, named, request)) {
        operation_reject(op, &op->scope);
    } else {
        ignored_report(&dynamo->ignored, request, named->name, ignored);
        op->is_read = named->right == DYNAMO_READ;
        deadline_start(op, is_repeatable(named, op->request));
        if (named->right == DYNAMO_READ && is_consistent(op->request))
            catalog_guard(op, named->begin);
        else if (named->right == DYNAMO_READ)
            op->cache_ms = KNOWN_MS;
        named->begin(op);
    }
    operation_leave(op);
}
