// SPDX-License-Identifier: Apache-2.0
// Each region has its own ring, as in Cassandra's NetworkTopologyStrategy. Hot keys keep their
// hashes. The rest of the load is spread over random points, which slightly favours the ring: the
// export does not say how uneven the keys within a shard are.
#include "sim/study/forecast/ring.h"

#include "base/rng.h"
#include "sim/study/scheme/scheme.h"

enum { POINTS_MIN = 1 << 14 };

struct ring {
    struct scheme *scheme;
    uint16_t members[MEMBERS_MAX]; // by the scheme's number of a node
};

// `region` is NULL in a cluster without regions.
static bool ring_make(const struct load *load, const struct region *region, uint64_t seed,
                      struct ring *out)
{
    const struct topology *topology = load->topology;
    const struct scheme_kind *kind = scheme_find("ring");
    struct scheme_node nodes[MEMBERS_MAX];
    struct scheme_setup setup = {.seed = seed,
                                 .nodes = nodes,
                                 .replicas = region ? region->copies : topology->replicas,
                                 .vnodes = RING_TOKENS};
    struct buffer why = {0};

    for (uint32_t i = 0; i < topology->member_count; i++) {
        const struct member *member = &topology->members[i];

        if (member->role != ROLE_MEMBER || !member->weight ||
            (region && strcmp(member->region, region->name) != 0))
            continue;
        out->members[setup.node_count] = (uint16_t)i;
        nodes[setup.node_count++] =
            (struct scheme_node){rng_mix(member->id + seed), member->weight,
                                 *member->zone ? load->sites[i] : SCHEME_NO_ZONE};
    }
    out->scheme = scheme_refuses(kind, &setup, &why) ? NULL : scheme_new(kind, &setup);
    buffer_done(&why);
    return out->scheme;
}

static void point_add(struct load *load, struct ring *rings, uint64_t hash, struct demand demand)
{
    const double share = 1;
    struct scheme_batch batch = {.count = 1, .hash = &hash, .load = &share};
    uint16_t owners[REPLICAS_MAX];
    uint32_t count = 0;

    for (struct ring *ring = rings; count < load->topology->replicas; ring++) {
        scheme_locate(ring->scheme, &batch, &(struct scheme_places){.owners = owners + count});
        for (uint32_t end = count + ring->scheme->width; count < end; count++)
            owners[count] = ring->members[owners[count]];
    }
    load_add(load, owners, demand);
}

static void points_add(struct load *load, struct ring *rings)
{
    const struct export *export = load->export;
    uint32_t shards = export->topology->shards;
    uint32_t points = shards > POINTS_MIN ? shards : POINTS_MIN;
    double part = (double)shards / points;

    for (uint32_t point = 0; point < points; point++) {
        struct demand whole = export->shards[point & (shards - 1)];

        point_add(load, rings, rng_mix(point),
                  (struct demand){whole.reads * part, whole.writes * part});
    }
    for (uint32_t i = 0; i < export->key_count; i++)
        point_add(load, rings, export->keys[i].hash, export->keys[i].demand);
}

bool ring_load(struct load *load, uint64_t seed)
{
    const struct regions *regions = &load->topology->regions;
    uint32_t count = regions->count ? regions->count : 1, replicas = 0;
    struct ring rings[REGIONS_MAX];
    bool is_possible = true;

    for (uint32_t i = 0; i < count; i++) {
        is_possible &= ring_make(load, regions->count ? &regions->at[i] : NULL, seed, &rings[i]);
        replicas += rings[i].scheme ? rings[i].scheme->width : 0;
    }
    is_possible &= replicas == load->topology->replicas; // not while the counts are changing
    memset(load->operations, 0, sizeof load->operations);
    if (is_possible)
        points_add(load, rings);
    for (uint32_t i = 0; i < count; i++)
        scheme_free(rings[i].scheme);
    return is_possible;
}
