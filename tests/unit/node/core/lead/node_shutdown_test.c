// SPDX-License-Identifier: Apache-2.0
// Graceful restarts of simulated nodes, while clients keep other nodes busy.
#include "base/err.h"
#include "node/data/group.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/net.h"
#include "sim/cluster/world/sim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { SECOND = 1000000, NODES = 4, ENTRIES = 2, CLIENTS = 12, THINK_US = 10000 };

struct play {
    struct sim *sim;
    uint32_t apart_us[NODES * NODES];
    uint64_t requests, replies;
};

// Each client repeats one kind of request at one of the first ENTRIES nodes.
static void client_ask(void *data, uint64_t client)
{
    static const struct request kinds[CLIENTS / ENTRIES] = {
        {.method = METHOD_PUT},
        {.method = METHOD_GET},
        {.method = METHOD_PUT, .write.condition = CONDITION_ABSENT},
        {.method = METHOD_GET, .latest = true},
        {.method = METHOD_DELETE},
        {.method = METHOD_ADD}};
    const struct request *kind = &kinds[client / ENTRIES];
    struct play *play = data;
    struct buffer name = {0}, record = {0};
    struct request request;

    request_init(&request, kind->method);
    request.write.condition = kind->write.condition;
    request.latest = kind->latest;
    buffer_add_format(&name, "k%u", (unsigned)++play->requests);
    group_encode(buffer_slice(&name), (struct slice){0}, &record);
    request.bucket = slice_of_text(kind->method == METHOD_ADD ? "$redis.0" : "b");
    request.key = buffer_slice(&record);
    sim_ask(play->sim, client % ENTRIES,
            sim_ticket(play->requests * CLIENTS + client, request.method), &request);
    buffer_done(&name);
    buffer_done(&record);
}

static void on_reply(void *data, uint64_t ticket, const struct reply *reply)
{
    struct play *play = data;

    if (reply->err && reply->err != ERR_NOT_FOUND)
        fail_msg("%s: %.*s", err_code(reply->err), (int)reply->text.size, reply->text.data);
    play->replies += 1;
    sim_call(play->sim, sim_now_us(play->sim) + THINK_US, client_ask, play,
             (ticket >> SIM_TICKET_METHOD_BITS) % CLIENTS);
}

static void pass(struct play *play, uint64_t us)
{
    sim_run(play->sim, sim_now_us(play->sim) + us);
}

static void begin(struct play *play, uint32_t one_way_us, uint32_t rejoin_us)
{
    struct sim_settings settings;

    *play = (struct play){0};
    for (uint32_t i = 0; i < NODES * NODES; i++)
        play->apart_us[i] = one_way_us;
    sim_settings_init(&settings);
    settings.nodes = NODES;
    settings.apart_us = play->apart_us;
    if (rejoin_us)
        settings.rejoin_us = rejoin_us;
    settings.data = play;
    settings.calls.reply = on_reply;
    play->sim = sim_new(&settings);
    assert_int_equal(sim_init(play->sim, 4, 3), 0);
    pass(play, 2ULL * SECOND);
}

static void terminate(struct play *play, uint32_t node)
{
    uint64_t end_us = sim_now_us(play->sim) + HOST_DRAIN_US / 2;

    host_terminate(play->sim, node);
    while (host_state(play->sim, node) != HOST_DOWN)
        assert_true(sim_step(play->sim, end_us));
}

static void restart_under_load(uint32_t one_way_us)
{
    struct play play;

    begin(&play, one_way_us, 0);
    for (uint32_t client = 0; client < CLIENTS; client++)
        client_ask(&play, client);
    for (uint32_t round = 0; round < 6; round++) {
        uint32_t node = ENTRIES + round % (NODES - ENTRIES);
        uint64_t replies = play.replies;
        uint64_t resumes = sim_counts(play.sim)->traffic[MESSAGE_RESUME].count;

        terminate(&play, node);
        pass(&play, round % 3 * SECOND / 10);
        assert_int_equal(host_start(play.sim, node), 0);
        pass(&play, 3ULL * SECOND); // it catches up for two seconds
        assert_true(play.replies > replies + CLIENTS);
        assert_true(sim_counts(play.sim)->traffic[MESSAGE_RESUME].count > resumes);
    }
    sim_free(play.sim);
}

static void restarts_fail_no_request_on_a_lan(void **state)
{
    (void)state;
    restart_under_load(1000);
}

static void restarts_fail_no_request_on_a_wan(void **state)
{
    (void)state;
    restart_under_load(20000);
}

// The restarted node learns of each member after 2.5 to 5 s.
static void a_restarted_node_waits_for_late_links(void **state)
{
    struct play play;

    (void)state;
    begin(&play, 0, 5 * SECOND / 2);
    for (uint32_t node = 0; node < NODES; node++) {
        uint64_t resumes = sim_counts(play.sim)->traffic[MESSAGE_RESUME].count;
        uint64_t end_us = sim_now_us(play.sim) + 7ULL * SECOND;

        terminate(&play, node);
        assert_int_equal(host_start(play.sim, node), 0);
        while (sim_counts(play.sim)->traffic[MESSAGE_RESUME].count == resumes)
            assert_true(sim_step(play.sim, end_us));
        assert_true(net_is_linked(play.sim));
        pass(&play, 5ULL * SECOND);
    }
    sim_free(play.sim);
}

static void a_hung_peer_does_not_use_up_the_drain_timeout(void **state)
{
    struct play play;

    (void)state;
    begin(&play, 0, 0);
    host_pause(play.sim, 0);
    terminate(&play, 1);
    sim_free(play.sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(restarts_fail_no_request_on_a_lan),
        cmocka_unit_test(restarts_fail_no_request_on_a_wan),
        cmocka_unit_test(a_restarted_node_waits_for_late_links),
        cmocka_unit_test(a_hung_peer_does_not_use_up_the_drain_timeout),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
