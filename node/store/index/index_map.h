// SPDX-License-Identifier: Apache-2.0
// The tree orders records by hash, so all buckets are interleaved. A map divides the tree into
// equal cells, and has a bit for each cell in which one bucket may have a value. A scan of that
// bucket skips the other cells.
#ifndef NODE_STORE_INDEX_INDEX_MAP_H
#define NODE_STORE_INDEX_INDEX_MAP_H

#include "base/buffer.h"
#include "node/store/common/keys.h"

enum { INDEX_MAPS_MAX = 4, INDEX_MAP_BITS = 22, GROUP_CHECKS = 65521 };

struct index_map {
    struct buffer bucket;
    struct buffer after; // the index has been read up to this name
    bool is_complete;
    uint64_t began_ms;
    uint64_t cells[(1 << INDEX_MAP_BITS) / 64];
};

// Two groups can have the same hash, and their records are then interleaved. A scan therefore
// compares the names of records before it skips them. This caches how far it has come.
struct group_check {
    uint64_t half; // with which the group's tree keys begin
    uint64_t name; // group_fingerprint of all records before `next`
    uint64_t next; // the second half of a tree key; UINT64_MAX: all have been compared
};

// A zeroed one is empty and ready.
struct index_maps {
    struct index_map *items[INDEX_MAPS_MAX];
    uint32_t next;              // the one that a new map replaces
    struct group_check *checks; // GROUP_CHECKS of them; NULL until one is needed
};

void index_maps_clear(struct index_maps *maps);

// Must be called for every record that gets its first value.
void index_maps_note(struct index_maps *maps, const struct key *key, const uint8_t *tree_key);

// A second hash of a record's bucket and group.
uint64_t group_fingerprint(const struct key *key);

// Returns the cached progress for a record's group, or else the beginning of the group.
struct group_check group_check_find(const struct index_maps *maps, const struct key *key,
                                    const uint8_t *tree_key);
void group_check_save(struct index_maps *maps, struct group_check progress);

// Returns NULL if the bucket has no map, or an old one: deletes do not clear its bits.
struct index_map *index_map_find(const struct index_maps *maps, struct slice bucket,
                                 uint64_t now_ms);

// Returns the map of a bucket, which may be new and empty.
struct index_map *index_map_take(struct index_maps *maps, struct slice bucket, uint64_t now_ms);

// Removes the empty cells from the front of a range, and returns whether there were any.
bool index_map_skip(const struct index_map *map, struct key_range *range);

#endif
