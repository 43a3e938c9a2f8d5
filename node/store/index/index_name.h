// SPDX-License-Identifier: Apache-2.0
// How the index spells a key: u8 bucket size, bucket, key, 0. In byte order the keys of a bucket
// are neighbours, and in their own order; and what is spelled without the 0 stands before all keys
// that begin so.
//
// A record of a table has a second name, in the order in which its table is read (data/span.h):
// 0, u8 bucket size, bucket, the first half of its tree key, key, 0.
// An alias (data/sorted/score.h) is spelled 0, u8 bucket size, bucket, alias, 0.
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

static inline struct slice index_name_of_alias(struct arena *arena, struct slice bucket,
                                               struct slice alias)
{
    size_t size = 2 + bucket.size + alias.size + 1;
    uint8_t *name = arena_new(arena, size);

    name[1] = (uint8_t)bucket.size;
    memcpy(name + 2, bucket.data, bucket.size);
    memcpy(name + 2 + bucket.size, alias.data, alias.size);
    return slice_of(name, size);
}

static inline bool index_name_is_alias(struct slice name)
{
    return name.size > 2 && name.data[0] == 0 && name.size > 2u + name.data[1] &&
           bucket_class_of(slice_of(name.data + 2, name.data[1]))->has_kinds;
}

// Every name ends with 0, so a name is less than `bound` exactly if it is at most the result.
static inline struct slice index_name_below(struct slice bound)
{
    return slice_of(bound.data, bound.size - (bound.data[bound.size - 1] == 0));
}

// Both empty: this is no name.
static inline void index_name_read(struct slice name, struct slice *bucket, struct slice *key)
{
    size_t second = name.size > 1 && name.data[0] == 0;
    size_t bucket_size = name.size ? name.data[second] : 0;
    size_t before =
        second + 1 + bucket_size + (second && !index_name_is_alias(name) ? SPAN_HALF : 0);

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
