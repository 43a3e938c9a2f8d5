// SPDX-License-Identifier: Apache-2.0
// Replica counts by region: their text and encoding, and plans that are carried out to the end.
#include "base/check.h"
#include "base/err.h"
#include "base/rng.h"
#include "node/data/planner/next.h"
#include "node/data/planner/regional.h"
#include "node/data/planner/step.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SEEDS = 300, SHARDS = 8, EACH = 5 };

static const char *const names[] = {"a", "b", "c"};
static struct arena arena;

static struct member member_make(uint32_t number, char region)
{
    struct member member = {.id = number, .weight = 100, .region = {region == '-' ? 0 : region}};

    snprintf(member.name, sizeof member.name, "n%u", number);
    return member;
}

// `regions` has a letter for each member, or '-' for one without a region.
static const char *found(const char *regions, const char *counts, struct topology **out)
{
    struct topology *first = *out = memory_new(sizeof *first);
    const char *why;

    *first = (struct topology){.epoch = 1, .cluster = 1, .shards = SHARDS, .replicas = 3};
    first->members = memory_new(strlen(regions) * sizeof *first->members);
    first->owners = memory_new(SHARDS * REPLICAS_MAX * sizeof *first->owners);
    for (uint32_t i = 0; regions[i]; i++)
        first->members[first->member_count++] = member_make(i + 1, regions[i]);
    why = regions_found(first, slice_of_text(counts), &arena);
    if (!why)
        assert_int_equal(plan_regions(first, NULL, NULL), 0);
    return why;
}

static struct topology *cluster(const char *regions, const char *counts)
{
    struct topology *topology;

    assert_null(found(regions, counts, &topology));
    return topology;
}

// Replaces the topology unless the steps are refused. The nodes n91 to n93 of region b and n94 of
// no region may join.
static const char *plan(struct topology **topology, const char *text)
{
    struct joiner seen[4] = {0};
    struct steps steps = {.text = slice_of_text(text), .seen = seen, .seen_count = 4};
    struct topology *next = topology_next(*topology);
    const char *why;
    uint32_t shared;

    for (uint32_t i = 0; i < 4; i++)
        seen[i].member = member_make(91 + i, "bbb-"[i]);
    if (steps_apply(&steps, next, &arena, &shared, &why)) {
        topology_free(next);
        return why;
    }
    topology_free(*topology);
    *topology = next;
    return NULL;
}

static void assert_refused(struct topology **topology, const char *text, const char *part)
{
    const char *why = plan(topology, text);

    assert_non_null(why);
    if (!strstr(why, part))
        fail_msg("%s", why);
}

static uint32_t count_of(const struct topology *topology, uint32_t shard, const char *region)
{
    return (uint32_t)__builtin_popcount(topology_region_ranks(topology, shard, region));
}

static uint32_t goal_of(const struct topology *topology, const char *region)
{
    int at = regions_find(&topology->regions, region);

    return at < 0 ? 0 : topology->regions.at[at].copies;
}

// Does what the nodes would do next. No shard's count in a region may move away from its goal.
static void advance(struct topology **topology)
{
    const struct topology *now = *topology;
    struct topology *next = topology_next(now);

    assert_true(topology_valid(now));
    for (uint32_t i = 0; i < now->handover_count; i++) {
        if (now->handovers[i].heir != MEMBER_NONE)
            assert_true(next_switch(next, now->handovers[i].place));
        else if (!topology_is_orphan(now, now->handovers[i].place))
            next_settle(next, now->handovers[i].place);
    }
    for (uint32_t shard = 0; next->rows && shard < next->shards; shard++) {
        if (next->members[next->rows[shard].member].role != ROLE_DEAD)
            next_ready(next, shard);
    }
    if (next_resize(next) && next->copies)
        assert_int_equal(next_plan(next, NULL), 0);
    for (uint32_t i = 0; i < 3 * SHARDS; i++) {
        int goal = (int)goal_of(now, names[i % 3]);

        assert_true(abs((int)count_of(next, i / 3, names[i % 3]) - goal) <=
                    abs((int)count_of(now, i / 3, names[i % 3]) - goal));
    }
    topology_free(*topology);
    *topology = next;
}

static void finish(struct topology **topology)
{
    for (int i = 0; (*topology)->copies || (*topology)->handover_count; i++) {
        assert_true(i < 100);
        advance(topology);
    }
    for (uint32_t shard = 0; shard < SHARDS; shard++) {
        const struct regions *regions = &(*topology)->regions;
        uint32_t rank = 0;

        for (uint32_t i = 0; i < regions->count; rank += regions->at[i++].copies)
            assert_int_equal(topology_region_ranks(*topology, shard, regions->at[i].name),
                             ((1u << regions->at[i].copies) - 1) << rank);
    }
    for (uint32_t place = 0; place < SHARDS * (*topology)->replicas; place++)
        assert_false(topology_is_orphan(*topology, place));
}

static void test_counts_as_text(void **state)
{
    static const char *const wrong[] = {"",
                                        "3",
                                        "eu=",
                                        "=3",
                                        "eu=0",
                                        "eu=8",
                                        "eu=33",
                                        "eu=3,",
                                        "e u=3",
                                        "eu=1,eu=2",
                                        "a=3,b=3,c=2",
                                        "a=1,b=1,c=1,d=1,e=1,f=1,g=1,h=1",
                                        "a234567890123456789012345678901x=1"};
    struct regions regions;
    struct buffer text = {0};

    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_non_null(regions_read(slice_of_text(wrong[i]), &regions));
    assert_null(regions_read(slice_of_text("eu-west.1=3,US_2=3,ap=1"), &regions));
    regions_write(&regions, &text);
    assert_true(slice_is(buffer_slice(&text), "eu-west.1=3,US_2=3,ap=1"));
    buffer_done(&text);
}

static void test_encoding(void **state)
{
    struct topology *topology = cluster("aabbc", "b=2,a=2"), *back = NULL;
    struct buffer whole = {0}, plain = {0}, regions = {0};

    (void)state;
    for (int epoch = 1; epoch <= 2; epoch++) {
        whole.size = plain.size = regions.size = 0;
        topology_encode(topology, &whole);
        for (size_t size = 0; size < whole.size; size++)
            assert_int_equal(topology_decode(slice_of(whole.data, size), &back), ERR_PROTOCOL);
        assert_int_equal(topology_decode(buffer_slice(&whole), &back), 0);
        assert_string_equal(back->members[4].region, "c");
        assert_memory_equal(&back->regions, &topology->regions, sizeof back->regions);
        topology_free(back);

        // What a client is sent: the layout that older ones know, and the regions beside it.
        topology_encode_without_regions(topology, &plain);
        topology_encode_regions(topology, &regions);
        assert_int_equal(plain.data[0], epoch);
        assert_int_equal(topology_decode(buffer_slice(&plain), &back), 0);
        assert_int_equal(topology_decode_regions(buffer_slice(&regions), back), 0);
        assert_int_equal(topology_digest(back), topology_digest(topology));
        topology_free(back);
        assert_null(plan(&topology, "copies b=2,a=2,c=1"));
        topology->finalized = 0; // the layouts without an extension
    }
    topology_free(topology);
    buffer_done(&whole);
    buffer_done(&plain);
    buffer_done(&regions);
}

static void test_founding(void **state)
{
    static const char *const wrong[][3] = {{"aab", "", "not in the same region"},
                                           {"aa-", "", "not in the same region"},
                                           {"aa-", "a=2", "n3 has no region"},
                                           {"aab", "a=2,b=2", "b=2 requires"},
                                           {"aab", "a=2,b", "REGION=NUMBER"}};
    struct topology *topology;

    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        assert_non_null(strstr(found(wrong[i][0], wrong[i][1], &topology), wrong[i][2]));
        topology_free(topology);
    }
    topology = cluster("aaaa", "");
    assert_int_equal(goal_of(topology, "a"), 3);
    assert_null(plan(&topology, "copies 4"));
    finish(&topology);
    assert_int_equal(goal_of(topology, "a"), 4);
    topology_free(topology);
}

static void test_a_cluster_without_regions_gains_one(void **state)
{
    struct topology *topology = cluster("----", "");

    (void)state;
    assert_false(topology_names_regions(topology));
    assert_null(plan(&topology, "join n91\njoin n92\njoin n93"));
    assert_int_equal(topology->handover_count, 0); // their region has no replicas yet
    assert_null(plan(&topology, "label n1 --region a"));
    assert_refused(&topology, "label n2 --region b", "must all get the same region");
    assert_refused(&topology, "copies a=3,c=1", "c=1 requires");
    assert_null(plan(&topology, "copies a=3,b=3"));
    assert_int_equal(topology->handover_count, 0); // the first region's replicas stay
    finish(&topology);
    assert_string_equal(topology->members[3].region, "a");
    assert_refused(&topology, "join n94", "n94 has no region");
    assert_refused(&topology, "copies 5", "give a count for each");
    assert_refused(&topology, "label n1 --region b", "stays in its region");
    assert_refused(&topology, "replace n1 n91", "stays in its region");
    assert_refused(&topology, "leave n91", "b=3 requires");
    topology_free(topology);
}

static void test_abort_keeps_the_counts_reached(void **state)
{
    struct topology *topology = cluster("aaabbb", "a=3"), *next;

    (void)state;
    assert_null(plan(&topology, "copies a=2,b=3"));
    advance(&topology);
    next = topology_next(topology);
    assert_true(next_abort(next));
    finish(&next);
    assert_int_equal(goal_of(next, "a"), 3);
    assert_int_equal(goal_of(next, "b"), 1);
    topology_free(next);
    topology_free(topology);
}

static void test_a_lost_region_is_removed(void **state)
{
    struct topology *topology = cluster("aaaabbbccc", "a=4,b=2,c=1");

    (void)state;
    assert_null(plan(&topology, "copies b=3,c=2\nremove n1 --dead\nremove n2 --dead\n"
                                "remove n3 --dead\nremove n4 --dead"));
    finish(&topology);
    topology_free(topology);
}

static const char *counts_draw(struct rng *rng)
{
    uint32_t first = (uint32_t)rng_below(rng, 3), left = REPLICAS_MAX;
    const char *text = "";

    for (uint32_t i = 0; i < 3; i++) {
        uint32_t copies = i ? (uint32_t)rng_below(rng, 4) : 1 + (uint32_t)rng_below(rng, 3);

        copies = copies < left ? copies : left;
        left -= copies;
        if (copies)
            text =
                arena_text(&arena, "%s%s%s=%u", text, i ? "," : "", names[(first + i) % 3], copies);
    }
    return text;
}

// Each plan interrupts the one before. At most one member dies, and never with a last replica.
static void test_random_plans_reach_their_counts(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct topology *topology;
        bool has_dead = false;
        struct rng rng;

        rng_init(&rng, seed);
        topology = cluster("aaaaabbbbbccccc", counts_draw(&rng));
        for (int i = 0; i < 6; i++) {
            uint32_t member = 1 + (uint32_t)rng_below(&rng, 3 * EACH);
            uint64_t kind = rng_below(&rng, 5);
            bool dies = kind == 0 && !has_dead && topology->replicas > 1;

            has_dead |= dies;
            (void)plan(&topology, dies        ? arena_text(&arena, "remove n%u --dead", member)
                                  : kind == 1 ? arena_text(&arena, "leave n%u", member)
                                              : arena_text(&arena, "copies %s", counts_draw(&rng)));
            for (uint64_t steps = rng_below(&rng, 6); steps > 0; steps--)
                advance(&topology);
        }
        finish(&topology);
        topology_free(topology);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_counts_as_text),
        cmocka_unit_test(test_encoding),
        cmocka_unit_test(test_founding),
        cmocka_unit_test(test_a_cluster_without_regions_gains_one),
        cmocka_unit_test(test_abort_keeps_the_counts_reached),
        cmocka_unit_test(test_a_lost_region_is_removed),
        cmocka_unit_test(test_random_plans_reach_their_counts),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    arena_done(&arena);
    return failed;
}
