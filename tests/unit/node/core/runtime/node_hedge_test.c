// SPDX-License-Identifier: Apache-2.0
// Hedged reads: what they may cost where all peers are slow, and that a peer that says nothing is
// asked past however few may be hedged.
#include "base/err.h"
#include "node/core/read/get_hedge.h"
#include "node/core/runtime/peers.h"
#include "node/data/status.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { READS = 2000, BURST = 32, AT_ONCE = 600 };

static uint64_t hedges_of(struct world *world, uint32_t node)
{
    struct request request;

    request_init(&request, METHOD_STATUS);
    return query(world, node, &request).reply->status->hedges;
}

static uint64_t reads_run(struct world *world)
{
    struct request get = query_get("k");
    uint64_t ticket = 0;

    for (int i = 0; i < READS; i++) {
        ticket = world_request(world, 0, &get);
        world_run(world, 1000);
    }
    assert_int_equal(world_wait(world, ticket).err, 0);
    return hedges_of(world, 0);
}

static void slow_peers_do_not_get_more_to_do(void **state)
{
    // Slower than the first guess at a hedge delay, and spread wide: a twentieth is always late.
    struct world_settings settings = {.nodes = 3, .seed = 78, .delay_us_max = 60000};
    struct world *world = world_new(&settings);
    uint64_t hedges;

    (void)state;
    assert_int_equal(world_init(world, 16, 3), 0);
    query_put_ok(world, 0, "k", "value");
    hedges = reads_run(world);
    assert_in_range(hedges, 1, READS * 6 / 100 + BURST);
    world_free(world);
}

static void a_silent_peer_is_asked_past_by_every_read(void **state)
{
    struct world_settings settings = {.nodes = 3, .seed = 79, .delay_us_max = 200};
    struct world *world = world_new(&settings);
    struct request get = query_get("k");
    uint64_t tickets[AT_ONCE], hedges;

    (void)state;
    assert_int_equal(world_init(world, 16, 3), 0);
    query_put_ok(world, 0, "k", "value");
    // One of the two is asked first, whichever it is.
    world_run(world, 1000000);
    world_cut(world, 0, 1, false);
    for (int i = 0; i < AT_ONCE; i++)
        tickets[i] = world_request(world, 0, &get);
    world_run(world, 50000);
    for (int i = 0; i < AT_ONCE; i++)
        assert_true(world_reply(world, tickets[i]).came && !world_reply(world, tickets[i]).err);
    hedges = hedges_of(world, 0);
    assert_in_range(hedges, 2 * BURST, AT_ONCE);
    assert_int_equal(reads_run(world), hedges); // later reads do not ask it at all
    world_free(world);
}

static void a_queue_delays_a_free_hedge_only_within_the_timeout(void **state)
{
    static const struct {
        uint64_t timeout_ms, age_ms, silent_ms;
        bool is_free;
    } cases[] = {{2000, 600, 600, false}, {2000, 900, 0, true}, {800, 600, 0, true},
                 {800, 399, 399, false},  {40, 20, 20, true},   {10, 9, 9, false}};
    struct world *world = world_new(&(struct world_settings){.nodes = 3, .seed = 80});
    struct node *node = world_node(world, 0)->turn.node;
    uint64_t late = world_node(world, 1)->turn.node->settings.self.id;

    (void)state;
    assert_int_equal(world_init(world, 16, 3), 0);
    world_run(world, 2000000);
    while (hedge_is_earned(&node->get_hedge))
        hedge_pay(&node->get_hedge);
    node->pace.queue_ms = 500;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct op op = {.started_us = node->now_us - 1000 * cases[i].age_ms};

        op.deadline.item.key = op.started_us + 1000 * cases[i].timeout_ms;
        peer_find(node, late)->received_us = node->now_us - 1000 * cases[i].silent_ms;
        assert_int_equal(get_pay_hedge(node, &op, late), cases[i].is_free);
    }
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(slow_peers_do_not_get_more_to_do),
        cmocka_unit_test(a_silent_peer_is_asked_past_by_every_read),
        cmocka_unit_test(a_queue_delays_a_free_hedge_only_within_the_timeout),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
