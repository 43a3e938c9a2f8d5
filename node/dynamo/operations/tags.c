// SPDX-License-Identifier: Apache-2.0
// Tags of tables, which some tools want to read and write. They mean nothing here.
#include "base/err.h"
#include "base/json.h"
#include "node/dynamo/operations/alter.h"
#include "node/dynamo/operations/operations.h"
#include "node/dynamo/operations/params.h"
#include "node/dynamo/schema/create.h"

static bool is_named(const struct json *list, struct slice key)
{
    for (const struct json *one = list ? list->first : NULL; one; one = one->next) {
        if (slice_equal(one->type == JSON_STRING ? one->text : json_member_text(one, "Key"), key))
            return true;
    }
    return false;
}

// Returns how many it has written.
static uint32_t tags_write(const struct json *tags, const struct json *without, struct buffer *out)
{
    uint32_t count = 0;

    for (const struct json *one = tags ? tags->first : NULL; one; one = one->next) {
        if (is_named(without, json_member_text(one, "Key")))
            continue;
        json_comma(out);
        json_write_tree(one, out);
        count++;
    }
    return count;
}

// Tags of the request take the place of those with their names; TagKeys go.
static int tags_edit(struct operation *op, struct alteration *alteration, const struct table *old,
                     struct buffer *out)
{
    const struct json *added = json_member(op->request, "Tags");
    const struct json *gone = added ? added : json_member(op->request, "TagKeys");
    struct json_change change = {.name = "Tags"};
    struct buffer tags = {0};
    uint32_t count;

    (void)alteration;
    if (create_check_tags(&op->scope, op->request))
        return ERR_INVALID;
    buffer_add_u8(&tags, '[');
    count = tags_write(json_member(old->record, "Tags"), gone, &tags);
    count += tags_write(added, NULL, &tags);
    buffer_add_u8(&tags, ']');
    change.value = buffer_slice(&tags);
    json_write_changed(old->record, &change, 1, out);
    buffer_done(&tags);
    if (added && count > TAGS_MAX)
        return scope_invalid(&op->scope, "A table can have at most %d tags", TAGS_MAX);
    return 0;
}

// The name of an existing table is accepted in place of its ARN, so the form of the ARN is checked
// only when no table was found.
static void resource_reject(struct operation *op)
{
    struct slice arn = json_member_text(op->request, "ResourceArn");
    struct slice name = params_table(op->request);

    if (op->scope.fault == FAULT_NOT_FOUND &&
        (name.size == arn.size || !name.size || memchr(name.data, '/', name.size))) {
        scope_forgive(&op->scope);
        scope_invalid(&op->scope, "Invalid TableArn: %s is not the ARN of a table",
                      scope_shown(&op->scope, arn));
    }
    operation_reject(op, &op->scope);
}

static void tags_edited(struct operation *op, struct alteration *alteration,
                        const struct table *now)
{
    (void)alteration;
    if (now)
        operation_respond(op); // with an empty body, as Amazon does
    else
        resource_reject(op);
}

void tags_add(struct operation *op)
{
    struct alteration *alteration = alteration_new(op, params_table(op->request));

    alteration->edit = tags_edit;
    alteration->then = tags_edited;
    alter(op, alteration);
}

void tags_remove(struct operation *op)
{
    tags_add(op);
}

static void listed(struct operation *op, void *what, const struct table *table)
{
    (void)what;
    if (!table) {
        scope_refuse(&op->scope, FAULT_NOT_FOUND,
                     "Requested resource not found: ResourceArn: %s "
                     "not found",
                     scope_shown(&op->scope, json_member_text(op->request, "ResourceArn")));
        resource_reject(op);
        return;
    }
    json_open(&op->body, NULL, '{');
    json_open(&op->body, "Tags", '[');
    tags_write(json_member(table->record, "Tags"), NULL, &op->body);
    json_close(&op->body, ']');
    json_close(&op->body, '}');
    operation_respond(op);
}

void tags_list(struct operation *op)
{
    operation_table(op, params_table(op->request), listed, NULL);
}
