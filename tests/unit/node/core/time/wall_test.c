// SPDX-License-Identifier: Apache-2.0
// The members' clocks against every way in which up to five of them can stand, against a model in a
// few lines, and against clocks that jump at random.
#include "node/core/time/wall.h"

#include "base/check.h"
#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#define TRUE_MS  UINT64_C(1700000000000) // what a right clock shows when this node starts
#define START_US UINT64_C(5000000000)

enum { MEMBERS = 5, SECOND_US = 1000000, HOUR_MS = 3600000 };

static uint64_t right_ms(uint64_t now_us)
{
    return TRUE_MS + (now_us - START_US) / 1000;
}

static struct wall wall_at_start(int64_t off_ms)
{
    struct wall wall;

    wall_init(&wall, START_US, 0);
    wall_own(&wall, START_US, TRUE_MS + (uint64_t)off_ms);
    return wall;
}

// ---- every way in which few can stand -----------------------------------------------------------

enum { SILENT = INT32_MIN };
static const int64_t ways[] = {SILENT, 0, -HOUR_MS, HOUR_MS, -7, 7};
enum { WAYS = sizeof ways / sizeof *ways };

// How many of the clocks are smaller; ties in order of place.
static uint32_t rank_of(const int64_t *clocks, uint32_t count, uint32_t which)
{
    uint32_t rank = 0;

    for (uint32_t i = 0; i < count; i++)
        rank += clocks[i] < clocks[which] || (clocks[i] == clocks[which] && i < which);
    return rank;
}

static int64_t ranked(const int64_t *clocks, uint32_t count, uint32_t rank)
{
    for (uint32_t i = 0; i < count; i++) {
        if (rank_of(clocks, count, i) == rank)
            return clocks[i];
    }
    fail();
    return 0;
}

// The first clock is our own.
static void expect_middle(const int64_t *clocks, uint32_t count, uint32_t members)
{
    struct wall wall = wall_at_start(clocks[0]);
    struct wall_time time;

    for (uint32_t i = 1; i < count; i++)
        wall_receive(&wall, i, START_US, START_US, TRUE_MS + (uint64_t)clocks[i]);
    wall_judge(&wall, START_US, members);
    time = wall_time(&wall, START_US);
    assert_int_equal(wall.known, count);
    if (members == 1 || count <= members / 2) {
        assert_int_equal(time.now_ms, TRUE_MS + (uint64_t)clocks[0]);
        assert_int_equal(time.expiry_ms, members == 1 ? time.now_ms : 0);
        assert_int_equal(time.begin_ms, time.now_ms);
        assert_int_equal(wall_off_ms(&wall), 0);
    } else {
        int64_t early_ms = ranked(clocks, count, (count - 1) / 2);

        assert_int_equal(time.now_ms, TRUE_MS + (uint64_t)early_ms);
        assert_int_equal(time.expiry_ms, time.now_ms);
        assert_int_equal(time.begin_ms, TRUE_MS + (uint64_t)ranked(clocks, count, count / 2));
        assert_int_equal(wall_off_ms(&wall), clocks[0] - early_ms);
    }
    wall_done(&wall);
}

// The clocks of one way, our own first, without those that are silent; 0: ours is, which it never
// is.
static uint32_t way_of(uint32_t number, uint32_t members, int64_t *out)
{
    uint32_t count = 0;

    if (ways[number % WAYS] == SILENT)
        return 0;
    for (uint32_t i = 0; i < members; i++, number /= WAYS) {
        if (ways[number % WAYS] != SILENT)
            out[count++] = ways[number % WAYS];
    }
    return count;
}

static void every_way_up_to_five_members(void **state)
{
    uint32_t cases = 1;

    (void)state;
    for (uint32_t members = 1; members <= MEMBERS; members++) {
        cases *= WAYS;
        for (uint32_t number = 0; number < cases; number++) {
            int64_t clocks[MEMBERS];
            uint32_t count = way_of(number, members, clocks);

            if (count)
                expect_middle(clocks, count, members);
        }
    }
}

// ---- single stories -----------------------------------------------------------------------------

static void what_was_said_counts_for_a_minute(void **state)
{
    struct wall wall = wall_at_start(HOUR_MS);
    uint64_t now_us = START_US;

    (void)state;
    wall_receive(&wall, 1, now_us, now_us, TRUE_MS);
    wall_receive(&wall, 2, now_us, now_us, TRUE_MS);
    now_us += WALL_MINUTE_US - 1;
    wall_judge(&wall, now_us, 3);
    assert_int_equal(wall.known, 3);
    now_us += 1;
    wall_judge(&wall, now_us, 3);
    assert_int_equal(wall.known, 1);
    // Nobody speaks any more: the time goes on from what was agreed, also if our clock jumps.
    assert_true(wall_own(&wall, now_us, right_ms(now_us) + 9 * HOUR_MS));
    wall_judge(&wall, now_us, 3);
    assert_int_equal(wall_time(&wall, now_us).expiry_ms, right_ms(now_us));
    // What somebody new says takes the place of what is over.
    wall_receive(&wall, 3, now_us, now_us, right_ms(now_us));
    wall_receive(&wall, 4, now_us, now_us, right_ms(now_us));
    assert_int_equal(wall.said_count, 2);
    wall_done(&wall);
}

// Two correct clocks have reported with a round trip of 300 ms, of which the answer took 100 ms.
static void timestamps_follow_a_plausible_own_clock(void **state)
{
    static const int64_t cases[][2] = {{0, 0},      {-101, -101}, {200, 200},
                                       {203, -100}, {-103, -100}, {HOUR_MS, -100}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct wall wall = wall_at_start(cases[i][0]);
        struct wall_time time;

        wall_receive(&wall, 1, START_US - 300000, START_US, TRUE_MS - 100);
        wall_receive(&wall, 2, START_US - 300000, START_US, TRUE_MS - 100);
        wall_judge(&wall, START_US, 3);
        time = wall_time(&wall, START_US);
        assert_int_equal(time.stamp_ms, TRUE_MS + (uint64_t)cases[i][1]);
        assert_int_equal(time.expiry_ms, TRUE_MS - 100);
        wall_done(&wall);
    }
}

// A board without a battery, and a node that is alone.
static void clock_behind_the_disk(void **state)
{
    uint64_t now_us = START_US;
    struct wall wall;
    struct wall_time time;

    (void)state;
    wall_init(&wall, START_US, TRUE_MS);
    wall_own(&wall, now_us, 5000);
    wall_judge(&wall, now_us, 1);
    time = wall_time(&wall, now_us);
    assert_int_equal(time.expiry_ms, 0);
    assert_int_equal(time.begin_ms, TRUE_MS); // not gone as soon as the clock is right
    // The members' clocks know better than the mark; here of two the earlier one.
    wall_receive(&wall, 1, now_us, now_us, TRUE_MS - 2000);
    wall_judge(&wall, now_us, 2);
    assert_int_equal(wall_time(&wall, now_us).expiry_ms, 5000);
    wall_judge(&wall, now_us, 1);
    // The clock was set.
    assert_true(wall_own(&wall, now_us, TRUE_MS + 1));
    assert_int_equal(wall_time(&wall, now_us).expiry_ms, TRUE_MS + 1);
    // Or it was right, and the mark was made by a clock that was not.
    now_us += 60 * WALL_MINUTE_US;
    wall_own(&wall, now_us, 9000);
    assert_int_equal(wall_time(&wall, now_us).expiry_ms, 9000);
    wall_done(&wall);
}

static void time_does_not_go_back_a_little(void **state)
{
    struct wall wall = wall_at_start(0);

    (void)state;
    wall_judge(&wall, START_US, 1);
    assert_int_equal(wall_time(&wall, START_US).now_ms, TRUE_MS);
    assert_false(wall_own(&wall, START_US, TRUE_MS - 100));
    assert_int_equal(wall_time(&wall, START_US).now_ms, TRUE_MS);
    assert_true(wall_own(&wall, START_US, TRUE_MS - 1001));
    assert_int_equal(wall_time(&wall, START_US).now_ms, TRUE_MS - 1001);
    wall_done(&wall);
}

static void clocks_beyond_all_time(void **state)
{
    struct wall wall = wall_at_start(0);

    (void)state;
    wall_receive(&wall, 1, START_US, START_US, UINT64_MAX);
    wall_receive(&wall, 2, START_US, START_US, UINT64_MAX);
    wall_judge(&wall, START_US, 3);
    assert_int_equal(wall_time(&wall, START_US).now_ms, (UINT64_C(1) << 48) - 1);
    wall_done(&wall);
}

// ---- at random ----------------------------------------------------------------------------------

struct play {
    struct rng rng;
    struct wall wall;
    uint64_t now_us;
    uint32_t members;
    uint32_t wrong; // the one whose clock is not to be trusted
    int64_t off_ms; // by so much at present
    bool agreed;
};

static uint64_t shown_by(const struct play *play, uint32_t member)
{
    uint64_t ms = right_ms(play->now_us);

    return member == play->wrong ? ms + (uint64_t)play->off_ms : ms;
}

// With one wrong clock nothing expires early, and no new value has less than its time.
static void play_look(struct play *play)
{
    struct wall_time before = {.now_ms = play->wall.last_ms};
    struct wall_time time;

    if (wall_own(&play->wall, play->now_us, shown_by(play, 0)))
        wall_judge(&play->wall, play->now_us, play->members);
    time = wall_time(&play->wall, play->now_us);
    play->agreed |= play->wall.known > play->members / 2;
    assert_true(time.expiry_ms <= right_ms(play->now_us) + 1);
    if (!play->agreed) {
        assert_int_equal(time.expiry_ms, 0);
        return;
    }
    assert_true(time.begin_ms + 1 >= right_ms(play->now_us));
    if (play->members > 2 && play->wall.known == play->members && play->members % 2)
        assert_true(time.now_ms + 1 >= right_ms(play->now_us));
    assert_true(time.now_ms >= before.now_ms || before.now_ms - time.now_ms > 1000);
}

static void play_once(uint64_t seed)
{
    struct play play = {.now_us = START_US};

    rng_init(&play.rng, seed);
    play.members = 2 + (uint32_t)rng_below(&play.rng, 6);
    play.wrong = (uint32_t)rng_below(&play.rng, play.members);
    wall_init(&play.wall, START_US, 0);
    wall_own(&play.wall, START_US, shown_by(&play, 0));
    for (int step = 0; step < 400; step++) {
        uint32_t member = (uint32_t)rng_below(&play.rng, play.members);

        play.now_us += rng_below(&play.rng, 3 * SECOND_US);
        if (rng_below(&play.rng, 20) == 0)
            play.off_ms = (int64_t)rng_below(&play.rng, 2 * HOUR_MS) - HOUR_MS;
        if (member)
            wall_receive(&play.wall, member, play.now_us, play.now_us, shown_by(&play, member));
        if (rng_below(&play.rng, 3) == 0)
            wall_judge(&play.wall, play.now_us, play.members);
        play_look(&play);
    }
    wall_done(&play.wall);
}

static void one_clock_that_jumps(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 3000; seed++)
        play_once(seed);
}

static void only_an_outvoted_clock_has_an_error(void **state)
{
    const uint64_t later_us = START_US + 10 * SECOND_US;

    (void)state;
    for (int64_t off_ms = -HOUR_MS; off_ms <= HOUR_MS; off_ms += HOUR_MS) {
        struct wall wall = wall_at_start(off_ms);

        for (uint32_t member = 1; member <= 2; member++) {
            assert_int_equal(wall_error_ms(&wall, START_US, TRUE_MS + (uint64_t)off_ms), 0);
            wall_receive(&wall, member, START_US - SECOND_US / 2, START_US, TRUE_MS);
            wall_judge(&wall, START_US, 3);
        }
        assert_int_equal(wall_error_ms(&wall, later_us, right_ms(later_us) + (uint64_t)off_ms),
                         off_ms);
        assert_int_equal(wall_error_ms(&wall, later_us, right_ms(later_us) + 400), 0); // the lag
        wall_done(&wall);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_way_up_to_five_members),
        cmocka_unit_test(what_was_said_counts_for_a_minute),
        cmocka_unit_test(timestamps_follow_a_plausible_own_clock),
        cmocka_unit_test(clock_behind_the_disk),
        cmocka_unit_test(time_does_not_go_back_a_little),
        cmocka_unit_test(clocks_beyond_all_time),
        cmocka_unit_test(one_clock_that_jumps),
        cmocka_unit_test(only_an_outvoted_clock_has_an_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
