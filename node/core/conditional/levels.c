// SPDX-License-Identifier: Apache-2.0
// A plain request at `local` uses a majority of one region, which need not overlap the leader's
// majority. Both the read and the apply round of a program therefore include the client's region.
// Otherwise a script could miss its client's last write, and the next read could miss the script's.
#include "node/core/conditional/levels.h"

#include "node/core/conditional/api.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/levels.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/first.h"
#include "node/data/program.h"
#include "node/data/region.h"

static bool is_weak(int r, int w, const struct bucket_properties *properties, uint32_t replicas)
{
    int majority = level_resolve(LEVEL_QUORUM, replicas);

    return level_resolve(level_pick(r, properties->r, LEVEL_QUORUM), replicas) < majority ||
           level_resolve(level_pick(w, properties->w, LEVEL_QUORUM), replicas) < majority;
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
        .awaits_first =
            has_regions && is_weak_in_region(program.r, request->w, properties, replicas)};

    for (int i = 0; i < 4; i++) {
        int level = level_pick(chosen[i], defaults[i], 0), count = level_resolve(level, replicas);

        levels.is_regional |= has_regions && (level == LEVEL_LOCAL || level == LEVEL_EACH);
        if (program.need == NEED_CONDITIONAL && chosen[i] == LEVEL_DEFAULT)
            continue;
        // At `local`, pr and pw count only within the region.
        if (has_regions && level_pick(chosen[i & 2], defaults[i & 2], 0) == LEVEL_LOCAL)
            continue;
        if (i >= 2 && request->method == METHOD_GET)
            continue;
        levels.is_invalid |= count < 0;
        levels.needs_each |= has_regions && level == LEVEL_EACH;
        if (count > (int)replicas / 2 + 1 && count > levels.owners)
            levels.owners = (uint8_t)count;
    }
    return levels;
}

// ---- at the client's node -----------------------------------------------------------------------

bool leader_suits(const struct node *node, const struct request *request, uint32_t shard,
                  const struct bucket_properties *properties)
{
    const struct program_levels levels = program_levels(node, request, properties);
    const struct program program = program_of(request);
    uint32_t replicas = replicas_count(node);
    int majority = level_resolve(LEVEL_QUORUM, replicas);

    if (levels.is_invalid)
        return false;
    if (program.need == NEED_ALWAYS || program.need == NEED_CONDITIONAL)
        return true;
    if (levels.is_regional || is_weak(program.r, request->w, properties, replicas))
        return false;
    if (program.need == NEED_IF_STRICT)
        return properties->strict;
    return program.need == NEED_AT_QUORUM || !guests_allowed(node, properties->strict) ||
           members_count(node) <= replicas || (int)owners_reachable(node, shard) >= majority;
}

// ---- at the leader ------------------------------------------------------------------------------

static uint32_t ranks_in(const struct poll *round, enum answer_state state)
{
    uint32_t ranks = 0;

    for (uint32_t rank = 0; rank < round->answer_count; rank++)
        ranks |= (uint32_t)(round->answers[rank].state == state) << rank;
    return ranks;
}

static bool has_majority_of(const struct poll *round, uint32_t ranks)
{
    return 2 * __builtin_popcount(ranks & ranks_in(round, ANSWER_OK)) > __builtin_popcount(ranks);
}

bool program_levels_met(const struct node *node, struct program_levels levels,
                        const struct poll *round)
{
    uint8_t regions[REGIONS_MAX];
    uint32_t count =
        levels.needs_each ? topology_region_groups(node->topology, round->key.shard, regions) : 0;

    for (uint32_t i = 0; i < count; i++) {
        if (!has_majority_of(round, regions[i]))
            return false;
    }
    return !levels.owners || quorum_count(&round->quorum) >= levels.owners;
}

bool program_levels_wait(const struct node *node, struct program_levels levels,
                         const struct poll *round, const struct origin *client)
{
    const struct topology *topology = node->topology;
    uint32_t pending, local;
    int member, first;

    if (!levels.owners && !levels.is_regional && !levels.awaits_first)
        return false;
    pending = ranks_in(round, ANSWER_UNASKED) | ranks_in(round, ANSWER_WAITING);
    if (!program_levels_met(node, levels, round))
        return pending;
    if (!levels.is_regional && !levels.awaits_first)
        return false;
    member = topology_member(topology, client->peer ? client->peer : node->settings.self.id);
    if (member < 0) // its region is unknown
        return pending;
    local = topology_region_ranks(topology, round->key.shard, topology->members[member].region);
    first =
        levels.awaits_first ? poll_rank(round, leader_among(node, round->key.shard, local)) : -1;
    if (first >= 0 && pending >> first & 1)
        return true;
    return levels.is_regional && pending & local && !has_majority_of(round, local);
}
