// SPDX-License-Identifier: Apache-2.0
// The change feed in two regions. Each has three nodes and two replicas, so every node needs other
// owners for some shards.
#include "sim/cluster/world/sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { NODES = 6, US = 3, SHARDS = 16, REPLICAS = 4, SECOND_US = 1000000 };

struct counts {
    uint32_t pages;
    uint32_t local, remote; // questions to other nodes
};

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    (void)ticket;
    ((struct counts *)data)->pages += reply->method == METHOD_CHANGES && !reply->err;
}

static void on_message(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    struct counts *counts = data;

    if (message->kind == MESSAGE_FEED && from != to)
        *((from < US) == (to < US) ? &counts->local : &counts->remote) += 1;
}

static void a_feed_reads_from_owners_in_its_region(void **state)
{
    static const char *const regions[] = {"eu", "eu", "eu", "us", "us", "us"};
    struct counts counts = {0};
    struct sim_settings settings;
    struct request request;
    struct sim *sim;

    (void)state;
    sim_settings_init(&settings);
    settings.nodes = NODES;
    settings.regions = regions;
    settings.copies = "eu=2,us=2";
    settings.data = &counts;
    settings.calls = (struct sim_calls){.reply = on_reply, .message = on_message};
    sim = sim_new(&settings);
    assert_int_equal(sim_init(sim, SHARDS, REPLICAS), 0);
    sim_run(sim, sim_now_us(sim) + 5 * SECOND_US);
    request_init(&request, METHOD_CHANGES);
    for (uint32_t node = 0; node < NODES; node++)
        sim_ask(sim, node, sim_ticket(node + 1, METHOD_CHANGES), &request);
    sim_run(sim, sim_now_us(sim) + SECOND_US);
    assert_int_equal(counts.pages, NODES);
    assert_true(counts.local >= NODES);
    assert_int_equal(counts.remote, 0);
    sim_free(sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_feed_reads_from_owners_in_its_region)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
