// SPDX-License-Identifier: Apache-2.0
// Each region is planned as if it were a cluster of its own, and a shard's owners are those rows
// joined. A replica therefore moves only within its region, and the handoff that keeps any two
// majorities of a shard intersecting does the same for majorities of a region. Counts change one
// replica at a time, as the replication factor does (next_copies.c). tests/model/regions.py checks
// these rules.
#include "node/data/planner/regional.h"

#include "base/check.h"
#include "node/data/planner/next.h"
#include "node/data/process.h"

// ---- tables -------------------------------------------------------------------------------------

static const char *region_among(const struct topology *topology, const uint16_t *owners)
{
    const char *found = "";

    for (size_t place = 0; place < (size_t)topology->shards * topology->replicas; place++) {
        const char *region =
            owners[place] == MEMBER_NONE ? "" : topology->members[owners[place]].region;

        if (*region && *found && strcmp(region, found) != 0)
            return NULL;
        found = *region ? region : found;
    }
    return found;
}

const char *region_of_owners(const struct topology *topology)
{
    return region_among(topology, topology->owners);
}

// Plans the columns of one region, from `first` on. Members without a region belong to every one.
static int columns_plan(struct topology *topology, const uint16_t *old, const struct region *region,
                        uint32_t first, uint32_t *shared_hosts)
{
    size_t row_size = region->copies * sizeof *old;
    struct topology part = *topology;
    struct arena arena = {0};
    uint16_t *part_old = old ? arena_alloc(&arena, part.shards * row_size) : NULL;
    uint32_t shared = 0;
    int err;

    part.replicas = region->copies;
    part.owners = arena_alloc(&arena, part.shards * row_size);
    part.members = arena_alloc(&arena, part.member_count * sizeof *part.members);
    for (uint32_t i = 0; i < part.member_count; i++) {
        part.members[i] = topology->members[i];
        if (part.members[i].region[0] && strcmp(part.members[i].region, region->name) != 0)
            part.members[i].weight = 0;
    }
    for (size_t shard = 0; old && shard < part.shards; shard++)
        memcpy(&part_old[shard * part.replicas], &old[shard * topology->replicas + first],
               row_size);
    err = plan_table(&part, part_old, &shared);
    for (size_t shard = 0; !err && shard < part.shards; shard++)
        memcpy(&topology->owners[shard * topology->replicas + first],
               &part.owners[shard * part.replicas], row_size);
    // Regions may count the same shards, so the largest count is a lower bound.
    *shared_hosts = shared > *shared_hosts ? shared : *shared_hosts;
    arena_done(&arena);
    return err;
}

int plan_regions(struct topology *topology, const uint16_t *old, uint32_t *out_shared_hosts)
{
    struct regions regions = topology->regions;
    uint32_t first = 0, shared = 0;
    int err = 0;

    if (!topology_names_regions(topology))
        return plan_table(topology, old, out_shared_hosts);
    if (!regions.count) {
        const char *name = old ? region_among(topology, old) : NULL;

        regions.at[regions.count++].copies = topology->replicas;
        memcpy(regions.at[0].name, name ? name : "", name ? strlen(name) : 0);
    }
    check(regions_copies(&regions) == topology->replicas);
    for (uint32_t i = 0; i < regions.count && !err; first += regions.at[i++].copies)
        err = columns_plan(topology, old, &regions.at[i], first, &shared);
    if (!err && out_shared_hosts)
        *out_shared_hosts = shared;
    return err;
}

const char *regions_refusal(const struct topology *topology, struct arena *arena)
{
    for (uint32_t i = 0; topology->regions.count && i < topology->member_count; i++) {
        if (!topology->members[i].region[0])
            return arena_text(arena,
                              "%s has no region, but the cluster places its replicas by region: "
                              "restart it with --region",
                              topology->members[i].name);
    }
    for (uint32_t at = 0; at < topology->regions.count; at++) {
        const struct region *region = &topology->regions.at[at];
        uint32_t nodes = 0;

        for (uint32_t i = 0; i < topology->member_count; i++) {
            const struct member *member = &topology->members[i];

            nodes += member->weight && member->role == ROLE_MEMBER &&
                     strcmp(member->region, region->name) == 0 &&
                     process_first(topology->members, topology->member_count, i) == i;
        }
        if (nodes < region->copies)
            return arena_text(
                arena,
                "%s=%u requires that many nodes in region %s with a weight above 0, and there "
                "would be %u: add nodes with --region %s, or lower the count first",
                region->name, region->copies, region->name, nodes, region->name);
    }
    return NULL;
}

const char *regions_found(struct topology *first, struct slice counts, struct arena *arena)
{
    const struct member *members = first->members;
    const char *why = counts.size ? regions_read(counts, &first->regions) : NULL;

    for (uint32_t i = 1; !counts.size && !why && i < first->member_count; i++) {
        if (strcmp(members[0].region, members[i].region) != 0)
            why =
                arena_text(arena,
                           "%s and %s are not in the same region: start every node with --region, "
                           "and give each region a replica count, such as eu=3,us=3,ap=1, in "
                           "--replicas or the setting bootstrap-regions",
                           members[0].name, members[i].name);
    }
    if (why)
        return why;
    if (!counts.size && members[0].region[0]) {
        first->regions.count = 1;
        first->regions.at[0].copies = first->replicas;
        memcpy(first->regions.at[0].name, members[0].region, sizeof members[0].region);
    }
    if (first->regions.count)
        first->replicas = regions_copies(&first->regions);
    return regions_refusal(first, arena);
}

// ---- counts -------------------------------------------------------------------------------------

static uint32_t copies_in(const struct topology *next, uint32_t shard, const char *region)
{
    return (uint32_t)__builtin_popcount(topology_region_ranks(next, shard, region));
}

// How many replicas the shard has yet to gain.
static uint32_t copies_lacking(const struct topology *next, uint32_t shard)
{
    uint32_t lacking = 0;

    for (uint32_t i = 0; i < next->regions.count; i++) {
        const struct region *region = &next->regions.at[i];
        uint32_t copies = copies_in(next, shard, region->name);

        lacking += region->copies > copies ? region->copies - copies : 0;
    }
    return lacking;
}

bool next_set_regions(struct topology *next, const struct regions *regions)
{
    const char *labelled = next->regions.count ? NULL : region_of_owners(next);
    char home[REGION_SIZE_MAX + 1] = "";

    if (labelled)
        memcpy(home, *labelled ? labelled : regions->at[0].name, sizeof home);
    for (uint32_t i = 0; i < next->member_count; i++) {
        if (!next->members[i].region[0])
            memcpy(next->members[i].region, home, sizeof home);
    }
    next->regions = *regions;
    for (uint32_t shard = 1; shard < next->shards; shard++) {
        if (copies_lacking(next, shard) != copies_lacking(next, 0))
            return false;
    }
    return true;
}

bool next_keep_regions(struct topology *next)
{
    struct regions now = regions_now(next);

    return next_set_regions(next, &now);
}

// Whether a dead member owns a replica in a region that has too many. No replica can be added to
// its shard before that one is removed.
static bool orphan_is_surplus(const struct topology *next)
{
    for (uint32_t place = 0; place < next->shards * next->replicas; place++) {
        const char *name = next->members[next->owners[place]].region;
        int at = regions_find(&next->regions, name);

        if (topology_is_orphan(next, place) &&
            (at < 0 || copies_in(next, place / next->replicas, name) > next->regions.at[at].copies))
            return true;
    }
    return false;
}

void next_aim_at_regions(struct topology *next)
{
    uint32_t lacking = copies_lacking(next, 0);
    uint32_t surplus = next->replicas + lacking - regions_copies(&next->regions);
    uint32_t copies = next->replicas + lacking;

    if (surplus && (!lacking || next->replicas == REPLICAS_MAX || orphan_is_surplus(next)))
        copies = next->replicas - surplus;
    if (copies == 0) // the last replica stays until another one is there
        copies = next->replicas > 1 ? 1 : 2;
    copies = copies < REPLICAS_MAX ? copies : REPLICAS_MAX;
    if (copies == next->replicas)
        next_set_copies(next, copies);
    else
        next->copies = copies;
}

// ---- order --------------------------------------------------------------------------------------

static uint32_t region_order(const struct topology *next, uint32_t place)
{
    int at = regions_find(&next->regions, next->members[next->owners[place]].region);

    return at < 0 ? REGIONS_MAX : (uint32_t)at;
}

// Exchanges the place with the one before it, with all that belongs to each.
static void places_swap(struct topology *next, uint32_t place)
{
    uint32_t at = topology_handover_at(next, place - 1), count = 0;
    uint16_t owner = next->owners[place];
    uint64_t since = next->since[place];

    next->owners[place] = next->owners[place - 1];
    next->since[place] = next->since[place - 1];
    next->owners[place - 1] = owner;
    next->since[place - 1] = since;
    for (; at + count < next->handover_count && next->handovers[at + count].place <= place; count++)
        next->handovers[at + count].place = 2 * place - 1 - next->handovers[at + count].place;
    if (count == 2) {
        struct handover first = next->handovers[at];

        next->handovers[at] = next->handovers[at + 1];
        next->handovers[at + 1] = first;
    }
}

void next_order_by_region(struct topology *next)
{
    for (uint32_t place = 0; place < next->shards * next->replicas; place++) {
        for (uint32_t at = place;
             at % next->replicas && region_order(next, at) < region_order(next, at - 1); at--)
            places_swap(next, at);
    }
}
