// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/schema/create.h"

#include "base/err.h"
#include "base/json.h"
#include "base/rng.h"
#include "base/text.h"

#include <inttypes.h>

#define INVALID_VALUES "One or more parameter values were invalid: "

// ---- keys ---------------------------------------------------------------------------------------

static bool is_defined(const struct json *definitions, struct slice name)
{
    for (const struct json *one = definitions->first; one; one = one->next) {
        if (slice_equal(json_member_text(one, "AttributeName"), name))
            return true;
    }
    return false;
}

// Refuses a list in which two elements have the same value of `member`.
static int unique_check(struct scope *scope, const struct json *list, const char *member)
{
    for (const struct json *one = list ? list->first : NULL; one; one = one->next) {
        struct slice name = json_member_text(one, member);
        const struct json *first = list->first;

        while (!slice_equal(json_member_text(first, member), name))
            first = first->next;
        if (first != one)
            return scope_invalid(scope, INVALID_VALUES "Duplicate %s in %s: %s", member,
                                 scope_shown(scope, list->name), scope_shown(scope, name));
    }
    return 0;
}

int create_check_tags(struct scope *scope, const struct json *request)
{
    return unique_check(scope, json_member(request, "Tags"), "Key");
}

// The names of the elements of a schema or of definitions: [a, b].
static const char *names_shown(struct scope *scope, const struct json *list)
{
    const char *names = "";

    for (const struct json *one = list->first; one && strlen(names) < 1024; one = one->next)
        names = arena_text(scope->arena, "%s%s%s", names, one == list->first ? "" : ", ",
                           scope_shown(scope, json_member_text(one, "AttributeName")));
    return arena_text(scope->arena, "[%s]", names);
}

static int schema_check(struct scope *scope, const struct json *schema,
                        const struct json *definitions)
{
    const struct json *hash = schema->first;
    const struct json *range = hash->next;

    for (const struct json *one = hash; one; one = one->next) {
        if (!is_defined(definitions, json_member_text(one, "AttributeName")))
            return scope_invalid(scope,
                                 INVALID_VALUES "Some index key attributes are not defined in "
                                                "AttributeDefinitions. Keys: %s, "
                                                "AttributeDefinitions: %s",
                                 names_shown(scope, schema), names_shown(scope, definitions));
    }
    if (!slice_is(json_member_text(hash, "KeyType"), "HASH"))
        return scope_invalid(scope, "Invalid KeySchema: The first KeySchemaElement is not a HASH "
                                    "key type");
    if (!range)
        return 0;
    if (!slice_is(json_member_text(range, "KeyType"), "RANGE"))
        return scope_invalid(scope, "Invalid KeySchema: The second KeySchemaElement is not a RANGE "
                                    "key type");
    if (slice_equal(json_member_text(hash, "AttributeName"),
                    json_member_text(range, "AttributeName")))
        return scope_invalid(scope, "Both the Hash Key and the Range Key element in the KeySchema "
                                    "have the same name");
    return 0;
}

// ---- indexes ------------------------------------------------------------------------------------

static int projection_check(struct scope *scope, const struct json *projection)
{
    struct slice type = json_member_text(projection, "ProjectionType");
    const struct json *included = json_member(projection, "NonKeyAttributes");

    if (type.size == 0)
        return scope_invalid(scope, INVALID_VALUES "Unknown ProjectionType: null");
    if (included && !slice_is(type, "INCLUDE"))
        return scope_invalid(scope,
                             INVALID_VALUES "ProjectionType is %s, but NonKeyAttributes is "
                                            "specified",
                             scope_shown(scope, type));
    if (!included && slice_is(type, "INCLUDE"))
        return scope_invalid(scope, INVALID_VALUES "ProjectionType is INCLUDE, but "
                                                   "NonKeyAttributes is not specified");
    return 0;
}

static int local_check(struct scope *scope, const struct json *index, const struct json *schema)
{
    const struct json *keys = json_member(index, "KeySchema");
    const char *name = scope_shown(scope, json_member_text(index, "IndexName"));
    struct slice hash = json_member_text(schema->first, "AttributeName");
    struct slice leading = json_member_text(keys->first, "AttributeName");

    if (!schema->first->next)
        return scope_invalid(scope, INVALID_VALUES "Table KeySchema does not have a range key, "
                                                   "which is required when specifying a "
                                                   "LocalSecondaryIndex");
    if (!keys->first->next)
        return scope_invalid(scope,
                             INVALID_VALUES "Index KeySchema does not have a range key for index: "
                                            "%s",
                             name);
    if (!slice_equal(hash, leading))
        return scope_invalid(scope,
                             INVALID_VALUES "Index KeySchema does not have the same leading hash "
                                            "key as table KeySchema for index: %s. index hash key: "
                                            "%s, table hash key: %s",
                             name, scope_shown(scope, leading), scope_shown(scope, hash));
    return 0;
}

static bool is_named_before(const struct json *list, const struct json *index)
{
    for (const struct json *one = list ? list->first : NULL; one && one != index; one = one->next) {
        if (slice_equal(json_member_text(one, "IndexName"), json_member_text(index, "IndexName")))
            return true;
    }
    return false;
}

int create_check_index(struct scope *scope, const struct json *index,
                       const struct json *definitions)
{
    const struct json *schema = json_member(index, "KeySchema");

    if (schema->count > 2 || (slice_is(json_member_text(schema->first, "KeyType"), "HASH") &&
                              slice_is(json_member_text(schema->first->next, "KeyType"), "HASH")))
        return scope_invalid(scope, "quorate does not support index keys of several attributes: "
                                    "use one HASH attribute and at most one RANGE attribute");
    if (schema_check(scope, schema, definitions))
        return ERR_INVALID;
    return projection_check(scope, json_member(index, "Projection"));
}

static int index_check(struct scope *scope, const struct json *index, const struct json *request,
                       const struct json *definitions)
{
    if (create_check_index(scope, index, definitions))
        return ERR_INVALID;
    if (is_named_before(json_member(request, "LocalSecondaryIndexes"), index) ||
        is_named_before(json_member(request, "GlobalSecondaryIndexes"), index))
        return scope_invalid(scope, INVALID_VALUES "Duplicate index name: %s",
                             scope_shown(scope, json_member_text(index, "IndexName")));
    return 0;
}

static int indexes_check(struct scope *scope, const struct json *request, const char *member,
                         uint32_t count_max)
{
    const struct json *list = json_member(request, member);
    const struct json *definitions = json_member(request, "AttributeDefinitions");
    bool is_local = count_max == LOCAL_MAX;

    if (!list)
        return 0;
    if (list->count == 0)
        return scope_invalid(scope, INVALID_VALUES "List of %s is empty", member);
    if (list->count > count_max)
        return scope_invalid(scope, INVALID_VALUES "Number of %s exceeds per-table limit of %u",
                             member, count_max);
    for (const struct json *one = list->first; one; one = one->next) {
        if (index_check(scope, one, request, definitions) ||
            (is_local && local_check(scope, one, json_member(request, "KeySchema"))))
            return ERR_INVALID;
    }
    return 0;
}

// ---- attributes that no key uses ----------------------------------------------------------------

static bool is_used(const struct json *schema, struct slice name)
{
    return is_defined(schema, name);
}

static bool is_used_by_index(const struct json *list, struct slice name)
{
    for (const struct json *one = list ? list->first : NULL; one; one = one->next) {
        if (is_used(json_member(one, "KeySchema"), name))
            return true;
    }
    return false;
}

static int definitions_check(struct scope *scope, const struct json *request)
{
    const struct json *definitions = json_member(request, "AttributeDefinitions");
    const struct json *local = json_member(request, "LocalSecondaryIndexes");
    const struct json *global = json_member(request, "GlobalSecondaryIndexes");

    for (const struct json *one = definitions->first; one; one = one->next) {
        struct slice name = json_member_text(one, "AttributeName");

        if (!is_used(json_member(request, "KeySchema"), name) && !is_used_by_index(local, name) &&
            !is_used_by_index(global, name))
            return scope_invalid(scope, INVALID_VALUES "Number of attributes in KeySchema does not "
                                                       "exactly match number of attributes defined "
                                                       "in AttributeDefinitions");
    }
    return 0;
}

// A client must not believe in a protection that its table lacks. Turning one off is harmless.
static int protections_check(struct scope *scope, const struct json *request)
{
    const struct json *encryption = json_member(request, "SSESpecification");
    const struct json *enabled = json_member(encryption, "Enabled");

    if (json_member(request, "ResourcePolicy"))
        return scope_invalid(scope, "ResourcePolicy is not supported: remove it, and grant "
                                    "permissions with quorate user grant");
    if (enabled ? enabled->type == JSON_TRUE : encryption && encryption->count)
        return scope_invalid(scope, "SSESpecification is not supported: remove it, and keep the "
                                    "nodes' data on encrypted disks");
    return 0;
}

int create_check_settings(struct scope *scope, const struct json *request, const struct json *old)
{
    static const char *const global_tables[] = {"ReplicaUpdates", "MultiRegionConsistency",
                                                "GlobalTableWitnessUpdates", "GlobalTableSourceArn",
                                                "GlobalTableSettingsReplicationMode"};
    struct slice mode = json_member_text(request, "BillingMode");
    bool was_on_demand = json_member(old, "BillingModeSummary");
    bool on_demand = mode.size ? slice_is(mode, "PAY_PER_REQUEST") : was_on_demand;
    bool provisioned = json_member(request, "ProvisionedThroughput");

    if (protections_check(scope, request))
        return ERR_INVALID;
    for (size_t i = 0; i < sizeof global_tables / sizeof global_tables[0]; i++) {
        if (json_member(request, global_tables[i]))
            return scope_invalid(scope, "%s is not supported: quorate has no global tables",
                                 global_tables[i]);
    }
    if (on_demand && provisioned)
        return scope_invalid(scope, INVALID_VALUES "Neither ReadCapacityUnits nor "
                                                   "WriteCapacityUnits can be specified when "
                                                   "BillingMode is PAY_PER_REQUEST");
    if (!on_demand && !provisioned && (!old || was_on_demand))
        return scope_invalid(scope, INVALID_VALUES "ReadCapacityUnits and WriteCapacityUnits must "
                                                   "both be specified when BillingMode is "
                                                   "PROVISIONED");
    return unique_check(scope, json_member(request, "AttributeDefinitions"), "AttributeName");
}

// ---- descriptions -------------------------------------------------------------------------------

static void copy(struct buffer *out, const struct json *from, const char *member)
{
    const struct json *value = json_member(from, member);

    if (!value)
        return;
    json_name(out, member);
    json_write_tree(value, out);
}

void create_write_throughput(struct buffer *out, const struct json *from)
{
    const struct json *given = json_member(from, "ProvisionedThroughput");
    int64_t reads = 0, writes = 0;

    if (given) {
        json_to_integer(json_member(given, "ReadCapacityUnits"), &reads);
        json_to_integer(json_member(given, "WriteCapacityUnits"), &writes);
    }
    buffer_add_u8(out, '{');
    json_number(out, "ReadCapacityUnits", (uint64_t)reads);
    json_number(out, "WriteCapacityUnits", (uint64_t)writes);
    json_number(out, "NumberOfDecreasesToday", 0);
    json_close(out, '}');
}

void create_write_settings(struct buffer *out, const struct json *request, const struct json *old)
{
    static const char *const names[] = {"OnDemandThroughput", "WarmThroughput", "TableClass",
                                        "StreamSpecification"};

    buffer_add_u8(out, '{');
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        copy(out, json_member(request, names[i]) ? request : json_member(old, "Settings"),
             names[i]);
    buffer_add_u8(out, '}');
}

static void settings_write(struct buffer *out, const struct json *request)
{
    json_name(out, "ProvisionedThroughput");
    create_write_throughput(out, request);
    json_name(out, "Settings");
    create_write_settings(out, request, NULL);
}

// Where a table or an index would stand at Amazon; nothing looks at more than the end.
static void arn_write(struct buffer *out, const char *member, struct slice table,
                      struct slice index)
{
    json_name(out, member);
    buffer_add_format(out, "\"arn:aws:dynamodb:us-east-1:000000000000:table/%.*s%s%.*s\"",
                      (int)table.size, (const char *)table.data, index.size ? "/index/" : "",
                      (int)index.size, index.size ? (const char *)index.data : "");
}

void create_write_index(struct buffer *out, const struct json *index, struct slice table,
                        const char *status)
{
    json_open(out, NULL, '{');
    copy(out, index, "IndexName");
    copy(out, index, "KeySchema");
    copy(out, index, "Projection");
    arn_write(out, "IndexArn", table, json_member_text(index, "IndexName"));
    json_number(out, "IndexSizeBytes", 0);
    json_number(out, "ItemCount", 0);
    if (status) {
        json_text(out, "IndexStatus", status);
        settings_write(out, index);
        json_bool(out, "SortedEntries", true);
    }
    json_close(out, '}');
}

static void indexes_write(struct buffer *out, const struct json *request, const char *member,
                          const char *status)
{
    const struct json *list = json_member(request, member);

    if (!list || list->count == 0)
        return;
    json_open(out, member, '[');
    for (const struct json *one = list->first; one; one = one->next)
        create_write_index(out, one, json_member_text(request, "TableName"), status);
    json_close(out, ']');
}

static void time_write(struct buffer *out, const char *member, uint64_t ms)
{
    json_name(out, member);
    buffer_add_format(out, "%" PRIu64 ".%03u", ms / 1000, (unsigned)(ms % 1000));
}

// A version 4 UUID, derived from the table's random id.
static void table_id_write(struct buffer *out, uint64_t id)
{
    uint64_t high = rng_mix(id), low = rng_mix(~id);

    json_name(out, "TableId");
    buffer_add_format(out, "\"%08x-%04x-4%03x-%04x-%012" PRIx64 "\"", (unsigned)(high >> 32),
                      (unsigned)(high >> 16 & 0xffff), (unsigned)(high & 0xfff),
                      (unsigned)(0x8000 | low >> 50), low & UINT64_C(0xffffffffffff));
}

static void description_write(struct buffer *out, const struct json *request,
                              const struct create *how)
{
    json_open(out, "Table", '{');
    copy(out, request, "TableName");
    copy(out, request, "AttributeDefinitions");
    copy(out, request, "KeySchema");
    indexes_write(out, request, "LocalSecondaryIndexes", NULL);
    indexes_write(out, request, "GlobalSecondaryIndexes", "ACTIVE");
    json_text(out, "TableStatus", "ACTIVE");
    time_write(out, "CreationDateTime", how->now_ms);
    settings_write(out, request);
    copy(out, request, "DeletionProtectionEnabled");
    if (slice_is(json_member_text(request, "BillingMode"), "PAY_PER_REQUEST")) {
        json_open(out, "BillingModeSummary", '{');
        json_text(out, "BillingMode", "PAY_PER_REQUEST");
        time_write(out, "LastUpdateToPayPerRequestDateTime", how->now_ms);
        json_close(out, '}');
    }
    json_number(out, "TableSizeBytes", 0);
    json_number(out, "ItemCount", 0);
    arn_write(out, "TableArn", json_member_text(request, "TableName"), (struct slice){0});
    table_id_write(out, how->id);
    json_close(out, '}');
}

int create_table(struct scope *scope, const struct json *request, const struct create *how,
                 struct buffer *out)
{
    const struct json *schema = json_member(request, "KeySchema");

    if (create_check_settings(scope, request, NULL) || create_check_tags(scope, request) ||
        schema_check(scope, schema, json_member(request, "AttributeDefinitions")) ||
        indexes_check(scope, request, "LocalSecondaryIndexes", LOCAL_MAX) ||
        indexes_check(scope, request, "GlobalSecondaryIndexes", GLOBAL_MAX) ||
        definitions_check(scope, request))
        return ERR_INVALID;
    json_open(out, NULL, '{');
    description_write(out, request, how);
    json_id(out, "Id", how->id);
    copy(out, request, "Tags");
    if (how->is_leased)
        json_text(out, TABLE_LEASE, TABLE_LEASE_HELD);
    json_close(out, '}');
    return 0;
}

void create_copy(const struct json *from, struct slice name, uint64_t id, struct buffer *out)
{
    if (from->type != JSON_OBJECT && from->type != JSON_ARRAY) {
        json_write_tree(from, out);
        return;
    }
    buffer_add_u8(out, from->type == JSON_OBJECT ? '{' : '[');
    for (const struct json *one = from->first; one; one = one->next) {
        if (from->type == JSON_ARRAY) {
            json_comma(out);
            create_copy(one, name, id, out);
        } else if (slice_is(one->name, "Id")) {
            json_id(out, "Id", id);
        } else if (slice_is(one->name, "TableId")) {
            table_id_write(out, id);
        } else if (slice_is(one->name, "TableName")) {
            json_name(out, "TableName");
            text_add_json(out, name);
        } else if (slice_is(one->name, "TableArn")) {
            arn_write(out, "TableArn", name, (struct slice){0});
        } else if (slice_is(one->name, "IndexArn")) {
            arn_write(out, "IndexArn", name, json_member_text(from, "IndexName"));
        } else {
            json_name_given(out, one->name);
            create_copy(one, name, id, out);
        }
    }
    buffer_add_u8(out, from->type == JSON_OBJECT ? '}' : ']');
}
