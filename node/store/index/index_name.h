// SPDX-License-Identifier: Apache-2.0
// How the index spells a key: u8 bucket size, bucket, key, 0. In byte order the keys of a bucket
// are neighbours, and in their own order; and what is spelled without the 0 stands before all keys
// that begin so.
//
// A record of a table has a second name, in the order in which its table is read (data/span.h):
// 0, u8 bucket size, bucket, the first half of its tree key, key, 0.
#ifndef NODE_STORE_INDEX_INDEX_NAME_H
#define NODE_STORE_INDEX_INDEX_NAME_H

#include "base/bytes.h"
#include "node/data/group.h"
#include "node/data/span.h"

enum {
    INDEX_NAME_MAX = 2 + BUCKET_SIZE_MAX + SPAN_HALF + KEY_SIZE_MAX + 1,
    INDEX_NAMES = 2 // of one key
};

struct index_name {
    size_t size;
    uint8_t bytes[INDEX_NAME_MAX];
};

static inline struct slice index_name_slice(const struct index_name *name)
{
    return slice_of(name->bytes, name->size);
}

// What the names of all keys with this prefix begin with. The byte after it in memory is 0.
static inline struct slice index_name_front(struct arena *arena, struct slice bucket,
                                            struct slice prefix)
{
    size_t size = 1 + bucket.size + prefix.size;
    uint8_t *name = arena_alloc(arena, size + 1);

    name[0] = (uint8_t)bucket.size;
    if (bucket.size)
        memcpy(name + 1, bucket.data, bucket.size);
    if (prefix.size)
        memcpy(name + 1 + bucket.size, prefix.data, prefix.size);
    name[size] = 0;
    return slice_of(name, size);
}

// Returns how many names the key has.
static inline size_t index_names_of(struct arena *arena, struct slice bucket, struct slice key,
                                    const uint8_t *tree_key, struct slice out[INDEX_NAMES])
{
    size_t before = 1 + bucket.size;
    uint8_t *second;

    out[0] = index_name_front(arena, bucket, key);
    out[0].size += 1;
    if (!bucket_class_of(bucket)->is_walkable)
        return 1;
    second = arena_alloc(arena, 1 + SPAN_HALF + out[0].size);
    second[0] = 0;
    memcpy(second + 1, out[0].data, before);
    memcpy(second + 1 + before, tree_key, SPAN_HALF);
    memcpy(second + 1 + before + SPAN_HALF, out[0].data + before, key.size + 1);
    out[1] = slice_of(second, 1 + SPAN_HALF + out[0].size);
    return 2;
}

// Both empty: this is no name.
static inline void index_name_read(struct slice name, struct slice *bucket, struct slice *key)
{
    size_t second = name.size > 1 && name.data[0] == 0;
    size_t bucket_size = name.size ? name.data[second] : 0;
    size_t before = second + 1 + bucket_size + second * SPAN_HALF;

    *bucket = *key = (struct slice){0};
    if (name.size < before + 2)
        return;
    *bucket = slice_of(name.data + second + 1, bucket_size);
    *key = slice_of(name.data + before, name.size - before - 1);
}

// How many bytes two names have in common at their beginning.
static inline size_t index_name_common(struct slice a, struct slice b)
{
    size_t max = a.size < b.size ? a.size : b.size;
    size_t at = 0;

    while (at + 8 <= max && bytes_u64(a.data + at) == bytes_u64(b.data + at))
        at += 8;
    while (at < max && a.data[at] == b.data[at])
        at += 1;
    return at;
}

#endif
