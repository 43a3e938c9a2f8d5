// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/capacity.h"

#include "base/json.h"
#include "base/text.h"

#include <inttypes.h>
#include <sys/param.h>

enum { READ_UNIT_SIZE = 4096, WRITE_UNIT_SIZE = 1024 };

bool capacity_is_wanted(const struct operation *op)
{
    struct slice wanted = json_member_text(op->request, "ReturnConsumedCapacity");

    return wanted.size && !slice_is(wanted, "NONE");
}

// ---- counting -----------------------------------------------------------------------------------

static uint64_t units(size_t size, size_t unit_size)
{
    return size ? (size + unit_size - 1) / unit_size : 1;
}

static void count(struct operation *op, struct capacity *capacity, const struct table_index *index,
                  uint64_t halves)
{
    if (!index) {
        capacity->halves += halves;
        return;
    }
    if (!capacity->index_halves)
        capacity->index_halves =
            arena_new(&op->arena, capacity->table->index_count * sizeof *capacity->index_halves);
    capacity->index_halves[index - capacity->table->indexes] += halves;
}

void capacity_count_read(struct operation *op, struct capacity *capacity,
                         const struct table_index *index, size_t size, bool is_consistent)
{
    count(op, capacity, index, units(size, READ_UNIT_SIZE) * (is_consistent ? 2 : 1));
}

static uint64_t write_halves(const struct attribute *item)
{
    return item->count ? 2 * units(attribute_item_size(item), WRITE_UNIT_SIZE) : 0;
}

// An entry that moves costs a delete and a put, and one that does not change costs nothing.
static uint64_t entry_halves(struct arena *arena, const struct table *table,
                             const struct table_index *index, const struct attribute *items[2])
{
    struct attribute entries[2] = {{.type = ATTRIBUTE_M}, {.type = ATTRIBUTE_M}};
    struct attribute keys[2] = {{.type = ATTRIBUTE_M}, {.type = ATTRIBUTE_M}};

    for (int i = 0; i < 2; i++) {
        if (!table_has_keys(&index->keys, items[i]))
            continue;
        entries[i] = table_project(arena, table, index, items[i]);
        table_add_keys(arena, &index->keys, items[i], &keys[i]);
    }
    if (attribute_equal(&entries[0], &entries[1]))
        return 0;
    if (attribute_equal(&keys[0], &keys[1]))
        return MAX(write_halves(&entries[0]), write_halves(&entries[1]));
    return write_halves(&entries[0]) + write_halves(&entries[1]);
}

void capacity_count_write(struct operation *op, struct capacity *capacity,
                          const struct attribute *old, const struct attribute *new)
{
    const struct table *table = capacity->table;
    struct arena arena = {0};

    if (!capacity_is_wanted(op))
        return;
    count(op, capacity, NULL, MAX(2, MAX(write_halves(old), write_halves(new))));
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct table_index *index = &table->indexes[i];

        if (index->status != INDEX_DELETING)
            count(op, capacity, index,
                  entry_halves(&arena, table, index, (const struct attribute *[]){old, new}));
    }
    arena_done(&arena);
}

// ---- responses ----------------------------------------------------------------------------------

static void units_add(const struct capacity *capacity, uint64_t halves, struct buffer *out)
{
    for (const char *const *name = (const char *[]){"CapacityUnits", capacity->kind, NULL}; *name;
         name++) {
        json_name(out, *name);
        buffer_add_format(out, "%" PRIu64 "%s", halves / 2, halves % 2 ? ".5" : "");
    }
}

static void indexes_add(const struct capacity *capacity, bool is_global, struct buffer *out)
{
    bool is_open = false;

    for (uint32_t i = 0; capacity->index_halves && i < capacity->table->index_count; i++) {
        if (!capacity->index_halves[i] || capacity->table->indexes[i].is_global != is_global)
            continue;
        if (!is_open)
            json_open(out, is_global ? "GlobalSecondaryIndexes" : "LocalSecondaryIndexes", '{');
        is_open = true;
        json_name_given(out, capacity->table->indexes[i].name);
        buffer_add_u8(out, '{');
        units_add(capacity, capacity->index_halves[i], out);
        json_close(out, '}');
    }
    if (is_open)
        json_close(out, '}');
}

static void object_add(struct operation *op, const char *name, const struct capacity *capacity)
{
    struct buffer *out = &op->body;
    uint64_t total = capacity->halves;

    for (uint32_t i = 0; capacity->index_halves && i < capacity->table->index_count; i++)
        total += capacity->index_halves[i];
    json_open(out, name, '{');
    json_name(out, "TableName");
    text_add_json(out, capacity->table->name);
    units_add(capacity, total, out);
    if (slice_is(json_member_text(op->request, "ReturnConsumedCapacity"), "INDEXES")) {
        json_open(out, "Table", '{');
        units_add(capacity, capacity->halves, out);
        json_close(out, '}');
        indexes_add(capacity, true, out);
        indexes_add(capacity, false, out);
    }
    json_close(out, '}');
}

void capacity_add_element(struct operation *op, const struct capacity *capacity)
{
    object_add(op, NULL, capacity);
}

void capacity_add_member(struct operation *op, const struct capacity *capacity)
{
    if (capacity_is_wanted(op))
        object_add(op, "ConsumedCapacity", capacity);
}
