// SPDX-License-Identifier: Apache-2.0
// What the simulator foretells for static shards is what a cluster's plan does, shard by shard.
#include "base/check.h"
#include "base/rng.h"
#include "node/data/planner/next.h"
#include "sim/study/scheme/scheme.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { CLUSTERS = 40, CHANGES = 8, NODES_MOST = 8 + CHANGES };

static struct member member_of(const struct scheme_node *node, uint32_t number)
{
    struct member member = {.id = node->id, .weight = node->weight};

    snprintf(member.name, sizeof member.name, "n%u", number + 1);
    if (node->zone != SCHEME_NO_ZONE)
        snprintf(member.zone, sizeof member.zone, "zone-%u", node->zone);
    return member;
}

// Ids rise, so that a member has the number of its node.
static struct scheme_node node_draw(struct rng *rng, uint32_t number, uint32_t zones)
{
    return (struct scheme_node){.id = (uint64_t)(number + 1) << 32 | rng_below(rng, UINT32_MAX),
                                .weight = rng_below(rng, 2) ? SCHEME_WEIGHT : 2 * SCHEME_WEIGHT,
                                .zone = (uint16_t)(zones ? number % zones : SCHEME_NO_ZONE)};
}

static struct topology *cluster_of(const struct scheme_setup *setup)
{
    struct member members[NODES_MOST];
    uint16_t *owners = memory_new(sizeof *owners * setup->shards * setup->replicas);
    struct topology first = {.epoch = 1,
                             .cluster = 1,
                             .seed = setup->seed,
                             .shards = setup->shards,
                             .replicas = setup->replicas,
                             .members = members,
                             .member_count = setup->node_count,
                             .owners = owners};
    struct topology *cluster;

    for (uint32_t i = 0; i < setup->node_count; i++)
        members[i] = member_of(&setup->nodes[i], i);
    assert_int_equal(plan_table(&first, NULL, NULL), 0);
    cluster = topology_next(&first);
    free(owners);
    return cluster;
}

// All heirs follow. How many there were.
static uint32_t plan_carry_out(struct topology *cluster)
{
    uint32_t moved = 0;

    assert_int_equal(next_plan(cluster, NULL), 0);
    for (uint32_t place = 0; place < cluster->shards * cluster->replicas; place++) {
        if (!next_switch(cluster, place))
            continue;
        next_settle(cluster, place);
        moved += 1;
    }
    return moved;
}

static uint32_t change_both(struct rng *rng, uint32_t zones, struct scheme *scheme,
                            struct topology *cluster)
{
    uint32_t count = scheme->setup.node_count;
    uint32_t number = (uint32_t)rng_below(rng, count);
    struct scheme_node node = node_draw(rng, count, zones);
    struct member member = member_of(&node, count);
    uint64_t draw = scheme->nodes[number].weight ? rng_below(rng, 6) : 0;

    if (draw == 5) {
        assert_int_equal(scheme_double(scheme), 0);
        assert_true(next_double(cluster));
        return 0;
    }
    if (draw == 4) {
        assert_int_equal(scheme_reweigh(scheme, number, 3 * SCHEME_WEIGHT), 0);
        cluster->members[number].weight = 3 * SCHEME_WEIGHT;
    } else if (draw >= 2 && scheme->present > cluster->replicas) {
        assert_int_equal(scheme_remove(scheme, number), 0);
        cluster->members[number].role = ROLE_LEAVING;
    } else {
        assert_int_equal(scheme_add(scheme, node, NULL), 0);
        assert_int_equal(next_add(cluster, &member), count);
    }
    return plan_carry_out(cluster);
}

static void owners_agree(struct scheme *scheme, const struct topology *cluster)
{
    assert_int_equal(scheme->setup.shards, cluster->shards);
    for (uint32_t shard = 0; shard < cluster->shards; shard++) {
        uint64_t hash = shard;
        uint16_t owners[REPLICAS_MAX];

        scheme_locate(scheme, &(struct scheme_batch){.count = 1, .hash = &hash},
                      &(struct scheme_places){.owners = owners});
        for (uint32_t i = 0; i < cluster->replicas; i++)
            assert_int_equal(topology_rank(cluster, shard, owners[i]), i);
    }
}

static void the_same_shards_go_to_the_same_nodes(void **state)
{
    uint32_t moved = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= CLUSTERS; seed++) {
        struct scheme_node nodes[NODES_MOST];
        struct scheme_setup setup = {.seed = seed, .nodes = nodes};
        uint32_t zones = seed % 2 ? 0 : 3;
        struct topology *cluster;
        struct scheme *scheme;
        struct rng rng;

        rng_init(&rng, seed);
        setup.replicas = 1 + (uint32_t)rng_below(&rng, 3);
        setup.node_count = 3 + (uint32_t)rng_below(&rng, 6);
        setup.shards = 8u << rng_below(&rng, 4);
        for (uint32_t i = 0; i < setup.node_count; i++)
            nodes[i] = node_draw(&rng, i, zones);
        scheme = scheme_new(scheme_find("static"), &setup);
        cluster = cluster_of(&setup);
        for (int i = 0; i < CHANGES; i++) {
            moved += change_both(&rng, zones, scheme, cluster);
            owners_agree(scheme, cluster);
        }
        scheme_free(scheme);
        topology_free(cluster);
    }
    assert_true(moved > CLUSTERS * CHANGES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_same_shards_go_to_the_same_nodes)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
