// SPDX-License-Identifier: Apache-2.0
// A plain request at `local` uses a majority of one region, which need not overlap the leader's
// majority. Both the read and the apply round of a program therefore include the client's region.
// Otherwise a script could miss its client's last write, and the next read could miss the script's.
#include "node/core/conditional/levels.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/round.h"
#include "node/core/quorum/levels.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/first.h"
#include "node/core/shard/silence.h"
#include "node/data/program.h"
#include "node/data/region.h"

static bool is_weak(int r, int w, const struct bucket_properties *properties, uint32_t replicas)
{
    int majority = level_resolve(LEVEL_QUORUM, replicas);

    return level_resolve(level_pick(r, properties->r, LEVEL_QUORUM), replicas) < majority ||
           level_resolve(level_pick(w, properties->w, LEVEL_QUORUM), replicas) < majority;
}

static bool is_regional(const struct node *node, int level)
{
    return node->topology->regions.count > 1 && (level == LEVEL_LOCAL || level == LEVEL_EACH);
}

// Whether the client's plain commands run at the first owner in its region (bucket/locality.c), and
// use so few replicas that no majority is sure to overlap them.
static bool is_weak_in_region(int r, int w, const struct bucket_properties *properties,
                              uint32_t replicas)
{
    if (r != LEVEL_LOCAL && w != LEVEL_LOCAL && properties->r != LEVEL_LOCAL &&
        properties->w != LEVEL_LOCAL)
        return false;
    return is_weak(r, w, properties, replicas);
}

struct program_levels program_levels(const struct node *node, const struct request *request,
                                     const struct bucket_properties *properties)
{
    const struct program program = program_of(request);
    const int chosen[] = {program.r, program.pr, request->w, request->pw};
    const int defaults[] = {properties->r, properties->pr, properties->w, properties->pw};
    bool has_regions = node->topology->regions.count > 1;
    uint32_t replicas = replicas_count(node);
    struct program_levels levels = {
        .is_weak = has_regions && is_weak_in_region(program.r, request->w, properties, replicas)};

    for (int i = 0; i < 4; i++) {
        int level = level_pick(chosen[i], defaults[i], 0), count = level_resolve(level, replicas);
        struct level_need *need = i < 2 ? &levels.read : &levels.write;

        levels.is_regional |= is_regional(node, level);
        if (program.need == NEED_CONDITIONAL && chosen[i] == LEVEL_DEFAULT)
            continue;
        // At `local`, pr and pw count only within the region.
        if (has_regions && level_pick(chosen[i & 2], defaults[i & 2], 0) == LEVEL_LOCAL)
            continue;
        if (i >= 2 && request->method == METHOD_GET)
            continue;
        levels.is_invalid |= count < 0;
        need->is_each |= has_regions && level == LEVEL_EACH;
        if (count > (int)replicas / 2 + 1 && count > need->replicas)
            need->replicas = (uint8_t)count;
    }
    // That owner passes a lock on before the previous holder's write has reached other replicas.
    levels.awaits_first = levels.is_weak || (levels.is_regional && request->lock.id);
    return levels;
}

// ---- at the client's node -----------------------------------------------------------------------

bool levels_suit_leader(const struct node *node, int r, int w,
                        const struct bucket_properties *properties)
{
    return !is_weak(r, w, properties, replicas_count(node)) &&
           !is_regional(node, level_pick(r, properties->r, 0)) &&
           !is_regional(node, level_pick(w, properties->w, 0));
}

bool leader_suits(const struct node *node, const struct request *request,
                  const struct bucket_properties *properties)
{
    const struct program_levels levels = program_levels(node, request, properties);
    const struct program program = program_of(request);

    if (levels.is_invalid)
        return false;
    return program.need == NEED_ALWAYS || program.need == NEED_CONDITIONAL ||
           !(levels.is_regional ||
             is_weak(program.r, request->w, properties, replicas_count(node)));
}

// ---- at the leader ------------------------------------------------------------------------------

static uint32_t count_of(uint32_t ranks)
{
    return (uint32_t)__builtin_popcount(ranks);
}

static bool has_majority_of(uint32_t answered, uint32_t ranks)
{
    return 2 * count_of(ranks & answered) > count_of(ranks);
}

static bool need_is_met(const struct node *node, struct level_need need, const struct poll *round)
{
    uint8_t regions[REGIONS_MAX];
    uint32_t count =
        need.is_each ? topology_region_groups(node->topology, round->key.shard, regions) : 0;
    uint32_t ranks =
        round->quorum.ok & ((1u << round->owner_count) - 1) & ~(uint32_t)round->relayed;

    for (uint32_t i = 0; i < count; i++) {
        if (!has_majority_of(ranks, regions[i]))
            return false;
    }
    return count_of(ranks) >= need.replicas;
}

bool program_may_run(const struct node *node, const struct program_levels *levels,
                     const struct poll *round)
{
    return need_is_met(node, levels->read, round);
}

bool program_may_write(const struct node *node, const struct program_levels *levels,
                       const struct poll *round)
{
    return need_is_met(node, levels->write, round);
}

// A silent owner must not make the other programs of the slot time out.
static bool may_wait(const struct node *node, const struct op *task)
{
    return op_age_us(node, task) < op_left_us(node, task);
}

// The ranks of the client's region that have not answered, unless enough of them have.
static uint32_t region_lacks(const struct node *node, const struct program_levels *levels,
                             const struct poll *round, const struct origin *client,
                             bool needs_majority)
{
    const struct topology *topology = node->topology;
    uint32_t missing = round->quorum.all & ~round->quorum.ok, local;
    int member, first;

    if (!levels->is_regional && !levels->awaits_first)
        return 0;
    member = topology_member(topology, client->peer ? client->peer : node->settings.self.id);
    if (member < 0) // its region is unknown
        return missing;
    local = topology_region_ranks(topology, round->key.shard, topology->members[member].region);
    if (levels->is_regional && (needs_majority ? !has_majority_of(round->quorum.ok, local)
                                               : has_majority_of(missing, local)))
        return missing & local;
    first =
        levels->awaits_first ? poll_rank(round, leader_among(node, round->key.shard, local)) : -1;
    return first < 0 ? 0 : missing & 1U << first;
}

uint32_t program_lacks_in_region(const struct node *node, const struct program_levels *levels,
                                 const struct poll *round, const struct origin *client)
{
    return region_lacks(node, levels, round, client, false);
}

// A fallback node may have replaced one owner of a native write, so a majority is better than half.
// A task does not wait twice: region_wait.c sets `has_read`, and the time for which the client's
// node has waited counts towards the half of the timeout.
static bool region_is_awaited(const struct node *node, const struct program_levels *levels,
                              const struct poll *round, const struct op *task)
{
    if (task->origin.has_read ||
        (task->origin.met_silence &&
         op_age_us(node, task) + FORWARD_SILENT_US >= op_time_us(task) / 2))
        return false;
    return region_lacks(node, levels, round, &task->origin, true) & ~round->quorum.failed;
}

bool program_read_waits(const struct node *node, const struct program_levels *levels,
                        const struct poll *round, const struct op *task)
{
    return program_apply_waits(node, levels, round, task) ||
           (may_wait(node, task) && !program_may_run(node, levels, round));
}

bool program_apply_waits(const struct node *node, const struct program_levels *levels,
                         const struct poll *round, const struct op *task)
{
    return may_wait(node, task) && (!program_may_write(node, levels, round) ||
                                    region_is_awaited(node, levels, round, task));
}
