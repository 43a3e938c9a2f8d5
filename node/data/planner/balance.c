// SPDX-License-Identifier: Apache-2.0
// A greedy search. Each round takes the busiest member, and makes the one move that leaves the
// busier of the two members involved with the least load. A receiver without space gives its
// coldest replica in exchange. Large moves come first, so few are needed.
#include "node/data/planner/balance.h"

#include "node/data/process.h"

enum {
    WORK_MAX = 20 * 1000 * 1000, // places and moves that are examined; a node plans on its loop
    DEVIATIONS = 4,              // of a member's sampled load that count as noise
    NO_PLACE = INT32_MAX
};

static const double tolerance = 0.03; // a peak this close to the best one is not worth a move
static const double useful = 0.05;    // of an average replica's load: the least gain of a move
static const double rounding = 1.5;   // requests: counts that differ by one may be the same load

struct account {
    double load, fair; // requests
    uint32_t held, room;
    uint32_t lane, lanes; // its number among the processes of its node, and how many those are
    uint32_t coldest;     // the place that it would give to the busiest member
};

struct search {
    const struct draft *start;
    struct draft draft;
    const struct load_sample *sample;
    struct account *accounts; // by member
    uint32_t members;
    double total; // requests
    uint64_t work;
    struct arena arena;
};

struct exchange {
    uint32_t place, back;
    uint16_t to;
    double peak;  // of the two members afterwards
    double taken; // the load of the receiver afterwards
};

static double place_load(const struct search *search, uint32_t place)
{
    uint32_t shard = place / search->draft.replicas;
    double load = search->sample->loads[shard];

    return place % search->draft.replicas ? load
                                          : load * (100 + search->sample->first_percent) / 100;
}

static double relative(const struct account *account, double more)
{
    return account->fair > 0 ? (account->load + more) / account->fair : 0;
}

static void lanes_count(struct search *search)
{
    const struct member *members = search->draft.topology->members;

    for (uint32_t i = 0; i < search->members; i++)
        search->accounts[search->draft.domains[i].node].lanes +=
            members[i].role == ROLE_MEMBER && members[i].weight;
    for (uint32_t i = 0; i < search->members; i++) {
        uint32_t first = search->draft.domains[i].node;

        search->accounts[i].lanes = search->accounts[first].lanes;
        search->accounts[i].lane = first == i ? 1 : process_number_of(&members[first], &members[i]);
    }
}

// The processes of a node divide its weight.
static double own_weight(const struct search *search, uint32_t index)
{
    const struct member *member = &search->draft.topology->members[index];

    return member->role == ROLE_MEMBER && member->weight
               ? (double)member->weight / search->accounts[index].lanes
               : 0;
}

static void fair_parts_set(struct search *search)
{
    struct sums {
        double weight, load, held;
    } *regions = arena_new(&search->arena, search->members * sizeof *regions);

    for (uint32_t i = 0; i < search->members; i++) {
        struct sums *region = &regions[search->draft.domains[i].region];

        region->weight += own_weight(search, i);
        region->load += search->accounts[i].load;
        region->held += search->accounts[i].held;
    }
    for (uint32_t i = 0; i < search->members; i++) {
        const struct sums *region = &regions[search->draft.domains[i].region];
        double part = region->weight > 0 ? own_weight(search, i) / region->weight : 0;
        struct account *account = &search->accounts[i];

        account->fair = part * region->load;
        account->room = (uint32_t)(part * region->held * BALANCE_SPACE_PERCENT / 100);
    }
}

static struct search search_begin(const struct draft *draft, const struct load_sample *sample)
{
    struct search search = {.start = draft,
                            .draft = *draft,
                            .sample = sample,
                            .members = draft->topology->member_count};
    size_t size = draft->places * sizeof *draft->owners;

    search.draft.owners = memcpy(arena_alloc(&search.arena, size), draft->owners, size);
    search.draft.base = memcpy(arena_alloc(&search.arena, size), draft->base, size);
    search.accounts = arena_new(&search.arena, search.members * sizeof *search.accounts);
    for (uint32_t place = 0; place < draft->places; place++) {
        search.accounts[draft->owners[place]].load += place_load(&search, place);
        search.accounts[draft->owners[place]].held += 1;
        search.total += place_load(&search, place);
    }
    lanes_count(&search);
    fair_parts_set(&search);
    return search;
}

static uint16_t search_busiest(const struct search *search)
{
    uint32_t busiest = 0;

    for (uint32_t i = 1; i < search->members; i++) {
        if (relative(&search->accounts[i], 0) > relative(&search->accounts[busiest], 0))
            busiest = i;
    }
    return (uint16_t)busiest;
}

static double search_peak(const struct search *search)
{
    return relative(&search->accounts[search_busiest(search)], 0);
}

// No placement does better than to give the largest member the hottest replica and nothing else.
static double lower_bound(const struct search *search)
{
    double hottest = 0, largest = 0;

    for (uint32_t place = 0; place < search->draft.places; place += search->draft.replicas)
        hottest = place_load(search, place) > hottest ? place_load(search, place) : hottest;
    for (uint32_t i = 0; i < search->members; i++)
        largest = search->accounts[i].fair > largest ? search->accounts[i].fair : largest;
    return largest > 0 && hottest > largest ? hottest / largest : 1;
}

// Handoff cannot reorder owners. A member that keeps a shard keeps its rank, and a new owner gets
// the rank of one that leaves its host (next_plan.c).
static bool keeps_rank(const struct search *search, uint32_t place, uint16_t member)
{
    const struct draft *draft = &search->draft;
    const uint16_t *present = draft->topology->owners;
    uint32_t first = place - place % draft->replicas, host = draft->domains[member].host;

    for (uint32_t other = first; other < first + draft->replicas; other++) {
        bool leaves_host = draft->domains[present[other]].host == host &&
                           draft->domains[draft->owners[other]].host != host;

        if (other != place &&
            (leaves_host || present[other] == member || search->start->owners[other] == member))
            return false;
    }
    return true;
}

// Between nodes with equally many processes, a shard stays in its lane (lanes.c).
static bool may_take(const struct search *search, uint32_t place, uint16_t member)
{
    const struct account *from = &search->accounts[search->draft.owners[place]];
    const struct account *to = &search->accounts[member];

    return !search->draft.is_manual[place] &&
           !(search->sample->is_full && search->sample->is_full[member]) &&
           (from->lanes != to->lanes || from->lane == to->lane) &&
           !draft_obstacle(&search->draft, place, member) && keeps_rank(search, place, member);
}

static void coldest_find(struct search *search, uint16_t busiest)
{
    for (uint32_t i = 0; i < search->members; i++)
        search->accounts[i].coldest = NO_PLACE;
    for (uint32_t place = 0; place < search->draft.places; place++) {
        struct account *owner = &search->accounts[search->draft.owners[place]];

        if (owner->held >= owner->room &&
            (owner->coldest == NO_PLACE ||
             place_load(search, place) < place_load(search, owner->coldest)) &&
            may_take(search, place, busiest))
            owner->coldest = place;
    }
    search->work += search->draft.places;
}

static void exchanges_try(struct search *search, uint32_t place, struct exchange *best)
{
    const struct account *from = &search->accounts[search->draft.owners[place]];
    double load = place_load(search, place);

    for (uint32_t i = 0; i < search->members; i++) {
        const struct account *to = &search->accounts[i];
        double shift = load - (to->coldest == NO_PLACE ? 0 : place_load(search, to->coldest));
        double left = relative(from, -shift), taken = relative(to, shift);
        double peak = left > taken ? left : taken;

        if ((peak < best->peak || (peak == best->peak && taken < best->taken)) &&
            (to->held < to->room || to->coldest != NO_PLACE) &&
            may_take(search, place, (uint16_t)i))
            *best = (struct exchange){place, to->coldest, (uint16_t)i, peak, taken};
    }
    search->work += search->members;
}

static void search_move(struct search *search, uint32_t place, uint16_t member)
{
    struct account *from = &search->accounts[search->draft.owners[place]];

    from->load -= place_load(search, place);
    from->held -= 1;
    search->accounts[member].load += place_load(search, place);
    search->accounts[member].held += 1;
    draft_move(&search->draft, place, member);
}

// False if no move relieves the busiest member.
static bool search_round(struct search *search)
{
    uint16_t busiest = search_busiest(search);
    double part = useful * search->total / search->draft.places;
    double least = part > rounding ? part : rounding;
    struct exchange best = {.place = NO_PLACE,
                            .peak = relative(&search->accounts[busiest], -least)};

    coldest_find(search, busiest);
    for (uint32_t place = 0; place < search->draft.places; place++) {
        if (search->draft.owners[place] == busiest)
            exchanges_try(search, place, &best);
    }
    if (best.place == NO_PLACE)
        return false;
    search_move(search, best.place, best.to);
    if (best.back != NO_PLACE)
        search_move(search, best.back, busiest);
    return true;
}

// Whether the member's load is clearly above `level`. A count of n has a variance of about n.
static bool exceeds(const struct account *account, double level)
{
    double excess = account->load - level * (1 + tolerance) * account->fair;

    return account->fair > 0 && excess > 0 &&
           excess * excess > DEVIATIONS * DEVIATIONS * account->load;
}

struct balance balance_draft(struct draft *draft, const struct load_sample *sample)
{
    struct search search = search_begin(draft, sample);
    struct balance result = {.before = search_peak(&search), .busiest = search_busiest(&search)};
    struct account busiest = search.accounts[result.busiest];
    double bound = lower_bound(&search);
    bool goes_on = exceeds(&busiest, bound);

    while (goes_on && search.work < WORK_MAX && search_peak(&search) > bound * (1 + tolerance))
        goes_on = search_round(&search);
    if (exceeds(&busiest, search_peak(&search))) {
        for (uint32_t place = 0; place < draft->places; place++)
            result.moves +=
                draft_find(draft, place / draft->replicas, search.draft.owners[place]) < 0;
        memcpy(draft->owners, search.draft.owners, draft->places * sizeof *draft->owners);
        memcpy(draft->base, search.draft.base, draft->places * sizeof *draft->base);
        result.busiest = search_busiest(&search);
        busiest = search.accounts[result.busiest];
    }
    result.after = relative(&busiest, 0);
    result.is_even = !exceeds(&busiest, 1 + tolerance);
    arena_done(&search.arena);
    return result;
}

double balance_loads(const struct draft *draft, const struct load_sample *sample, double *out)
{
    struct search search = search_begin(draft, sample);
    double peak = search_peak(&search);

    for (uint32_t i = 0; i < search.members; i++)
        out[i] = relative(&search.accounts[i], 0);
    arena_done(&search.arena);
    return peak;
}
