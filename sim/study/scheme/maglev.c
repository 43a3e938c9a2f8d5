// SPDX-License-Identifier: Apache-2.0
// Maglev's table: Eisenbud, Yi, Contavalli, Smith, Kononov, Mann-Hielscher, Cilingiroglu, Cheyney,
// Shang and Hosein, "Maglev: A Fast and Reliable Software Network Load Balancer", NSDI 2016,
// section 3.4. A table of M entries, M a prime number, is filled anew after every change. Each node
// has an order of its own in which it would like to have the entries, and in turn they take the
// next one that is free:
//
//     order of a  3 0 4 1 5 2 6      entry  0 1 2 3 4 5 6       M = 7
//              b  0 2 4 6 1 3 5             b a b a c c a
//              c  3 4 5 6 0 1 2
//
// So nodes differ by one entry at most. When a node comes or goes, most of the others' entries stay
// theirs, but not all: the price of evenness. The paper places one copy; further ones lie here on
// the next distinct nodes of the table, as on a ring of equal partitions.
#include "base/check.h"
#include "base/rng.h"
#include "sim/study/scheme/kinds.h"
#include "sim/study/scheme/pick.h"

#include <stdlib.h>

enum { FREE = SCHEME_NOBODY, SALT_SKIP = 0x736b6970 };

static void entry_take(struct maglev_turn *turn, uint16_t number, uint16_t *table, uint32_t size)
{
    while (table[turn->offset] != FREE)
        turn->offset = (turn->offset + turn->skip) % size;
    table[turn->offset] = number;
}

// Weights as the paper has it, by how often each has a turn: credit grows by the weight, a turn
// costs the largest one.
void maglev_fill(struct maglev_turn *turns, uint32_t count, uint16_t *table, uint32_t size)
{
    uint64_t *credit = memory_new(count * sizeof *credit);
    uint32_t filled = 0;
    uint32_t most = 0;

    memset(table, 0xff, size * sizeof *table);
    for (uint32_t i = 0; i < count; i++)
        most = turns[i].weight > most ? turns[i].weight : most;
    for (uint32_t i = 0; filled < size; i = (i + 1) % count) {
        credit[i] += turns[i].weight;
        if (credit[i] < most)
            continue;
        credit[i] -= most;
        entry_take(&turns[i], (uint16_t)i, table, size);
        filled += 1;
    }
    free(credit);
}

// The node of each entry; the caller frees them.
static uint16_t *entries_new(const struct scheme *scheme)
{
    uint32_t size = scheme->setup.partitions;
    uint16_t *table = memory_new(size * sizeof *table);
    struct maglev_turn *turns = memory_new(scheme->present * sizeof *turns);
    uint16_t list[SCHEME_NODES_MAX];
    uint32_t count = scheme_list_present(scheme, list);

    for (uint32_t i = 0; i < count; i++) {
        const struct scheme_node *node = &scheme->nodes[list[i]];

        turns[i].offset = (uint32_t)(rng_mix(node->id) % size);
        turns[i].skip = (uint32_t)(rng_mix(node->id ^ SALT_SKIP) % (size - 1)) + 1;
        turns[i].weight = node->weight;
    }
    maglev_fill(turns, count, table, size);
    for (uint32_t i = 0; i < size; i++)
        table[i] = list[table[i]];
    free(turns);
    return table;
}

static void maglev_build(struct scheme *scheme)
{
    struct ranges *ranges = ranges_new(scheme->setup.partitions, scheme->width);
    uint16_t *table = entries_new(scheme);
    struct walk walk;

    walk_init(&walk, scheme);
    for (uint32_t i = 0; i < ranges->count && !pick_offer(&walk.pick, table[i]);)
        i += 1;
    walk_turn(&walk);
    for (uint32_t i = ranges->count; i-- > 0;) {
        walk_back(&walk, table[i]);
        walk_row(&walk, ranges, i);
    }
    free(table);
    ranges_even(ranges);
    scheme_map(scheme, ranges);
}

// The table follows from the list of nodes, but who looks up has it.
static uint64_t maglev_metadata(const struct scheme *scheme)
{
    return (uint64_t)scheme->setup.partitions * SCHEME_OWNER_BYTES + scheme_list_bytes(scheme);
}

const struct scheme_kind scheme_maglev = {
    .name = "maglev",
    .text = "a lookup table that nodes fill in turn, each by its own permutation",
    .paper = "Eisenbud et al., Maglev, NSDI 2016, section 3.4",
    .uses = SCHEME_USES_PARTITIONS,
    .partitions = 65537, // as in section 5.3
    .prime = true,
    .build = maglev_build,
    .metadata = maglev_metadata,
};
