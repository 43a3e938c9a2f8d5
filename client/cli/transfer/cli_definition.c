// SPDX-License-Identifier: Apache-2.0
#include "client/cli/transfer/cli_definition.h"

#include "base/check.h"
#include "client/cli/cli_options.h"
#include "client/lib/api.h"
#include "node/data/hash.h"
#include "node/data/typed.h"
#include "node/dynamo/dynamo.h"
#include "node/dynamo/operations/write.h"
#include "node/dynamo/schema/create.h"

#include <stdlib.h>

struct definition {
    struct arena arena;
    struct table table;
    struct record record; // the one being emitted; its arena holds the item
};

// The first byte of a value in a typed bucket marks it as a string.
static struct slice text_of(struct quorate_bytes value)
{
    return value.size ? slice_of((const char *)value.data + 1, value.size - 1) : (struct slice){0};
}

struct definition *definition_new(struct quorate_bytes value)
{
    struct definition *definition = memory_new(sizeof *definition);
    struct arena *arena = &definition->arena;

    if (table_parse(arena, arena_copy(arena, text_of(value)), &definition->table) == 0)
        return definition;
    definition_free(definition);
    return NULL;
}

void definition_free(struct definition *definition)
{
    if (!definition)
        return;
    record_done(&definition->record);
    arena_done(&definition->arena);
    free(definition);
}

static void record_fill(struct record *out, struct place place, struct slice text,
                        uint64_t expires_ms)
{
    size_t value_at;

    out->bytes.size = 0;
    buffer_add_slice(&out->bytes, place.bucket);
    out->key_at = out->bucket_size = out->bytes.size;
    group_encode(place.group, place.rest, &out->bytes);
    out->field_at = value_at = out->bytes.size;
    out->key_size = value_at - out->key_at;
    typed_write_text(text, &out->bytes);
    out->values[0] = (struct record_value){value_at, out->bytes.size - value_at, expires_ms};
    out->count = 1;
}

int definition_fetch(struct quorate_client *client, struct slice name, struct quorate_result **out)
{
    struct record record = {0};
    int err;

    record_fill(&record, place_of_table(name), (struct slice){0}, 0);
    err = ask_wait(client, ask_get_latest(NULL, record_key(&record), NULL), out);
    record_done(&record);
    return err;
}

void definition_rename(struct record *description, const char *name, uint64_t salt)
{
    struct definition *old = definition_new(record_value(description, description->count - 1));
    struct slice new_name = slice_of_text(name);
    struct buffer text = {0};

    if (!old)
        return;
    create_copy(old->table.record, new_name, hash_128(new_name, old->table.id ^ salt).low | 1,
                &text);
    record_fill(description, place_of_table(new_name), buffer_slice(&text), 0);
    buffer_done(&text);
    definition_free(old);
}

bool definition_convert(struct definition *definition, const struct record *item,
                        void (*emit)(void *data, const struct record *record), void *data)
{
    const struct table *table = &definition->table;
    struct slice text = text_of(record_value(item, item->count - 1));
    struct record *out = &definition->record;
    struct attribute attributes;
    struct buffer entry = {0};
    uint64_t expires_ms;

    arena_reset(&out->arena);
    if (attribute_read_stored(&out->arena, text, &attributes) ||
        !table_has_keys(&table->keys, &attributes))
        return false;
    expires_ms = table_expires_ms(table, &attributes, cli_wall_ms());
    record_fill(out, place_of_item(&out->arena, table, &attributes), text, expires_ms);
    emit(data, out);
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct table_index *index = &table->indexes[i];

        if (!table_keeps_entries(index) || !table_has_keys(&index->keys, &attributes))
            continue;
        entry.size = 0;
        write_entry(&out->arena, table, index, &attributes, &entry);
        record_fill(out, place_of_entry(&out->arena, table, index, &attributes),
                    buffer_slice(&entry), expires_ms);
        emit(data, out);
    }
    buffer_done(&entry);
    return true;
}

bool definition_add_key(struct definition *definition, const struct json *item, struct buffer *out)
{
    struct scope scope = {.arena = &definition->record.arena};
    struct attribute attributes;
    struct place place;

    arena_reset(scope.arena);
    if (attribute_read_members(&scope, item, NULL, &attributes) ||
        !table_has_keys(&definition->table.keys, &attributes))
        return false;
    place = place_of_item(scope.arena, &definition->table, &attributes);
    group_encode(place.group, place.rest, out);
    return true;
}

void definition_show_key(struct quorate_key key, struct buffer *out)
{
    struct slice bucket = slice_of_bytes(key.bucket), group, rest;
    char digits[DECIMAL_TEXT_MAX];

    if (!bucket_is_typed(bucket) || bucket_is_redis(bucket) ||
        group_decode(slice_of_bytes(key.key), &group, &rest)) {
        buffer_add_slice(out, slice_of_bytes(key.key));
    } else if (slice_is(bucket, DYNAMO_TABLES_BUCKET)) {
        buffer_add_slice(out, rest);
    } else {
        buffer_add_slice(out, place_partition_key(bucket, group, digits));
        if (rest.size && bucket.data[1] == 't') {
            buffer_add_u8(out, ' ');
            buffer_add_slice(out, place_key_value(rest, digits));
        }
    }
}
