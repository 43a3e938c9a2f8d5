// SPDX-License-Identifier: Apache-2.0
// Chooses the copysets. A node that is in d copysets of N nodes has at most d (N - 1) partners. The
// copysets are therefore a small table of owners in which no node appears more than d times, and
// plan.c plans that table like any other: by weight, across hosts and zones, and with few changes.
// For d = 3, a new node x adds one row:
//
//     a p q          x p q
//     b r s   --->   x r s
//                    x a b
//
// The topology does not record the copysets. They are the distinct rows of its table of owners.
#include "node/data/planner/copysets.h"

#include "base/check.h"
#include "node/data/planner/draft.h"
#include "node/data/planner/plan.h"

#include <inttypes.h>
#include <stdlib.h>

// A distinct row of the old table.
struct candidate {
    uint16_t members[PLAN_REPLICAS_MAX]; // ascending
    uint16_t staying;                    // members that still have a weight
    uint32_t shards;
    uint32_t first_shard;
};

struct choice {
    const struct topology *topology;
    struct arena arena;
    uint32_t *shares;             // by member (plan_shares)
    struct candidate *candidates; // those that save the most moves come first
    uint32_t candidate_count;
};

static bool is_staying(const struct topology *topology, uint16_t member)
{
    return member < topology->member_count && topology->members[member].weight;
}

static int member_order(const void *a, const void *b)
{
    return *(const uint16_t *)a - *(const uint16_t *)b;
}

static int row_order(const void *a, const void *b)
{
    const struct candidate *left = a, *right = b;
    int order = memcmp(left->members, right->members, sizeof left->members);

    return order ? order : (int)left->first_shard - (int)right->first_shard;
}

static int merit_order(const void *a, const void *b)
{
    const struct candidate *left = a, *right = b;

    if (left->staying != right->staying)
        return right->staying - left->staying;
    if (left->shards != right->shards)
        return (int)right->shards - (int)left->shards;
    return (int)left->first_shard - (int)right->first_shard;
}

static void candidates_find(struct choice *choice)
{
    const struct topology *topology = choice->topology;
    const uint16_t *old = topology->owners;
    struct candidate *rows = arena_new(&choice->arena, topology->shards * sizeof *rows);
    uint32_t count = 0;

    for (uint32_t shard = 0; shard < topology->shards; shard++) {
        rows[shard].first_shard = shard;
        for (uint32_t rank = 0; rank < topology->replicas; rank++, old++) {
            rows[shard].members[rank] = *old;
            rows[shard].staying += is_staying(topology, *old);
        }
        qsort(rows[shard].members, topology->replicas, sizeof *old, member_order);
    }
    qsort(rows, topology->shards, sizeof *rows, row_order);
    for (uint32_t i = 0; i < topology->shards; i++) {
        if (!count || memcmp(rows[i].members, rows[count - 1].members, sizeof rows->members) != 0)
            rows[count++] = rows[i];
        rows[count - 1].shards += 1;
    }
    qsort(rows, count, sizeof *rows, merit_order);
    choice->candidates = rows;
    choice->candidate_count = rows[0].staying ? count : 0;
}

// The old table for `sets`: the best candidates that fit the limit together, then empty rows.
// NULL if there are none.
static const uint16_t *candidates_keep(struct choice *choice, const struct topology *sets,
                                       uint32_t per_node)
{
    size_t row_size = sets->replicas * sizeof *sets->owners;
    uint16_t *kept = arena_alloc(&choice->arena, sets->shards * row_size);
    uint32_t *uses = arena_new(&choice->arena, sets->member_count * sizeof *uses);
    uint32_t count = 0;

    memset(kept, 0xff, sets->shards * row_size);
    for (uint32_t i = 0; i < choice->candidate_count && count < sets->shards; i++) {
        const uint16_t *members = choice->candidates[i].members;
        bool fits = true;

        for (uint32_t k = 0; k < sets->replicas; k++)
            fits &= !is_staying(sets, members[k]) || uses[members[k]] < per_node;
        for (uint32_t k = 0; fits && k < sets->replicas; k++) {
            if (is_staying(sets, members[k]))
                uses[members[k]] += 1;
        }
        if (fits)
            memcpy(&kept[count++ * sets->replicas], members, row_size);
    }
    return count ? kept : NULL;
}

// Sets the number of copysets, and weights in proportion to how many each node is to be in. A node
// with at least the typical share is in `per_node`. Scaling by the largest share instead would let
// one heavy node dissolve most copysets.
static void sets_size(const struct choice *choice, uint32_t per_node, struct topology *sets)
{
    uint64_t typical = 0, total = 0;

    for (uint32_t i = 0; i < sets->member_count; i++)
        typical += (uint64_t)choice->shares[i] * choice->shares[i];
    typical /= (uint64_t)PLAN_SHARE_SCALE * sets->replicas;
    for (uint32_t i = 0; i < sets->member_count; i++) {
        uint64_t weight = per_node * (choice->shares[i] < typical ? choice->shares[i] : typical);
        uint64_t least = typical * 3 / 2; // is still one copyset after rounding

        if (sets->members[i].weight)
            sets->members[i].weight = (uint32_t)(weight > least ? weight : least);
        total += sets->members[i].weight;
    }
    sets->shards = (uint32_t)(total / (typical * sets->replicas)) + 1;
    if (sets->shards > choice->topology->shards)
        sets->shards = choice->topology->shards;
}

static bool omits_a_node(const struct topology *sets)
{
    for (uint32_t i = 0; i < sets->member_count; i++) {
        if (sets->members[i].weight && !topology_owned(sets, (int)i))
            return true;
    }
    return false;
}

struct copysets copysets_choose(const struct topology *topology, struct arena *arena)
{
    size_t members_size = topology->member_count * sizeof *topology->members;
    struct choice choice = {.topology = topology};
    struct topology sets = *topology;
    uint32_t per_node;

    check(topology->replicas > 1);
    per_node = topology->partners / (topology->replicas - 1);
    per_node = per_node > COPYSETS_PER_NODE_MIN ? per_node : COPYSETS_PER_NODE_MIN;
    choice.shares = plan_shares(topology, &choice.arena);
    candidates_find(&choice);
    sets.members = memcpy(arena_alloc(&choice.arena, members_size), sets.members, members_size);
    sets.owners = arena_alloc(arena, (size_t)sets.shards * sets.replicas * sizeof *sets.owners);
    do {
        sets_size(&choice, per_node, &sets);
        plan_capped_rows(&sets, candidates_keep(&choice, &sets, per_node), per_node);
        per_node += 1 + per_node / 8;
    } while (sets.shards < topology->shards && per_node <= MEMBERS_MAX && omits_a_node(&sets));
    arena_done(&choice.arena);
    return (struct copysets){sets.owners, sets.shards};
}

// ---- the limit ----------------------------------------------------------------------------------

// The most replicas that a shard is to have in one region.
static uint32_t replicas_together(const struct topology *topology)
{
    uint32_t most = 0;

    for (uint32_t i = 0; i < topology->regions.count; i++)
        most = topology->regions.at[i].copies > most ? topology->regions.at[i].copies : most;
    if (most)
        return most;
    return topology->copies ? topology->copies : topology->replicas;
}

const char *copysets_refusal(const struct topology *topology, struct arena *arena)
{
    uint32_t replicas = replicas_together(topology);
    uint32_t least = COPYSETS_PER_NODE_MIN * (replicas - 1);

    if (!topology->partners || topology->partners >= least)
        return NULL;
    return arena_text(arena,
                      "%" PRIu32 " replicas need at least %" PRIu32 " partners per node, but the "
                      "limit is %" PRIu32 ": set partners to %" PRIu32 ", or to 0 for no limit",
                      replicas, least, topology->partners,
                      COPYSETS_PER_NODE_ADVISED * (replicas - 1));
}

uint32_t copysets_advice(uint32_t nodes, uint32_t replicas)
{
    uint32_t partners = COPYSETS_PER_NODE_ADVISED * (replicas - 1);

    return nodes >= 12 && nodes >= partners * 3 / 2 ? partners : 0;
}

uint32_t copysets_partners(const struct topology *topology)
{
    size_t count = topology->member_count;
    struct arena arena = {0};
    struct draft draft = draft_of_goals(topology, &arena);
    bool *is_counted = arena_new(&arena, count * count * sizeof *is_counted);
    uint32_t *partners = arena_new(&arena, count * sizeof *partners);
    uint32_t most = 0;

    for (uint32_t place = 0; place < draft.places; place++) {
        struct domains own = draft.domains[draft.owners[place]];
        const uint16_t *row = &draft.owners[place - place % draft.replicas];

        for (uint32_t rank = 0; rank < draft.replicas; rank++) {
            struct domains other = draft.domains[row[rank]];

            if (other.node == own.node || is_counted[own.node * count + other.node] ||
                (topology->regions.count && other.region != own.region))
                continue;
            is_counted[own.node * count + other.node] = true;
            partners[own.node] += 1;
        }
        most = partners[own.node] > most ? partners[own.node] : most;
    }
    arena_done(&arena);
    return most;
}
