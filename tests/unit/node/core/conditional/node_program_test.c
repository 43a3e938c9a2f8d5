// SPDX-License-Identifier: Apache-2.0
// Programs in a cluster of three nodes and one shard, whose replicas differ.
#include "node/resp/script/code.h"
#include "tests/lib/world.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES = 3, SETTLE_US = 10000000 };

static struct request request_of(enum method method)
{
    struct request request;

    request_init(&request, method);
    request.bucket = slice_of_text("$redis.0");
    request.key = slice_of_text("\1k");
    return request;
}

// Sends an inline command on the key k.
static uint64_t submit(struct world *world, uint32_t node, const char *command)
{
    const struct topology *topology = node_topology(world_node(world, node)->turn.node);
    struct request request = request_of(METHOD_PUT);
    uint8_t group[sizeof(uint64_t)];
    struct buffer bytes = {0};
    struct key key;
    uint64_t ticket;

    assert_int_equal(key_make(topology->seed, 1, request.bucket, request.key, &key), 0);
    bytes_put_u64(group, key.low);
    program_encode(&(struct program){.groups = slice_of(group, sizeof group)}, &bytes);
    buffer_add(&bytes, (uint8_t[]){CODE_COMMAND, 0, 0, 0}, 4);
    buffer_add_format(&bytes, "%s\r\n", command);
    request.write = (struct write_params){
        .value = buffer_slice(&bytes), .condition = CONDITION_ANY, .is_program = true};
    ticket = world_request(world, node, &request);
    buffer_done(&bytes);
    return ticket;
}

// Returns whether the command has written.
static bool expect(struct world *world, uint32_t node, const char *command, const char *answer)
{
    struct world_reply reply = world_wait(world, submit(world, node, command));
    struct program_result result;

    assert_int_equal(reply.err, 0);
    assert_true(program_result_of(reply.reply, &result) && result.output.size > strlen(answer));
    assert_memory_equal(result.output.data + result.output.size - strlen(answer), answer,
                        strlen(answer));
    world_run(world, 500000); // the proposal is settled, so no later term applies it again
    return result.has_written;
}

// There is no anti-entropy.
static struct world *begin(void)
{
    struct world *world = world_new(&(struct world_settings){
        .nodes = NODES, .seed = 1, .delay_us_max = 100, .finalizes = true, .indexed = true});

    assert_int_equal(world_init(world, 1, NODES), 0);
    world_run(world, SETTLE_US);
    world_set_mute(world, MESSAGE_SYNC, true);
    world_set_mute(world, MESSAGE_FILL, true);
    return world;
}

static void isolate(struct world *world, uint32_t node, uint64_t us)
{
    world_cut(world, node, (node + 1) % NODES, true);
    world_cut(world, node, (node + 2) % NODES, true);
    world_run(world, us);
}

static void a_lagging_leader_sees_all_commits(void **state)
{
    (void)state;
    for (uint32_t away = 0; away < NODES; away++) {
        struct world *world = begin();
        uint32_t other = (away + 1) % NODES;

        expect(world, other, "zadd k 1 a 2 b 3 c 4 d 5 e 6 f 7 g 8 h 9 i 10 j 11 k", ":11\r\n");
        isolate(world, away, SETTLE_US);
        expect(world, other, "zrem k a c e", ":3\r\n");
        expect(world, other, "zadd k 20 b 30 z", ":1\r\n");
        world_heal(world);
        world_run(world, SETTLE_US);
        expect(world, away, "zcard k", ":9\r\n");
        expect(world, away, "zpopmin k", "d\r\n$1\r\n4\r\n");
        expect(world, away, "zincrby k 1 b", "21\r\n");
        world_free(world);
    }
}

// One owner has missed a value and its delete, so only one of the two that answer has the delete.
static void a_delete_of_nothing_reaches_a_majority(void **state)
{
    (void)state;
    for (uint32_t away = 0; away < NODES; away++) {
        struct world *world = begin();
        uint32_t other = (away + 1) % NODES;

        isolate(world, away, SETTLE_US);
        expect(world, other, "set k old", "+OK\r\n");
        expect(world, other, "del k", ":1\r\n");
        world_heal(world);
        isolate(world, other, SETTLE_US);
        assert_true(expect(world, away, "del k", ":0\r\n"));
        world_free(world);
    }
}

static void a_cancelled_program_still_excludes_compare_and_set(void **state)
{
    struct request put = request_of(METHOD_PUT);
    uint32_t refusals = 0;

    (void)state;
    put.write = (struct write_params){.value = slice_of("\0b", 2), .condition = CONDITION_ABSENT};
    for (uint32_t away = 0; away < NODES; away++) {
        struct world *world = begin();
        uint64_t ticket;

        expect(world, away, "del k", ":0\r\n");
        world_set_mute(world, MESSAGE_DECIDED, true);
        (void)submit(world, away, "setnx k a");
        world_run(world, 10000);
        isolate(world, away, 1000);
        world_heal(world);
        world_run(world, 1200000);
        ticket = world_request(world, (away + 1) % NODES, &put);
        world_run(world, 10000);
        world_set_mute(world, MESSAGE_DECIDED, false);
        refusals += world_wait(world, ticket).err == ERR_PRECONDITION;
        world_free(world);
    }
    assert_int_equal(refusals, NODES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lagging_leader_sees_all_commits),
        cmocka_unit_test(a_delete_of_nothing_reaches_a_majority),
        cmocka_unit_test(a_cancelled_program_still_excludes_compare_and_set),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
