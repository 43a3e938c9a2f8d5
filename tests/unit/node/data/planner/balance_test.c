// SPDX-License-Identifier: Apache-2.0
// The steps move, balance and unpin, and what later plans keep of them.
#include "base/check.h"
#include "base/rng.h"
#include "node/data/planner/next.h"
#include "node/data/planner/regional.h"
#include "node/data/planner/sample.h"
#include "node/data/planner/step.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { NODES = 12, SHARDS = 256, REPLICAS = 3, PLACES = SHARDS * REPLICAS, SEEDS = 10 };
enum shape { PLAIN, ZONES, HOSTS, PROCESSES, REGIONS, WEIGHTS, SHAPES };

static struct topology *cluster;
static struct arena arena;
static uint32_t loads[SHARDS];
static struct load_sample sample;
static const char *why;

static struct member member_make(enum shape shape, uint32_t i)
{
    struct member member = {.id = i + 1, .weight = shape == WEIGHTS && i % 2 ? 200 : 100};

    if (shape == PROCESSES && i % 2)
        sprintf(member.name, "n%u.2", i - 1);
    else
        sprintf(member.name, "n%u", i);
    sprintf(member.host, "h%u", shape == HOSTS || shape == PROCESSES ? i / 2 : i);
    sprintf(member.zone, "z%u", shape == ZONES ? i % 4 : 0);
    if (shape == REGIONS)
        sprintf(member.region, "%s", i < 8 ? "eu" : "us");
    return member;
}

static int cluster_end(void **state)
{
    (void)state;
    topology_free(cluster);
    arena_done(&arena);
    return 0;
}

static void cluster_make(enum shape shape, uint64_t seed)
{
    struct rng rng;

    topology_free(cluster);
    cluster = memory_new(sizeof *cluster);
    *cluster = (struct topology){.epoch = 1,
                                 .cluster = 1,
                                 .seed = seed,
                                 .shards = SHARDS,
                                 .replicas = REPLICAS,
                                 .members = memory_new(NODES * sizeof *cluster->members),
                                 .member_count = NODES,
                                 .owners = memory_new(PLACES * sizeof *cluster->owners),
                                 .finalized = FINALIZED_RELEASE};
    for (uint32_t i = 0; i < NODES; i++)
        cluster->members[i] = member_make(shape, i);
    if (shape == REGIONS)
        assert_null(regions_read(slice_of_text("eu=2,us=1"), &cluster->regions));
    assert_int_equal(plan_regions(cluster, NULL, NULL), 0);
    rng_init(&rng, seed);
    for (uint32_t shard = 0; shard < SHARDS; shard++)
        loads[shard] = 1000;
    for (uint32_t rank = 1; rank <= 100; rank++)
        loads[rng_below(&rng, SHARDS)] += 100000 / rank;
    sample = (struct load_sample){.loads = loads};
}

// Commits the steps, through the encoding, and completes them. Returns the moves, or -1.
static int commit(const char *text)
{
    struct joiner spare = {.member = member_make(PLAIN, NODES + 10)};
    struct steps steps = {.text = slice_of_text(text), .seen = &spare, .seen_count = 1};
    struct topology *next = topology_next(cluster);
    struct buffer bytes = {0};
    uint32_t shared;
    int moves = 0;

    if (steps_apply(&steps, next, &arena, &shared, &why)) {
        topology_free(next);
        return -1;
    }
    for (uint32_t place = 0; place < next->shards * next->replicas; place++) {
        moves += next_switch(next, place);
        next_settle(next, place);
    }
    topology_encode(next, &bytes);
    topology_free(next);
    topology_free(cluster);
    assert_int_equal(topology_decode(buffer_slice(&bytes), &cluster), 0);
    buffer_done(&bytes);
    return moves;
}

static int balance(void)
{
    struct buffer step = {0};
    int moves;

    sample_write_step(&sample, cluster, &step);
    buffer_add_u8(&step, 0);
    moves = commit((const char *)step.data);
    buffer_done(&step);
    return moves;
}

// In percent, and computed without the planner.
static uint32_t peak(void)
{
    double served[NODES + 1] = {0}, total = 0, weights = 0, most = 0;

    for (uint32_t place = 0; place < PLACES; place++) {
        uint32_t load =
            loads[place / REPLICAS] * (100 + (place % REPLICAS ? 0 : sample.first_percent));

        served[cluster->owners[place]] += load;
        total += load;
    }
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        double load = served[i] / cluster->members[i].weight;

        weights += cluster->members[i].role == ROLE_MEMBER ? cluster->members[i].weight : 0;
        most = load > most ? load : most;
    }
    return (uint32_t)(100 * most * weights / total);
}

static void assert_spread(enum shape shape)
{
    for (uint32_t place = 0; place < PLACES; place++) {
        const struct member *own = &cluster->members[cluster->owners[place]];

        for (uint32_t other = place - place % REPLICAS; other < place; other++) {
            assert_string_not_equal(own->host, cluster->members[cluster->owners[other]].host);
            if (shape == ZONES)
                assert_string_not_equal(own->zone, cluster->members[cluster->owners[other]].zone);
        }
        if (shape == REGIONS)
            assert_string_equal(own->region, place % REPLICAS < 2 ? "eu" : "us");
        if (shape == PROCESSES)
            assert_int_equal(cluster->owners[place] % 2, place / REPLICAS % 2);
    }
}

static void a_balance_lowers_the_peak_within_the_rules(void **state)
{
    (void)state;
    for (uint32_t run = 0; run < SHAPES * SEEDS; run++) {
        enum shape shape = run % SHAPES;
        uint32_t before;

        cluster_make(shape, run);
        sample.first_percent = shape == HOSTS ? 100 : 0;
        before = peak();
        assert_in_range(balance(), 1, PLACES / 6);
        assert_in_range(peak(), 100, shape == PROCESSES ? before - 1 : 106);
        assert_spread(shape);
        for (int i = 0; i < NODES && shape != WEIGHTS; i++)
            assert_in_range(topology_owned(cluster, i), 1, PLACES / NODES * 5 / 4);
        assert_int_equal(balance(), 0);
        assert_int_equal(commit("weight n0 100"), 0);
        assert_true(commit("leave n2") > 0);
        assert_spread(shape);
    }
}

static void later_plans_keep_the_balance(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        cluster_make(PLAIN, seed);
        balance();
        assert_in_range(commit("join n22"), 1, 2 * PLACES / NODES);
        assert_in_range(peak(), 100, 107);
        assert_in_range(commit("leave n3"), 1, 2 * PLACES / NODES);
        assert_in_range(peak(), 100, 107);
        assert_int_equal(commit("double\nweight n0 100"), 0);
        assert_true(commit("unpin all") > 0);
        assert_int_equal(topology_owned(cluster, 0), 2 * PLACES / NODES);
    }
}

static void noise_and_full_disks_attract_no_moves(void **state)
{
    static const bool is_full[NODES] = {true, true, true, true, true, true};

    (void)state;
    cluster_make(PLAIN, 1);
    for (uint32_t shard = 0; shard < SHARDS; shard++)
        loads[shard] /= 4000;
    assert_true(peak() > 120);
    assert_int_equal(balance(), 0);
    cluster_make(PLAIN, 1);
    sample.is_full = is_full;
    assert_true(balance() > 0);
    for (uint32_t place = 0; place < PLACES; place++)
        assert_true(cluster->since[place] == 1 || !is_full[cluster->owners[place]]);
}

static void a_moved_replica_stays(void **state)
{
    uint16_t others[NODES];

    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        uint16_t from;

        cluster_make(PLAIN, seed);
        from = cluster->owners[0];
        topology_stand_ins(cluster, 0, others);
        assert_int_equal(commit(arena_text(&arena, "move 0 n%u n%u", from, others[0])), 1);
        assert_true(commit(arena_text(&arena, "leave n%u\nweight n%u 1", from, others[0])) > 0);
        balance();
        assert_int_equal(cluster->owners[0], others[0]);
        assert_true(commit(arena_text(&arena, "replace n%u n22", others[0])) > 0);
        assert_int_equal(cluster->owners[0], NODES);
        assert_true(commit("unpin 0") >= 0);
        assert_true(!cluster->pin_count || cluster->pins[0].shard || !cluster->pins[0].is_manual);
    }
}

static void assert_refused(const char *steps, const char *words)
{
    assert_int_equal(commit(steps), -1);
    if (!strstr(why, words))
        fail_msg("no '%s' in: %s", words, why);
}

static void impossible_steps_are_refused(void **state)
{
    const uint16_t *row;

    (void)state;
    cluster_make(HOSTS, 1);
    row = cluster->owners;
    assert_refused("move 256 n0 n1", "0..255");
    assert_refused("move 0 n0 nobody", "not a member");
    assert_refused(arena_text(&arena, "move 0 n%u n0", row[0] ^ 1u), "has no replica");
    assert_refused(arena_text(&arena, "move 0 n%u n%u", row[0], row[1]), "already has");
    assert_refused(arena_text(&arena, "move 0 n%u n%u", row[0], row[1] ^ 1u), "shares its host");
    assert_refused("copies 4\nmove 0 n0 n1", "is changing");
    assert_refused("unpin 3", "is pinned");
    assert_refused("balance shards=256,first=0,rest=1,256=9", "balance: the sample is malformed");
    assert_refused("double\nbalance shards=256,first=0,rest=1", "another number of shards");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_balance_lowers_the_peak_within_the_rules),
        cmocka_unit_test(later_plans_keep_the_balance),
        cmocka_unit_test(noise_and_full_disks_attract_no_moves),
        cmocka_unit_test(a_moved_replica_stays),
        cmocka_unit_test(impossible_steps_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, cluster_end);
}
