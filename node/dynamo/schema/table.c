// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/schema/table.h"

#include "base/err.h"
#include "base/json.h"
#include "base/rng.h"
#include "base/text.h"
#include "node/data/hash.h"
#include "node/data/premise.h"

enum { HASH_SIZE_MAX = 2048, RANGE_SIZE_MAX = 1024 }; // bytes

// ---- reading ------------------------------------------------------------------------------------

static enum attribute_type defined_type(const struct json *definitions, struct slice name)
{
    const struct json *one = definitions ? definitions->first : NULL;

    while (one && !slice_equal(json_member_text(one, "AttributeName"), name))
        one = one->next;
    return attribute_type_of(json_member_text(one, "AttributeType"));
}

static struct table_keys keys_read(const struct json *schema, const struct json *definitions)
{
    struct table_keys keys = {0};

    for (const struct json *one = schema ? schema->first : NULL; one; one = one->next) {
        bool is_hash = slice_is(json_member_text(one, "KeyType"), "HASH");
        struct table_key *key = is_hash ? &keys.hash : &keys.range;

        key->name = json_member_text(one, "AttributeName");
        key->type = defined_type(definitions, key->name);
    }
    return keys;
}

static struct table_index index_read(const struct json *json, const struct json *definitions,
                                     bool is_global)
{
    const struct json *projection = json_member(json, "Projection");
    struct slice type = json_member_text(projection, "ProjectionType");
    struct slice status = json_member_text(json, "IndexStatus");
    struct table_keys keys = keys_read(json_member(json, "KeySchema"), definitions);

    keys.of_index = true;
    return (struct table_index){
        .name = json_member_text(json, "IndexName"),
        .keys = keys,
        .is_global = is_global,
        .is_sorted = json_member(json, "SortedEntries") != NULL,
        .status = slice_is(status, "CREATING")   ? INDEX_CREATING
                  : slice_is(status, "DELETING") ? INDEX_DELETING
                                                 : INDEX_ACTIVE,
        .projection = slice_is(type, "ALL")         ? PROJECTION_ALL
                      : slice_is(type, "KEYS_ONLY") ? PROJECTION_KEYS
                                                    : PROJECTION_INCLUDE,
        .included = json_member(projection, "NonKeyAttributes"),
    };
}

static void indexes_read(struct arena *arena, const struct json *described, struct table *out)
{
    const struct json *definitions = json_member(described, "AttributeDefinitions");
    const struct json *lists[] = {json_member(described, "LocalSecondaryIndexes"),
                                  json_member(described, "GlobalSecondaryIndexes")};
    uint32_t count = (lists[0] ? lists[0]->count : 0) + (lists[1] ? lists[1]->count : 0);
    struct table_index *indexes = arena_new(arena, (count + 1) * sizeof *indexes);

    for (int i = 0; i < 2; i++) {
        for (const struct json *one = lists[i] ? lists[i]->first : NULL; one; one = one->next)
            indexes[out->index_count++] = index_read(one, definitions, i == 1);
    }
    out->indexes = indexes;
}

static uint64_t version_of(const struct table *table)
{
    uint64_t parts[] = {hash_64(table->name), table->index_count, hash_64(table->time_to_live),
                        hash_64(json_member_text(table->record, TABLE_INDEX_CHANGE))};
    uint64_t hash = table->id;

    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        hash = rng_mix(hash) + parts[i];
    return premise_id_of(hash);
}

int table_parse(struct arena *arena, struct slice text, struct table *out)
{
    const struct json *described;
    struct table table = {0};
    struct json *record;

    if (json_read(arena, text, &record) || text_read_id(json_member_text(record, "Id"), &table.id))
        return ERR_DAMAGED;
    described = json_member(record, "Table");
    table.record = record;
    table.name = json_member_text(described, "TableName");
    table.time_to_live = json_member_text(record, "TimeToLive");
    table.keys = keys_read(json_member(described, "KeySchema"),
                           json_member(described, "AttributeDefinitions"));
    indexes_read(arena, described, &table);
    if (table.name.size == 0 || table.keys.hash.name.size == 0)
        return ERR_DAMAGED;
    table.version = version_of(&table);
    table.is_leased = slice_is(json_member_text(record, TABLE_LEASE), TABLE_LEASE_HELD);
    *out = table;
    return 0;
}

// Terraform waits for this status. There is nothing to warm up, so no units are reported.
static const char warm[] = "{\"Status\":\"ACTIVE\"}";

static void indexes_describe(const struct json *indexes, struct buffer *out)
{
    const struct json_change changes[] = {
        {.name = "Settings"}, {.name = "SortedEntries"}, {"WarmThroughput", slice_of_text(warm)}};

    buffer_add_u8(out, '[');
    for (const struct json *one = indexes->first; one; one = one->next) {
        json_comma(out);
        json_write_changed(one, changes, sizeof changes / sizeof *changes, out);
    }
    buffer_add_u8(out, ']');
}

static bool is_protected(const struct table *table)
{
    const struct json *flag =
        json_member(json_member(table->record, "Table"), "DeletionProtectionEnabled");

    return flag && flag->type == JSON_TRUE;
}

void table_describe(const struct table *table, const char *name, const char *status,
                    struct buffer *out)
{
    const struct json *described = json_member(table->record, "Table");

    buffer_add_format(out, "{\"%s\":{", name);
    for (const struct json *one = described->first; one; one = one->next) {
        if (slice_is(one->name, "Settings") || slice_is(one->name, "DeletionProtectionEnabled"))
            continue;
        json_name_given(out, one->name);
        if (status && slice_is(one->name, "TableStatus"))
            buffer_add_format(out, "\"%s\"", status);
        else if (slice_is(one->name, "GlobalSecondaryIndexes"))
            indexes_describe(one, out);
        else
            json_write_tree(one, out);
    }
    json_bool(out, "DeletionProtectionEnabled", is_protected(table));
    buffer_add_format(out, ",\"WarmThroughput\":%s}}", warm);
}

int table_check_deletable(struct scope *scope, const struct table *table)
{
    if (!is_protected(table))
        return 0;
    return scope_invalid(scope,
                         "Table %s is protected against deletion. Set DeletionProtectionEnabled to "
                         "false with UpdateTable first.",
                         scope_shown(scope, table->name));
}

bool table_has_entries(const struct table *table)
{
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (table_keeps_entries(&table->indexes[i]))
            return true;
    }
    return false;
}

const struct table_index *table_index(const struct table *table, struct slice name)
{
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (slice_equal(table->indexes[i].name, name))
            return &table->indexes[i];
    }
    return NULL;
}

// ---- keys of items ------------------------------------------------------------------------------

// An empty key has no place, a long one would be refused by Amazon.
static int size_check(struct scope *scope, const struct table_key *key,
                      const struct attribute *value, bool is_hash)
{
    size_t size_max = is_hash ? HASH_SIZE_MAX : RANGE_SIZE_MAX;

    if (value->type == ATTRIBUTE_N)
        return 0;
    if (value->text.size == 0)
        return scope_invalid(scope,
                             "One or more parameter values are not valid. The AttributeValue for a "
                             "key attribute cannot contain an empty %s value. Key: %s",
                             value->type == ATTRIBUTE_S ? "string" : "binary",
                             scope_shown(scope, key->name));
    if (value->text.size > size_max)
        return scope_invalid(scope, "One or more parameter values were invalid: %s",
                             is_hash ? "Size of hashkey has exceeded the maximum size limit of2048 "
                                       "bytes"
                                     : "Aggregated size of all range keys has exceeded the size "
                                       "limit of 1024 bytes");
    return 0;
}

static int part_check(struct scope *scope, const struct table_key *key,
                      const struct attribute *given, bool is_hash)
{
    const struct attribute *value = attribute_member(given, key->name);

    if (!value || value->type != key->type)
        return scope_invalid(scope, "The provided key element does not match the schema");
    return size_check(scope, key, value, is_hash);
}

int table_check_key(struct scope *scope, const struct table_keys *keys,
                    const struct attribute *given)
{
    bool has_range = keys->range.name.size > 0;

    if (given->count != 1u + has_range)
        return scope_invalid(scope, "The provided key element does not match the schema");
    if (part_check(scope, &keys->hash, given, true))
        return ERR_INVALID;
    return has_range ? part_check(scope, &keys->range, given, false) : 0;
}

static int item_key_check(struct scope *scope, const struct table_key *key,
                          const struct attribute *item, bool is_hash)
{
    const struct attribute *value = attribute_member(item, key->name);

    if (key->name.size == 0)
        return 0;
    if (!value)
        return scope_invalid(scope,
                             "One or more parameter values were invalid: Missing the key %s in the "
                             "item",
                             scope_shown(scope, key->name));
    if (value->type != key->type)
        return scope_invalid(scope,
                             "One or more parameter values were invalid: Type mismatch for key %s "
                             "expected: %s actual: %s",
                             scope_shown(scope, key->name), attribute_type_text(key->type),
                             attribute_type_text(value->type));
    return size_check(scope, key, value, is_hash);
}

static int index_key_check(struct scope *scope, const struct table_index *index,
                           const struct table_key *key, const struct attribute *old,
                           const struct attribute *item)
{
    const struct attribute *value = key->name.size ? attribute_member(item, key->name) : NULL;
    const struct attribute *before = old ? attribute_member(old, key->name) : NULL;

    if (!value || (before && attribute_equal(before, value)))
        return 0;
    if (value->type != key->type)
        return scope_invalid(scope,
                             "One or more parameter values were invalid: Type mismatch for Index "
                             "Key %s Expected: %s Actual: %s IndexName: %s",
                             scope_shown(scope, key->name), attribute_type_text(key->type),
                             attribute_type_text(value->type), scope_shown(scope, index->name));
    if (value->type != ATTRIBUTE_N && value->text.size == 0)
        return scope_invalid(scope,
                             "One or more parameter values are not valid. A value specified for a "
                             "secondary index key is not supported. The AttributeValue for a key "
                             "attribute cannot contain an empty %s value. IndexName: %s, IndexKey: "
                             "%s",
                             value->type == ATTRIBUTE_S ? "string" : "binary",
                             scope_shown(scope, index->name), scope_shown(scope, key->name));
    return size_check(scope, key, value, key == &index->keys.hash);
}

int table_check_update(struct scope *scope, const struct table *table, const struct attribute *old,
                       const struct attribute *item)
{
    if (item_key_check(scope, &table->keys.hash, item, true) ||
        item_key_check(scope, &table->keys.range, item, false))
        return ERR_INVALID;
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct table_index *index = &table->indexes[i];

        if (index_key_check(scope, index, &index->keys.hash, old, item) ||
            index_key_check(scope, index, &index->keys.range, old, item))
            return ERR_INVALID;
    }
    return 0;
}

int table_check_item(struct scope *scope, const struct table *table, const struct attribute *item)
{
    return table_check_update(scope, table, NULL, item);
}

bool table_is_key(const struct table_keys *keys, struct slice name)
{
    return name.size && (slice_equal(name, keys->hash.name) || slice_equal(name, keys->range.name));
}

static bool has_key(const struct table_keys *keys, const struct table_key *key,
                    const struct attribute *item)
{
    const struct attribute *value = attribute_member(item, key->name);
    size_t size_max = key == &keys->hash ? HASH_SIZE_MAX : RANGE_SIZE_MAX;

    if (key->name.size == 0)
        return true;
    return value && value->type == key->type &&
           (!keys->of_index || (value->text.size > 0 && value->text.size <= size_max));
}

bool table_has_keys(const struct table_keys *keys, const struct attribute *item)
{
    return has_key(keys, &keys->hash, item) && has_key(keys, &keys->range, item);
}

void table_add_keys(struct arena *arena, const struct table_keys *keys,
                    const struct attribute *item, struct attribute *out)
{
    const struct table_key *both[] = {&keys->hash, &keys->range};

    for (int i = 0; i < 2; i++) {
        if (both[i]->name.size)
            *out = attribute_with(arena, out, both[i]->name, attribute_member(item, both[i]->name));
    }
}

struct attribute table_project(struct arena *arena, const struct table *table,
                               const struct table_index *index, const struct attribute *item)
{
    const struct json *included = index->included;
    struct attribute part = {.type = ATTRIBUTE_M};

    if (index->projection == PROJECTION_ALL)
        return *item;
    table_add_keys(arena, &table->keys, item, &part);
    table_add_keys(arena, &index->keys, item, &part);
    if (index->projection == PROJECTION_KEYS || !included)
        return part;
    for (const struct json *one = included->first; one; one = one->next) {
        const struct attribute *value = attribute_member(item, one->text);

        if (value)
            part = attribute_with(arena, &part, one->text, value);
    }
    return part;
}

// ---- expiry -------------------------------------------------------------------------------------

// Whole seconds, cut off; 0 for what is no time.
static uint64_t seconds_of(const struct attribute *value)
{
    struct decimal number = attribute_decimal(value);
    uint64_t seconds = 0;

    if (number.negative || number.exponent > 15)
        return 0;
    for (int i = 0; i < number.exponent; i++)
        seconds = seconds * 10 + (i < number.count ? number.digits[i] : 0);
    return seconds;
}

uint64_t table_expires_ms(const struct table *table, const struct attribute *item, uint64_t now_ms)
{
    const uint64_t five_years_ms = UINT64_C(5) * 365 * 24 * 3600 * 1000;
    const struct attribute *value =
        table->time_to_live.size ? attribute_member(item, table->time_to_live) : NULL;
    uint64_t expires_ms = value && value->type == ATTRIBUTE_N ? seconds_of(value) * 1000 : 0;

    return expires_ms + five_years_ms < now_ms ? 0 : expires_ms;
}
