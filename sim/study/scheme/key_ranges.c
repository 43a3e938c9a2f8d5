// SPDX-License-Identifier: Apache-2.0
// Fixed ranges of the key, like the volumes of an encyclopedia. Each node gets an equal part of the
// alphabet, however many keys that has, and the following nodes hold its other replicas. The
// alphabet is divided again when the nodes change.
#include "sim/study/scheme/kinds.h"
#include "sim/study/scheme/pick.h"

static void key_ranges_build(struct scheme *scheme)
{
    uint16_t list[SCHEME_NODES_MAX];
    uint32_t nodes = scheme_list_present(scheme, list), replicas = scheme->setup.replicas;
    uint32_t zone_cap = pick_zone_cap(scheme, replicas);
    struct ranges *ranges = ranges_new(nodes, replicas);

    ranges_even(ranges);
    for (uint32_t range = 0; range < nodes; range++) {
        struct pick pick;
        uint32_t at = range;

        pick_init(&pick, scheme, ranges->owners + range * replicas, replicas, zone_cap);
        while (!pick_offer(&pick, list[at]))
            at = (at + 1) % nodes;
    }
    scheme_map(scheme, ranges);
}

static uint64_t key_ranges_metadata(const struct scheme *scheme)
{
    return scheme_list_bytes(scheme) + (uint64_t)scheme->present * SCHEME_POSITION_BYTES;
}

const struct scheme_kind scheme_key_ranges = {
    .name = "key-ranges",
    .text = "fixed ranges of the key, such as A-D and E-H (traces only)",
    .paper = "manual range partitioning",
    .uses = SCHEME_BY_ALPHABET,
    .alike = "key-ranges does not support weights: give all nodes the same weight",
    .build = key_ranges_build,
    .metadata = key_ranges_metadata,
};
