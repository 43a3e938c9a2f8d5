// SPDX-License-Identifier: Apache-2.0
// The limit on partners, through the steps of plans.
#include "base/check.h"
#include "base/err.h"
#include "base/rng.h"
#include "node/data/planner/copysets.h"
#include "node/data/planner/next.h"
#include "node/data/planner/regional.h"
#include "node/data/planner/step.h"
#include "node/data/process.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NODES_MAX = 64, EACH_MAX = 4 };

struct shape {
    uint32_t nodes, shards, partners;
    uint32_t zones;     // 0: none
    uint32_t per_host;  // nodes; 0: one
    uint32_t processes; // 0: one
    bool has_regions;   // two, with three replicas each
    uint64_t seed;
};

static struct shape shape;
static struct topology *cluster;
static char refusal[256];

// The low bytes of an id are the numbers of the node and the process, both from 0.
static uint32_t node_at(uint32_t place)
{
    return cluster->members[cluster->owners[place]].id >> 8 & 0xff;
}

static struct member member_make(uint32_t node, uint32_t process)
{
    struct member member = {.id = rng_mix(shape.seed * 100 + node + 1) << 16 | node << 8 | process,
                            .weight = 100};
    char name[16];

    (void)snprintf(name, sizeof name, "n%u", node);
    (void)snprintf(member.host, sizeof member.host, "h%u", node / shape.per_host);
    if (shape.zones)
        (void)snprintf(member.zone, sizeof member.zone, "z%u", node % shape.zones);
    if (shape.has_regions)
        memcpy(member.region, node % 2 ? "us" : "eu", 3);
    assert_true(process_name_make(name, process + 1, member.name));
    return member;
}

static void found(struct shape wanted)
{
    shape = wanted;
    shape.per_host += !shape.per_host;
    shape.processes += !shape.processes;
    topology_free(cluster);
    cluster = memory_new(sizeof *cluster);
    *cluster = (struct topology){.epoch = 1,
                                 .cluster = 1,
                                 .seed = shape.seed,
                                 .replicas = shape.has_regions ? 6 : 3,
                                 .finalized = FINALIZED_RELEASE,
                                 .partners = shape.partners};
    if (shape.has_regions)
        assert_null(regions_read(slice_of_text("eu=3,us=3"), &cluster->regions));
    for (uint32_t i = 0; i < shape.nodes * shape.processes; i++) {
        struct member member = member_make(i / shape.processes, i % shape.processes);

        assert_true(next_add(cluster, &member) >= 0);
    }
    cluster->shards = shape.shards;
    cluster->owners = memory_new(sizeof *cluster->owners * shape.shards * cluster->replicas);
    assert_int_equal(plan_regions(cluster, NULL, NULL), 0);
}

static void assert_spread(uint32_t shard)
{
    for (uint32_t a = shard * cluster->replicas; a < (shard + 1) * cluster->replicas; a++) {
        for (uint32_t b = shard * cluster->replicas; b < a; b++) {
            assert_true(node_at(a) / shape.per_host != node_at(b) / shape.per_host);
            assert_true(!shape.zones || node_at(a) % shape.zones != node_at(b) % shape.zones);
        }
    }
}

// Checks hosts and zones after each single move. Returns the number of moves.
static int moves_finish(void)
{
    int moved = 0;

    for (; cluster->handover_count; moved++) {
        uint32_t place = cluster->handovers[0].place;

        assert_true(next_switch(cluster, place));
        next_settle(cluster, place);
        assert_spread(place / cluster->replicas);
    }
    return moved;
}

// Commits `step` with `number` appended; the node with that number can join. -1: it was refused.
static int commit(const char *step, uint32_t number)
{
    struct arena arena = {0};
    struct joiner seen[EACH_MAX] = {0};
    struct supervised first = {seen[0].member.name, shape.processes};
    struct steps steps = {slice_of_text(arena_text(&arena, "%s%u", step, number)),
                          seen,
                          shape.processes,
                          &first,
                          shape.processes > 1,
                          {0}};
    struct topology *next = topology_next(cluster);
    const char *why;
    uint32_t shared;
    int err;

    for (uint32_t i = 0; i < shape.processes; i++)
        seen[i].member = member_make(number, i);
    err = steps_apply(&steps, next, &arena, &shared, &why);
    (void)snprintf(refusal, sizeof refusal, "%s", err ? why : "");
    topology_free(err ? next : cluster);
    cluster = err ? cluster : next;
    arena_done(&arena);
    assert_true(topology_valid(cluster));
    return err ? -1 : moves_finish();
}

static uint32_t partners_most(void)
{
    uint64_t with[NODES_MAX] = {0};
    uint32_t most = 0;

    for (uint32_t place = 0; place < cluster->shards * cluster->replicas; place++) {
        uint32_t count;

        for (uint32_t rank = 0; rank < 3; rank++) // of its region
            with[node_at(place)] |= UINT64_C(1) << node_at(place - place % 3 + rank);
        count = (uint32_t)__builtin_popcountll(with[node_at(place)]) - 1;
        most = count > most ? count : most;
    }
    assert_int_equal(copysets_partners(cluster), most);
    return most;
}

// The fullest member's replicas, in percent of its share by weight.
static uint32_t peak_percent(void)
{
    uint32_t total = 0, peak = 0;

    for (uint32_t i = 0; i < cluster->member_count; i++)
        total += cluster->members[i].role == ROLE_MEMBER ? cluster->members[i].weight : 0;
    for (uint32_t i = 0; i < cluster->member_count; i++) {
        uint32_t share = cluster->members[i].weight * cluster->shards * cluster->replicas;
        uint32_t percent = (100 * topology_owned(cluster, (int)i) * total + share - 1) / share;

        assert_int_equal(percent > 0, cluster->members[i].role == ROLE_MEMBER);
        peak = percent > peak ? percent : peak;
    }
    return peak;
}

// One node at a time.
static void assert_resizes(uint32_t from, uint32_t to)
{
    double moved = 0, minimum = 0;

    for (uint32_t nodes = from; nodes != to;) {
        uint32_t node = nodes < to ? nodes++ : --nodes;

        moved += commit(from < to ? "join n" : "leave n", node);
        minimum += (double)cluster->shards * cluster->replicas / (node + 1);
        assert_string_equal(refusal, "");
        assert_in_range(partners_most(), 2, shape.partners);
        if (!shape.zones || nodes % shape.zones == 0)
            assert_in_range(peak_percent(), 100, 110);
    }
    assert_true(moved <= 2.2 * minimum);
}

static void test_growth_from_12_to_48_and_back(void **state)
{
    (void)state;
    for (uint32_t seed = 0; seed < 2; seed++) {
        found((struct shape){12, 256U << seed, 8 - 2 * seed, .seed = seed});
        assert_resizes(12, 48);
        assert_resizes(48, 12);
    }
}

static void test_zones_and_hosts_hold_during_the_moves(void **state)
{
    (void)state;
    found((struct shape){12, 256, 8, .zones = 3});
    assert_resizes(12, 18);
    found((struct shape){12, 256, 8, .per_host = 3});
    assert_resizes(12, 18);
}

static void test_all_lanes_use_the_same_copysets(void **state)
{
    (void)state;
    found((struct shape){12, 1024, 6, .processes = 4});
    assert_resizes(12, 14);
    for (uint32_t place = 0; place < 1024 * 3; place++)
        assert_int_equal(cluster->members[cluster->owners[place]].id & 0xff, place / 3 % 4);
    shape.processes = 2;
    assert_in_range(commit("join n", 14), 190, 450);
    assert_in_range(partners_most(), 2, 6);
}

static void test_weights(void **state)
{
    (void)state;
    found((struct shape){24, 1024, .partners = 8});
    assert_in_range(commit("weight n1 200\nweight n2 150\nweight n3 ", 50), 150, 900);
    assert_in_range(partners_most(), 2, 8);
    assert_in_range(peak_percent(), 100, 110);
}

static void test_the_limit_applies_within_each_region(void **state)
{
    (void)state;
    found((struct shape){24, 256, 6, .has_regions = true});
    assert_resizes(24, 26);
}

static void test_an_existing_cluster_adopts_and_drops_the_limit(void **state)
{
    (void)state;
    found((struct shape){24, .shards = 256});
    assert_in_range(partners_most(), 20, 23);
    assert_in_range(commit("partners ", 8), 1, 768 / 2);
    assert_in_range(partners_most(), 2, 8);
    assert_int_equal(commit("partners ", 8), 0);
    assert_in_range(commit("replace n0 n", 24), 31, 33);
    assert_in_range(commit("partners ", 0), 0, 24);
    assert_int_equal(commit("join n", 25), 768 / 25);
    assert_in_range(partners_most(), 9, 24);
}

static void test_a_small_cluster_is_placed_as_without_a_limit(void **state)
{
    (void)state;
    found((struct shape){9, .shards = 256});
    assert_int_equal(commit("partners ", 8), 0);
}

// The only node of a zone is in every copyset.
static void test_no_node_stays_unused_for_the_limit(void **state)
{
    (void)state;
    found((struct shape){15, 256, 4, .zones = 3});
    assert_true(commit("leave n0\nleave n3\nleave n6\nleave n", 9) > 0);
    assert_int_equal(partners_most(), 10);
}

// Any labels, weights and old table give a valid table.
static void test_random_clusters(void **state)
{
    static const uint32_t weights[] = {0, 1, 50, 100, 100, 100, 400, UINT32_MAX};

    (void)state;
    for (uint32_t seed = 0; seed < 200; seed++) {
        struct rng rng;

        rng_init(&rng, seed);
        found((struct shape){6 + seed % 19, 1U << seed % 8, .zones = seed % 5,
                             .per_host = 1 + seed % 7 / 3, .processes = 1 + seed % 3,
                             .seed = seed});
        cluster->replicas = 2 + (uint32_t)rng_below(&rng, 2);
        cluster->partners = 1 + (uint32_t)rng_below(&rng, 8);
        for (uint32_t i = 3 * shape.processes; i < cluster->member_count; i++)
            cluster->members[i].weight = weights[rng_below(&rng, sizeof weights / sizeof *weights)];
        assert_int_equal(plan_table(cluster, cluster->owners, NULL), 0);
        assert_true(topology_valid(cluster));
        for (uint32_t place = 0; place < cluster->shards * cluster->replicas; place++)
            assert_true(cluster->members[cluster->owners[place]].weight > 0);
    }
}

static void test_refusals(void **state)
{
    (void)state;
    found((struct shape){6, .shards = 16});
    assert_int_equal(commit("partners ", 3), -1);
    assert_non_null(strstr(refusal, "3 replicas need at least 4 partners"));
    assert_int_equal(commit("partners 4\ncopies ", 4), -1);
    assert_non_null(strstr(refusal, "4 replicas need at least 6 partners"));
    assert_int_equal(commit("partners ", 65), -1);
    assert_non_null(strstr(refusal, "up to 64"));
}

static void test_encoding(void **state)
{
    struct buffer bytes = {0};
    struct topology *decoded;

    (void)state;
    found((struct shape){6, 16, .partners = 4});
    topology_encode(cluster, &bytes);
    assert_int_equal(topology_decode(buffer_slice(&bytes), &decoded), 0);
    assert_int_equal(decoded->partners, 4);
    decoded->finalized = FINALIZED_0_5;
    assert_false(topology_valid(decoded));
    topology_free(decoded);
    bytes.data[bytes.size - 1] = 0; // is not canonical
    assert_int_equal(topology_decode(buffer_slice(&bytes), &decoded), ERR_PROTOCOL);
    buffer_done(&bytes);
}

static void test_advice(void **state)
{
    (void)state;
    assert_int_equal(copysets_advice(11, 3), 0);
    assert_int_equal(copysets_advice(12, 3), 8);
    assert_int_equal(copysets_advice(12, 5), 0);
    assert_int_equal(copysets_advice(100, 1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_growth_from_12_to_48_and_back),
        cmocka_unit_test(test_zones_and_hosts_hold_during_the_moves),
        cmocka_unit_test(test_all_lanes_use_the_same_copysets),
        cmocka_unit_test(test_weights),
        cmocka_unit_test(test_the_limit_applies_within_each_region),
        cmocka_unit_test(test_an_existing_cluster_adopts_and_drops_the_limit),
        cmocka_unit_test(test_a_small_cluster_is_placed_as_without_a_limit),
        cmocka_unit_test(test_no_node_stays_unused_for_the_limit),
        cmocka_unit_test(test_random_clusters),
        cmocka_unit_test(test_refusals),
        cmocka_unit_test(test_encoding),
        cmocka_unit_test(test_advice),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    topology_free(cluster);
    return failed;
}
