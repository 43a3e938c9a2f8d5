// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/dynamo.h"

#include "base/check.h"
#include "base/err.h"
#include "node/dynamo/engine.h"
#include "node/dynamo/operations.h"
#include "node/dynamo/params.h"
#include "node/dynamo/shapes.h"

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
    {"CreateTable", DYNAMO_ADMIN, shapes_create_table, tables_create, tables_check_name},
    {"DescribeTable", DYNAMO_SEE, shapes_table, tables_describe, tables_check_name},
    {"ListTables", DYNAMO_ANY, shapes_list_tables, tables_list, NULL},
    {"UpdateTable", DYNAMO_ADMIN, shapes_update_table, alter_table, tables_check_name},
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
    return dynamo;
}

void dynamo_free(struct dynamo *dynamo)
{
    if (!dynamo)
        return;
    check(dynamo->operations == 0);
    known_list_done(&dynamo->known);
    free(dynamo);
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

// The request lives as long as the operation, with all slices that are taken of it.
static int request_read(struct operation *op, const struct named *named, struct slice body)
{
    struct json *request;

    if (!named)
        return scope_refuse(&op->scope, FAULT_OPERATION, NULL);
    if (json_read(&op->arena, arena_copy(&op->arena, body), &request) ||
        request->type != JSON_OBJECT)
        return scope_refuse(&op->scope, FAULT_SERIALIZATION, NULL);
    op->request = request;
    if (named->first && named->first(op))
        return ERR_INVALID;
    return shape_check(&op->scope, named->members, request);
}

// Whether a write answers with what was there, or is now: that is a read as well.
static bool shows_item(const struct json *request)
{
    struct slice returns = json_member_text(request, "ReturnValues");

    return (returns.size && !slice_is(returns, "NONE")) ||
           slice_is(json_member_text(request, "ReturnValuesOnConditionCheckFailure"), "ALL_OLD");
}

static int right_check(struct operation *op, const struct named *named,
                       const struct dynamo_request *request, struct slice table)
{
    const struct table wanted = {.name = table};
    struct slice bucket = {0};
    const char *why;

    if (named->right != DYNAMO_ANY)
        bucket = place_bucket(&op->arena, &wanted, NULL);
    why = request->refusal(request->asker, named->right, bucket);
    if (!why && named->right == DYNAMO_WRITE && shows_item(op->request))
        why = request->refusal(request->asker, DYNAMO_READ, bucket);
    return why ? scope_refuse(&op->scope, FAULT_DENIED, "%s: %s", named->name, why) : 0;
}

// A member that the operation does not read says nothing of what it is about.
static const struct json *member_of(const struct named *named, const struct json *request,
                                    const char *name)
{
    const struct shape *one = named->members;

    while (one->kind != SHAPE_END && strcmp(one->name, name) != 0)
        one++;
    return one->kind == SHAPE_END ? NULL : json_member(request, name);
}

// Whether who asks may do that with all tables that the request names. What the operation then asks
// of the store, also in `$tables` and in indexes, is asked by the node itself.
static int rights_check(struct operation *op, const struct named *named,
                        const struct dynamo_request *request)
{
    const struct json *items = member_of(named, op->request, "RequestItems");
    int err = 0;

    if (!request->refusal)
        return 0;
    if (!items)
        return right_check(op, named, request,
                           member_of(named, op->request, "ResourceArn")
                               ? params_table(op->request)
                               : json_member_text(op->request, "TableName"));
    for (const struct json *one = items->first; one && !err; one = one->next)
        err = right_check(op, named, request, one->name);
    return err;
}

void dynamo_begin(struct dynamo *dynamo, const struct dynamo_request *request,
                  void (*then)(void *who, const struct dynamo_response *response), void *who)
{
    const struct named *named = operation_find(request->target);
    struct operation *op = operation_new(dynamo, request);

    op->then = then;
    op->who = who;
    if (request_read(op, named, request->body) || rights_check(op, named, request))
        operation_reject(op, &op->scope);
    else
        named->begin(op);
    operation_leave(op);
}
