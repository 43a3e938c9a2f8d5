// SPDX-License-Identifier: Apache-2.0
// Lanes. If every node runs the same number K of processes, shard s belongs to lane s mod K, and
// each lane is planned separately over the processes that have its number:
//
//     lane 0: shards 0, 2, 4 ...     n1     n2     n3
//     lane 1: shards 1, 3, 5 ...     n1.2   n2.2   n3.2
//
// A process then replicates with one process of every other node instead of all K, which keeps its
// batches large. Shards count by their first number, so that doubling them moves nothing.
//
// Every process is recorded with the weight of its node. Without lanes, they divide it.
//
// A table that was planned without lanes gets them only on request, because most replicas move.
//
// Copysets consist of nodes, and all lanes use the same ones.
#include "base/err.h"
#include "node/data/key.h"
#include "node/data/planner/chain.h"
#include "node/data/planner/copysets.h"
#include "node/data/planner/plan.h"
#include "node/data/process.h"

enum { WEIGHT_SCALE = 840 }; // makes a weight divisible by up to 8 processes

// Only processes with a weight are counted.
struct nodes {
    const struct topology *topology;
    struct arena arena;
    uint32_t *first;     // by member: the first process of its node
    uint32_t *lane;      // by member
    uint32_t *processes; // by first process
    uint32_t lane_size[PROCESSES_MAX];
    uint32_t count;
    uint32_t most;        // processes of one node
    struct copysets sets; // none without a limit on the partners
};

static void nodes_find(struct nodes *nodes)
{
    const struct member *members = nodes->topology->members;
    uint32_t count = nodes->topology->member_count;

    nodes->first = arena_new(&nodes->arena, count * sizeof *nodes->first);
    nodes->lane = arena_new(&nodes->arena, count * sizeof *nodes->lane);
    nodes->processes = arena_new(&nodes->arena, count * sizeof *nodes->processes);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t first = process_first(members, count, i);

        nodes->first[i] = first;
        if (!members[i].weight)
            continue;
        nodes->lane[i] = first == i ? 0 : process_number_of(&members[first], &members[i]) - 1;
        nodes->lane_size[nodes->lane[i]] += 1;
        nodes->count += nodes->processes[first]++ == 0;
        if (nodes->processes[first] > nodes->most)
            nodes->most = nodes->processes[first];
    }
}

static bool has_lanes(const struct nodes *nodes)
{
    for (uint32_t lane = 0; lane < nodes->most; lane++) {
        if (lane == PROCESSES_MAX || nodes->lane_size[lane] != nodes->count)
            return false;
    }
    return topology_first_shards(nodes->topology) >= nodes->most;
}

// A copy of the topology with members of its own.
static struct topology part_of(const struct topology *topology, struct arena *arena)
{
    struct topology part = *topology;
    size_t size = part.member_count * sizeof *part.members;

    part.members = memcpy(arena_alloc(arena, size), part.members, size);
    return part;
}

static void weights_divide(const struct nodes *nodes, struct topology *part)
{
    for (uint32_t i = 0; i < part->member_count; i++) {
        uint64_t weight = (uint64_t)part->members[i].weight * WEIGHT_SCALE;

        if (weight)
            weight /= nodes->processes[nodes->first[i]];
        part->members[i].weight = weight < UINT32_MAX ? (uint32_t)weight : UINT32_MAX;
    }
}

// ---- copysets -----------------------------------------------------------------------------------

// A copy of `part` in which each node's first process stands for the node. Its owners are those of
// `old`, or MEMBER_NONE.
static struct topology nodes_merge(const struct nodes *nodes, const struct topology *part,
                                   const uint16_t *old, struct arena *arena)
{
    struct topology merged = part_of(part, arena);
    uint32_t places = part->shards * part->replicas;

    for (uint32_t i = 0; i < part->member_count; i++)
        merged.members[i].weight = 0;
    for (uint32_t i = 0; i < part->member_count; i++) {
        uint32_t *weight = &merged.members[nodes->first[i]].weight;

        if (__builtin_add_overflow(*weight, part->members[i].weight, weight))
            *weight = UINT32_MAX;
    }
    merged.owners = arena_alloc(arena, places * sizeof *merged.owners);
    for (uint32_t place = 0; place < places; place++)
        merged.owners[place] = old && old[place] < part->member_count
                                   ? (uint16_t)nodes->first[old[place]]
                                   : MEMBER_NONE;
    return merged;
}

// The process of the node that owned the shard of this place, or MEMBER_NONE.
static uint16_t process_before(const struct nodes *nodes, const uint16_t *old, uint32_t place,
                               uint32_t node)
{
    uint32_t replicas = nodes->topology->replicas;

    for (uint32_t rank = 0; old && rank < replicas; rank++) {
        uint16_t owner = old[place - place % replicas + rank];

        if (owner < nodes->topology->member_count && nodes->first[owner] == node)
            return owner;
    }
    return MEMBER_NONE;
}

// Divides each node's replicas in `table` among its processes, as a table of one column.
static void nodes_split(const struct nodes *nodes, const struct topology *part, const uint16_t *old,
                        uint16_t *table, struct arena *arena)
{
    struct topology column = part_of(part, arena);
    struct chains places;

    column.replicas = 1;
    column.owners = arena_alloc(arena, part->shards * sizeof *column.owners);
    chains_init(&places, arena, part->shards * part->replicas, part->member_count);
    for (uint32_t place = 0; place < part->shards * part->replicas; place++)
        chain_add_last(&places, table[place], place);
    for (uint32_t node = 0; node < part->member_count; node++) {
        if (places.first[node] == CHAIN_END)
            continue;
        for (uint32_t i = 0; i < part->member_count; i++)
            column.members[i].weight = nodes->first[i] == node ? part->members[i].weight : 0;
        column.shards = 0;
        for (uint32_t at = places.first[node]; at != CHAIN_END; at = places.next[at])
            column.owners[column.shards++] = process_before(nodes, old, at, node);
        (void)plan_rows(&column, column.owners);
        for (uint32_t at = places.first[node], row = 0; at != CHAIN_END; at = places.next[at])
            table[at] = column.owners[row++];
    }
}

// Plans one lane, or all shards of a cluster without lanes.
static uint32_t plan_part(const struct nodes *nodes, struct topology *part, const uint16_t *old)
{
    struct arena arena = {0};
    struct topology merged;

    if (!nodes->sets.count)
        return plan_rows(part, old);
    merged = nodes_merge(nodes, part, old, &arena);
    copysets_assign(&nodes->sets, &merged);
    nodes_split(nodes, part, old, merged.owners, &arena);
    memcpy(part->owners, merged.owners, (size_t)part->shards * part->replicas * sizeof *old);
    arena_done(&arena);
    return plan_shared_hosts(part);
}

// ---- lanes --------------------------------------------------------------------------------------

static bool is_in_lane(const struct nodes *nodes, uint32_t shard, uint32_t lane)
{
    return shard % topology_first_shards(nodes->topology) % nodes->most == lane;
}

// Whether lanes add at most an eighth to the replicas that must move in any case, or else cost an
// eighth of one node's replicas.
static bool is_nearly_aligned(const struct nodes *nodes, const uint16_t *old)
{
    const struct topology *topology = nodes->topology;
    uint32_t places = topology->shards * topology->replicas;
    uint32_t vacant = 0, misplaced = 0;

    for (uint32_t place = 0; place < places; place++) {
        if (old[place] >= topology->member_count || !topology->members[old[place]].weight)
            vacant += 1;
        else
            misplaced += !is_in_lane(nodes, place / topology->replicas, nodes->lane[old[place]]);
    }
    return 8 * misplaced <= (vacant ? vacant : places / nodes->count);
}

static uint32_t plan_lane(struct nodes *nodes, struct topology *part, const uint16_t *old,
                          uint32_t lane)
{
    const struct topology *whole = nodes->topology;
    size_t row = whole->replicas * sizeof *old;
    size_t size = (whole->shards / nodes->most + (1u << whole->doublings)) * row;
    uint16_t *old_rows = old ? arena_alloc(&nodes->arena, size) : NULL;
    uint32_t shared;

    for (uint32_t i = 0; i < whole->member_count; i++)
        part->members[i].weight = nodes->lane[i] == lane ? whole->members[i].weight : 0;
    part->seed = whole->seed + lane;
    part->owners = arena_alloc(&nodes->arena, size);
    part->shards = 0;
    for (uint32_t shard = 0; shard < whole->shards; shard++) {
        if (!is_in_lane(nodes, shard, lane))
            continue;
        if (old)
            memcpy(&old_rows[part->shards * whole->replicas], &old[shard * whole->replicas], row);
        part->shards += 1;
    }
    shared = plan_part(nodes, part, old_rows);
    for (uint32_t shard = 0, at = 0; shard < whole->shards; shard++) {
        if (is_in_lane(nodes, shard, lane))
            memcpy(&whole->owners[shard * whole->replicas], topology_owners(part, at++), row);
    }
    return shared;
}

static uint32_t plan_nodes(struct nodes *nodes, const uint16_t *old)
{
    struct topology part = part_of(nodes->topology, &nodes->arena);
    uint32_t shared = 0;

    if (nodes->most > 1)
        weights_divide(nodes, &part);
    // A cluster that is too small to exceed the limit keeps its exact balance and minimal moves.
    if (part.partners && part.partners < nodes->count - 1 && part.replicas > 1) {
        struct topology merged = nodes_merge(nodes, &part, old, &nodes->arena);

        nodes->sets = copysets_choose(&merged, &nodes->arena);
    }
    if (nodes->most == 1 || !has_lanes(nodes) ||
        (old && !part.aligns_lanes && !is_nearly_aligned(nodes, old)))
        return plan_part(nodes, &part, old);
    for (uint32_t lane = 0; lane < nodes->most; lane++)
        shared += plan_lane(nodes, &part, old, lane);
    return shared;
}

int plan_table(struct topology *topology, const uint16_t *old, uint32_t *out_shared_hosts)
{
    bool power = topology->shards && (topology->shards & (topology->shards - 1)) == 0;
    struct nodes nodes = {.topology = topology};
    uint32_t shared = 0;
    int err = 0;

    if (!power || topology->shards > SHARDS_MAX || topology->replicas == 0 ||
        topology->replicas > PLAN_REPLICAS_MAX || topology->member_count > MEMBERS_MAX)
        return ERR_INVALID;
    nodes_find(&nodes);
    if (nodes.count < topology->replicas)
        err = ERR_INVALID;
    else
        shared = plan_nodes(&nodes, old);
    if (!err && out_shared_hosts)
        *out_shared_hosts = shared;
    arena_done(&nodes.arena);
    return err;
}
