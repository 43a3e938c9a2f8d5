// SPDX-License-Identifier: Apache-2.0
// The judge of conditional writes: histories with one planted violation each, and beside each the
// one that only looks like it. In these stories value n has dot n.

#include "tests/lib/story.h"

#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define ABSENT    .condition = CONDITION_ABSENT
#define PRESENT   .condition = CONDITION_PRESENT
#define UNCHANGED .condition = CONDITION_UNCHANGED
#define LOSES     .outcome = HISTORY_REFUSED, .told = true
#define UNKNOWN   .outcome = HISTORY_UNKNOWN, .no_dot = true

static int setup(void **state)
{
    static struct story story;

    story_begin(&story);
    *state = &story;
    return 0;
}

static int teardown(void **state)
{
    story_end(*state);
    return 0;
}

static void expect(struct story *story, enum verdict_kind kind)
{
    story_judge(story);
    story_expect(story, kind, 1);
}

static void expect_clean(struct story *story)
{
    story_judge(story);
    assert_true(story->verdict.orders_judged == story->history.op_count);
    story_expect_clean(story);
}

static void put(struct story *story, struct told told)
{
    (void)story_put(story, told);
}

static void look(struct story *story, struct told told)
{
    told.latest = true;
    (void)story_get(story, told);
}

static void one_wins(void **state)
{
    put(*state, (struct told){AT(1, 9), ABSENT, .value = 1});
    put(*state, (struct told){AT(2, 8), ABSENT, .value = 2, LOSES, .shows = LIST(1)});
    look(*state, (struct told){AT(10, 11), .shows = LIST(1)});
    story_judge(*state);
    assert_int_equal(((struct story *)*state)->verdict.conflicts, 2);
    expect_clean(*state);
}

static void two_win(void **state)
{
    put(*state, (struct told){AT(1, 9), ABSENT, .value = 1});
    put(*state, (struct told){AT(2, 8), ABSENT, .value = 2});
    story_judge(*state);
    assert_int_equal(((struct story *)*state)->verdict.counts[VERDICT_WINNERS], 1);
    assert_int_equal(((struct story *)*state)->verdict.counts[VERDICT_ORDER], 1);
}

// Each has seen the other's, but not by what they asked for.
static void two_win_one_after_the_other(void **state)
{
    put(*state, (struct told){AT(1, 2), ABSENT, .value = 1});
    put(*state, (struct told){AT(3, 4), ABSENT, .value = 2, .seen = LIST(1)});
    expect(*state, VERDICT_ORDER);
}

static void freed_and_won_again(void **state)
{
    put(*state, (struct told){AT(1, 2), ABSENT, .value = 1});
    (void)story_delete(*state, (struct told){AT(3, 4), UNCHANGED, .dot = 9, .seen = LIST(1)});
    put(*state, (struct told){AT(5, 6), ABSENT, .value = 2, .seen = LIST(1, 9)});
    look(*state, (struct told){AT(7, 8), .shows = LIST(2), .knows = LIST(1, 9)});
    expect_clean(*state);
}

// Only a disk that shows deleted records again, and does so in between, excuses it.
static void deleted_and_seen_again(void **state)
{
    struct story *story = *state;

    put(story, (struct told){AT(1, 2), ABSENT, .value = 1});
    (void)story_delete(story, (struct told){AT(3, 4), UNCHANGED, .dot = 9, .seen = LIST(1)});
    put(story, (struct told){AT(7, 8), ABSENT, .value = 2, LOSES, .shows = LIST(1)});
    history_lose(&story->history, &(struct history_loss){.node = 1, .at = 5});
    history_lose(&story->history, &(struct history_loss){.node = 1, .at = 2, .revives = true});
    history_lose(&story->history, &(struct history_loss){.node = 1, .at = 9, .revives = true});
    story_judge(story);
    assert_int_equal(story->verdict.counts[VERDICT_ORDER], 1);
    history_lose(&story->history, &(struct history_loss){.node = 1, .at = 5, .revives = true});
    story_judge(story);
    assert_int_equal(story->verdict.counts[VERDICT_ORDER], 0);
    assert_int_equal(story->verdict.orders_given_up, 3);
}

static void the_loser_stands_there(void **state)
{
    put(*state, (struct told){AT(1, 9), ABSENT, .value = 1, LOSES, .shows = LIST(2)});
    put(*state, (struct told){AT(2, 8), ABSENT, .value = 2});
    look(*state, (struct told){AT(10, 11), .shows = LIST(2)});
    expect_clean(*state);
    look(*state, (struct told){AT(12, 13), .shows = LIST(1), .knows = LIST(2)});
    story_judge(*state);
    assert_true(((struct story *)*state)->verdict.counts[VERDICT_REFUSED]);
}

static void changed_since(void **state)
{
    put(*state, (struct told){AT(1, 2), ABSENT, .value = 1});
    put(*state, (struct told){AT(3, 4), UNCHANGED, .value = 2, .seen = LIST(1)});
    put(*state,
        (struct told){AT(5, 6), UNCHANGED, .value = 3, .seen = LIST(1), LOSES, .shows = LIST(2)});
    expect_clean(*state);
}

static void refused_without_a_reason(void **state)
{
    put(*state, (struct told){AT(1, 2), ABSENT, .value = 1});
    put(*state,
        (struct told){AT(3, 4), UNCHANGED, .value = 2, .seen = LIST(1), LOSES, .shows = LIST(1)});
    expect(*state, VERDICT_ORDER);
}

static void a_latest_read_is_late(void **state)
{
    put(*state, (struct told){AT(1, 2), ABSENT, .value = 1});
    put(*state, (struct told){AT(3, 6), PRESENT, .value = 2, .seen = LIST(1)});
    look(*state, (struct told){AT(4, 5), .shows = LIST(1)});
    expect_clean(*state);
    look(*state, (struct told){AT(7, 8), .shows = LIST(1), .knows = LIST(2)});
    story_judge(*state);
    assert_true(((struct story *)*state)->verdict.counts[VERDICT_ORDER]);
}

// What one latest read has shown, the next one shows too, though nobody was told that it is done.
static void back_and_forth(void **state)
{
    put(*state, (struct told){AT(1, 2), ABSENT, .value = 1, UNKNOWN});
    look(*state, (struct told){AT(3, 4)});
    look(*state, (struct told){AT(5, 6), .shows = LIST(1)});
    expect_clean(*state);
    look(*state, (struct told){AT(7, 8), .knows = LIST(1)});
    expect(*state, VERDICT_ORDER);
}

// Once the node that gave up says that it is not there it never will be.
static void late_and_later(void **state)
{
    put(*state, (struct told){AT(1, 2), ABSENT, .value = 1, UNKNOWN, .is_late = true, .node = 7});
    look(*state, (struct told){AT(3, 4), .node = 8});
    look(*state, (struct told){AT(5, 6), .node = 7, .shows = LIST(1)});
    expect_clean(*state);
}

static void late_and_too_late(void **state)
{
    put(*state, (struct told){AT(1, 2), ABSENT, .value = 1, UNKNOWN, .is_late = true, .node = 7});
    look(*state, (struct told){AT(3, 4), .node = 7});
    look(*state, (struct told){AT(5, 6), .node = 8, .shows = LIST(1)});
    expect(*state, VERDICT_ORDER);
}

// Either of two writes whose outcome is unknown may have been there before the third one, also the
// one whose dot that writer had not seen.
static void who_was_there(void **state)
{
    put(*state, (struct told){AT(1, 2), ABSENT, .value = 1, .outcome = HISTORY_UNKNOWN});
    put(*state, (struct told){AT(3, 4), ABSENT, .value = 2, UNKNOWN});
    put(*state, (struct told){AT(5, 6), UNCHANGED, .value = 3, .seen = LIST(2)});
    look(*state, (struct told){AT(7, 8), .shows = LIST(3), .knows = LIST(2)});
    expect_clean(*state);
}

static void siblings(void **state)
{
    put(*state, (struct told){AT(1, 2), ABSENT, .value = 1});
    put(*state, (struct told){AT(3, 4), PRESENT, .value = 2, .seen = LIST(1), UNKNOWN});
    look(*state, (struct told){AT(5, 6), .shows = LIST(1, 2)});
    story_judge(*state);
    assert_true(((struct story *)*state)->verdict.counts[VERDICT_WINNERS]);
}

// Plain writes beside them: nothing is promised, and nothing judged.
static void plain_beside_conditional(void **state)
{
    put(*state, (struct told){AT(1, 9), ABSENT, .value = 1});
    put(*state, (struct told){AT(2, 8), .value = 2});
    look(*state, (struct told){AT(10, 11), .shows = LIST(1, 2)});
    story_judge(*state);
    assert_int_equal(((struct story *)*state)->verdict.orders_judged, 0);
    story_expect_clean(*state);
}

// ---- many ---------------------------------------------------------------------------------------

enum { MANY = 4000 };

// A register that does as it is told, asked by a few at a time: each call happens at a moment
// within its time. Some answers are lost. With `wrong` one read, of the second half, shows what was
// there before.
static void register_play(struct story *story, struct rng *rng, bool wrong)
{
    uint64_t now = 0, value = 0, before = 0;
    uint32_t lie = wrong ? MANY / 2 + (uint32_t)rng_below(rng, MANY / 4) : MANY;

    for (uint32_t i = 1; i < MANY; i++) {
        struct told told = {.began = now + 10 - rng_below(rng, 10)};

        now += 10;
        told.ended = now + rng_below(rng, 10);
        if (i >= lie && before && value != before) {
            lie = MANY;
            told.began = now;
            story_get(story, (struct told){AT(now, now), .latest = true, .no_context = true,
                                           .shows = {1, (uint64_t[]){before}}});
            continue;
        }
        told.no_context = told.no_dot = true;
        if (rng_below(rng, 3) == 0) {
            told.latest = true;
            told.shows = (struct story_list){value != 0, &value};
            (void)story_get(story, told);
            continue;
        }
        told.value = i;
        told.condition = rng_below(rng, 2) ? CONDITION_ABSENT : CONDITION_PRESENT;
        told.told = (told.condition == CONDITION_ABSENT) == (value != 0);
        told.shows = (struct story_list){told.told && value, &value};
        told.outcome = told.told                 ? HISTORY_REFUSED
                       : rng_below(rng, 10) == 0 ? HISTORY_UNKNOWN
                                                 : HISTORY_ACKNOWLEDGED;
        (void)story_put(story, told);
        if (!told.told) {
            before = value;
            value = i;
        }
    }
}

static void many_at_a_time(void **state)
{
    struct rng rng;

    (void)state;
    rng_init(&rng, 7);
    for (uint32_t round = 0; round < 20; round++) {
        struct story story;

        story_begin(&story);
        register_play(&story, &rng, round % 2);
        story_judge(&story);
        assert_int_equal(story.verdict.orders_given_up, 0);
        assert_int_equal(story.verdict.counts[VERDICT_ORDER], round % 2);
        story_end(&story);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(one_wins),
        TEST(two_win),
        TEST(two_win_one_after_the_other),
        TEST(freed_and_won_again),
        TEST(deleted_and_seen_again),
        TEST(the_loser_stands_there),
        TEST(changed_since),
        TEST(refused_without_a_reason),
        TEST(a_latest_read_is_late),
        TEST(back_and_forth),
        TEST(late_and_later),
        TEST(late_and_too_late),
        TEST(who_was_there),
        TEST(siblings),
        TEST(plain_beside_conditional),
        cmocka_unit_test(many_at_a_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
