// SPDX-License-Identifier: Apache-2.0
// Assigns the shards to copysets in three steps.
//
// 1. Each shard counts towards the copyset that has most of its old owners.
// 2. The counts are adjusted, one shard at a time, until every node is near its share or no change
//    helps. Each further replica on a node has a higher price, and each change lowers the total
//    price, so the search ends.
// 3. The shards fill the counts, beginning with those that keep the most owners.
#include "node/data/planner/copysets.h"

#include "base/check.h"
#include "node/data/planner/chain.h"
#include "node/data/planner/plan.h"
#include "node/data/planner/rank.h"

#define SET_NONE UINT32_MAX

enum {
    TOLERANCE_PERCENT = 4, // a node that is this near to its share causes no moves
    OVERLOAD_FACTOR = 4,   // for the part of a load that is above the tolerance
    WINDOW = 128,          // copysets that one search considers, which bounds its cost
    PRICE_SCALE = 1 << 16
};

struct account {
    int64_t share;        // replicas, times PLAN_SHARE_SCALE
    int64_t price;        // of one more replica
    uint32_t least, most; // replicas within the tolerance
    uint32_t held;
};

struct assignment {
    const struct copysets *sets;
    struct topology *topology;
    uint32_t replicas;
    struct chains places;     // of each member, in sets->members
    struct account *accounts; // by member
    uint32_t *counts;         // by copyset: shards that it has yet to get
    bool *is_assigned;        // by shard
    uint32_t window_start;
};

static const uint16_t *set_members(const struct assignment *work, uint32_t set)
{
    return &work->sets->members[set * work->replicas];
}

// ---- counts -------------------------------------------------------------------------------------

// The price is the relative excess over the share, so it is negative on a node below its share.
static void account_add(struct account *account, int change)
{
    int64_t load, overload;

    account->held += (uint32_t)change;
    load = (int64_t)account->held * PLAN_SHARE_SCALE + PLAN_SHARE_SCALE / 2;
    overload = load - (int64_t)account->most * PLAN_SHARE_SCALE;
    if (overload > 0)
        load += OVERLOAD_FACTOR * overload;
    account->price = (load - account->share) * PRICE_SCALE / (account->share + 1);
}

static struct account account_of(int64_t share)
{
    int64_t slack = share * TOLERANCE_PERCENT / 100;
    struct account account = {.share = share};

    slack = slack >= PLAN_SHARE_SCALE ? slack : PLAN_SHARE_SCALE - 1;
    account.least = (uint32_t)((share - slack + PLAN_SHARE_SCALE - 1) / PLAN_SHARE_SCALE);
    account.most = (uint32_t)((share + slack) / PLAN_SHARE_SCALE);
    account_add(&account, 0);
    return account;
}

static void count_add(struct assignment *work, uint32_t set, int change)
{
    work->counts[set] += (uint32_t)change;
    for (uint32_t i = 0; i < work->replicas; i++)
        account_add(&work->accounts[set_members(work, set)[i]], change);
}

static int64_t set_price(const struct assignment *work, uint32_t set)
{
    int64_t price = 0;

    for (uint32_t i = 0; i < work->replicas; i++)
        price += work->accounts[set_members(work, set)[i]].price;
    return price;
}

// One shard that goes from one copyset to another.
struct shift {
    uint32_t from, to;
    int64_t gain;
};

static void shift_consider(const struct assignment *work, uint32_t from, uint32_t to,
                           struct shift *best)
{
    int64_t gain = set_price(work, from) - set_price(work, to);

    if (gain > best->gain)
        *best = (struct shift){from, to, gain};
}

static struct shift shift_away(struct assignment *work, uint32_t member)
{
    struct shift best = {0};

    for (uint32_t at = work->places.first[member]; at != CHAIN_END; at = work->places.next[at]) {
        uint32_t from = at / work->replicas;

        if (!work->counts[from])
            continue;
        count_add(work, from, -1);
        for (uint32_t i = 0; i < WINDOW && i < work->sets->count; i++)
            shift_consider(work, from, (work->window_start + i) % work->sets->count, &best);
        count_add(work, from, 1);
    }
    return best;
}

static struct shift shift_towards(struct assignment *work, uint32_t member)
{
    struct shift best = {0};

    for (uint32_t i = 0; i < WINDOW && i < work->sets->count; i++) {
        uint32_t from = (work->window_start + i) % work->sets->count;

        if (!work->counts[from])
            continue;
        count_add(work, from, -1);
        for (uint32_t at = work->places.first[member]; at != CHAIN_END; at = work->places.next[at])
            shift_consider(work, from, at / work->replicas, &best);
        count_add(work, from, 1);
    }
    return best;
}

// Shifts one shard for each member that is outside its tolerance. False: no shift helped.
static bool counts_improve(struct assignment *work)
{
    bool has_improved = false;

    for (uint32_t member = 0; member < work->topology->member_count; member++) {
        const struct account *account = &work->accounts[member];
        struct shift shift = {0};

        if (account->held > account->most)
            shift = shift_away(work, member);
        else if (account->held < account->least)
            shift = shift_towards(work, member);
        if (!shift.gain)
            continue;
        count_add(work, shift.from, -1);
        count_add(work, shift.to, 1);
        work->window_start += WINDOW;
        has_improved = true;
    }
    return has_improved;
}

// ---- shards -------------------------------------------------------------------------------------

static uint32_t owners_kept(const struct assignment *work, uint32_t shard, uint32_t set)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < work->replicas; i++) {
        for (uint32_t rank = 0; rank < work->replicas; rank++)
            kept +=
                set_members(work, set)[i] == work->topology->owners[shard * work->replicas + rank];
    }
    return kept;
}

enum phase { PHASE_COUNT, PHASE_FILL };

// The copyset that keeps most owners of the shard, and at least `kept_min`; or SET_NONE. A tie goes
// to the one with the most room.
static uint32_t set_nearest(const struct assignment *work, uint32_t shard, uint32_t kept_min,
                            enum phase phase)
{
    uint32_t best = SET_NONE;
    int64_t best_room = INT64_MIN;

    for (uint32_t rank = 0; rank < work->replicas; rank++) {
        uint16_t owner = work->topology->owners[shard * work->replicas + rank];
        uint32_t at = owner < work->topology->member_count ? work->places.first[owner] : CHAIN_END;

        for (; at != CHAIN_END; at = work->places.next[at]) {
            uint32_t set = at / work->replicas, kept = owners_kept(work, shard, set);
            int64_t room = phase == PHASE_FILL ? work->counts[set] : -(int64_t)work->counts[set];

            if (kept < kept_min || (kept == kept_min && room <= best_room) ||
                (phase == PHASE_FILL && !room))
                continue;
            best = set;
            best_room = room;
            kept_min = kept;
        }
    }
    return best;
}

static void shards_count(struct assignment *work)
{
    for (uint32_t shard = 0; shard < work->topology->shards; shard++) {
        uint32_t set = set_nearest(work, shard, 1, PHASE_COUNT);

        count_add(work, set == SET_NONE ? shard % work->sets->count : set, 1);
    }
}

// The members of a copyset take turns at being first owner.
static void shard_give(struct assignment *work, uint32_t shard, uint32_t set)
{
    check(work->counts[set] > 0);
    work->counts[set] -= 1;
    work->is_assigned[shard] = true;
    for (uint32_t rank = 0; rank < work->replicas; rank++)
        work->topology->owners[shard * work->replicas + rank] =
            set_members(work, set)[(rank + work->counts[set]) % work->replicas];
}

static void shards_give_near(struct assignment *work, uint32_t kept)
{
    for (uint32_t shard = 0; shard < work->topology->shards; shard++) {
        uint32_t set =
            work->is_assigned[shard] ? SET_NONE : set_nearest(work, shard, kept, PHASE_FILL);

        if (set != SET_NONE)
            shard_give(work, shard, set);
    }
}

static void shards_give_rest(struct assignment *work)
{
    for (uint32_t shard = 0, set = 0; shard < work->topology->shards; shard++) {
        if (work->is_assigned[shard])
            continue;
        do
            set = (set + 1) % work->sets->count;
        while (!work->counts[set]);
        shard_give(work, shard, set);
    }
}

void copysets_assign(const struct copysets *sets, struct topology *topology)
{
    struct assignment work = {.sets = sets, .topology = topology, .replicas = topology->replicas};
    uint32_t members = topology->member_count;
    struct arena arena = {0};
    const uint32_t *shares = plan_shares(topology, &arena);

    work.accounts = arena_alloc(&arena, members * sizeof *work.accounts);
    work.counts = arena_new(&arena, sets->count * sizeof *work.counts);
    work.is_assigned = arena_new(&arena, topology->shards * sizeof *work.is_assigned);
    for (uint32_t i = 0; i < members; i++)
        work.accounts[i] = account_of((int64_t)shares[i] * topology->shards);
    chains_init(&work.places, &arena, sets->count * work.replicas, members);
    for (uint32_t place = 0; place < sets->count * work.replicas; place++)
        chain_add_last(&work.places, sets->members[place], place);

    shards_count(&work);
    for (uint32_t in_vain = 0; in_vain < sets->count; work.window_start += WINDOW)
        in_vain = counts_improve(&work) ? 0 : in_vain + WINDOW;
    for (uint32_t kept = work.replicas; kept > 0; kept--)
        shards_give_near(&work, kept);
    shards_give_rest(&work);
    rank_balance(&arena, topology->owners, topology->shards, work.replicas, members);
    arena_done(&arena);
}
