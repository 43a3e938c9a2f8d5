// SPDX-License-Identifier: Apache-2.0
// Begins and ends stand in a list, in the order of time. A call may be the next one when its begin
// comes before every end that is left. It is taken out of the list; when an end is met and nothing
// before it fits, the last choice is taken back.
//
// A set of placed calls and a state that were there before lead nowhere again. The set is known by
// two sums of random numbers, 128 bits together: that two sets have the same is not to be expected.
#include "sim/faults/checker/order.h"

#include "base/arena.h"
#include "base/check.h"
#include "base/rng.h"
#include "base/table.h"

#include <stdlib.h>

enum { STEPS_MAX = 2000000 };

struct moment {
    uint64_t at;
    uint32_t call;
    bool ends;
};

// Of the list; 0 is its head, and moments count from 1.
struct place {
    uint32_t next, before;
};

struct choice {
    uint32_t state; // before it
    uint32_t call;
    bool dropped; // it was taken never to have happened
};

struct search {
    const struct order_calls *calls;
    struct moment *moments;
    struct place *places;
    uint32_t *begins, *ends; // of each call, its places; 0: it has no end
    uint32_t *seers;         // of each state, calls that saw it and are not placed yet
    bool *is_seen;           // of each state, whether there were any
    bool *is_placed;         // of each call
    uint32_t *ranks;         // see fills_in_turn
    uint32_t filled;
    struct choice *choices;
    uint32_t depth;
    uint32_t left; // calls that must still be placed
    uint32_t state;
    uint64_t sum[2]; // of the calls placed
    struct table known;
    struct arena arena;
    uint64_t steps;
    struct order_stuck stuck;
};

static const struct order_call *call_at(const struct search *search, uint32_t call)
{
    return &search->calls->list[call];
}

// ---- the list -----------------------------------------------------------------------------------

// Begins before ends: what touches goes on at the same time.
static int moment_compare(const void *a, const void *b)
{
    const struct moment *left = a;
    const struct moment *right = b;

    if (left->at != right->at)
        return left->at < right->at ? -1 : 1;
    if (left->ends != right->ends)
        return left->ends ? 1 : -1;
    return left->call < right->call ? -1 : left->call > right->call;
}

static void list_make(struct search *search)
{
    uint32_t used = 0;

    for (uint32_t i = 0; i < search->calls->count; i++) {
        const struct order_call *call = call_at(search, i);

        search->moments[used++] = (struct moment){call->began, i, false};
        if (call->ended != UINT64_MAX)
            search->moments[used++] = (struct moment){call->ended, i, true};
        search->left += !call->optional;
        if (call->saw != ORDER_ANY && !call->optional) {
            search->seers[call->saw]++;
            search->is_seen[call->saw] = true;
        }
    }
    qsort(search->moments, used, sizeof *search->moments, moment_compare);
    for (uint32_t at = 0; at <= used; at++)
        search->places[at] = (struct place){at < used ? at + 1 : 0, at ? at - 1 : used};
    for (uint32_t at = 1; at <= used; at++) {
        const struct moment *moment = &search->moments[at - 1];
        uint32_t *places = moment->ends ? search->ends : search->begins;

        places[moment->call] = at;
    }
}

static void take_out(struct search *search, uint32_t at)
{
    struct place *place = &search->places[at];

    search->places[place->before].next = place->next;
    search->places[place->next].before = place->before;
}

static void put_back(struct search *search, uint32_t at)
{
    struct place *place = &search->places[at];

    search->places[place->before].next = at;
    search->places[place->next].before = at;
}

// ---- what may be next ---------------------------------------------------------------------------

static bool suits(const struct search *search, uint32_t call, uint32_t state)
{
    uint32_t saw = call_at(search, call)->saw;

    return saw == ORDER_ANY ? search->calls->suits(search->calls->data, call, state) : saw == state;
}

// An optional write without an end that nobody saw.
static bool is_hidden(const struct search *search, uint32_t call)
{
    const struct order_call *it = call_at(search, call);

    return it->optional && it->effect == ORDER_WRITES && it->ended == UINT64_MAX &&
           it->before == ORDER_ANY && !search->is_seen[call + 1];
}

// Those that fill an empty register are as good as each other: they do it in the order of their
// begins. Ranks count from 1.
static void ranks_make(struct search *search)
{
    uint32_t rank = 0;

    for (uint32_t at = search->places[0].next; at; at = search->places[at].next) {
        const struct moment *moment = &search->moments[at - 1];

        if (!moment->ends && is_hidden(search, moment->call) &&
            suits(search, moment->call, ORDER_EMPTY))
            search->ranks[moment->call] = ++rank;
    }
}

static bool may_be_next(const struct search *search, uint32_t call)
{
    uint32_t before = call_at(search, call)->before;

    if (!suits(search, call, search->state) || (before != ORDER_ANY && search->is_placed[before]))
        return false;
    if (call_at(search, call)->effect == ORDER_KEEPS)
        return true;
    if (is_hidden(search, call))
        return search->state == ORDER_EMPTY && search->ranks[call] == search->filled + 1;
    // One that saw what it replaces is itself among those that saw it.
    return search->state == ORDER_EMPTY ||
           search->seers[search->state] ==
               (call_at(search, call)->saw == search->state && !call_at(search, call)->optional);
}

static uint32_t state_after(const struct search *search, uint32_t call)
{
    enum order_effect effect = call_at(search, call)->effect;

    return effect == ORDER_KEEPS ? search->state : effect == ORDER_WRITES ? call + 1 : ORDER_EMPTY;
}

// ---- choices ------------------------------------------------------------------------------------

static void sum_turn(struct search *search, uint32_t call)
{
    search->sum[0] ^= rng_mix(call);
    search->sum[1] ^= rng_mix(~(uint64_t)call);
}

// Notes the set of calls with the state after them; false when it was there before.
static bool is_new(struct search *search, uint32_t state)
{
    uint64_t id = search->sum[0] ^ rng_mix(state ^ UINT64_C(0x57a7e00000000));
    uint64_t check = search->sum[1] ^ rng_mix(~(uint64_t)state ^ UINT64_C(0x57a7e00000000));
    uint64_t *known = table_find(&search->known, id);

    if (known)
        return *known != check;
    known = arena_alloc(&search->arena, sizeof *known);
    *known = check;
    table_set(&search->known, id, known);
    return true;
}

// Counts a call among those placed, or no longer.
static void count_call(struct search *search, const struct choice *choice, bool placed)
{
    const struct order_call *call = call_at(search, choice->call);
    uint32_t one = placed ? 1 : UINT32_MAX;

    sum_turn(search, choice->call);
    search->is_placed[choice->call] = placed;
    if (search->ranks[choice->call] && !choice->dropped)
        search->filled += one;
    if (call->optional)
        return;
    search->left -= one;
    if (call->saw != ORDER_ANY)
        search->seers[call->saw] -= one;
}

// Places the call, which leads to the state; false when that leads nowhere new.
static bool place_call(struct search *search, uint32_t call, uint32_t state, bool dropped)
{
    struct choice *choice = &search->choices[search->depth];

    *choice = (struct choice){search->state, call, dropped};
    count_call(search, choice, true);
    if (!is_new(search, state)) {
        count_call(search, choice, false);
        return false;
    }
    search->depth++;
    search->state = state;
    take_out(search, search->begins[call]);
    if (search->ends[call])
        take_out(search, search->ends[call]);
    return true;
}

// Takes back the last choice for which there may be another; where to look for it, 0: there is
// none.
static uint32_t take_back(struct search *search)
{
    while (search->depth) {
        const struct choice *last = &search->choices[--search->depth];

        if (search->ends[last->call])
            put_back(search, search->ends[last->call]);
        put_back(search, search->begins[last->call]);
        count_call(search, last, false);
        search->state = last->state;
        if (!last->dropped)
            return search->places[search->begins[last->call]].next;
    }
    return 0;
}

static void note_stuck(struct search *search, uint32_t call)
{
    struct order_stuck stuck = {call, search->depth, search->state, ORDER_ANY};

    if (stuck.placed < search->stuck.placed)
        return;
    for (uint32_t at = search->places[0].next; at; at = search->places[at].next) {
        uint32_t other = search->moments[at - 1].call;

        if (other != call && call_at(search, other)->saw == search->state &&
            suits(search, call, search->state))
            stuck.seer = other;
    }
    search->stuck = stuck;
}

// The place to go on from; 0: there is no order.
static uint32_t step(struct search *search, uint32_t at)
{
    const struct moment *moment = &search->moments[at - 1];
    uint32_t call = moment->call;

    if (!moment->ends)
        return may_be_next(search, call) &&
                       place_call(search, call, state_after(search, call), false)
                   ? search->places[0].next
                   : search->places[at].next;
    if (call_at(search, call)->optional && place_call(search, call, search->state, true))
        return search->places[0].next;
    note_stuck(search, call);
    return take_back(search);
}

static enum order_result search_run(struct search *search)
{
    uint32_t at = search->places[0].next;

    while (search->left) {
        if (++search->steps > STEPS_MAX)
            return ORDER_UNDECIDED;
        // Behind the last one only calls without an end are left, and none of them fits.
        at = at ? step(search, at) : take_back(search);
        if (!at && !search->depth)
            return ORDER_NONE;
    }
    return ORDER_FOUND;
}

enum order_result order_search(const struct order_calls *calls, struct order_stuck *out)
{
    struct search search = {.calls = calls};
    size_t states = (size_t)calls->count + 1;
    enum order_result result;

    search.moments = arena_new(&search.arena, 2 * states * sizeof *search.moments);
    search.places = arena_new(&search.arena, 2 * states * sizeof *search.places);
    search.begins = arena_new(&search.arena, states * sizeof *search.begins);
    search.ends = arena_new(&search.arena, states * sizeof *search.ends);
    search.seers = arena_new(&search.arena, states * sizeof *search.seers);
    search.is_seen = arena_new(&search.arena, states * sizeof *search.is_seen);
    search.is_placed = arena_new(&search.arena, states * sizeof *search.is_placed);
    search.ranks = arena_new(&search.arena, states * sizeof *search.ranks);
    search.choices = arena_new(&search.arena, states * sizeof *search.choices);
    list_make(&search);
    ranks_make(&search);
    result = search_run(&search);
    *out = search.stuck;
    table_done(&search.known);
    arena_done(&search.arena);
    return result;
}
