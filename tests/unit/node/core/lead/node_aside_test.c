// SPDX-License-Identifier: Apache-2.0
// Redis commands and conditional writes while a healthy leader steps aside and returns.
#include "node/core/relay/transition.h"
#include "node/core/runtime/owners.h"
#include "sim/cluster/world/host.h"
#include "sim/faults/redis/client.h"
#include "sim/faults/redis/cluster.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define SCRIPT                                                                                     \
    "EVAL redis.call('set',KEYS[1],redis.call('get',KEYS[1])or(0));"                               \
    "return(redis.call('incr',KEYS[1])) 1 k"

enum { MS = 1000, NODES = 3, STEP_MS = 3 };
enum role { LEADER, SUBSTITUTE, THIRD }; // the ranks in the only shard

static struct play {
    struct redis_cluster cluster;
    struct sim_settings settings;
    struct verdict verdict;
    uint32_t apart_us[NODES * NODES];
    struct redis_client clients[NODES]; // by role
    const char *commands[NODES];        // that they repeat; each adds one to a counter
    bool writes_conditionally;          // so does a native client, with a key of its own
    bool loses_applies;                 // from the leader to the third owner
    bool loses_decisions;               // on their way to the leader
    bool delays_return;                 // the substitute gets no decisions, the third no reports
    int64_t increments, sum;            // of the returned totals
    uint32_t served, grants;            // by the leader: forwarded requests, and the lead
} play;

static void on_reply(void *data, uint32_t at, const struct redis_reply *reply)
{
    (void)data;
    (void)at;
    if (reply->type <= TYPE_NULL)
        fail_msg("%.*s", (int)reply->raw.size, (const char *)reply->raw.data);
    if (reply->type != TYPE_NUMBER)
        return;
    play.increments += 1;
    play.sum += reply->number;
}

static bool drops(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    (void)data;
    if (from == play.clients[LEADER].node) {
        play.served += message->kind == MESSAGE_FORWARDED && !message->reply->err;
        play.grants += message->kind == MESSAGE_SUCCESSION &&
                       message->payload.data[0] == (SUCCESSION_GRANT | SUCCESSION_STRICT);
    }
    if (play.delays_return && message->kind == MESSAGE_SUCCESSION)
        return to == play.clients[THIRD].node && message->payload.data[0] == SUCCESSION_SLOW;
    if (play.delays_return && message->kind == MESSAGE_DECIDED)
        return to == play.clients[SUBSTITUTE].node;
    if (message->kind == MESSAGE_DECIDED)
        return play.loses_decisions && to == play.clients[LEADER].node;
    return play.loses_applies && message->kind == MESSAGE_APPLY &&
           from == play.clients[LEADER].node && to == play.clients[THIRD].node;
}

static void configure(void *data, struct node_settings *settings)
{
    (void)data;
    settings->steps_aside = true;
}

static struct node *leader(void)
{
    return host_node(play.cluster.sim, play.clients[LEADER].node);
}

static void command_send(enum role role, const char *command)
{
    (void)redis_client_add(&play.clients[role], slice_of_text(command));
    redis_client_send(&play.clients[role], UINT64_C(60000) * MS);
}

static struct request put_of(const char *bucket)
{
    struct request request;

    request_init(&request, METHOD_PUT);
    request.bucket = slice_of_text(bucket);
    request.key = slice_of_text("\1x");
    request.write.value = slice_of("\0v", 2);
    return request;
}

static void pass(uint32_t ms)
{
    struct request conditional = put_of("plain");

    conditional.write.condition = CONDITION_ANY;
    for (uint32_t at = 0; at < ms; at += STEP_MS) {
        for (enum role role = LEADER; role <= THIRD; role++) {
            if (play.commands[role] && !play.clients[role].count)
                command_send(role, play.commands[role]);
        }
        if (play.writes_conditionally && !play.cluster.is_asking)
            redis_cluster_ask(&play.cluster, play.clients[THIRD].node, &conditional);
        sim_run(play.cluster.sim, sim_now_us(play.cluster.sim) + (uint64_t)STEP_MS * MS);
    }
}

static int set_up(void **state)
{
    (void)state;
    play = (struct play){0};
    sim_settings_init(&play.settings);
    play.settings.segment_bytes = play.settings.memtable_bytes = 8 << 20;
    play.settings.apart_us = play.apart_us;
    play.settings.calls = (struct sim_calls){.drops = drops, .configure_node = configure};
    for (uint32_t i = 0; i < NODES * NODES; i++)
        play.apart_us[i] = 4 * MS;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    redis_cluster_done(&play.cluster);
    for (uint32_t i = 0; i < NODES; i++)
        redis_client_done(&play.clients[i]);
    verdict_done(&play.verdict);
    return 0;
}

static void begin(void)
{
    redis_cluster_init(&play.cluster, &play.settings, &play.verdict);
    assert_int_equal(sim_init(play.cluster.sim, 1, NODES), 0);
    pass(5000);
    for (uint32_t i = 0; i < NODES; i++) {
        const struct node *node = host_node(play.cluster.sim, i);
        struct redis_client *client = &play.clients[owner_rank(node, 0, node->settings.self.id)];

        *client = (struct redis_client){.ports = &play.cluster.ports, .node = i, .reply = on_reply};
        rng_init(&client->rng, i);
    }
}

static void begin_in_regions(void)
{
    static const char *regions[] = {"eu", "us", "ap"};

    play.settings.regions = regions;
    play.settings.copies = "eu=1,us=1,ap=1";
    begin();
}

// Lets the clients finish, and checks that no request has failed and no total was repeated.
static void finish(void)
{
    memset(play.commands, 0, sizeof play.commands);
    play.writes_conditionally = false;
    pass(5000);
    for (uint32_t i = 0; i < NODES; i++)
        assert_int_equal(play.clients[i].count, 0);
    assert_int_equal(play.cluster.failures, 0);
    assert_true(play.increments > 0 && verdict_is_clean(&play.verdict));
    assert_int_equal(play.sum, play.increments * (play.increments + 1) / 2);
}

static void first_local_commands_exclude_the_scripts_of_the_substitute(void **state)
{
    (void)state;
    begin_in_regions();
    command_send(LEADER, "QUORATE LEVEL local local");
    node_force_slow(leader(), UINT64_C(60000) * MS);
    pass(5000);
    play.commands[SUBSTITUTE] = SCRIPT;
    pass(250);
    assert_true(leader()->is_aside);
    play.commands[LEADER] = "INCR k";
    pass(500);
    assert_false(leader()->is_aside);
    finish();
}

static void the_leader_stays_for_an_idle_local_database(void **state)
{
    struct request request;

    (void)state;
    begin_in_regions();
    request_init(&request, METHOD_BUCKET_SET);
    request.bucket = slice_of_text("$redis.0");
    request.set = BUCKET_SET_W;
    request.bucket_set.properties.w = LEVEL_LOCAL;
    redis_cluster_ask(&play.cluster, play.clients[THIRD].node, &request);
    command_send(LEADER, "QUORATE LEVEL quorum quorum");
    pass(1000);
    command_send(LEADER, "INCR k");
    pass(1000);
    node_force_slow(leader(), UINT64_C(60000) * MS);
    pass(1000);
    assert_true(node_avoid(leader()) && !leader()->is_aside);
    finish();
}

// The old leader finishes its last request only after twice the timeout of the others.
static void a_slow_handover_fails_no_request(void **state)
{
    struct request stuck = put_of("$redis.0");

    (void)state;
    begin();
    stuck.w = LEVEL_ALL;
    stuck.timeout_ms = 4000;
    play.loses_applies = true;
    redis_cluster_ask(&play.cluster, play.clients[LEADER].node, &stuck);
    pass(100);
    play.loses_applies = play.cluster.is_asking = false;
    play.writes_conditionally = true;
    node_force_slow(leader(), UINT64_C(60000) * MS);
    pass(400);
    command_send(SUBSTITUTE, "INCR k");
    command_send(THIRD, SCRIPT);
    command_send(LEADER, "EVAL_RO return(redis.call('type',KEYS[1])) 1 k");
    pass(3000);
    assert_int_equal(play.increments, 0);
    assert_int_equal(play.cluster.failures, 0);
    pass(1000);
    assert_int_equal(play.cluster.failures--, 1);
    finish();
}

// The script writes too much for one commit. Its second attempt starts about 24 ms after `ms`, and
// the leader announces its return at 200 ms.
static void commit_in_parts_at(uint32_t ms)
{
    play.settings.segment_bytes = play.settings.memtable_bytes = 64 << 20;
    begin();
    node_force_slow(leader(), UINT64_C(60000) * MS);
    pass(4000);
    command_send(THIRD, SCRIPT);
    pass(300);
    assert_true(leader()->is_aside);
    sim_run(play.cluster.sim, leader()->next_upkeep_us + MS);
    node_force_slow(leader(), 0);
    pass(ms);
    command_send(THIRD, "EVAL redis.call('hset',KEYS[1],1,string.rep('a',2100000));"
                        "redis.call('hset',KEYS[1],2,string.rep('b',2100000));"
                        "return('OK') 1 {k}a");
    pass(213 - ms);
    play.writes_conditionally = true;
    pass(300);
    finish();
    assert_false(leader()->is_aside);
}

static void a_commit_in_parts_delays_a_return(void **state)
{
    (void)state;
    commit_in_parts_at(177);
}

static void a_commit_in_parts_waits_for_an_announced_return(void **state)
{
    (void)state;
    commit_in_parts_at(186);
}

// The other owners accept the proposal, but the old leader only learns that from its successor.
static void a_deposed_leader_meets_the_level_of_its_script(void **state)
{
    (void)state;
    begin();
    command_send(LEADER, "QUORATE LEVEL quorum all");
    pass(100);
    command_send(LEADER, SCRIPT);
    pass(300);
    play.loses_decisions = true;
    command_send(LEADER, SCRIPT);
    pass(30);
    node_force_slow(leader(), UINT64_C(60000) * MS);
    pass(240);
    play.writes_conditionally = true;
    pass(100);
    play.loses_decisions = false;
    finish();
}

// The third owner sends a command before the leader steps aside, or before it has the report.
static void step_aside_during_a_script(const char *command, bool is_late)
{
    begin();
    if (is_late) { // at this level, an increment is a plain write
        command_send(THIRD, "QUORATE LEVEL one one");
        pass(STEP_MS);
    }
    command_send(SUBSTITUTE, SCRIPT);
    command_send(THIRD, command);
    pass(300);
    play.served = 0;
    play.loses_decisions = true;
    command_send(SUBSTITUTE, SCRIPT);
    pass(30);
    if (!is_late)
        command_send(THIRD, command);
    node_force_slow(leader(), UINT64_C(60000) * MS);
    while (!leader()->is_aside)
        pass(STEP_MS);
    if (is_late)
        command_send(THIRD, command);
    pass(30);
    play.loses_decisions = false;
    pass(600);
    command_send(SUBSTITUTE, SCRIPT);
    finish();
    assert_int_equal(play.grants, 1);
}

static void a_queued_script_moves_to_the_substitute(void **state)
{
    (void)state;
    step_aside_during_a_script(SCRIPT, false);
    assert_int_equal(play.served, 1);
}

static void a_write_that_waits_for_a_lock_borrows_the_lead_once(void **state)
{
    (void)state;
    step_aside_during_a_script("INCR k", true);
    assert_int_equal(play.served, 2);
}

// The first put waits for a script's lock at the substitute, and the second arrives in its drain.
static void a_write_that_waits_for_a_lock_is_not_overtaken(void **state)
{
    struct request put = put_of("$redis.0");

    (void)state;
    begin();
    node_force_slow(leader(), UINT64_C(60000) * MS);
    pass(4000);
    command_send(SUBSTITUTE, SCRIPT);
    pass(300);
    play.delays_return = true;
    command_send(SUBSTITUTE, "EVAL redis.call('get',KEYS[1]);"
                             "return(redis.call('set',KEYS[1],0)) 1 x");
    pass(30);
    redis_cluster_ask(&play.cluster, play.clients[THIRD].node, &put);
    node_force_slow(leader(), 0);
    while (leader()->is_aside)
        pass(STEP_MS);
    pass(30);
    assert_true(play.cluster.is_asking);
    play.cluster.is_asking = false;
    put.write.value = slice_of("\0001", 2);
    redis_cluster_ask(&play.cluster, play.clients[THIRD].node, &put);
    pass(30);
    play.delays_return = false;
    pass(1000);
    command_send(THIRD, "INCR x"); // fails on the first value
    finish();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(first_local_commands_exclude_the_scripts_of_the_substitute),
        TEST(the_leader_stays_for_an_idle_local_database),
        TEST(a_slow_handover_fails_no_request),
        TEST(a_queued_script_moves_to_the_substitute),
        TEST(a_write_that_waits_for_a_lock_borrows_the_lead_once),
        TEST(a_write_that_waits_for_a_lock_is_not_overtaken),
        TEST(a_commit_in_parts_delays_a_return),
        TEST(a_commit_in_parts_waits_for_an_announced_return),
        TEST(a_deposed_leader_meets_the_level_of_its_script)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
