// SPDX-License-Identifier: Apache-2.0
// The Redis workload of the simulator: it sends every command that a node serves, and its checkers
// tell wrong histories from right ones that look alike.
#include "node/resp/command.h"
#include "sim/faults/check/trial.h"
#include "sim/faults/redis/command.h"
#include "sim/faults/redis/scripts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { SEEDS_MAX = 100, COMMANDS_MAX = 1000 };

// ---- coverage -----------------------------------------------------------------------------------

static void note_command(void *data, uint64_t now_us, int node, const char *text)
{
    bool *is_sent = data;
    const struct command *command;
    char name[32];

    (void)now_us;
    (void)node;
    if (sscanf(text, "redis %*u to n%*u: %31s", name) != 1)
        return;
    command = command_find(slice_of_text(name));
    if (command)
        is_sent[command - commands] = true;
}

static void every_command_has_a_simulated_workload(void **state)
{
    static bool is_sent[COMMANDS_MAX];
    static struct trial trial = {.line = note_command, .data = is_sent};
    static struct trial_result result;
    struct buffer why = {0};
    size_t next = 0;

    (void)state;
    assert_true(command_count <= COMMANDS_MAX);
    assert_int_equal(knobs_set_read(&trial.set, slice_of_text("redis=8"), &why), 0);
    assert_int_equal(knobs_set_read(&trial.set, slice_of_text("nodes=1"), &why), 0);
    assert_int_equal(knobs_set_read(&trial.set, slice_of_text("mix=0"), &why), 0);
    assert_int_equal(knobs_set_read(&trial.set, slice_of_text("redis-watch=1"), &why), 0);
    assert_int_equal(knobs_set_read(&trial.set, slice_of_text("redis-sorted=1"), &why), 0);
    assert_int_equal(knobs_faults_read(&trial.set, "none", &why), 0);
    for (trial.seed = 1; trial.seed <= SEEDS_MAX && next < command_count; trial.seed++) {
        trial_run(&trial, &result);
        while (next < command_count && is_sent[next])
            next += 1;
    }
    if (next < command_count)
        fail_msg("the simulator never sends %s: add it to sim/faults/redis/table.c",
                 commands[next].name);
}

// ---- the checkers -------------------------------------------------------------------------------

// The n-th write of a history writes the n-th letter or, to a counter, 64 << n.
struct event_row {
    const char *command; // a template of the table
    uint64_t began, ended;
    const char *reply;
};

enum cluster { HEALTHY, STRICT, SPARED }; // SPARED: faults reach only other keys
enum { BLOCK = 50 };      // the commands that begin at this time are one MULTI block
enum { HEALED = 100 };    // from this time on, the replicas have converged
enum { CALM = 20000000 }; // from this time on, clients write to the healed cluster

static const struct redis_row *row_find(const char *text)
{
    for (size_t i = 0; i < redis_row_count; i++) {
        if (strcmp(redis_rows[i].text, text) == 0)
            return &redis_rows[i];
    }
    fail_msg("no row '%s'", text);
    return NULL;
}

static void record(struct redis_target *pair, enum cluster cluster, const struct event_row *event)
{
    struct redis_command command = {.row = row_find(event->command), .pair = pair};
    struct redis_op *op = &command.ops[0];
    struct buffer bytes = {0};
    struct arena arena = {0};
    struct redis_reply reply;
    struct rng rng;

    rng_init(&rng, 1); // so every command names the same elements
    redis_command_make(&command, &rng, &bytes);
    bytes.size = 0;
    buffer_add_format(&bytes, "%s\r\n", event->reply);
    assert_int_equal(redis_reply_parse(buffer_slice(&bytes), &arena, &reply), 0);
    op->outcome = redis_reply_outcome(&reply, &op->result.error);
    assert_true(reply.type == TYPE_ERROR || redis_command_read(&command, &reply));
    op->command = op->pipeline = (uint32_t)(pair->key.ops.size / sizeof *op);
    op->began = event->began;
    if (event->began == BLOCK) {
        op->is_script = op->is_in_block = true;
        op->pipeline = BLOCK;
    }
    op->ended = op->outcome == OUTCOME_UNKNOWN ? UINT64_MAX : event->ended;
    op->is_final = event->began >= HEALED && event->began < CALM;
    op->is_calm = op->is_faultless = cluster == HEALTHY || event->began >= CALM;
    buffer_add(&pair->key.ops, op, sizeof *op);
    buffer_done(&bytes);
    arena_done(&arena);
}

static bool is_accepted(enum redis_role role, enum cluster cluster, const struct event_row *events)
{
    struct redis_target pair[2] = {{.key.role = role}, {.key.role = role}};
    struct redis_rules rules = {0};
    struct incidents incidents = {0};
    struct verdict verdict = {.incidents = &incidents};
    bool is_clean;

    pair->key.is_lock = cluster == STRICT && strcmp(events->command, SCRIPT_TAKE) == 0;
    pair->is_volatile = strcmp(events->command, "set $k $v px $u") == 0;
    if (cluster == STRICT)
        incidents_add(&incidents, INCIDENT_DISTURBED, ALL_SLOTS, 0);
    for (; events->command; events++)
        record(pair, cluster, events);
    redis_check_truth(&pair->key, &rules, &verdict);
    redis_check_order(&pair->key, &verdict);
    is_clean = verdict_is_clean(&verdict);
    verdict_done(&verdict);
    buffer_done(&pair->key.ops);
    return is_clean;
}

#define HISTORY(...) ((const struct event_row[]){__VA_ARGS__, {0}})

static void a_deleted_key_stays_deleted(void **state)
{
    struct event_row events[] = {{"set $k $v", 1, 2, "+OK"},
                                 {"expire $k $s", 3, 6, ":1"},
                                 {"del $k", 4, 5, ":1"},
                                 {"get $k", 7, 8, "+A"},
                                 {0}};

    (void)state;
    assert_false(is_accepted(ROLE_TEXT, HEALTHY, events));
    events[3].reply = "_";
    assert_true(is_accepted(ROLE_TEXT, HEALTHY, events));
}

static void a_removal_of_another_type_removes_nothing(void **state)
{
    struct event_row events[] = {{"set $k $v", 1, 2, "+OK"},
                                 {"spop $k 1000", 3, 4, "*0"},
                                 {"get $k", HEALED, HEALED + 1, "+A"},
                                 {0}};

    (void)state;
    assert_true(is_accepted(ROLE_MIXED, STRICT, events));
    assert_false(is_accepted(ROLE_MIXED, HEALTHY, events)); // the reply must be WRONGTYPE
    events[1] = (struct event_row){"del $k", 3, 4, ":1"};
    assert_false(is_accepted(ROLE_MIXED, STRICT, events));
}

static void one_of_two_deletions_wins(void **state)
{
    struct event_row events[] = {
        {"set $k $v", 1, 2, "+OK"}, {"del $k", 3, 6, ":1"}, {"del $k", 4, 5, ":1"}, {0}};

    (void)state;
    assert_false(is_accepted(ROLE_TEXT, HEALTHY, events));
    assert_true(is_accepted(ROLE_TEXT, STRICT, events));
    assert_false(is_accepted(ROLE_TEXT, SPARED, events));
    events[1].reply = ":0";
    assert_true(is_accepted(ROLE_TEXT, HEALTHY, events));
}

static void the_order_of_a_key_returns_after_faults(void **state)
{
    struct event_row events[] = {{"set $k $v", 1, 2, "+OK"},
                                 {"del $k", 3, 6, ":1"},
                                 {"del $k", 4, 5, ":1"},
                                 {"set $k $v", CALM + 1, CALM + 2, "+OK"},
                                 {"del $k", CALM + 3, CALM + 6, ":1"},
                                 {"del $k", CALM + 4, CALM + 5, ":1"},
                                 {0}};

    (void)state;
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
    events[4].reply = ":0";
    assert_true(is_accepted(ROLE_TEXT, STRICT, events));
}

static void compare_and_set_excludes_plain_commands(void **state)
{
    struct event_row events[] = {{"set $k $v", 1, 2, "+OK"},
                                 {"getdel $k", 3, 6, "+A"},
                                 {"del $k", 4, 5, ":1"},
                                 {"get $k", 7, 8, "_"},
                                 {0}};

    (void)state;
    assert_false(is_accepted(ROLE_TEXT, HEALTHY, events));
    events[2].reply = ":0";
    assert_true(is_accepted(ROLE_TEXT, HEALTHY, events));
}

static void reads_are_regular(void **state)
{
    struct event_row events[] = {{"set $k $v", 1, 2, "+OK"},
                                 {"set $k $v", 3, 9, "+OK"},
                                 {"get $k", 4, 5, "+B"},
                                 {"get $k", 6, 7, "+A"},
                                 {0}};

    (void)state;
    assert_true(is_accepted(ROLE_TEXT, HEALTHY, events));
    events[3] = (struct event_row){"get $k", 10, 11, "+A"};
    assert_false(is_accepted(ROLE_TEXT, HEALTHY, events));
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
}

static void a_retryable_error_has_no_effect(void **state)
{
    struct event_row events[] = {{"set $k $v", 1, 2, "-TRYAGAIN"}, {"get $k", 3, 4, "+A"}, {0}};

    (void)state;
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
    events[0].reply = "-ERR TIMEOUT";
    assert_true(is_accepted(ROLE_TEXT, STRICT, events));
}

static void a_condition_fails_only_if_the_key_can_exist(void **state)
{
    (void)state;
    assert_false(is_accepted(ROLE_TEXT, STRICT, HISTORY({"setnx $k $v", 1, 2, ":0"})));
    assert_true(
        is_accepted(ROLE_TEXT, STRICT,
                    HISTORY({"set $k $v", 1, 2, "-ERR TIMEOUT"}, {"setnx $k $v", 3, 4, ":0"})));
}

static void each_increment_counts_once(void **state)
{
    struct event_row events[] = {{"incrby $k $n", 1, 4, ":64"},
                                 {"incrby $k $n", 2, 3, ":128"},
                                 {"incr $k$+", 5, 6, "-ERR TIMEOUT"},
                                 {"get $k", 7, 8, "+193"},
                                 {0}};

    (void)state;
    assert_true(is_accepted(ROLE_COUNTER, STRICT, events));
    assert_false(is_accepted(ROLE_COUNTER, HEALTHY, events)); // neither has seen the other
    events[3].reply = "+129";
    assert_false(is_accepted(ROLE_COUNTER, STRICT, events));
    events[3].reply = "+194";
    assert_false(is_accepted(ROLE_COUNTER, STRICT, events));
}

static void a_rewrite_sees_what_was_acknowledged(void **state)
{
    struct event_row events[] = {{"set $k $v", 1, 2, "+OK"},
                                 {"append $k $v", 3, 4, ":1"},
                                 {"get $k", HEALED, HEALED + 1, "+B"},
                                 {0}};

    (void)state;
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
    events[1] = (struct event_row){"expire $k $s", 3, 4, ":0"};
    events[2].reply = "_";
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
}

static void a_removal_sees_what_was_acknowledged(void **state)
{
    struct event_row events[] = {
        {"hsetnx $k $f $v", 1, 2, ":1"}, {"flushdb", 3, 4, "+OK"}, {"exists $k", 5, 6, ":1"}, {0}};

    (void)state;
    assert_false(is_accepted(ROLE_HASH, STRICT, events));
    events[1].reply = "-CLUSTERDOWN";
    assert_true(is_accepted(ROLE_HASH, STRICT, events));
    events[2].reply = ":0";
    assert_false(is_accepted(ROLE_HASH, STRICT, events));
}

static void an_expired_value_stays_removed(void **state)
{
    struct event_row events[] = {{"set $k $v px $u", 1, 2, "+OK"},
                                 {"getdel $k", 1000000, 1000001, "_"},
                                 {"get $k", 2000000, 2000001, "+A"},
                                 {0},
                                 {0}};

    (void)state;
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
    assert_false(is_accepted(ROLE_TEXT, HEALTHY, events));
    events[1].reply = "+A";
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
    events[1] = (struct event_row){"del $k", 1000000, 1000001, ":1"};
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
    events[1] = (struct event_row){"flushdb", 1000000, 1000001, "+OK"};
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
    events[3] = (struct event_row){"get $k", 2000000, 2000001, "+B"};
    events[2] = events[1];
    events[1] = (struct event_row){"set $k $v", 3, 4, "+OK"}; // removes the expiry
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
}

static void a_plain_set_ends_an_earlier_time_to_live(void **state)
{
    struct event_row events[] = {{"set $k $v px $u", 1, 2, "+OK"},
                                 {"set $k $v", 3, 4, "+OK"},
                                 {"get $k", 2000000, 2000001, "_"},
                                 {0}};

    (void)state;
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
    events[1].command = "set $k $v keepttl";
    assert_true(is_accepted(ROLE_TEXT, STRICT, events));
}

static void a_key_of_two_types_keeps_its_last_write(void **state)
{
    struct event_row events[] = {{"hsetnx $k $f $v", 1, 2, ":1"},
                                 {"set $k $v", 3, 4, "+OK"},
                                 {"get $k", HEALED, HEALED + 1, "_"},
                                 {0}};

    (void)state;
    assert_false(is_accepted(ROLE_MIXED, STRICT, events));
    events[2].reply = "+B";
    assert_true(is_accepted(ROLE_MIXED, STRICT, events));
}

static void a_lock_has_one_holder_under_faults(void **state)
{
    struct event_row events[] = {{SCRIPT_TAKE, 1, 4, ":1"}, {SCRIPT_TAKE, 2, 3, ":1"}, {0}, {0}};

    (void)state;
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
    events[2] = (struct event_row){SCRIPT_RELEASE, 1, 2, "-CLUSTERDOWN"};
    assert_false(is_accepted(ROLE_TEXT, STRICT, events));
    events[2].reply = "-ERR TIMEOUT";
    assert_true(is_accepted(ROLE_TEXT, STRICT, events));
}

static void a_script_keeps_acknowledged_increments(void **state)
{
    struct event_row events[] = {{"incrby $k $n", 1, 4, ":64"},
                                 {SCRIPT_COUNT, 2, 3, ":128"},
                                 {"get $k", HEALED, HEALED + 1, "+128"},
                                 {0}};

    (void)state;
    assert_false(is_accepted(ROLE_COUNTER, STRICT, events));
    events[1].command = SCRIPT_LIMIT;
    assert_false(is_accepted(ROLE_COUNTER, STRICT, events));
    events[1] = (struct event_row){SCRIPT_LIMIT, 5, 6, ":192"};
    assert_false(is_accepted(ROLE_COUNTER, STRICT, events));
    events[2].reply = "+192";
    assert_true(is_accepted(ROLE_COUNTER, STRICT, events));
}

static void nothing_comes_between_the_commands_of_a_block(void **state)
{
    struct event_row events[] = {{"incrby $k $n", BLOCK, 60, ":64"},
                                 {"incrby $k $n", BLOCK, 60, ":448"},
                                 {"incrby $k $n", 51, 59, ":320"},
                                 {0}};

    (void)state;
    assert_false(is_accepted(ROLE_COUNTER, HEALTHY, events));
    events[0].began = events[1].began = BLOCK - 1;
    assert_true(is_accepted(ROLE_COUNTER, HEALTHY, events));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_command_has_a_simulated_workload),
        cmocka_unit_test(a_deleted_key_stays_deleted),
        cmocka_unit_test(a_removal_of_another_type_removes_nothing),
        cmocka_unit_test(one_of_two_deletions_wins),
        cmocka_unit_test(the_order_of_a_key_returns_after_faults),
        cmocka_unit_test(compare_and_set_excludes_plain_commands),
        cmocka_unit_test(reads_are_regular),
        cmocka_unit_test(a_retryable_error_has_no_effect),
        cmocka_unit_test(a_condition_fails_only_if_the_key_can_exist),
        cmocka_unit_test(each_increment_counts_once),
        cmocka_unit_test(a_rewrite_sees_what_was_acknowledged),
        cmocka_unit_test(a_removal_sees_what_was_acknowledged),
        cmocka_unit_test(an_expired_value_stays_removed),
        cmocka_unit_test(a_plain_set_ends_an_earlier_time_to_live),
        cmocka_unit_test(a_key_of_two_types_keeps_its_last_write),
        cmocka_unit_test(a_lock_has_one_holder_under_faults),
        cmocka_unit_test(a_script_keeps_acknowledged_increments),
        cmocka_unit_test(nothing_comes_between_the_commands_of_a_block),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
