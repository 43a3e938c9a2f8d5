// SPDX-License-Identifier: Apache-2.0
// The search for an order of calls: known cases, and against one that tries all orders, on small
// random histories of a register that is written under conditions.
#include "sim/faults/checker/order.h"

#include "base/rng.h"
#include "tests/lib/seeds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define NEVER UINT64_MAX

enum { CALLS = 8 };

// Calls with ORDER_ANY want a mask of states.
struct moves {
    struct order_call calls[CALLS];
    uint32_t wants[CALLS];
    uint32_t count;
};

static bool wants(const void *data, uint32_t call, uint32_t state)
{
    return ((const struct moves *)data)->wants[call] >> state & 1;
}

static enum order_result search(const struct moves *moves, struct order_stuck *stuck)
{
    return order_search(&(struct order_calls){moves->calls, moves->count, wants, moves}, stuck);
}

enum { IF_ABSENT = 1, IF_PRESENT = 0xfe };

#define CALL(began, ended, effect, saw, optional)                                                  \
    {                                                                                              \
        began, ended, effect, saw, optional, ORDER_ANY                                             \
    }
#define SEES(began, ended, state) CALL(began, ended, ORDER_KEEPS, state, false)
#define WRITES(began, ended)      CALL(began, ended, ORDER_WRITES, ORDER_ANY, false)
#define MAY_WRITE(began, ended)   CALL(began, ended, ORDER_WRITES, ORDER_ANY, true)

static void known_cases(void **state)
{
    static const struct {
        enum order_result wanted;
        struct moves moves;
    } rows[] = {
        {ORDER_FOUND, {.count = 0}},
        // one after the other
        {ORDER_FOUND, {{WRITES(1, 2), SEES(3, 4, 1)}, {IF_ABSENT}, 2}},
        // a read misses what was written before it
        {ORDER_NONE, {{WRITES(1, 2), SEES(3, 4, 0)}, {IF_ABSENT}, 2}},
        // ... at the same time it may
        {ORDER_FOUND, {{WRITES(1, 3), SEES(2, 4, 0)}, {IF_ABSENT}, 2}},
        {ORDER_FOUND, {{WRITES(1, 3), SEES(3, 4, 0)}, {IF_ABSENT}, 2}},
        // two winners
        {ORDER_NONE, {{WRITES(1, 9), WRITES(2, 8)}, {IF_ABSENT, IF_ABSENT}, 2}},
        // what nobody knows happens later, or never, or explains what is seen
        {ORDER_FOUND, {{MAY_WRITE(1, NEVER), SEES(5, 6, 0)}, {IF_ABSENT}, 2}},
        {ORDER_FOUND, {{MAY_WRITE(1, NEVER), SEES(5, 6, 1)}, {IF_ABSENT}, 2}},
        {ORDER_NONE, {{MAY_WRITE(1, NEVER), SEES(5, 6, 1), SEES(7, 8, 0)}, {IF_ABSENT}, 3}},
        // ... also what nobody sees
        {ORDER_FOUND, {{MAY_WRITE(1, NEVER), WRITES(5, 6)}, {IF_ABSENT, IF_PRESENT}, 2}},
        // ... but not once its time is over
        {ORDER_NONE, {{MAY_WRITE(1, 4), SEES(5, 6, 0), SEES(7, 8, 1)}, {IF_ABSENT}, 3}},
        {ORDER_FOUND, {{MAY_WRITE(1, 4), SEES(5, 6, 0)}, {IF_ABSENT}, 2}},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct order_stuck stuck;

        if (search(&rows[i].moves, &stuck) != rows[i].wanted)
            fail_msg("row %zu", i);
    }
}

static void says_where_it_is_stuck(void **state)
{
    static const struct moves moves = {
        {WRITES(1, 2), WRITES(3, 4), SEES(5, 6, 1), SEES(7, 8, 2)}, {IF_ABSENT, IF_PRESENT}, 4};
    struct order_stuck stuck;

    (void)state;
    assert_int_equal(search(&moves, &stuck), ORDER_NONE);
    assert_true(stuck.call == 1 && stuck.placed == 1 && stuck.state == 1 && stuck.seer == 2);
}

// ---- against one that tries everything ----------------------------------------------------------

static bool any_order(const struct moves *moves, uint32_t placed, uint32_t state);

static bool from_here(const struct moves *moves, uint32_t call, uint32_t placed, uint32_t state)
{
    const struct order_call *it = &moves->calls[call];
    bool late = it->before != ORDER_ANY && placed >> it->before & 1;
    bool suits = !late && (it->saw == ORDER_ANY ? wants(moves, call, state) : it->saw == state);
    uint32_t next = it->effect == ORDER_KEEPS ? state : it->effect == ORDER_WRITES ? call + 1 : 0;

    placed |= 1u << call;
    return (suits && any_order(moves, placed, next)) ||
           (it->optional && any_order(moves, placed, state));
}

static bool any_order(const struct moves *moves, uint32_t placed, uint32_t state)
{
    uint64_t first_end = NEVER;
    bool all = true;

    for (uint32_t i = 0; i < moves->count; i++) {
        if (placed >> i & 1)
            continue;
        all &= moves->calls[i].optional;
        if (moves->calls[i].ended < first_end)
            first_end = moves->calls[i].ended;
    }
    for (uint32_t i = 0; i < moves->count && !all; i++) {
        if (!(placed >> i & 1) && moves->calls[i].began <= first_end &&
            from_here(moves, i, placed, state))
            return true;
    }
    return all;
}

static void call_draw(struct rng *rng, uint64_t time, struct order_call *out)
{
    *out =
        (struct order_call){.began = rng_below(rng, time), .saw = ORDER_ANY, .before = ORDER_ANY};
    out->effect = (enum order_effect)rng_below(rng, 3);
    out->ended = out->began + rng_below(rng, time);
    out->optional = out->effect != ORDER_KEEPS && rng_below(rng, 3) == 0;
    if (out->optional && rng_below(rng, 3))
        out->ended = NEVER;
}

// Reads see what somebody writes, or nothing. Writes want an empty register, or a full one, or one
// of some values that somebody saw or knows to be written.
static void moves_draw(struct rng *rng, struct moves *out)
{
    uint64_t time = 1 + rng_below(rng, 20);
    uint32_t known = 0;

    *out = (struct moves){.count = 1 + (uint32_t)rng_below(rng, 7)};
    for (uint32_t i = 0; i < out->count; i++)
        call_draw(rng, time, &out->calls[i]);
    for (uint32_t i = 0; i < out->count; i++) {
        uint32_t other = (uint32_t)rng_below(rng, out->count);
        bool written = out->calls[other].effect == ORDER_WRITES && rng_below(rng, 4);

        if (out->calls[i].effect == ORDER_KEEPS)
            known |= 1u << (out->calls[i].saw = written ? other + 1 : 0);
        else if (!out->calls[i].optional)
            known |= 1u << (i + 1);
    }
    for (uint32_t i = 0; i < out->count; i++) {
        uint32_t other = (uint32_t)rng_below(rng, out->count);

        if (out->calls[i].optional && other != i && rng_below(rng, 2))
            out->calls[i].before = other;
    }
    for (uint32_t i = 0; i < out->count; i++) {
        uint32_t draw = (uint32_t)rng_below(rng, 3);

        out->wants[i] = draw == 0   ? IF_ABSENT
                        : draw == 1 ? IF_PRESENT
                                    : (uint32_t)rng_u64(rng) & known & IF_PRESENT;
    }
}

static void as_by_trying_all(void **state)
{
    uint64_t rounds = seeds_to_run(300000);
    uint32_t results[2] = {0};
    struct rng rng;

    (void)state;
    rng_init(&rng, 20);
    for (uint32_t round = 0; round < rounds; round++) {
        struct order_stuck stuck;
        struct moves moves;
        enum order_result wanted;

        moves_draw(&rng, &moves);
        wanted = any_order(&moves, 0, 0) ? ORDER_FOUND : ORDER_NONE;
        if (search(&moves, &stuck) != wanted)
            fail_msg("round %u: there is %s", round, wanted == ORDER_FOUND ? "one" : "none");
        results[wanted]++;
    }
    assert_true(results[0] > 10000 && results[1] > 10000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(known_cases),
                                       cmocka_unit_test(says_where_it_is_stuck),
                                       cmocka_unit_test(as_by_trying_all)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
