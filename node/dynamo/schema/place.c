// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/schema/place.h"

#include "base/text.h"
#include "node/data/hash.h"
#include "node/dynamo/dynamo.h"

enum {
    HASH_SIZE = 16,
    ENTRY_PART_SIZE_MAX = PLACE_REST_SIZE_MAX / 3, // range key, and both keys of the item
    SORTED_SIZE_MAX = ENTRY_PART_SIZE_MAX - 3,     // without its letter and its two zeros
};

// The bytes, or as many of their first as leave room for a hash of all.
static void cut_add(struct buffer *out, struct slice bytes, size_t size_max)
{
    struct hash128 hash;

    if (bytes.size <= size_max) {
        buffer_add_slice(out, bytes);
        return;
    }
    hash = hash_128(bytes, 0);
    buffer_add(out, bytes.data, size_max - HASH_SIZE);
    buffer_add_u64(out, hash.low);
    buffer_add_u64(out, hash.high);
}

struct slice place_sorted(struct arena *arena, const struct attribute *value)
{
    uint8_t sorted[DECIMAL_SORTED_MAX];
    struct decimal number;

    if (value->type != ATTRIBUTE_N)
        return value->text;
    number = attribute_decimal(value);
    return arena_copy(arena, slice_of(sorted, decimal_sorted(&number, sorted)));
}

static void key_add(struct arena *arena, struct buffer *out, const struct attribute *value,
                    size_t size_max)
{
    buffer_add_u8(out, (uint8_t)attribute_type_text(value->type)[0]);
    cut_add(out, place_sorted(arena, value), size_max - 1);
}

static struct slice moved(struct arena *arena, struct buffer *from)
{
    struct slice copy = arena_copy(arena, buffer_slice(from));

    buffer_done(from);
    return copy;
}

struct slice place_bucket(struct arena *arena, const struct table *table,
                          const struct table_index *index)
{
    struct buffer name = {0};
    uint64_t hash;

    buffer_add_format(&name, index ? "$index." : "$table.");
    buffer_add_slice(&name, table->name);
    if (index) {
        buffer_add_u8(&name, '.');
        buffer_add_slice(&name, index->name);
    }
    if (name.size > PLACE_BUCKET_SIZE_MAX) { // stays text: people see it
        hash = hash_64(buffer_slice(&name));
        name.size = PLACE_BUCKET_SIZE_MAX - TEXT_ID_SIZE;
        text_write_id(hash, buffer_reserve(&name, TEXT_ID_SIZE));
        name.size += TEXT_ID_SIZE;
    }
    return moved(arena, &name);
}

struct slice place_group(struct arena *arena, const struct table *table,
                         const struct attribute *hash)
{
    struct buffer group = {0};

    buffer_add_u64(&group, table->id);
    key_add(arena, &group, hash, PLACE_GROUP_SIZE_MAX - sizeof table->id);
    return moved(arena, &group);
}

bool place_is_of(const struct table *table, struct slice group)
{
    return group.size > sizeof table->id && bytes_u64(group.data) == table->id;
}

struct slice place_key_value(struct slice key, char digits[DECIMAL_TEXT_MAX])
{
    struct slice value = slice_of(key.data + 1, key.size - 1);
    struct decimal number;

    if (key.data[0] != 'N' || !decimal_of_sorted(value, &number))
        return value;
    return slice_of(digits, decimal_write(&number, digits));
}

struct slice place_partition_key(struct slice bucket, struct slice group,
                                 char digits[DECIMAL_TEXT_MAX])
{
    enum { PREFIX = sizeof "$table." - 1, BEFORE = sizeof(uint64_t) + 1 }; // the id and the letter
    struct slice prefix = slice_of(bucket.data, bucket.size < PREFIX ? bucket.size : PREFIX);

    if ((!slice_is(prefix, "$table.") && !slice_is(prefix, "$index.")) || group.size <= BEFORE)
        return group;
    return place_key_value(slice_of(group.data + BEFORE - 1, group.size - BEFORE + 1), digits);
}

struct place place_of_table(struct slice name)
{
    return (struct place){slice_of_text(DYNAMO_TABLES_BUCKET), slice_of_text(DYNAMO_TABLES_GROUP),
                          name};
}

struct place place_of_item(struct arena *arena, const struct table *table,
                           const struct attribute *keys)
{
    const struct table_keys *wanted = &table->keys;
    struct buffer rest = {0};

    if (wanted->range.name.size)
        key_add(arena, &rest, attribute_member(keys, wanted->range.name), PLACE_REST_SIZE_MAX);
    return (struct place){
        .bucket = place_bucket(arena, table, NULL),
        .group = place_group(arena, table, attribute_member(keys, wanted->hash.name)),
        .rest = moved(arena, &rest),
    };
}

// Two parts end where the next begins: each has its size before it.
static void part_add(struct arena *arena, struct buffer *out, const struct table_key *key,
                     const struct attribute *keys)
{
    struct buffer part = {0};

    if (key->name.size)
        key_add(arena, &part, attribute_member(keys, key->name), ENTRY_PART_SIZE_MAX - 2);
    buffer_add_varint(out, part.size);
    buffer_add_slice(out, buffer_slice(&part));
    buffer_done(&part);
}

static void escaped_add(struct buffer *out, struct slice bytes)
{
    for (size_t i = 0; i < bytes.size; i++) {
        buffer_add_u8(out, bytes.data[i]);
        if (bytes.data[i] == 0)
            buffer_add_u8(out, 0xff);
    }
}

static void sorted_part_add(struct arena *arena, struct buffer *out, const struct attribute *value)
{
    struct buffer escaped = {0};

    escaped_add(&escaped, place_sorted(arena, value));
    buffer_add_u8(out, (uint8_t)attribute_type_text(value->type)[0]);
    cut_add(out, buffer_slice(&escaped), SORTED_SIZE_MAX);
    buffer_add_u16(out, 0);
    buffer_done(&escaped);
}

struct place place_of_entry(struct arena *arena, const struct table *table,
                            const struct table_index *index, const struct attribute *keys)
{
    struct buffer rest = {0};

    if (index->is_sorted && index->keys.range.name.size)
        sorted_part_add(arena, &rest, attribute_member(keys, index->keys.range.name));
    else
        part_add(arena, &rest, &index->keys.range, keys);
    part_add(arena, &rest, &table->keys.hash, keys);
    part_add(arena, &rest, &table->keys.range, keys);
    return (struct place){
        .bucket = place_bucket(arena, table, index),
        .group = place_group(arena, table, attribute_member(keys, index->keys.hash.name)),
        .rest = moved(arena, &rest),
    };
}

// ---- order --------------------------------------------------------------------------------------

bool place_is_sorted(const struct table_index *index)
{
    return !index || index->is_sorted || !index->keys.range.name.size;
}

// The bytes of a rest that precede the hash of a cut range key.
static size_t tie_size(const struct table_index *index)
{
    if (index && !index->keys.range.name.size)
        return SIZE_MAX;
    return (index ? 1 + SORTED_SIZE_MAX : PLACE_REST_SIZE_MAX) - HASH_SIZE;
}

struct slice place_tie(const struct table_index *index, struct slice rest)
{
    return slice_of(rest.data, rest.size < tie_size(index) ? 0 : tie_size(index));
}

struct place_bounds place_bounds(struct arena *arena, const struct table_index *index,
                                 const struct place_key *key)
{
    struct slice end = slice_of("\0\1", index ? 2 : 1); // follows the key, and precedes longer ones
    struct place_bounds bounds;
    struct buffer rest = {0};

    buffer_add_u8(&rest, (uint8_t)attribute_type_text(key->type)[0]);
    if (index)
        escaped_add(&rest, key->sorted);
    else
        buffer_add_slice(&rest, key->sorted);
    bounds.is_exact = rest.size + end.size <= tie_size(index);
    if (rest.size > tie_size(index))
        rest.size = tie_size(index);
    bounds.low = arena_copy(arena, buffer_slice(&rest));
    buffer_add_slice(&rest, end);
    bounds.high = bounds.is_exact && !key->is_prefix ? arena_copy(arena, buffer_slice(&rest))
                                                     : span_prefix_end(bounds.low, arena);
    buffer_done(&rest);
    return bounds;
}
