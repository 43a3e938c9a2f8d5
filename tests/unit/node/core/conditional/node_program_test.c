// SPDX-License-Identifier: Apache-2.0
// Programs in a cluster of three nodes and one shard, whose replicas differ.
#include "node/core/runtime/machine.h"
#include "node/data/typed.h"
#include "node/resp/script/code.h"
#include "node/store/engine.h"
#include "node/store/memory/state.h"
#include "node/store/tree/tree_memory.h"
#include "tests/lib/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { NODES = 3, SETTLE_US = 10000000 };

// Adds a range of numbers to the set k, and returns its size.
#define ADD(first, last)                                                                           \
    "eval \"for i=" #first "," #last " do redis.call('sadd','k',i) end "                           \
    "return redis.call('scard','k')\" 1 k"

static unsigned retry; // of the programs that are submitted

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
    program_encode(&(struct program){.groups = slice_of(group, sizeof group), .retry = retry},
                   &bytes);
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
    return result.acks;
}

static enum program_outcome outcome_of(struct world *world, const char *command)
{
    struct world_reply reply = world_wait(world, submit(world, 0, command));
    struct program_result result;

    assert_int_equal(reply.err, 0);
    (void)program_result_of(reply.reply, &result);
    return result.outcome;
}

// There is no anti-entropy.
static struct world *begin(void)
{
    struct world *world = world_new(
        &(struct world_settings){.nodes = NODES, .seed = 1, .delay_us_max = 100, .indexed = true});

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
        expect(world, away, "zrank k b", ":7\r\n");
        expect(world, away, "zcount k 1 10", ":6\r\n");
        expect(world, away, "zrangebyscore k 0 99 limit 7 1", "\nb\r\n");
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

static struct key record_key(struct world *world, const char *name)
{
    const struct topology *topology = node_topology(world_node(world, 0)->turn.node);
    struct key key;

    assert_int_equal(
        key_make(topology->seed, 1, slice_of_text("$redis.0"), slice_of_text(name), &key), 0);
    return key;
}

// GET reads the record by its name, and TYPE finds it in a scan.
static void a_program_starts_the_rebuild_of_a_corrupt_record(void **state)
{
    static const char *const reads[][2] = {{"get k", "value\r\n"}, {"type k", "+string\r\n"}};

    (void)state;
    for (uint32_t i = 0; i < 2 * NODES; i++) {
        struct world *world = begin();
        struct host *host = world_node(world, i % NODES);
        const struct key key = record_key(world, "\1k");
        const char *const *read = reads[i / NODES];
        uint8_t tree_key[TREE_KEY_SIZE];

        expect(world, 0, "set k value", "+OK\r\n");
        store_checkpoint(host->turn.store);
        world_run(world, SETTLE_US);
        key_tree(&key, tree_key);
        assert_true(
            tree_memory_flip(host->tree, TREE_OBJECTS, slice_of(tree_key, sizeof tree_key), 24));
        (void)submit(world, 0, read[0]);
        world_run(world, 5000);
        expect(world, 0, read[0], read[1]);
        world_free(world);
    }
}

// A copy of this clock for each record would take 190 MB.
static void a_fragmented_clock_does_not_limit_a_program(void **state)
{
    struct world *world = begin();
    const struct key key = record_key(world, "\1x");
    struct buffer command = {0};
    struct arena arena = {0};
    struct delta delta = {.dots = clock_in(&arena)};
    uint64_t actor = store_mint(world_node(world, 0)->turn.store, 0).actor ^ 2, position;

    (void)state;
    buffer_add_format(&command, "srem k");
    for (uint32_t i = 1; i < 4000; i += 2) {
        clock_add(&delta.dots, (struct dot){actor, i});
        buffer_add_format(&command, " %u %u", i, i + 1);
    }
    buffer_add_u8(&command, 0);
    delta.context = delta.dots;
    for (uint32_t node = 0; node < NODES; node++)
        assert_int_equal(
            store_apply(world_node(world, node)->turn.store, &key, &delta, &arena, &position), 0);
    expect(world, 0, "sadd k 7 8", ":2\r\n");
    expect(world, 0, (const char *)command.data, ":2\r\n");
    assert_int_equal(outcome_of(world, ADD(1, 4300)), PROGRAM_TOO_LARGE);
    retry = RETRY_IN_PARTS;
    expect(world, 0, ADD(1, 4300), ":4300\r\n");
    expect(world, 0, "del k", ":1\r\n");
    retry = 0;
    expect(world, 0, "scard k", ":0\r\n");
    buffer_done(&command);
    arena_done(&arena);
    world_free(world);
}

// SEEN_OF_COMMITS in counter.c relies on this, also for forwarded increments.
static void only_committed_sums_have_odd_timestamps(void **state)
{
    struct world *world = begin();
    const struct key key = record_key(world, "\1k");
    struct request add = request_of(METHOD_ADD);
    struct arena arena = {0};

    (void)state;
    add.write.amount = 1;
    expect(world, 0, "incrby k 100", ":100\r\n");
    for (uint32_t node = 0; node < NODES; node++) {
        struct store_view view;
        struct typed_sum sum;

        assert_int_equal(world_wait(world, world_request(world, node, &add)).err, 0);
        world_run(world, 10000);
        assert_int_equal(store_read(world_node(world, 0)->turn.store, &key, &arena, &view), 0);
        assert_true(view.object.count > 1);
        for (uint32_t i = 0; i < view.object.count; i++) {
            assert_int_equal(typed_read_sum(view.object.versions[i].value, &sum), 0);
            assert_int_equal(view.object.versions[i].stamp % 2, sum.amount == 100);
        }
    }
    arena_done(&arena);
    world_free(world);
}

// ---- deleted counters

static const struct tree_calls *plain;
static uint32_t seeks;

static int next_counted(struct tree *tree, enum tree_table table, struct slice after,
                        struct slice out[2])
{
    seeks += 1;
    return plain->next(tree, table, after, out);
}

static void fields_increment(struct world *world, int first, int count)
{
    struct request request = request_of(METHOD_ADD);
    char name[16];

    request.write.amount = 1;
    for (int i = first; i < first + count; i++) {
        (void)snprintf(name, sizeof name, "\1kh%d", i);
        request.key = slice_of_text(name);
        assert_int_equal(world_wait(world, world_request(world, 0, &request)).err, 0);
    }
}

static uint32_t fields_list(struct world *world, uint8_t lock)
{
    struct request request = request_of(METHOD_GROUP);
    const struct reply *reply;
    uint32_t count = 0;

    request.lock = (struct lock_use){.id = 1, .mode = lock, .releases = true};
    do {
        reply = world_wait(world, world_request(world, 0, &request)).reply;
        assert_int_equal(reply->err, 0);
        count += reply->scan.item_count;
        request.list.after = reply->after;
    } while (reply->more);
    return count;
}

// Each flush leaves a reset for each field, because one owner is unreachable.
static void reads_skip_deleted_counters(void **state)
{
    enum { FIELDS = 200, FLUSHES = 8 };
    static struct tree_calls counted;
    struct world *world = begin();
    struct tree *tree = world_node(world, 0)->tree;

    (void)state;
    plain = tree->calls;
    counted = *plain;
    counted.next = next_counted;
    tree->calls = &counted;
    isolate(world, 2, SETTLE_US);
    for (int flush = 0; flush < FLUSHES; flush++) {
        fields_increment(world, flush * FIELDS, FIELDS);
        assert_int_equal(fields_list(world, LOCK_SHARED), FIELDS);
        expect(world, 0, "del k", ":1\r\n");
    }
    for (int field = 0; field < 2; field++) { // the first pass reads the newest resets
        seeks = 0;
        fields_increment(world, field, 1);
        assert_int_equal(fields_list(world, LOCK_SHARED), 1);
        assert_int_equal(fields_list(world, LOCK_EXCLUSIVE), 1);
        assert_int_equal(world_wait(world, submit(world, 0, "del k")).err, 0);
    }
    assert_in_range(seeks, 1, 100);
    fields_increment(world, 2, 1);
    expect(world, 0, "hvals k", "*1\r\n$1\r\n1\r\n");
    world_free(world);
}

// It is not too large, because it loads only few of them.
static void a_program_skips_many_records_in_several_attempts(void **state)
{
    struct world *world = begin();
    struct program_result result;

    (void)state;
    isolate(world, 2, SETTLE_US);
    for (int first = 0; first < 36000; first += 6000) {
        struct buffer command = {0};

        buffer_add_format(&command, "sadd k");
        for (int i = first; i < first + 6000; i++)
            buffer_add_format(&command, " %d", i);
        buffer_add_u8(&command, 0);
        expect(world, 0, (const char *)command.data, ":6000\r\n");
        buffer_done(&command);
    }
    expect(world, 0, "pexpire k 100", ":1\r\n");
    assert_false(
        program_result_of(world_wait(world, submit(world, 0, "smembers k")).reply, &result));
    assert_int_equal(result.outcome, PROGRAM_UNFINISHED);
    expect(world, 0, "smembers k", "*0\r\n");
    world_free(world);
}

// The store remembers no range of them, as when live members lie in between.
static void a_program_deletes_the_expired_members_in_its_way(void **state)
{
    struct world *world = begin();
    int attempts = 0;

    (void)state;
    isolate(world, 2, SETTLE_US);
    expect(world, 0, ADD(1, 9000), ":9000\r\n");
    expect(world, 0, "pexpire k 100", ":1\r\n");
    world_node(world, 0)->turn.store->settings.rank_members = UINT32_MAX;
    world_node(world, 0)->turn.node->settings.loaded_records_max = 3000;
    while (outcome_of(world, "smembers k") == PROGRAM_UNFINISHED)
        assert_in_range(++attempts, 1, 10);
    assert_in_range(attempts, 2, 10);
    expect(world, 0, "smembers k", "*0\r\n");
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lagging_leader_sees_all_commits),
        cmocka_unit_test(a_delete_of_nothing_reaches_a_majority),
        cmocka_unit_test(a_cancelled_program_still_excludes_compare_and_set),
        cmocka_unit_test(a_program_starts_the_rebuild_of_a_corrupt_record),
        cmocka_unit_test(a_fragmented_clock_does_not_limit_a_program),
        cmocka_unit_test(only_committed_sums_have_odd_timestamps),
        cmocka_unit_test(a_program_deletes_the_expired_members_in_its_way),
        cmocka_unit_test(reads_skip_deleted_counters),
        cmocka_unit_test(a_program_skips_many_records_in_several_attempts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
