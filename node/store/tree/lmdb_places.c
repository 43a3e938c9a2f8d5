// SPDX-License-Identifier: Apache-2.0
#include "node/store/tree/lmdb_places.h"

#include "base/bytes.h"
#include "node/store/common/huge.h"
#include "node/store/tree/lmdb_page.h"
#include "node/store/tree/tree.h"

enum {
    LINES = 1 << 15, // 2 MiB
    LINE_PLACES = 7,
    TAG_SHIFT = 48,  // addresses have fewer bits
    EXPECT_LINES = 4 // of a value: the rest follows by itself
};

// One line of the processor's cache.
struct line {
    uint64_t snapshot;            // of all its places
    uint64_t places[LINE_PLACES]; // address of a value, below a tag of its key; 0: none
};

struct lmdb_places {
    struct line lines[LINES];
};

struct lmdb_places *lmdb_places_new(void)
{
    return huge_new(sizeof(struct lmdb_places));
}

void lmdb_places_free(struct lmdb_places *places)
{
    huge_free(places, sizeof *places);
}

void lmdb_places_clear(struct lmdb_places *places)
{
    if (places)
        memset(places, 0, sizeof *places);
}

// Keys of one group differ in their second half, those of others in the first.
static uint64_t hash_of(const uint8_t *key)
{
    return bytes_u64(key) ^ bytes_u64(key + TREE_KEY_SIZE / 2);
}

static uint64_t tag_of(uint64_t hash)
{
    return hash >> TAG_SHIFT << TAG_SHIFT;
}

// The value whose place has this tag; NULL: it is another key's.
static const uint8_t *value_at(uint64_t place, uint64_t tag)
{
    return place && (place ^ tag) >> TAG_SHIFT == 0 ? (const uint8_t *)(uintptr_t)(place ^ tag)
                                                    : NULL;
}

bool lmdb_places_find(const struct lmdb_places *places, uint64_t snapshot, const uint8_t *key,
                      struct slice *out)
{
    uint64_t hash = hash_of(key);
    const struct line *line = &places->lines[hash % LINES];

    if (line->snapshot != snapshot)
        return false;
    for (int i = 0; i < LINE_PLACES && line->places[i]; i++) {
        const uint8_t *value = value_at(line->places[i], tag_of(hash));
        const struct lmdb_node *node;

        if (!value || memcmp(value - TREE_KEY_SIZE, key, TREE_KEY_SIZE) != 0)
            continue;
        node = (const void *)(value - TREE_KEY_SIZE - LMDB_NODE_HEAD);
        *out = slice_of(value, lmdb_node_value_size(node));
        return true;
    }
    return false;
}

const uint8_t *lmdb_places_guess(const struct lmdb_places *places, uint64_t snapshot,
                                 const uint8_t *key, struct slice mapped)
{
    uint64_t hash = hash_of(key);
    const struct line *line = &places->lines[hash % LINES];

    for (int i = 0; line->snapshot == snapshot && i < LINE_PLACES && line->places[i]; i++) {
        const uint8_t *value = value_at(line->places[i], tag_of(hash));

        if (value && (uintptr_t)value - (uintptr_t)mapped.data < mapped.size)
            return value;
    }
    return NULL;
}

void lmdb_places_expect(const struct lmdb_places *places, uint64_t snapshot,
                        uint8_t (*keys)[TREE_KEY_SIZE], size_t count)
{
    for (size_t i = 0; i < count; i++)
        __builtin_prefetch(&places->lines[hash_of(keys[i]) % LINES]);
    for (size_t i = 0; i < count; i++) {
        uint64_t hash = hash_of(keys[i]);
        const struct line *line = &places->lines[hash % LINES];

        for (int j = 0; j < LINE_PLACES && line->snapshot == snapshot; j++) {
            const uint8_t *value = value_at(line->places[j], tag_of(hash));

            for (size_t at = 0; value && at < EXPECT_LINES; at++)
                __builtin_prefetch(value - TREE_KEY_SIZE + at * sizeof *line);
        }
    }
}

void lmdb_places_add(struct lmdb_places *places, uint64_t snapshot, const uint8_t *key,
                     const uint8_t *value)
{
    uint64_t hash = hash_of(key);
    struct line *line = &places->lines[hash % LINES];
    int at = 0;

    if (line->snapshot != snapshot)
        *line = (struct line){.snapshot = snapshot};
    while (at < LINE_PLACES && line->places[at])
        at += 1;
    if (at == LINE_PLACES) // all are taken: any one goes
        at = (int)(tag_of(hash) >> TAG_SHIFT) % LINE_PLACES;
    line->places[at] = (uintptr_t)value | tag_of(hash);
}
