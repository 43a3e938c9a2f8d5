// SPDX-License-Identifier: Apache-2.0
// Requests and messages that wait for uncached pages. The disk of these tests completes a read only
// when it is told to, so its latency is as long as a test needs.
#include "base/err.h"
#include "node/store/tree/cache_memory.h"
#include "tests/lib/typed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

enum { NODES = 3, MOMENT_US = 50000, BRANCHES = 3 };

static struct world *world;
static struct cache_memory caches[NODES];

// "hot" is in every memtable, and no other key is cached on the nodes that `evict` names.
static int begin(void **state)
{
    struct world_settings settings = {.nodes = NODES, .seed = 9, .delay_us_max = 500};

    (void)state;
    world = world_new(&settings);
    assert_int_equal(world_init(world, 4, NODES), 0);
    world_run(world, 5000000);
    query_put_ok(world, 0, "hot", "h");
    for (uint32_t node = 0; node < NODES; node++) {
        query_expect(world, node, "hot", "h");
        cache_memory_init(&caches[node], node, 0);
    }
    world_run(world, MOMENT_US);
    return 0;
}

static int end(void **state)
{
    (void)state;
    world_free(world);
    return 0;
}

static void evict(uint32_t node)
{
    world_node(world, node)->tree->cache = &caches[node].cache;
}

static void disk_complete(uint32_t node)
{
    while (cache_memory_complete(&caches[node]))
        assert_int_equal(turn_end(&world_node(world, node)->turn, world_now_us(world) / 1000), 0);
    world_run(world, MOMENT_US);
}

static uint64_t get(const char *key, int r)
{
    struct request request = query_get(key);

    request.r = r;
    return world_request(world, 0, &request);
}

static uint64_t put(uint32_t node, const char *key, const char *value, int w)
{
    struct request request = query_put(key, value);

    request.write.blind = BLIND_OVERWRITE;
    request.w = w;
    return world_request(world, node, &request);
}

static void expect_values(uint64_t ticket, const char *values)
{
    struct world_reply reply = world_reply(world, ticket);
    char text[64];

    assert_true(reply.came);
    assert_int_equal(reply.err, 0);
    assert_string_equal(query_values(reply.reply, text, sizeof text), values);
}

static bool has_key(uint32_t node, const char *key)
{
    struct arena arena = {0};
    struct store_view view;

    assert_int_equal(world_read(world, node, key, &arena, &view), 0);
    arena_done(&arena);
    return view.object.count > 0;
}

static void a_cached_read_passes_many_reads_in_flight(void **state)
{
    enum { GETS = 64 };
    uint64_t tickets[GETS];
    char key[16];

    (void)state;
    evict(0);
    caches[0].resident = BRANCHES;
    for (int i = 0; i < GETS; i++) {
        snprintf(key, sizeof key, "cold%d", i);
        tickets[i] = get(key, 1);
    }
    assert_true(caches[0].cache.status.reads_in_flight >= 16);
    expect_values(get("hot", 1), "h");
    world_run(world, MOMENT_US);
    for (int i = 0; i < GETS; i++)
        assert_false(world_reply(world, tickets[i]).came);
    disk_complete(0);
    for (int i = 0; i < GETS; i++)
        expect_values(tickets[i], "");
}

static void a_cached_read_passes_an_uncached_one_in_the_same_message(void **state)
{
    struct request request = query_get("cold");
    uint64_t confirms = world_sent(world, MESSAGE_CONFIRM);
    uint64_t cold, hot;

    (void)state;
    evict(1);
    evict(2);
    cold = world_request_of_turn(world, 0, &request);
    hot = get("hot", 2);
    assert_int_equal(world_sent(world, MESSAGE_CONFIRM), confirms + 1);
    world_run(world, MOMENT_US);
    expect_values(hot, "h");
    assert_false(world_reply(world, cold).came);
    disk_complete(1);
    disk_complete(2);
    expect_values(cold, "");
}

// The key becomes cached while requests wait for it. Later requests must still not overtake them.
static void requests_for_one_key_keep_their_order(void **state)
{
    struct quick_get quick = {.r = 1, .bucket = slice_of_text("b"), .key = slice_of_text("k")};
    struct event event = {.kind = EVENT_GETS, .gets = &quick, .get_count = 1};
    uint64_t before, between, after;

    (void)state;
    evict(0);
    before = get("k", 1);
    put(0, "k", "first", 1);
    caches[0].resident = UINT64_MAX;
    turn_step(&world_node(world, 0)->turn, &event);
    assert_false(quick.is_answered);
    between = get("k", 1);
    put(0, "k", "second", 1);
    after = get("k", 1);
    disk_complete(0);
    expect_values(before, "");
    expect_values(between, "first");
    expect_values(after, "second");
}

static void a_write_that_times_out_at_the_gate_is_not_done(void **state)
{
    struct world_reply reply;

    (void)state;
    evict(0);
    reply = world_wait(world, put(0, "k", "v", 1));
    assert_int_equal(reply.err, ERR_UNAVAILABLE);
    assert_non_null(strstr(reply.text, "nothing was done"));
    disk_complete(0);
    assert_false(has_key(0, "k"));
}

// Passed on to the leader, it would take effect after its sender has withdrawn it.
static void a_cancelled_conditional_write_is_dropped(void **state)
{
    struct request request = query_put("k", "v");
    struct message forward = {.kind = MESSAGE_FORWARD, .op = 1, .request = &request};
    struct message cancel = {.kind = MESSAGE_CANCEL, .op = 1};
    struct event event = {.kind = EVENT_MESSAGE, .message = &forward};
    uint64_t forwards = world_sent(world, MESSAGE_FORWARD);
    uint32_t owners[REPLICAS_MAX];

    (void)state;
    query_owners(world, "k", owners);
    evict(owners[1]);
    request.write.condition = CONDITION_ABSENT;
    event.from = world_node(world, owners[2])->member.id;
    turn_step(&world_node(world, owners[1])->turn, &event);
    event.message = &cancel;
    turn_step(&world_node(world, owners[1])->turn, &event);
    disk_complete(owners[1]);
    assert_int_equal(world_sent(world, MESSAGE_FORWARD), forwards);
    assert_false(has_key(owners[0], "k"));
}

static void a_replica_applies_a_write_when_its_page_has_arrived(void **state)
{
    uint64_t ticket;

    (void)state;
    evict(2);
    ticket = put(0, "k", "v", 3);
    world_run(world, MOMENT_US);
    assert_false(world_reply(world, ticket).came || has_key(2, "k"));
    disk_complete(2);
    assert_true(world_reply(world, ticket).came && has_key(2, "k"));
    assert_int_equal(world_reply(world, ticket).err, 0);
}

static void a_message_does_not_outlive_its_link(void **state)
{
    (void)state;
    evict(2);
    put(0, "k", "v", 1);
    world_run(world, MOMENT_US);
    world_cut(world, 0, 2, true);
    world_run(world, MOMENT_US);
    assert_true(has_key(2, "k"));
}

static void a_message_that_has_waited_too_long_is_lost(void **state)
{
    (void)state;
    evict(2);
    world_set_mute(world, MESSAGE_SYNCED, true);
    put(0, "k", "v", 1);
    world_run(world, 10000000);
    disk_complete(2);
    assert_false(has_key(2, "k"));
}

static void anti_entropy_waits_for_pages(void **state)
{
    uint64_t pages = world_sent(world, MESSAGE_SYNCED);

    (void)state;
    evict(2);
    world_set_mute(world, MESSAGE_APPLY, true);
    put(0, "k", "v", 1);
    while (world_sent(world, MESSAGE_SYNCED) == pages)
        world_run(world, MOMENT_US);
    world_run(world, MOMENT_US);
    assert_false(has_key(2, "k"));
    while (!has_key(2, "k") && cache_memory_waiting(&caches[2]))
        disk_complete(2);
    assert_true(has_key(2, "k"));
}

static void a_full_gate_lets_messages_through(void **state)
{
    struct message read = {.kind = MESSAGE_READ,
                           .op = 1,
                           .replica.bucket = slice_of_text("b"),
                           .replica.key = slice_of_text("k")};
    struct event event = {
        .kind = EVENT_MESSAGE, .from = world_node(world, 1)->member.id, .message = &read};
    uint64_t answers = world_sent(world, MESSAGE_OBJECT);
    uint32_t sent = 0;

    (void)state;
    evict(0);
    for (; world_sent(world, MESSAGE_OBJECT) == answers && sent < 100000; sent++)
        turn_step(&world_node(world, 0)->turn, &event);
    assert_int_equal(sent, 4 * 4096 + 1);
}

// The owners of a Redis key, the first one first.
static void redis_owners(const char *group, uint32_t out[NODES])
{
    const struct topology *topology = node_topology(world_node(world, 0)->turn.node);
    struct request request = typed_request(METHOD_GET, group, "");
    struct key key;

    assert_int_equal(key_make(topology->seed, topology->shards, request.bucket, request.key, &key),
                     0);
    for (uint32_t rank = 0; rank < NODES; rank++)
        out[rank] = (uint32_t)(topology->members[topology_owners(topology, key.shard)[rank]].id -
                               world_node(world, 0)->member.id);
}

static uint64_t redis_put(uint32_t node, const char *value, struct lock_use lock)
{
    struct request request = typed_put("k", "", value);

    request.lock = lock;
    request.timeout_ms = 20000;
    return world_request(world, node, &request);
}

// A command takes the lock, and a rival's write queues behind it. The command's last write then
// waits for the disk for much longer than an idle lock lasts. The rival must still come second.
static void a_lock_does_not_expire_while_its_holder_waits(void **state)
{
    struct lock_use lock = {.id = 7, .mode = LOCK_EXCLUSIVE};
    struct request read = typed_request(METHOD_GET, "k", "");
    uint32_t owners[NODES];
    uint64_t rival, last;

    (void)state;
    redis_owners("k", owners);
    read.lock = lock;
    assert_true(query(world, owners[1], &read).came);
    rival = redis_put(owners[2], "rival", (struct lock_use){0});
    world_run(world, 450000);
    evict(owners[0]);
    lock.releases = true;
    last = redis_put(owners[1], "holder", lock);
    world_run(world, 3000000);
    assert_false(world_reply(world, last).came);
    assert_false(world_reply(world, rival).came);
    disk_complete(owners[0]);
    assert_int_equal(world_wait(world, last).err, 0);
    assert_int_equal(world_wait(world, rival).err, 0);
    assert_string_equal(typed_shown(world, owners[0], "k", ""), "rival");
}

// Another owner would order the later writes under a lock of its own.
static void a_first_owner_that_waits_is_not_passed_over(void **state)
{
    enum { WRITES = 30 };
    uint32_t owners[NODES];
    uint64_t tickets[WRITES];

    (void)state;
    redis_owners("k", owners);
    assert_string_equal(typed_shown(world, owners[0], "k", ""), "");
    evict(owners[0]);
    for (int i = 0; i < WRITES; i++) {
        tickets[i] = redis_put(owners[1], "v", (struct lock_use){0});
        world_run(world, 550000);
        assert_false(world_reply(world, tickets[i]).came);
    }
    disk_complete(owners[0]);
    for (int i = 0; i < WRITES; i++)
        assert_int_equal(world_wait(world, tickets[i]).err, 0);
}

// Writes many members of one set at its first owner. Returns how many reads of the disk, one after
// the other, the last write has waited for. Only the pages in `kept` survive until the next read.
static int set_write_waits(uint64_t kept)
{
    enum { MEMBERS = 100 };
    uint32_t owners[NODES];
    uint64_t tickets[MEMBERS];
    struct cache_memory *cache;
    int waits = 0;

    redis_owners("k", owners);
    assert_string_equal(typed_shown(world, owners[0], "k", ""), "");
    cache = &caches[owners[0]];
    evict(owners[0]);
    for (int i = 0; i < MEMBERS; i++) {
        char member[16];
        struct request request;

        snprintf(member, sizeof member, "s%d", i);
        request = typed_put("k", member, "");
        request.timeout_ms = 20000;
        tickets[i] = world_request(world, owners[0], &request);
    }
    for (; !world_reply(world, tickets[MEMBERS - 1]).came; waits++) {
        while (cache_memory_complete(cache))
            continue;
        cache->resident &= kept;
        assert_int_equal(turn_end(&world_node(world, owners[0])->turn, world_now_us(world) / 1000),
                         0);
        world_run(world, MOMENT_US);
    }
    for (int i = 0; i < MEMBERS; i++)
        assert_int_equal(world_wait(world, tickets[i]).err, 0);
    return waits;
}

// One read for the branches and one for the leaves.
static void queued_requests_load_their_pages_together(void **state)
{
    (void)state;
    assert_int_equal(set_write_waits(UINT64_MAX), 2);
}

static void evictions_do_not_multiply_the_wait_by_the_queue_length(void **state)
{
    (void)state;
    assert_int_equal(set_write_waits(BRANCHES), 8);
}

// The node has more records than one step of the count reads.
static void a_small_node_loads_its_pages_and_counts_exactly(void **state)
{
    enum { KEYS = 2000 };
    struct request request;
    struct world_reply reply;
    uint64_t ticket;
    char key[16];

    (void)state;
    for (int i = 1; i < KEYS; i++) {
        snprintf(key, sizeof key, "k%d", i);
        query_put_ok(world, 0, key, "v");
    }
    world_run(world, MOMENT_US);
    evict(0);
    request_init(&request, METHOD_SIZES);
    request.list.prefix = slice_of_text("b");
    ticket = world_request(world, 0, &request);
    world_run(world, MOMENT_US);
    assert_false(world_reply(world, ticket).came);
    disk_complete(0);
    reply = world_reply(world, ticket);
    assert_true(reply.came && !reply.err);
    assert_false(reply.reply->sizes.is_estimate);
    assert_int_equal(reply.reply->sizes.items[0].keys, KEYS);
}

static void reads_that_wait_briefly_for_pages_are_no_overload(void **state)
{
    enum { GETS = 400, ROUNDS = 16 };
    uint64_t ticket = 0;
    char key[16];

    (void)state;
    evict(0);
    for (int round = 0; round < ROUNDS; round++) {
        cache_memory_init(&caches[0], 0, 0);
        for (int i = 0; i < GETS; i++) {
            snprintf(key, sizeof key, "cold%d", i);
            ticket = get(key, 1);
        }
        world_run(world, MOMENT_US);
        assert_false(world_reply(world, ticket).came);
        disk_complete(0);
        assert_true(world_reply(world, ticket).came);
        assert_int_equal(world_reply(world, ticket).err, 0);
        world_run(world, UINT64_C(2) * MOMENT_US);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_cached_read_passes_many_reads_in_flight),
        TEST(a_cached_read_passes_an_uncached_one_in_the_same_message),
        TEST(reads_that_wait_briefly_for_pages_are_no_overload),
        TEST(requests_for_one_key_keep_their_order),
        TEST(a_write_that_times_out_at_the_gate_is_not_done),
        TEST(a_cancelled_conditional_write_is_dropped),
        TEST(a_replica_applies_a_write_when_its_page_has_arrived),
        TEST(a_message_does_not_outlive_its_link),
        TEST(a_message_that_has_waited_too_long_is_lost),
        TEST(anti_entropy_waits_for_pages),
        TEST(a_full_gate_lets_messages_through),
        TEST(a_lock_does_not_expire_while_its_holder_waits),
        TEST(a_first_owner_that_waits_is_not_passed_over),
        TEST(queued_requests_load_their_pages_together),
        TEST(evictions_do_not_multiply_the_wait_by_the_queue_length),
        TEST(a_small_node_loads_its_pages_and_counts_exactly),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
