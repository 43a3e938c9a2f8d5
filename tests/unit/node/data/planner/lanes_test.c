// SPDX-License-Identifier: Apache-2.0
// Nodes with several processes: properties of their placement over random clusters, and the steps
// of a plan that name a whole node.
#include "base/check.h"
#include "base/err.h"
#include "base/rng.h"
#include "node/data/planner/next.h"
#include "node/data/planner/step.h"
#include "node/data/process.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SEEDS = 150, NODES_MAX = 8, EACH_MAX = 6 };

// The id of a member is 100 times the number of its node plus that of its process.
static uint32_t node_of(const struct member *member)
{
    return (uint32_t)member->id / 100;
}

static uint32_t number_of(const struct member *member)
{
    return (uint32_t)member->id % 100;
}

static struct member member_make(uint32_t node, uint32_t number)
{
    struct member member = {.id = 100 * node + number, .weight = 100};
    char name[16];

    snprintf(name, sizeof name, "n%u", node);
    snprintf(member.host, sizeof member.host, "h%u", node);
    assert_true(process_name_make(name, number, member.name));
    return member;
}

// `processes` has a digit for each node.
static struct topology *cluster(uint32_t shards, uint32_t replicas, const char *processes)
{
    struct topology *topology = memory_new(sizeof *topology);

    *topology = (struct topology){.epoch = 1, .cluster = 1, .shards = shards, .replicas = replicas};
    topology->members = memory_new(NODES_MAX * EACH_MAX * sizeof *topology->members);
    topology->owners = memory_new((size_t)shards * replicas * sizeof *topology->owners);
    for (uint32_t node = 1; processes[node - 1]; node++) {
        for (uint32_t number = 1; number <= (uint32_t)(processes[node - 1] - '0'); number++)
            topology->members[topology->member_count++] = member_make(node, number);
    }
    assert_int_equal(plan_table(topology, NULL, NULL), 0);
    return topology;
}

static struct topology *cluster_draw(struct rng *rng, uint32_t nodes, uint32_t each)
{
    char processes[NODES_MAX + 1] = {0};
    uint32_t shards = 8u << rng_below(rng, 5);

    memset(processes, (int)('0' + each), nodes);
    return cluster(shards, 1 + (uint32_t)rng_below(rng, nodes < 5 ? nodes : 5), processes);
}

static void assert_on_distinct_nodes(const struct topology *topology)
{
    for (uint32_t shard = 0; shard < topology->shards; shard++) {
        uint32_t seen = 0;

        for (uint32_t rank = 0; rank < topology->replicas; rank++)
            seen |= 1u << node_of(&topology->members[topology_owners(topology, shard)[rank]]);
        assert_int_equal(__builtin_popcount(seen), topology->replicas);
    }
}

// Within a lane, members of equal weight differ by at most one replica.
static void assert_in_lanes(const struct topology *topology, uint32_t each)
{
    assert_on_distinct_nodes(topology);
    for (uint32_t place = 0; place < topology->shards * topology->replicas; place++)
        assert_int_equal(number_of(&topology->members[topology->owners[place]]) - 1,
                         place / topology->replicas % topology_first_shards(topology) % each);
    for (int a = 0; a < (int)topology->member_count; a++) {
        for (int b = 0; b < (int)topology->member_count; b++) {
            if (topology->members[b].role == ROLE_MEMBER &&
                number_of(&topology->members[a]) == number_of(&topology->members[b]))
                assert_true(topology_owned(topology, a) <= topology_owned(topology, b) + 1);
        }
    }
}

static uint32_t node_owns(const struct topology *topology, uint32_t node)
{
    uint32_t owned = 0;

    for (int i = 0; i < (int)topology->member_count; i++)
        owned += node_of(&topology->members[i]) == node ? topology_owned(topology, i) : 0;
    return owned;
}

// What gossip reports.
struct pool {
    struct joiner seen[NODES_MAX * EACH_MAX];
    struct supervised supervised[NODES_MAX * EACH_MAX];
    uint32_t count;
    char why[256];
};

// The host label differs from the recorded one, as when --host is added at the restart.
static void pool_start(struct pool *pool, uint32_t node, uint32_t processes)
{
    for (uint32_t number = 1; number <= processes; number++, pool->count++) {
        struct member *member = &pool->seen[pool->count].member;

        *member = member_make(node, number);
        snprintf(member->host, sizeof member->host, "new%u", node);
        pool->supervised[pool->count] = (struct supervised){member->name, processes};
    }
}

static int steps_try(struct topology **topology, struct pool *pool, const char *text)
{
    struct steps steps = {slice_of_text(text), pool->seen,  pool->count,
                          pool->supervised,    pool->count, {0}};
    struct topology *next = topology_next(*topology);
    struct arena arena = {0};
    const char *why;
    uint32_t shared;
    int err = steps_apply(&steps, next, &arena, &shared, &why);

    snprintf(pool->why, sizeof pool->why, "%s", err ? why : "");
    topology_free(err ? next : *topology);
    *topology = err ? *topology : next;
    arena_done(&arena);
    return err;
}

// Switches the places in random order, and checks every table on the way. Returns their number.
static uint32_t moves_finish(struct topology *topology, struct rng *rng)
{
    uint32_t moved = 0;

    for (; topology->handover_count; moved++) {
        uint32_t place = topology->handovers[rng_below(rng, topology->handover_count)].place;

        assert_true(next_switch(topology, place));
        next_settle(topology, place);
        assert_on_distinct_nodes(topology);
    }
    return moved;
}

static uint32_t change(struct topology **topology, struct pool *pool, const char *text)
{
    struct rng rng;

    rng_init(&rng, (*topology)->shards + pool->count);
    (void)steps_try(topology, pool, text);
    assert_string_equal(pool->why, "");
    return moves_finish(*topology, &rng);
}

static void assert_refused(struct topology **topology, struct pool *pool, const char *text,
                           const char *why)
{
    assert_int_equal(steps_try(topology, pool, text), ERR_INVALID);
    assert_non_null(strstr(pool->why, why));
}

static void test_names(void **state)
{
    static const char *const others[] = {"n",     "n12",   "n1.",   "n1.0",   "n1.1",
                                         "n1.02", "n1.65", "n1.2x", "n1.2.2", "n1.+2"};
    struct member members[] = {member_make(1, 2), member_make(1, 1), member_make(1, 3)};
    char name[NAME_SIZE_MAX + 1], longest[NAME_SIZE_MAX] = {0};

    (void)state;
    for (uint32_t number = 1; number <= PROCESSES_MAX; number++) {
        assert_true(process_name_make("10.0.0.1", number, name));
        assert_int_equal(process_number("10.0.0.1", name), number);
    }
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        assert_int_equal(process_number("n1", others[i]), 0);
    memset(longest, 'x', sizeof longest - 1);
    assert_false(process_name_make(longest, 2, name));
    members[2].host[0] = 'x';
    assert_int_equal(process_first(members, 3, 0), 1);
    assert_int_equal(process_first(members, 3, 1), 1);
    assert_int_equal(process_first(members, 3, 2), 2);
}

static void test_equal_nodes_stay_in_lanes_through_changes(void **state)
{
    (void)state;
    for (uint32_t seed = 0; seed < SEEDS; seed++) {
        struct pool pool = {0};
        struct topology *topology;
        uint32_t each, moved;
        struct rng rng;

        rng_init(&rng, seed);
        each = 2 + (uint32_t)rng_below(&rng, EACH_MAX - 1);
        topology = cluster_draw(&rng, 1 + (uint32_t)rng_below(&rng, 6), each);
        assert_in_lanes(topology, each);
        assert_int_equal(change(&topology, &pool, "weight n1 100"), 0);
        assert_int_equal(change(&topology, &pool, "double"), 0);
        assert_in_range(change(&topology, &pool, "weight n1 100"), 0, topology->member_count);
        assert_in_lanes(topology, each);
        pool_start(&pool, 7, each);
        pool_start(&pool, 8, each);
        moved = change(&topology, &pool, "join n7");
        assert_in_lanes(topology, each);
        assert_int_equal(moved, node_owns(topology, 7));
        assert_int_equal(change(&topology, &pool, "replace n7 n8"), moved);
        assert_int_equal(node_owns(topology, 8), moved);
        (void)change(&topology, &pool, "leave n1");
        assert_in_lanes(topology, each);
        assert_int_equal(node_owns(topology, 1), 0);
        topology_free(topology);
    }
}

// In one plan or node by node. The replicas of a shard are on distinct nodes all the time.
static void test_conversion_ends_in_lanes(void **state)
{
    (void)state;
    for (uint32_t seed = 0; seed < SEEDS; seed++) {
        uint32_t nodes = 2 + seed % 5, each = 2 + seed / 5 % 3;
        struct topology *topology;
        struct pool pool = {0};
        struct rng rng;

        rng_init(&rng, seed);
        topology = cluster_draw(&rng, nodes, 1);
        for (uint32_t node = 1; node <= nodes; node++) {
            char step[16];

            pool_start(&pool, node, each);
            snprintf(step, sizeof step, "join n%u", node);
            assert_int_equal(steps_try(&topology, &pool, step), 0);
            if (node == nodes || rng_below(&rng, 2))
                (void)moves_finish(topology, &rng);
        }
        assert_int_equal(topology->member_count, nodes * each);
        assert_in_lanes(topology, each);
        topology_free(topology);
    }
}

static void test_processes_divide_the_weight_of_their_node(void **state)
{
    struct topology *topology = cluster(256, 2, "1234");
    struct pool pool = {0};

    (void)state;
    assert_on_distinct_nodes(topology);
    for (uint32_t node = 1; node <= 4; node++)
        assert_int_equal(node_owns(topology, node), 128);
    assert_int_equal(topology_owned(topology, topology_member(topology, 403)), 32);
    (void)change(&topology, &pool, "leave n4.4");
    assert_int_equal(node_owns(topology, 4), 128);
    (void)change(&topology, &pool, "weight n3 300");
    assert_int_equal(node_owns(topology, 3), 256);
    topology_free(topology);
}

static void test_lanes_wait_for_the_step_align(void **state)
{
    static const char *const steps[] = {"leave n6", "remove n6 --dead", "weight n6 0\nleave n6",
                                        "replace n6 n7"};

    (void)state;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        struct topology *topology = cluster(256, 3, "444442");
        struct pool pool = {0};

        pool_start(&pool, 7, 4);
        assert_int_equal(node_owns(topology, 6), 128);
        assert_int_equal(change(&topology, &pool, steps[i]), 128);
        assert_int_equal(change(&topology, &pool, "weight n1 100"), 0);
        assert_in_range(change(&topology, &pool, "align"), 500, 768);
        assert_in_lanes(topology, 4);
        topology_free(topology);
    }
}

static void test_lanes_return_if_cheap_or_if_a_process_leaves(void **state)
{
    struct topology *topology = cluster(256, 3, "33334");
    struct pool pool = {0};

    (void)state;
    (void)change(&topology, &pool, "leave n5.4");
    assert_in_lanes(topology, 3);
    pool_start(&pool, 6, 2);
    (void)change(&topology, &pool, "join n6");
    assert_in_range(change(&topology, &pool, "leave n6"), 128, 160);
    assert_in_lanes(topology, 3);
    topology_free(topology);
}

static void test_more_processes_than_shards(void **state)
{
    struct topology *topology = cluster(2, 3, "444");

    (void)state;
    assert_on_distinct_nodes(topology);
    topology_free(topology);
}

static void test_replace_with_another_number_of_processes(void **state)
{
    struct topology *topology = cluster(64, 3, "222");
    struct pool pool = {0};

    (void)state;
    pool_start(&pool, 4, 4);
    pool_start(&pool, 5, 1);
    (void)change(&topology, &pool, "weight n1 300\nreplace n1 n4");
    assert_int_equal(topology->members[topology_member(topology, 404)].weight, 300);
    assert_int_equal(topology_owned(topology, topology_member(topology, 404)), 16);
    (void)change(&topology, &pool, "replace n4 n5");
    assert_int_equal(node_owns(topology, 5), 64);
    topology_free(topology);
}

static void test_steps_treat_a_node_as_one(void **state)
{
    struct topology *topology = cluster(16, 3, "222");
    struct pool pool = {0};

    (void)state;
    assert_refused(&topology, &pool, "leave n3", "a replication factor of 3");
    assert_refused(&topology, &pool, "label n1.2 --host x", "is a process of node n1");
    pool_start(&pool, 4, 3);
    assert_refused(&topology, &pool, "join n4.2", "is a process of node n4");
    pool.count -= 1;
    assert_refused(&topology, &pool, "join n4", "no node called n4.3");
    pool.count += 1;
    (void)change(&topology, &pool, "join n4\nlabel n4 --host x --zone z\nremove n1 --dead");
    for (uint32_t i = 0; i < topology->member_count; i++) {
        const struct member *member = &topology->members[i];

        assert_int_equal(member->role == ROLE_DEAD, node_of(member) == 1);
        assert_int_equal(strcmp(member->host, "x") == 0, node_of(member) == 4);
        assert_int_equal(strcmp(member->zone, "z") == 0, node_of(member) == 4);
    }
    topology_free(topology);
}

static void test_first_process_leaves_last(void **state)
{
    struct topology *topology = cluster(16, 3, "3333");
    struct pool pool = {0};

    (void)state;
    assert_refused(&topology, &pool, "leave n1\njoin n1.2\njoin n1.3", "node n1 is leaving");
    (void)change(&topology, &pool, "leave n1");
    for (uint64_t id = 102; id <= 103; id++) {
        assert_false(next_remove(topology, (uint16_t)topology_member(topology, 101)));
        assert_true(next_remove(topology, (uint16_t)topology_member(topology, id)));
    }
    assert_true(next_remove(topology, (uint16_t)topology_member(topology, 101)));
    topology_free(topology);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names),
        cmocka_unit_test(test_equal_nodes_stay_in_lanes_through_changes),
        cmocka_unit_test(test_conversion_ends_in_lanes),
        cmocka_unit_test(test_processes_divide_the_weight_of_their_node),
        cmocka_unit_test(test_lanes_wait_for_the_step_align),
        cmocka_unit_test(test_lanes_return_if_cheap_or_if_a_process_leaves),
        cmocka_unit_test(test_more_processes_than_shards),
        cmocka_unit_test(test_replace_with_another_number_of_processes),
        cmocka_unit_test(test_steps_treat_a_node_as_one),
        cmocka_unit_test(test_first_process_leaves_last),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
