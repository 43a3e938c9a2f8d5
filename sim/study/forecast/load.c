// SPDX-License-Identifier: Apache-2.0
#include "sim/study/forecast/load.h"

#include "node/data/speed.h"

const char *const level_words[] = {"one", "local", "quorum", "each", "all", NULL};

void load_begin(struct load *load, const struct export *export, const struct topology *topology,
                enum level reads)
{
    *load = (struct load){.export = export, .topology = topology, .reads = reads};
    for (uint32_t i = 0; i < topology->member_count; i++)
        load->sites[i] = (uint8_t)export_site(export, &topology->members[i]);
}

static uint32_t count_of(uint32_t ranks)
{
    return (uint32_t)__builtin_popcount(ranks);
}

uint32_t load_level_ranks(const struct load *load, const uint16_t *owners, uint32_t site,
                          enum level level, uint32_t *out_needed)
{
    const struct topology *topology = load->topology;
    bool is_local = level == LEVEL_OF_LOCAL && topology->regions.count;
    const char *region = load->export->sites[site].region;
    uint32_t ranks = 0;

    for (uint32_t rank = 0; rank < topology->replicas; rank++) {
        if (!is_local || strcmp(topology->members[owners[rank]].region, region) == 0)
            ranks |= 1u << rank;
    }
    *out_needed = level == LEVEL_OF_ONE   ? 1
                  : level == LEVEL_OF_ALL ? count_of(ranks)
                                          : count_of(ranks) / 2 + 1;
    return ranks;
}

uint32_t load_nearest_ranks(const struct load *load, const uint16_t *owners, uint32_t site,
                            uint32_t ranks)
{
    const double *round_trip_ms = load->export->sites[site].round_trip_ms;
    uint64_t us[REPLICAS_MAX], least = UINT64_MAX;
    uint32_t nearest = 0;

    for (uint32_t rank = 0; ranks >> rank; rank++) {
        us[rank] = (uint64_t)(round_trip_ms[load->sites[owners[rank]]] * 1000);
        if (ranks >> rank & 1 && us[rank] < least)
            least = us[rank];
    }
    for (uint32_t rank = 0; ranks >> rank; rank++)
        nearest |= (uint32_t)(ranks >> rank & 1 && speed_is_near(us[rank], least)) << rank;
    return nearest;
}

static void reads_add(struct load *load, const uint16_t *owners, uint32_t live, uint32_t site,
                      double rate)
{
    uint32_t needed;
    uint32_t left = live & load_level_ranks(load, owners, site, load->reads, &needed);

    while (needed && left) {
        uint32_t nearest = load_nearest_ranks(load, owners, site, left);
        uint32_t asked = needed < count_of(nearest) ? needed : count_of(nearest);

        for (uint32_t rank = 0; nearest >> rank; rank++)
            load->operations[owners[rank]] +=
                (nearest >> rank & 1) * rate * asked / count_of(nearest);
        needed -= asked;
        left &= ~nearest;
    }
}

// The clients of a region that is down turn to the nearest site that has a live owner.
static uint32_t site_used(const struct load *load, const uint16_t *owners, uint32_t live,
                          uint32_t site)
{
    uint32_t needed;

    if (live & load_level_ranks(load, owners, site, LEVEL_OF_LOCAL, &needed))
        return site;
    return load->sites[owners[__builtin_ctz(load_nearest_ranks(load, owners, site, live))]];
}

void load_add(struct load *load, const uint16_t *owners, struct demand demand)
{
    uint32_t replicas = load->topology->replicas;
    uint32_t live = 0;

    for (uint32_t rank = 0; rank < replicas; rank++) {
        if (load->is_down[owners[rank]])
            continue;
        live |= 1u << rank;
        load->operations[owners[rank]] += demand.writes;
    }
    if (count_of(live) <= replicas / 2)
        load->without_majority += demand.reads + demand.writes;
    for (uint32_t site = 0; live && site < load->export->site_count; site++) {
        double rate = demand.reads * load->export->sites[site].clients;

        if (rate > 0)
            reads_add(load, owners, live, site_used(load, owners, live, site), rate);
    }
}

// Each owner that is down has one fallback node, in the shard's rendezvous order.
static void fallbacks_add(struct load *load, uint32_t shard, double writes)
{
    const struct topology *topology = load->topology;
    uint16_t order[MEMBERS_MAX];
    uint32_t missing = 0, count;

    for (uint32_t rank = 0; rank < topology->replicas; rank++)
        missing += load->is_down[topology_owners(topology, shard)[rank]];
    count = missing && writes > 0 ? topology_stand_ins(topology, shard, order) : 0;
    for (uint32_t i = 0; i < count && missing; i++) {
        if (load->is_down[order[i]])
            continue;
        load->operations[order[i]] += writes;
        missing--;
    }
}

struct demand *load_by_shard(const struct export *export, uint32_t shards, struct arena *arena)
{
    struct demand *demands = arena_alloc(arena, shards * sizeof *demands);
    double part = (double)export->topology->shards / shards;

    for (uint32_t shard = 0; shard < shards; shard++) {
        struct demand whole = export->shards[shard & (export->topology->shards - 1)];

        demands[shard] = (struct demand){whole.reads * part, whole.writes * part};
    }
    for (const struct hot_key *key = export->keys; key < export->keys + export->key_count; key++) {
        demands[key->hash & (shards - 1)].reads += key->demand.reads;
        demands[key->hash & (shards - 1)].writes += key->demand.writes;
    }
    return demands;
}

void load_add_all(struct load *load)
{
    struct arena arena = {0};
    const struct demand *demands = load_by_shard(load->export, load->topology->shards, &arena);

    for (uint32_t shard = 0; shard < load->topology->shards; shard++) {
        load_add(load, topology_owners(load->topology, shard), demands[shard]);
        if (load->has_fallbacks)
            fallbacks_add(load, shard, demands[shard].writes);
    }
    arena_done(&arena);
}

uint32_t load_busiest(const struct load *load)
{
    uint32_t busiest = 0;

    for (uint32_t i = 1; i < load->topology->member_count; i++)
        busiest = load->operations[i] > load->operations[busiest] ? i : busiest;
    return busiest;
}

double load_total(const struct load *load)
{
    double total = 0;

    for (uint32_t i = 0; i < load->topology->member_count; i++)
        total += load->operations[i];
    return total;
}
