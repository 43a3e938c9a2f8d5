// SPDX-License-Identifier: Apache-2.0
// UpdateTable applies every member of its request or refuses the whole request.
#include "node/dynamo/operations/update.h"

#include "base/check.h"
#include "base/err.h"
#include "base/json.h"
#include "node/dynamo/operations/alter.h"
#include "node/dynamo/operations/operations.h"
#include "node/dynamo/schema/create.h"

#define INVALID_VALUES "One or more parameter values were invalid: "

enum { CHANGES_MAX = 6 };

// New values for members of a JSON object. An empty value removes the member.
struct patch {
    const char *names[CHANGES_MAX];
    struct buffer values[CHANGES_MAX];
    uint32_t count;
};

static struct buffer *patch_add(struct patch *patch, const char *name)
{
    check(patch->count < CHANGES_MAX);
    patch->names[patch->count] = name;
    return &patch->values[patch->count++];
}

// Appends the patched object and frees the patch.
static void patch_apply(struct patch *patch, const struct json *object, struct buffer *out)
{
    struct json_change changes[CHANGES_MAX] = {0};

    for (uint32_t i = 0; i < patch->count; i++)
        changes[i] = (struct json_change){patch->names[i], buffer_slice(&patch->values[i])};
    json_write_changed(object, changes, patch->count, out);
    for (uint32_t i = 0; i < patch->count; i++)
        buffer_done(&patch->values[i]);
}

static const struct json *described(const struct table *table, const char *member)
{
    return json_member(json_member(table->record, "Table"), member);
}

static const struct json *first_of(const struct json *list)
{
    return list ? list->first : NULL;
}

// Appends the record with a patched description and frees the patch.
static void record_write(const struct table *old, struct patch *description, struct buffer *out)
{
    struct patch record = {0};

    patch_apply(description, json_member(old->record, "Table"), patch_add(&record, "Table"));
    patch_apply(&record, old->record, out);
}

// Closes a list of indexes. A table without any has no such member.
static void list_close(struct buffer *list)
{
    buffer_add_u8(list, ']');
    if (list->size == 2)
        list->size = 0;
}

// ---- attribute definitions ----------------------------------------------------------------------

// Whether the attribute is a key of the table or of an index other than `except`.
static bool is_in_use(const struct table *table, struct slice name, struct slice except)
{
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (!slice_equal(table->indexes[i].name, except) &&
            table_is_key(&table->indexes[i].keys, name))
            return true;
    }
    return table_is_key(&table->keys, name);
}

static const struct json *attribute_find(const struct json *list, struct slice name)
{
    const struct json *one = first_of(list);

    while (one && !slice_equal(json_member_text(one, "AttributeName"), name))
        one = one->next;
    return one;
}

// Opens a list with the definitions that are still in use without the index `except`.
static void definitions_open(const struct table *old, struct slice except, struct buffer *out)
{
    buffer_add_u8(out, '[');
    for (const struct json *one = first_of(described(old, "AttributeDefinitions")); one;
         one = one->next) {
        if (!is_in_use(old, json_member_text(one, "AttributeName"), except))
            continue;
        json_comma(out);
        json_write_tree(one, out);
    }
}

static int types_check(struct scope *scope, const struct json *request, const struct table *old)
{
    for (const struct json *one = first_of(json_member(request, "AttributeDefinitions")); one;
         one = one->next) {
        struct slice name = json_member_text(one, "AttributeName");
        const struct json *before = attribute_find(described(old, "AttributeDefinitions"), name);

        if (is_in_use(old, name, (struct slice){0}) &&
            !slice_equal(json_member_text(one, "AttributeType"),
                         json_member_text(before, "AttributeType")))
            return scope_invalid(scope,
                                 INVALID_VALUES "Cannot change the type of the key attribute %s",
                                 scope_shown(scope, name));
    }
    return 0;
}

// The definitions in use, and those that the new index adds.
static int definitions_merge(struct operation *op, const struct table *old,
                             const struct json *index, struct json **out)
{
    struct buffer list = {0};
    int err;

    definitions_open(old, (struct slice){0}, &list);
    for (const struct json *key = json_member(index, "KeySchema")->first; key; key = key->next) {
        struct slice name = json_member_text(key, "AttributeName");
        const struct json *one =
            attribute_find(json_member(op->request, "AttributeDefinitions"), name);

        if (!one)
            one = attribute_find(described(old, "AttributeDefinitions"), name);
        if (!one || is_in_use(old, name, (struct slice){0}))
            continue;
        json_comma(&list);
        json_write_tree(one, &list);
    }
    buffer_add_u8(&list, ']');
    err = json_read(&op->arena, arena_copy(&op->arena, buffer_slice(&list)), out);
    buffer_done(&list);
    return err ? operation_store_fault(&op->scope, ERR_INTERNAL) : 0;
}

// ---- indexes ------------------------------------------------------------------------------------

void update_set_index(const struct table *old, struct slice index, const char *status,
                      struct buffer *out)
{
    struct patch description = {0};
    struct buffer *list = patch_add(&description, "GlobalSecondaryIndexes");

    buffer_add_u8(list, '[');
    for (const struct json *one = first_of(described(old, "GlobalSecondaryIndexes")); one;
         one = one->next) {
        bool is_it = slice_equal(json_member_text(one, "IndexName"), index);
        struct patch patch = {0};

        if (is_it && !status)
            continue;
        if (is_it)
            buffer_add_slice(patch_add(&patch, "IndexStatus"), slice_of_text(status));
        json_comma(list);
        patch_apply(&patch, one, list);
    }
    list_close(list);
    if (!status) {
        list = patch_add(&description, "AttributeDefinitions");
        definitions_open(old, index, list);
        buffer_add_u8(list, ']');
    }
    record_write(old, &description, out);
}

static const struct json *updates_of(const struct json *request)
{
    return first_of(json_member(request, "GlobalSecondaryIndexUpdates"));
}

// The request's first Create, Update or Delete of an index, or NULL.
static const struct json *action_find(const struct json *request, struct slice index)
{
    const struct json *one = updates_of(request);

    while (one && !slice_equal(json_member_text(one->first, "IndexName"), index))
        one = one->next;
    return one ? one->first : NULL;
}

static int action_check(struct operation *op, const struct table *old, const struct json *action)
{
    struct scope *scope = &op->scope;
    struct slice name = json_member_text(action, "IndexName");
    const struct table_index *index = table_index(old, name);
    const struct json *global = described(old, "GlobalSecondaryIndexes");
    bool creates = slice_is(action->name, "Create");

    if (action_find(op->request, name) != action)
        return scope_invalid(scope, INVALID_VALUES "More than one update of the index %s",
                             scope_shown(scope, name));
    if (!creates && (!index || !index->is_global))
        return scope_refuse(scope, FAULT_NOT_FOUND,
                            "Requested resource not found: Global secondary index: %s not found",
                            scope_shown(scope, name));
    if (creates && index)
        return scope_invalid(scope,
                             INVALID_VALUES "Attempting to create an index which already exists");
    if (creates && global && global->count >= GLOBAL_MAX)
        return scope_refuse(scope, FAULT_LIMIT,
                            "A table can have at most %d global secondary indexes", GLOBAL_MAX);
    return 0;
}

// *out_created is the index to create, if there is one.
static int updates_check(struct operation *op, const struct table *old,
                         const struct json **out_created)
{
    uint32_t structural = 0;

    for (const struct json *one = updates_of(op->request); one; one = one->next) {
        if (one->count != 1)
            return scope_invalid(&op->scope,
                                 INVALID_VALUES "Each element of GlobalSecondaryIndexUpdates must "
                                                "have exactly one of Create, Update and Delete");
        if (action_check(op, old, one->first))
            return ERR_INVALID;
        structural += !json_member(one, "Update");
        if (json_member(one, "Create"))
            *out_created = one->first;
    }
    if (structural > 1)
        return scope_refuse(&op->scope, FAULT_LIMIT,
                            "One UpdateTable can create or delete only one global secondary index");
    return 0;
}

// Patches a table or an index with what `wanted` asks for. `wanted` may be NULL.
static void settings_patch(const struct json *request, const struct json *wanted,
                           const struct json *old, struct patch *patch)
{
    bool on_demand = slice_is(json_member_text(request, "BillingMode"), "PAY_PER_REQUEST");

    if (on_demand || json_member(wanted, "ProvisionedThroughput"))
        create_write_throughput(patch_add(patch, "ProvisionedThroughput"), wanted);
    create_write_settings(patch_add(patch, "Settings"), wanted, old);
}

static void indexes_write(struct operation *op, const struct table *old, const struct json *created,
                          struct buffer *out)
{
    const struct json *request = op->request;

    buffer_add_u8(out, '[');
    for (const struct json *one = first_of(described(old, "GlobalSecondaryIndexes")); one;
         one = one->next) {
        const struct json *action = action_find(request, json_member_text(one, "IndexName"));
        struct patch patch = {0};

        if (action && slice_is(action->name, "Delete"))
            buffer_add_format(patch_add(&patch, "IndexStatus"), "\"DELETING\"");
        settings_patch(request, action, one, &patch);
        json_comma(out);
        patch_apply(&patch, one, out);
    }
    if (created)
        create_write_index(out, created, old->name, "CREATING");
    list_close(out);
}

// ---- the operation ------------------------------------------------------------------------------

static void billing_patch(const struct json *request, const struct table *old, struct patch *patch)
{
    struct slice mode = json_member_text(request, "BillingMode");

    if (slice_is(mode, "PROVISIONED"))
        patch_add(patch, "BillingModeSummary");
    else if (mode.size && !described(old, "BillingModeSummary"))
        buffer_add_format(patch_add(patch, "BillingModeSummary"),
                          "{\"BillingMode\":\"PAY_PER_REQUEST\"}");
}

// How many members of the request ask for a change.
static uint32_t changes_count(const struct json *request)
{
    uint32_t count = 0;

    for (const struct json *one = request->first; one; one = one->next)
        count += !slice_is(one->name, "TableName") &&
                 !slice_is(one->name, "AttributeDefinitions") && one->type != JSON_NULL &&
                 (one->type != JSON_ARRAY || one->count);
    return count;
}

static bool has_same_units(const struct json *request, const struct json *before, const char *name)
{
    const struct json *wanted = json_member(json_member(request, "ProvisionedThroughput"), name);
    const struct json *old = json_member(json_member(before, "ProvisionedThroughput"), name);

    return wanted && old && slice_equal(wanted->text, old->text);
}

static int table_edit(struct operation *op, struct alteration *alteration, const struct table *old,
                      struct buffer *out)
{
    const struct json *request = op->request;
    const struct json *before = json_member(old->record, "Table");
    const struct json *protection = json_member(request, "DeletionProtectionEnabled");
    const struct json *created = NULL;
    struct json *definitions = NULL;
    struct patch patch = {0};

    (void)alteration;
    if (create_check_settings(&op->scope, request, before) ||
        types_check(&op->scope, request, old) || updates_check(op, old, &created))
        return ERR_INVALID;
    if (changes_count(request) == 1 && has_same_units(request, before, "ReadCapacityUnits") &&
        has_same_units(request, before, "WriteCapacityUnits"))
        return scope_invalid(&op->scope, "The provisioned throughput for the table will not "
                                         "change. The requested value equals the current value.");
    if (created && (definitions_merge(op, old, created, &definitions) ||
                    create_check_index(&op->scope, created, definitions)))
        return ERR_INVALID;
    if (created)
        json_write_tree(definitions, patch_add(&patch, "AttributeDefinitions"));
    if (protection)
        json_write_tree(protection, patch_add(&patch, "DeletionProtectionEnabled"));
    indexes_write(op, old, created, patch_add(&patch, "GlobalSecondaryIndexes"));
    settings_patch(request, request, before, &patch);
    billing_patch(request, old, &patch);
    record_write(old, &patch, out);
    return 0;
}

static void table_updated(struct operation *op, struct alteration *alteration,
                          const struct table *now)
{
    (void)alteration;
    if (now) {
        table_describe(now, "TableDescription", "UPDATING", &op->body);
        operation_respond(op);
    } else {
        operation_reject(op, &op->scope);
    }
}

void update_table(struct operation *op)
{
    struct alteration *alteration = alteration_new(op, json_member_text(op->request, "TableName"));

    if (changes_count(op->request) == 0) {
        scope_invalid(&op->scope, "At least one of ProvisionedThroughput, BillingMode, "
                                  "UpdateStreamEnabled, GlobalSecondaryIndexUpdates or "
                                  "SSESpecification or ReplicaUpdates is required");
        operation_reject(op, &op->scope);
        return;
    }
    alteration->edit = table_edit;
    alteration->then = table_updated;
    alter(op, alteration);
}
