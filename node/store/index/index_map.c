// SPDX-License-Identifier: Apache-2.0
#include "node/store/index/index_map.h"

#include "base/check.h"
#include "node/data/group.h"
#include "node/data/hash.h"

#include <stdlib.h>

enum { CELL_SHIFT = 64 - INDEX_MAP_BITS, AGE_MS_MAX = 600000 };

static uint64_t cell_of(const uint8_t *tree_key)
{
    return bytes_u64_big(tree_key) >> CELL_SHIFT;
}

static bool is_of(const struct index_map *map, struct slice bucket)
{
    return map && slice_equal(buffer_slice(&map->bucket), bucket);
}

static void map_free(struct index_map *map)
{
    if (!map)
        return;
    buffer_done(&map->bucket);
    buffer_done(&map->after);
    free(map);
}

void index_maps_clear(struct index_maps *maps)
{
    for (int i = 0; i < INDEX_MAPS_MAX; i++)
        map_free(maps->items[i]);
    free(maps->checks);
    *maps = (struct index_maps){0};
}

uint64_t group_fingerprint(const struct key *key)
{
    struct slice group = key->key, rest;

    (void)group_decode(key->key, &group, &rest);
    return hash_128(group, hash_64(key->bucket)).high;
}

struct group_check group_check_find(const struct index_maps *maps, const struct key *key,
                                    const uint8_t *tree_key)
{
    const struct group_check fresh = {bytes_u64_big(tree_key), group_fingerprint(key), 0};
    const struct group_check *cached =
        maps->checks ? &maps->checks[fresh.half % GROUP_CHECKS] : &fresh;

    return cached->half == fresh.half && cached->name == fresh.name ? *cached : fresh;
}

void group_check_save(struct index_maps *maps, struct group_check progress)
{
    if (!maps->checks)
        maps->checks = memory_new(GROUP_CHECKS * sizeof *maps->checks);
    maps->checks[progress.half % GROUP_CHECKS] = progress;
}

void index_maps_note(struct index_maps *maps, const struct key *key, const uint8_t *tree_key)
{
    uint64_t half = bytes_u64_big(tree_key);

    if (maps->checks && key_is_named(key) && maps->checks[half % GROUP_CHECKS].half == half)
        group_check_save(maps, group_check_find(maps, key, tree_key)); // another group resets it
    for (int i = 0; i < INDEX_MAPS_MAX && maps->items[i]; i++) {
        if (is_of(maps->items[i], key->bucket))
            maps->items[i]->cells[cell_of(tree_key) / 64] |= UINT64_C(1) << cell_of(tree_key) % 64;
    }
}

struct index_map *index_map_find(const struct index_maps *maps, struct slice bucket,
                                 uint64_t now_ms)
{
    for (int i = 0; i < INDEX_MAPS_MAX; i++) {
        if (is_of(maps->items[i], bucket) && now_ms - maps->items[i]->began_ms < AGE_MS_MAX)
            return maps->items[i];
    }
    return NULL;
}

struct index_map *index_map_take(struct index_maps *maps, struct slice bucket, uint64_t now_ms)
{
    struct index_map *map = index_map_find(maps, bucket, now_ms);

    if (map)
        return map;
    map_free(maps->items[maps->next]);
    map = maps->items[maps->next] = memory_new(sizeof *map);
    maps->next = (maps->next + 1) % INDEX_MAPS_MAX;
    buffer_add_slice(&map->bucket, bucket);
    map->began_ms = now_ms;
    return map;
}

bool index_map_skip(const struct index_map *map, struct key_range *range)
{
    uint64_t first = cell_of(range->first), last = cell_of(range->last), cell = first;
    uint8_t passed[TREE_KEY_SIZE];

    check(map->is_complete);
    while (cell <= last && !(map->cells[cell / 64] >> cell % 64))
        cell += 64 - cell % 64;
    if (cell <= last)
        cell += (uint64_t)__builtin_ctzll(map->cells[cell / 64] >> cell % 64);
    if (cell == first)
        return false;
    memset(passed, 0xff, sizeof passed);
    bytes_put_u64_big(passed, (cell << CELL_SHIFT) - 1);
    range_pass(range, passed);
    return true;
}
