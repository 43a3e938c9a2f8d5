// SPDX-License-Identifier: Apache-2.0
// Which requests wait behind a write that waits for its key's lock, and what that costs.
#include "node/core/runtime/peers.h"
#include "node/core/runtime/queue.h"
#include "node/data/typed.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct world *world;
static uint32_t owners[REPLICAS_MAX];
static struct buffer value;

static struct request request_of(enum method method, const char *text)
{
    struct request request;

    request_init(&request, method);
    request.bucket = slice_of_text("$redis.0");
    request.key = slice_of_text("\1k");
    request.r = method == METHOD_GET ? 1 : LEVEL_DEFAULT;
    if (text) {
        value.size = 0;
        typed_write_text(slice_of_text(text), &value);
        request.write.value = buffer_slice(&value);
    }
    return request;
}

static uint64_t ask_at(uint32_t rank, enum method method, const char *text)
{
    struct request request = request_of(method, text);

    return world_request(world, owners[rank], &request);
}

static uint64_t lock(uint64_t id, bool releases)
{
    struct request request = request_of(METHOD_GET, NULL);

    request.lock =
        (struct lock_use){.id = id, .mode = LOCK_EXCLUSIVE, .is_bare = true, .releases = releases};
    return world_request(world, owners[0], &request);
}

static void expect(uint64_t get, char letter)
{
    struct world_reply got;
    struct slice found;

    world_run(world, 20000);
    got = world_reply(world, get);
    assert_true(got.came && !got.err);
    assert_int_equal(got.reply->kv.version_count, 1);
    found = got.reply->kv.versions->value;
    assert_int_equal(found.data[found.size - 1], letter);
}

static int set_up(void **state)
{
    (void)state;
    world = world_new(&(struct world_settings){.nodes = 3, .seed = 9, .delay_us_max = 300});
    assert_int_equal(world_init(world, 1, 3), 0);
    query_owners(world, "k", owners);
    world_run(world, 5000000);
    assert_int_equal(world_wait(world, ask_at(1, METHOD_PUT, "a")).err, 0);
    world_run(world, 20000);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    world_free(world);
    buffer_done(&value);
    value = (struct buffer){0};
    return 0;
}

// The second lock is never released.
static void a_pipeline_runs_in_order_in_one_turn_of_the_lock(void **state)
{
    uint64_t first, second;

    (void)state;
    lock(1, false);
    ask_at(0, METHOD_PUT, "b");
    first = ask_at(0, METHOD_GET, NULL);
    ask_at(0, METHOD_PUT, "c");
    second = ask_at(0, METHOD_GET, NULL);
    lock(2, false);
    lock(1, true);
    expect(first, 'b');
    expect(second, 'c');
}

// The delete reads first, so it queues for the lock after the put and the second holder.
static void a_write_gives_up_a_lock_that_an_earlier_one_needs(void **state)
{
    uint64_t removal = ask_at(0, METHOD_DELETE, NULL), second;

    (void)state;
    lock(1, false);
    ask_at(0, METHOD_PUT, "b");
    second = lock(2, false);
    lock(1, true);
    world_run(world, 20000);
    assert_true(world_reply(world, second).came);
    lock(2, true);
    expect(ask_at(0, METHOD_GET, NULL), 'b');
    assert_int_equal(world_wait(world, removal).err, 0);
}

static void a_client_with_the_same_port_on_another_host_does_not_wait(void **state)
{
    struct request request = request_of(METHOD_GET, NULL);
    struct quick_get get = {.r = 1, .bucket = request.bucket, .key = request.key};
    struct event event = {.kind = EVENT_GETS, .gets = &get, .get_count = 1, .get_room = 1024};

    (void)state;
    lock(1, false);
    ask_at(0, METHOD_PUT, "b");
    world_gets(world, owners[0], &event);
    assert_false(get.is_answered);
    event.requester = &(struct requester){.api = "native", .id = 7};
    world_gets(world, owners[0], &event);
    assert_true(get.is_answered);
}

static void a_forwarded_read_follows_a_native_write_but_no_redis_command(void **state)
{
    struct request set = request_of(METHOD_PUT, "b");
    uint64_t get;

    (void)state;
    lock(1, false);
    set.lock.releases = true;
    (void)world_request(world, owners[1], &set);
    world_run(world, 1000);
    expect(ask_at(1, METHOD_GET, NULL), 'a');
    ask_at(1, METHOD_PUT, "c");
    world_run(world, 1000);
    get = ask_at(1, METHOD_GET, NULL);
    expect(ask_at(2, METHOD_GET, NULL), 'a');
    lock(1, true);
    expect(get, 'c');
}

// A round trip for each put would take far more simulated time.
static void puts_share_their_read_across_other_writes(void **state)
{
    struct request put = request_of(METHOD_PUT, "b"), expire = request_of(METHOD_EXPIRE, NULL);
    uint64_t last = 0, began_us;

    (void)state;
    put.bucket = expire.bucket = slice_of_text("plain");
    put.write.blind = BLIND_OVERWRITE;
    expire.set = EXPIRE_SET_TTL;
    put.write.ttl_ms = expire.write.ttl_ms = 60000;
    assert_int_equal(world_wait(world, world_request(world, owners[0], &put)).err, 0);
    assert_int_equal(world_wait(world, world_request(world, owners[0], &expire)).err, 0);
    began_us = world_now_us(world);
    for (int i = 0; i < 200; i++) {
        last = world_request(world, owners[0], &put);
        (void)world_request(world, owners[0], &expire);
    }
    assert_int_equal(world_wait(world, last).err, 0);
    assert_in_range(world_now_us(world) - began_us, 1, 3000);
}

// Each restart of a request takes a new operation id.
static void a_long_pipeline_shares_its_reads_and_restarts_rarely(void **state)
{
    enum { ROUNDS = 200 };
    const struct node *node = world_node(world, owners[0])->turn.node;
    uint64_t before = node->next_op, get = 0;

    (void)state;
    lock(1, false);
    for (int i = 0; i < ROUNDS; i++) {
        ask_at(0, METHOD_DELETE, NULL);
        ask_at(0, METHOD_PUT, "b");
        get = ask_at(0, METHOD_GET, NULL);
    }
    lock(1, true);
    expect(get, 'b');
    assert_in_range(node->next_op - before, ROUNDS, 20 * ROUNDS);
}

// Otherwise the writes that follow it would block the front of the queue for room.
static void a_restarted_write_returns_to_its_place_among_those_of_its_age(void **state)
{
    struct op ops[] = {
        {.origin.arrival = 0}, {.origin.arrival = 1}, {.origin.arrival = UINT32_MAX}};
    struct waiter waiters[3] = {0};
    struct wait_queue queue = {0};

    (void)state;
    for (int i = 0; i < 3; i++)
        queue_insert_by_age(&queue, &waiters[i], &ops[i]);
    assert_ptr_equal(queue_first(&queue), &ops[2]);
    assert_ptr_equal(queue_last(&queue), &ops[1]);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_pipeline_runs_in_order_in_one_turn_of_the_lock),
        TEST(a_write_gives_up_a_lock_that_an_earlier_one_needs),
        TEST(a_client_with_the_same_port_on_another_host_does_not_wait),
        TEST(a_forwarded_read_follows_a_native_write_but_no_redis_command),
        TEST(puts_share_their_read_across_other_writes),
        TEST(a_long_pipeline_shares_its_reads_and_restarts_rarely),
        cmocka_unit_test(a_restarted_write_returns_to_its_place_among_those_of_its_age),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
