// SPDX-License-Identifier: Apache-2.0
// The tree orders records by hash, so all buckets are interleaved. A map divides the tree into
// equal cells, and has a bit for each cell in which one bucket may have a value. A scan of that
// bucket skips the other cells.
#ifndef NODE_STORE_INDEX_INDEX_MAP_H
#define NODE_STORE_INDEX_INDEX_MAP_H

#include "base/buffer.h"
#include "node/store/common/keys.h"

enum { INDEX_MAPS_MAX = 4, INDEX_MAP_BITS = 22 };

struct index_map {
    struct buffer bucket;
    struct buffer after; // the index has been read up to this name
    bool is_complete;
    uint64_t began_ms;
    uint64_t cells[(1 << INDEX_MAP_BITS) / 64];
};

// A zeroed one is empty and ready.
struct index_maps {
    struct index_map *items[INDEX_MAPS_MAX];
    uint32_t next; // the one that a new map replaces
};

void index_maps_clear(struct index_maps *maps);

// Must be called for every record that gets its first value.
void index_maps_note(struct index_maps *maps, struct slice bucket, const uint8_t *tree_key);

// Returns NULL if the bucket has no map, or an old one: deletes do not clear its bits.
struct index_map *index_map_find(const struct index_maps *maps, struct slice bucket,
                                 uint64_t now_ms);

// Returns the map of a bucket, which may be new and empty.
struct index_map *index_map_take(struct index_maps *maps, struct slice bucket, uint64_t now_ms);

// Removes the empty cells from the front of a range, and returns whether there were any.
bool index_map_skip(const struct index_map *map, struct key_range *range);

#endif
