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
#include "base/err.h"
#include "node/data/key.h"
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
    uint32_t most; // processes of one node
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

        if (!members[i].weight)
            continue;
        nodes->first[i] = first;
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

// `part` is a copy of the topology with members of its own.
static uint32_t plan_together(const struct nodes *nodes, struct topology *part, const uint16_t *old)
{
    for (uint32_t i = 0; i < part->member_count; i++) {
        uint64_t weight = (uint64_t)part->members[i].weight * WEIGHT_SCALE;

        if (weight)
            weight /= nodes->processes[nodes->first[i]];
        part->members[i].weight = weight < UINT32_MAX ? (uint32_t)weight : UINT32_MAX;
    }
    return plan_rows(part, old);
}

static bool is_in_lane(const struct nodes *nodes, uint32_t shard, uint32_t lane)
{
    return shard % topology_first_shards(nodes->topology) % nodes->most == lane;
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
    shared = plan_rows(part, old_rows);
    for (uint32_t shard = 0, at = 0; shard < whole->shards; shard++) {
        if (is_in_lane(nodes, shard, lane))
            memcpy(&whole->owners[shard * whole->replicas], topology_owners(part, at++), row);
    }
    return shared;
}

static uint32_t plan_processes(struct nodes *nodes, const uint16_t *old)
{
    struct topology part = *nodes->topology;
    size_t size = part.member_count * sizeof *part.members;
    uint32_t shared = 0;

    part.members = memcpy(arena_alloc(&nodes->arena, size), part.members, size);
    if (!has_lanes(nodes))
        return plan_together(nodes, &part, old);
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
        shared = nodes.most == 1 ? plan_rows(topology, old) : plan_processes(&nodes, old);
    if (!err && out_shared_hosts)
        *out_shared_hosts = shared;
    arena_done(&nodes.arena);
    return err;
}
