// SPDX-License-Identifier: Apache-2.0
// Who is to follow whom, when members have come, are to go or weigh something else.
#include "base/arena.h"
#include "base/check.h"
#include "node/data/planner/balance.h"
#include "node/data/planner/next.h"
#include "node/data/planner/regional.h"

// Whom the place will belong to when all heirs have followed.
static uint16_t place_goal(const struct topology *next, uint32_t place)
{
    const struct handover *handover =
        topology_handover(next, place / next->replicas, place % next->replicas);

    return handover && handover->heir != MEMBER_NONE ? handover->heir : next->owners[place];
}

void next_replace(struct topology *next, uint16_t member, uint16_t by)
{
    for (uint32_t place = 0; place < next->shards * next->replicas; place++) {
        uint32_t shard = place / next->replicas;

        if (place_goal(next, place) != member || topology_rank(next, shard, by) >= 0 ||
            topology_heir_rank(next, shard, by) >= 0)
            continue;
        next_set_heir(next, place, by);
    }
    for (uint32_t i = 0; i < next->pin_count; i++) {
        struct pin *pin = &next->pins[i];

        if (pin->from == next->members[member].id)
            pin->from = next->members[by].id;
        if (pin->to == next->members[member].id)
            pin->to = next->members[by].id;
    }
}

static uint32_t copies_wanted(const struct topology *next)
{
    if (next->regions.count)
        return regions_copies(&next->regions);
    return next->copies ? next->copies : next->replicas;
}

// Whether the member may have a replica of this region. NULL stands for any region.
static bool is_in(const struct topology *next, uint16_t member, const char *region)
{
    return !region || !next->regions.count || strcmp(next->members[member].region, region) == 0;
}

static const char *place_region(const struct topology *next, uint32_t place)
{
    return next->members[next->owners[place]].region;
}

static bool is_among(const uint16_t *owners, uint32_t count, uint16_t member)
{
    for (uint32_t i = 0; i < count; i++) {
        if (owners[i] == member)
            return true;
    }
    return false;
}

// One of the wanted owners that neither owns the shard nor is an heir of it.
static uint16_t heir_left(const struct topology *next, uint32_t shard, const uint16_t *wanted,
                          const char *region)
{
    for (uint32_t i = 0; i < copies_wanted(next); i++) {
        if (is_in(next, wanted[i], region) && topology_rank(next, shard, wanted[i]) < 0 &&
            topology_heir_rank(next, shard, wanted[i]) < 0)
            return wanted[i];
    }
    return MEMBER_NONE;
}

enum domain { DOMAIN_HOST, DOMAIN_ZONE };

static bool is_beside(const struct topology *next, uint16_t a, uint16_t b, enum domain domain)
{
    const struct member *one = &next->members[a], *other = &next->members[b];
    bool shares_host = one->host[0] && strcmp(one->host, other->host) == 0;
    bool shares_zone = one->zone[0] && strcmp(one->zone, other->zone) == 0;

    return a != b && (shares_host || (domain == DOMAIN_ZONE && shares_zone)) &&
           strcmp(one->region, other->region) == 0;
}

// A new owner follows the owner that goes from its own host or zone. Places change hands one by
// one, so in any other place it would leave that domain with two replicas for a while.
static void heir_keep_in_domain(struct topology *next, uint32_t shard, const uint16_t *wanted,
                                uint16_t heir, enum domain domain)
{
    uint32_t first = shard * next->replicas;
    int rank = topology_heir_rank(next, shard, heir);

    if (topology_rank(next, shard, heir) >= 0 ||
        (rank >= 0 && is_beside(next, next->owners[first + (uint32_t)rank], heir, domain)))
        return;
    for (uint32_t place = first; place < first + next->replicas; place++) {
        uint16_t owner = next->owners[place];

        if (is_among(wanted, copies_wanted(next), owner) || !is_beside(next, owner, heir, domain) ||
            is_beside(next, owner, place_goal(next, place), domain))
            continue;
        if (rank >= 0)
            next_set_heir(next, first + (uint32_t)rank, MEMBER_NONE);
        next_set_heir(next, place, heir);
        return;
    }
}

// Owners that are wanted stay, heirs too; each of the others gets one of those who are to come.
static void shard_plan(struct topology *next, uint32_t shard, const uint16_t *wanted)
{
    uint32_t first = shard * next->replicas;
    uint32_t count = copies_wanted(next);

    for (uint32_t place = first; place < first + next->replicas; place++) {
        uint16_t goal = place_goal(next, place);

        if (is_among(wanted, count, next->owners[place]) || !is_among(wanted, count, goal) ||
            !is_in(next, goal, place_region(next, place)))
            next_set_heir(next, place, MEMBER_NONE);
    }
    for (uint32_t i = 0; i < count; i++)
        heir_keep_in_domain(next, shard, wanted, wanted[i], DOMAIN_HOST);
    // A shard that changes its copyset moves several replicas at once.
    for (uint32_t i = 0; next->partners && i < count; i++)
        heir_keep_in_domain(next, shard, wanted, wanted[i], DOMAIN_ZONE);
    for (uint32_t place = first; place < first + next->replicas; place++) {
        if (!is_among(wanted, count, next->owners[place]) &&
            place_goal(next, place) == next->owners[place])
            next_set_heir(next, place, heir_left(next, shard, wanted, place_region(next, place)));
    }
}

// The last owner that is not wanted, and that nobody follows; a dead one first.
static uint16_t owner_left(const struct topology *next, uint32_t shard, const uint16_t *wanted)
{
    uint16_t left = MEMBER_NONE;

    for (uint32_t rank = 0; rank < next->replicas; rank++) {
        uint32_t place = shard * next->replicas + rank;

        if (is_among(wanted, copies_wanted(next), next->owners[place]) ||
            place_goal(next, place) != next->owners[place])
            continue;
        left = next->owners[place];
        if (topology_is_orphan(next, place))
            break;
    }
    return left;
}

// Whether the change is still what is wanted: who comes may have received much already.
static bool row_stands(const struct topology *next, uint32_t shard, const uint16_t *wanted)
{
    uint16_t member = next->rows[shard].member;
    int rank = topology_rank(next, shard, member);

    if (member == MEMBER_NONE)
        return false;
    if (next->copies > next->replicas)
        return rank < 0 && topology_heir_rank(next, shard, member) < 0 &&
               is_among(wanted, copies_wanted(next), member);
    if (rank < 0 || is_among(wanted, copies_wanted(next), member) ||
        place_goal(next, shard * next->replicas + (uint32_t)rank) != member)
        return false;
    return next->members[member].role == ROLE_DEAD ||
           next->members[owner_left(next, shard, wanted)].role != ROLE_DEAD;
}

static void row_plan(struct topology *next, uint32_t shard, const uint16_t *wanted)
{
    struct row_change *row = &next->rows[shard];
    uint16_t member = next->copies > next->replicas ? heir_left(next, shard, wanted, NULL)
                                                    : owner_left(next, shard, wanted);

    check(member != MEMBER_NONE);
    // All shards change in the same region, unless a dead owner is to go.
    if (!row_stands(next, shard, wanted) || !is_in(next, row->member, next->members[member].region))
        *row = (struct row_change){.member = member};
}

static void rows_plan(struct topology *next, const uint16_t *wanted)
{
    if (!next->copies)
        return;
    if (!next->rows) {
        next->rows = memory_new(next->shards * sizeof *next->rows);
        for (uint32_t shard = 0; shard < next->shards; shard++)
            next->rows[shard].member = MEMBER_NONE;
    }
    for (uint32_t shard = 0; shard < next->shards; shard++)
        row_plan(next, shard, &wanted[shard * copies_wanted(next)]);
}

// Where the present plans lead the shard's replicas in a region, in `count` columns.
static void goals_of_region(const struct topology *next, uint32_t shard, const char *region,
                            uint32_t count, uint16_t *out)
{
    uint16_t goes =
        next->rows && next->copies < next->replicas ? next->rows[shard].member : MEMBER_NONE;
    uint16_t comes = topology_newcomer(next, shard);
    uint32_t column = 0;

    for (uint32_t rank = 0; rank < next->replicas && column < count; rank++) {
        uint16_t goal = place_goal(next, shard * next->replicas + rank);

        if (goal != goes && is_in(next, goal, region))
            out[column++] = goal;
    }
    if (comes != MEMBER_NONE && is_in(next, comes, region) && column < count)
        out[column++] = comes;
    while (column < count)
        out[column++] = MEMBER_NONE;
}

// The same as a table with so many columns as there are to be copies.
static void goals_list(const struct topology *next, uint16_t *out)
{
    for (uint32_t shard = 0; shard < next->shards; shard++) {
        uint16_t *row = &out[shard * copies_wanted(next)];

        if (!next->regions.count)
            goals_of_region(next, shard, NULL, copies_wanted(next), row);
        for (uint32_t i = 0; i < next->regions.count; row += next->regions.at[i++].copies)
            goals_of_region(next, shard, next->regions.at[i].name, next->regions.at[i].copies, row);
    }
}

bool next_has_copies(const struct topology *next)
{
    return !next->copies && copies_wanted(next) == next->replicas;
}

// Sets the pending replicas and the pins that lead to a draft that came from draft_of_goals.
static void draft_adopt(struct topology *next, const struct draft *draft)
{
    check(next_has_copies(next));
    for (uint32_t place = 0; place < draft->places; place++) {
        uint32_t shard = place / next->replicas;
        uint16_t goal = draft->owners[place];

        if (topology_rank(next, shard, goal) < 0 && topology_heir_rank(next, shard, goal) < 0)
            next_set_heir(next, place, goal);
    }
    for (uint32_t shard = 0; shard < next->shards; shard++)
        shard_plan(next, shard, &draft->owners[shard * next->replicas]);
    draft_save_pins(draft, next);
}

const char *next_move(struct topology *next, uint32_t place, uint16_t to)
{
    struct arena arena = {0};
    struct draft draft = draft_of_goals(next, &arena);
    const char *why = draft_obstacle(&draft, place, to);

    if (!why) {
        draft_move(&draft, place, to);
        draft.is_manual[place] = true;
        draft_adopt(next, &draft);
    }
    arena_done(&arena);
    return why;
}

void next_balance(struct topology *next, const bool *is_full)
{
    struct load_sample sample = {next->loads, next->first_percent, is_full};
    struct arena arena = {0};
    struct draft draft = draft_of_goals(next, &arena);

    if (balance_draft(&draft, &sample).moves)
        draft_adopt(next, &draft);
    arena_done(&arena);
}

int next_plan(struct topology *next, uint32_t *out_shared_hosts)
{
    uint32_t places = next->shards * copies_wanted(next);
    struct arena arena = {0};
    struct topology wish = *next;
    uint16_t *goals = arena_alloc(&arena, places * sizeof *goals);
    struct draft draft;
    int err;

    goals_list(next, goals);
    draft = draft_of(next, goals, copies_wanted(next), &arena);
    wish.replicas = copies_wanted(next);
    wish.owners = arena_alloc(&arena, places * sizeof *wish.owners);
    wish.members = arena_alloc(&arena, next->member_count * sizeof *wish.members);
    for (uint32_t i = 0; i < next->member_count; i++) {
        wish.members[i] = next->members[i];
        if (next->members[i].role != ROLE_MEMBER)
            wish.members[i].weight = 0;
    }
    next->aligns_lanes = false; // the request applies to this plan only
    err = plan_regions(&wish, draft.base, out_shared_hosts);
    if (!err) {
        draft_rebase(&draft, wish.owners, &arena);
        draft_save_pins(&draft, next);
    }
    if (!err && next->regions.count) {
        next_order_by_region(next);
        next_aim_at_regions(next);
    }
    for (uint32_t shard = 0; !err && shard < next->shards; shard++)
        shard_plan(next, shard, &wish.owners[shard * wish.replicas]);
    if (!err)
        rows_plan(next, wish.owners);
    if (!err && next->loads && next_has_copies(next))
        next_balance(next, NULL);
    arena_done(&arena);
    return err;
}

// Whether a dead member has a place that nobody is to get: then that place is to go.
static bool orphan_is_to_go(const struct topology *next)
{
    for (uint32_t place = 0; next->copies && place < next->shards * next->replicas; place++) {
        if (topology_is_orphan(next, place) && place_goal(next, place) == next->owners[place])
            return true;
    }
    return false;
}

// Drops the pins of cancelled moves. The loads go too, or the next plan would repeat a balance.
static void placement_abort(struct topology *next)
{
    struct arena arena = {0};
    struct draft draft = draft_of_goals(next, &arena);
    uint32_t pins = next->pin_count;

    draft_save_pins(&draft, next);
    if (next->pin_count < pins)
        next_set_loads(next, NULL, 0);
    arena_done(&arena);
}

bool next_abort(struct topology *next)
{
    bool any = next->copies;

    if (orphan_is_to_go(next) || (next->regions.count && !next_keep_regions(next)))
        return false;
    next_set_copies(next, next->replicas);
    for (uint32_t place = 0; place < next->shards * next->replicas; place++) {
        if (place_goal(next, place) == next->owners[place] || topology_is_orphan(next, place))
            continue;
        next_set_heir(next, place, MEMBER_NONE);
        any = true;
    }
    for (uint32_t i = 0; i < next->member_count; i++) {
        if (next->members[i].role == ROLE_LEAVING)
            next->members[i].role = ROLE_MEMBER;
    }
    placement_abort(next);
    return any;
}
