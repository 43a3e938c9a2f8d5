// SPDX-License-Identifier: Apache-2.0
// Five gossip machines in virtual time, of which the last has a faulty network.
#include "gossip/loss.h"

#include "base/rng.h"
#include "gossip/machine.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES = 5, FAULTY = NODES - 1, STEP_MS = 50, QUEUE_MAX = 4096 };

static struct pool {
    struct swim *nodes[NODES];
    struct rng rng;
    uint64_t now_ms;
    unsigned loss_in, loss_out; // percent
    unsigned jitter_ms;
    unsigned lossy, one_way; // the other members that report this about the faulty one
    size_t count;
    struct datagram {
        unsigned from, to;
        uint64_t due_ms;
        struct buffer bytes;
    } queue[QUEUE_MAX];
} pool;

static struct swim_address address_of(unsigned node)
{
    return swim_address_of(slice_of("\x7f\0\0\1", 4), (uint16_t)(node + 1));
}

static void collect(unsigned from)
{
    size_t count;
    const struct swim_action *actions = swim_actions(pool.nodes[from], &count);

    for (size_t i = 0; i < count; i++) {
        unsigned to = actions[i].address.port - 1U;
        unsigned loss = to == FAULTY ? pool.loss_in : from == FAULTY ? pool.loss_out : 0;
        uint64_t delay_ms = to == FAULTY ? rng_below(&pool.rng, pool.jitter_ms + 1U) : 0;

        if (actions[i].kind != SWIM_DATAGRAM || to >= NODES || rng_below(&pool.rng, 100) < loss)
            continue;
        assert_true(pool.count < QUEUE_MAX);
        pool.queue[pool.count] = (struct datagram){from, to, pool.now_ms + delay_ms, {0}};
        buffer_add_slice(&pool.queue[pool.count++].bytes, actions[i].bytes);
    }
}

static void deliver(struct datagram datagram)
{
    struct swim_address from = address_of(datagram.from);

    swim_datagram(pool.nodes[datagram.to], pool.now_ms, &from, buffer_slice(&datagram.bytes));
    buffer_done(&datagram.bytes);
    collect(datagram.to);
}

static void run(uint64_t seconds)
{
    for (uint64_t step = 0; step < seconds * 1000 / STEP_MS; step++) {
        pool.now_ms += STEP_MS;
        for (unsigned i = 0; i < NODES; i++) {
            swim_tick(pool.nodes[i], pool.now_ms);
            collect(i);
        }
        for (size_t i = 0; i < pool.count;) {
            struct datagram datagram = pool.queue[i++];

            if (datagram.due_ms > pool.now_ms)
                continue;
            pool.queue[--i] = pool.queue[--pool.count];
            deliver(datagram);
        }
    }
    pool.lossy = pool.one_way = 0;
    for (unsigned i = 0; i < FAULTY; i++) {
        pool.lossy += swim_path_to(pool.nodes[i], FAULTY + 1).is_lossy;
        pool.one_way += swim_path_to(pool.nodes[i], FAULTY + 1).is_one_way;
        assert_int_equal(swim_path_to(pool.nodes[i], 1).lossy_ms, 0);
    }
}

static void start(bool measures_loss)
{
    struct swim_settings settings;

    memset(&pool, 0, sizeof pool);
    rng_init(&pool.rng, 1);
    swim_settings_init(&settings, SWIM_LAN);
    settings.measures_loss = measures_loss;
    for (unsigned i = 0; i < NODES; i++) {
        settings.node_id = settings.seed = i + 1;
        settings.address = address_of(i);
        assert_int_equal(swim_new(&settings, 0, &pool.nodes[i]), 0);
    }
    for (unsigned i = 0; i < NODES * NODES; i++) {
        struct datagram datagram = {.from = i / NODES, .to = i % NODES};
        struct message alive = machine_about(pool.nodes[datagram.from]->self, MESSAGE_ALIVE);

        message_encode(&alive, &datagram.bytes);
        deliver(datagram);
    }
    run(20);
}

// Returns the number of datagrams that were sent.
static uint64_t pool_stop(void)
{
    uint64_t sent = 0;

    for (unsigned i = 0; i < NODES; i++) {
        sent += swim_counts(pool.nodes[i])->datagrams_out;
        swim_free(pool.nodes[i]);
    }
    while (pool.count)
        buffer_done(&pool.queue[--pool.count].bytes);
    return sent;
}

static void a_healthy_pool_sends_no_more(void **state)
{
    uint64_t sent;

    (void)state;
    start(false);
    sent = pool_stop();
    start(true);
    assert_int_equal(pool_stop(), sent);
}

static void loss_is_reported_while_it_lasts(void **state)
{
    (void)state;
    start(true);
    pool.loss_in = 30;
    run(20);
    for (int i = 0; i < 50; i++) {
        run(1);
        assert_true(pool.lossy >= 2);
    }
    pool.loss_in = 0;
    run(5);
    assert_int_equal(pool.lossy, 0);
    assert_int_not_equal(swim_path_to(pool.nodes[0], FAULTY + 1).lossy_ms, 0);
    pool_stop();
}

static void outages_and_delays_are_not_loss(void **state)
{
    (void)state;
    start(true);
    for (int i = 0; i < 200; i++) {
        pool.loss_in = pool.loss_out = i < 100 && i % 5 < 2 ? 100 : 0;
        pool.jitter_ms = i < 100 ? 0 : 1500;
        run(1);
        assert_int_equal(pool.lossy + pool.one_way, 0);
    }
    pool_stop();
}

static void a_member_that_only_sends_is_reported(void **state)
{
    (void)state;
    start(true);
    pool.nodes[FAULTY]->settings.timing.suspicion_mult = 20; // it has no TCP probes here
    pool.nodes[FAULTY]->awareness.max = 1;
    pool.loss_in = 100;
    run(18);
    assert_true(pool.one_way >= 2);
    pool.loss_in = 0;
    run(1);
    assert_int_equal(pool.one_way, 0);
    pool_stop();
}

static void a_check_follows_a_member_that_moves(void **state)
{
    struct swim_member *member;

    (void)state;
    start(true);
    member = members_find(&pool.nodes[0]->members, member_name(pool.nodes[FAULTY]->self));
    member->state = MEMBER_DEAD;
    member->address = address_of(NODES);
    loss_pinged(pool.nodes[0], member_name(member));
    member->state = MEMBER_ALIVE;
    member->address = address_of(FAULTY);
    run(20);
    assert_int_equal(pool.one_way, 0);
    pool_stop();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_healthy_pool_sends_no_more),
        cmocka_unit_test(loss_is_reported_while_it_lasts),
        cmocka_unit_test(outages_and_delays_are_not_loss),
        cmocka_unit_test(a_member_that_only_sends_is_reported),
        cmocka_unit_test(a_check_follows_a_member_that_moves),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
