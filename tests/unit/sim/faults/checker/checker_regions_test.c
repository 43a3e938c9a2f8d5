// SPDX-License-Identifier: Apache-2.0
//
// The checker's rules for regions. Nodes 0..2 hold three replicas in one region. Nodes 3..5 hold
// two replicas in another, so one of them is spare.

#include "tests/lib/story.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

struct promise {
    uint8_t asked;
    uint8_t in_region[HISTORY_REGIONS_MAX];
};

static const struct promise local_home = {2, {2, 0}}, local_away = {2, {0, 2}}, each = {4, {2, 2}},
                            quorum = {3, {1, 0}};

static void begin(struct story *story)
{
    story_begin(story);
    story->settings.replicas = 5;
    story->settings.regions[0] = (struct judge_region){0x07, 3};
    story->settings.regions[1] = (struct judge_region){0x38, 2};
    story->settings.region_count = 2;
}

static void level_set(struct story *story, uint32_t op, struct promise level)
{
    story->history.ops[op].asked = level.asked;
    memcpy(story->history.ops[op].in_region, level.in_region, sizeof level.in_region);
}

static void away_lose(struct story *story)
{
    for (uint32_t node = 3; node < 6; node++)
        history_lose(&story->history,
                     &(struct history_loss){.node = node, .at = 5, .made_up = true});
}

static uint64_t findings(struct story *story, enum verdict_kind kind)
{
    uint64_t count = story->verdict.counts[kind];

    assert_int_equal(verdict_count(&story->verdict), count);
    story_end(story);
    return count;
}

// Whether it is a finding that the read misses the write.
static bool must_see(struct promise write, struct promise read, bool loses)
{
    struct story story;

    begin(&story);
    level_set(&story, story_put(&story, (struct told){AT(1, 2), .value = 1}), write);
    if (loses)
        away_lose(&story);
    level_set(&story, story_get(&story, (struct told){AT(7, 8)}), read);
    story_judge(&story);
    return findings(&story, VERDICT_MISSED);
}

static bool must_outlive_away(struct promise write)
{
    struct story story;

    begin(&story);
    level_set(&story, story_put(&story, (struct told){AT(1, 2), .value = 1}), write);
    away_lose(&story);
    story_finish(&story, (struct story_list){0});
    assert_int_equal(story.verdict.region_losses_judged, story.verdict.writes_judged);
    return findings(&story, VERDICT_LOST);
}

static void reads_see_what_their_levels_promise(void **state)
{
    (void)state;
    assert_true(must_see(local_home, local_home, false));
    assert_true(must_see(local_away, local_away, false));
    assert_true(must_see(each, local_home, false));
    assert_true(must_see(each, local_away, false));
    assert_true(must_see(each, quorum, false));
    assert_true(must_see(quorum, quorum, false));
    assert_false(must_see(local_home, local_away, false));
    assert_false(must_see(local_home, quorum, false));
    assert_false(must_see(quorum, local_home, false));
}

static void a_lost_region_loses_only_its_local_writes(void **state)
{
    (void)state;
    assert_true(must_outlive_away(each));
    assert_true(must_outlive_away(quorum)); // three disks are lost, but only two replicas
    assert_true(must_outlive_away(local_home));
    assert_false(must_outlive_away(local_away));
    assert_true(must_see(each, local_away, true));
    assert_false(must_see(local_away, local_away, true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reads_see_what_their_levels_promise),
        cmocka_unit_test(a_lost_region_loses_only_its_local_writes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
