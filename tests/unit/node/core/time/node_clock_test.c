// SPDX-License-Identifier: Apache-2.0
// How nodes come to know each other's clocks: when they ask, what they believe, and that a write
// does not overtake the first answers. What follows from the clocks: wall_test, the stories ttl-*.
#include "node/core/time/state.h"
#include "tests/lib/query.h"
#include "tests/lib/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { SECOND = 1000000, HOUR_MS = 3600000 };

static struct world *world_of(uint32_t nodes, uint64_t seed)
{
    struct world *world =
        world_new(&(struct world_settings){.nodes = nodes, .seed = seed, .delay_us_max = 500});

    assert_int_equal(world_init(world, 4, nodes), 0);
    return world;
}

static const struct node *machine(struct world *world, uint32_t node)
{
    return world_node(world, node)->turn.node;
}

static uint64_t clock_messages(const struct world *world)
{
    return world_sent(world, MESSAGE_CLOCK_GET) + world_sent(world, MESSAGE_CLOCK);
}

// Every pair asks each other three times a minute, and nothing else is said.
static void an_idle_cluster_says_little(void **state)
{
    struct world *world = world_of(3, 1);
    uint64_t before, offers;

    (void)state;
    world_run(world, 60 * (uint64_t)SECOND);
    before = clock_messages(world);
    offers = world_sent(world, MESSAGE_OFFER);
    world_run(world, 10 * 60 * (uint64_t)SECOND);
    assert_in_range(clock_messages(world) - before, 10 * 3 * 12 * 9 / 10, 10 * 3 * 12);
    assert_int_equal(world_sent(world, MESSAGE_OFFER), offers);
    for (uint32_t node = 0; node < 3; node++)
        assert_int_equal(machine(world, node)->time->wall.known, 3);
    world_free(world);
}

// By its own clock, an hour behind, what the node writes first would have expired long since.
static void a_write_waits_for_the_first_answers(void **state)
{
    struct world *world = world_of(3, 2);
    struct request put = query_put("k", "value");
    struct world_reply reply;
    uint64_t ticket;

    (void)state;
    query_put_ok(world, 0, "j", "value");
    world_crash(world, 0);
    world_node(world, 0)->wall_skew_ms = -HOUR_MS;
    world_set_mute(world, MESSAGE_CLOCK, true);
    world_run(world, SECOND / 100); // an answer may be under way
    world_restart(world, 0);
    put.write.ttl_ms = 10000;
    ticket = world_request(world, 0, &put);
    world_run(world, SECOND / 2);
    assert_false(world_reply(world, ticket).came);
    world_crash(world, 2); // its link comes up again, and it is asked at once
    world_set_mute(world, MESSAGE_CLOCK, false);
    world_restart(world, 2);
    assert_int_equal(world_wait(world, ticket).err, 0);
    reply = query_expect(world, 1, "k", "value");
    assert_in_range(reply.reply->kv.versions[0].expires_ms, machine(world, 1)->wall_ms + 9000,
                    machine(world, 1)->wall_ms + 11000);
    world_free(world);
}

static void a_write_does_not_wait_for_ever(void **state)
{
    struct world *world = world_of(3, 3);
    uint64_t began_us;

    (void)state;
    world_crash(world, 0);
    world_set_mute(world, MESSAGE_CLOCK, true);
    world_restart(world, 0);
    began_us = world_now_us(world);
    query_put_ok(world, 0, "k", "value");
    assert_in_range(world_now_us(world) - began_us, SECOND * 9 / 10, SECOND * 13 / 10);
    began_us = world_now_us(world);
    query_put_ok(world, 0, "l", "value");
    assert_true(world_now_us(world) - began_us < SECOND / 10);
    assert_int_equal(machine(world, 0)->expiry_ms, 0);
    world_free(world);
}

static void a_plan_step_that_waits_is_staged_once(void **state)
{
    struct world *world = world_of(3, 3);
    struct world_reply reply;
    struct request plan, commit;
    uint64_t ticket;

    (void)state;
    world_run(world, SECOND);
    world_crash(world, 0);
    world_set_mute(world, MESSAGE_CLOCK, true);
    world_restart(world, 0);
    world_run(world, SECOND / 2);
    request_init(&plan, METHOD_PLAN);
    plan.plan.action = PLAN_ADD;
    plan.plan.steps = slice_of_text("weight n2 50");
    ticket = world_request(world, 0, &plan);
    // A commit that shares the read of the plan must not take the unwritten step.
    request_init(&commit, METHOD_PLAN);
    commit.plan.action = PLAN_COMMIT;
    assert_int_equal(world_wait(world, world_request(world, 0, &commit)).err, ERR_PRECONDITION);
    reply = world_wait(world, ticket);
    assert_int_equal(reply.err, 0);
    assert_true(slice_is(reply.reply->cluster.steps, "weight n2 50\n"));
    world_free(world);
}

// An answer that lay about for longer than a second tells a time that is over; one from a stranger,
// or to a question of an earlier boot, tells nothing.
static void late_answers_are_dropped(void **state)
{
    struct world *world = world_of(3, 4);
    struct node *node = world_node(world, 0)->turn.node;
    struct message message = {.kind = MESSAGE_CLOCK, .clock_ms = 1};
    struct event event = {.kind = EVENT_MESSAGE, .message = &message};
    int64_t ahead_ms;

    (void)state;
    world_run(world, SECOND);
    ahead_ms = node->time->wall.said[0].ahead_ms;
    event.now_us = world_now_us(world);
    event.wall_ms = node->time->clock_ms;
    event.from = node->time->wall.said[0].member;
    message.op = event.now_us - SECOND - 1;
    node_step(node, &event);
    message.op = event.now_us + 1;
    node_step(node, &event);
    assert_int_equal(node->time->wall.said[0].ahead_ms, ahead_ms);
    event.from = 12345;
    message.op = event.now_us;
    node_step(node, &event);
    assert_int_equal(node->time->wall.said_count, 2);
    event.from = node->time->wall.said[0].member;
    node_step(node, &event);
    assert_int_not_equal(node->time->wall.said[0].ahead_ms, ahead_ms);
    world_free(world);
}

// Timestamps decide between writes that have not seen each other, such as one on a fallback node
// and a later one on an owner. With correct clocks, they must not lag by the reports' delay.
static void timestamps_do_not_lag_on_a_slow_network(void **state)
{
    struct world *world =
        world_new(&(struct world_settings){.nodes = 3, .seed = 5, .delay_us_max = SECOND / 5});

    (void)state;
    assert_int_equal(world_init(world, 4, 3), 0);
    world_run(world, 30 * (uint64_t)SECOND);
    for (uint32_t node = 0; node < 3; node++) // a first write waits for the bucket's properties
        query_put_ok(world, node, "first", "value");
    for (uint32_t node = 0; node < 3; node++) {
        const char key[] = {(char)('a' + node), 0};
        struct request put = query_put(key, "value");
        uint64_t ticket = world_request(world, node, &put);
        uint64_t clock_ms = machine(world, node)->time->clock_ms;
        struct world_reply reply;

        assert_int_equal(world_wait(world, ticket).err, 0);
        reply = query_expect(world, node, key, "value");
        assert_int_equal(reply.reply->kv.versions[0].stamp >> STAMP_LOGICAL_BITS, clock_ms);
    }
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_idle_cluster_says_little),
        cmocka_unit_test(a_write_waits_for_the_first_answers),
        cmocka_unit_test(a_write_does_not_wait_for_ever),
        cmocka_unit_test(a_plan_step_that_waits_is_staged_once),
        cmocka_unit_test(late_answers_are_dropped),
        cmocka_unit_test(timestamps_do_not_lag_on_a_slow_network),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
