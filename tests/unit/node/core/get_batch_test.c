// SPDX-License-Identifier: Apache-2.0
// Compares batches at R=2, and batches of Redis GETs, with the general path.
#include "base/err.h"
#include "node/core/runtime/machine.h"
#include "node/wire/client.h"
#include "node/wire/quick_get.h"
#include "tests/lib/fronts.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEYS = 6, GETS = 2 * KEYS, SETTLE_US = 20000 };

// These are also the names of Redis strings. The third byte makes them names of hash fields.
static const char keys[KEYS][4] = {"\1ah", "\1bh", "\1ch", "\1dh", "\1eh", "\1fh"};
static const char *const buckets[] = {"b", "$redis.0"};

static struct node *node_of(struct world *world)
{
    return world_node(world, 0)->turn.node;
}

// Offers a get of each key to the first node. Returns how many are held.
static uint32_t offer(struct world *world, struct quick_get gets[GETS])
{
    struct event event = {.kind = EVENT_GETS, .gets = gets, .get_count = GETS};
    uint64_t requests = node_of(world)->counts.requests;
    uint32_t held = 0;

    for (uint32_t i = 0; i < GETS; i++)
        gets[i] = (struct quick_get){.r = LEVEL_DEFAULT,
                                     .bucket = slice_of_text(buckets[i / KEYS]),
                                     .key = slice_of(keys[i % KEYS], 2)};
    world_gets(world, 0, &event);
    for (uint32_t i = 0; i < GETS; i++) {
        assert_false(gets[i].is_answered || world_reply(world, gets[i].ticket).came);
        held += gets[i].is_held;
    }
    assert_int_equal(node_of(world)->counts.requests - requests, held);
    assert_int_equal(node_in_flight(node_of(world)), held);
    (void)world_request(world, 0, &(struct request){.method = METHOD_PING});
    return held;
}

static struct world *world_of(uint32_t nodes)
{
    struct world *world =
        world_new(&(struct world_settings){.nodes = nodes, .seed = 7, .delay_us_max = 200});
    struct quick_get gets[GETS];

    assert_int_equal(world_init(world, 16, 3), 0);
    world_run(world, 3000000);
    assert_int_equal(offer(world, gets), 0); // the buckets' properties are unknown
    world_run(world, SETTLE_US);
    return world;
}

static void write_any(struct world *world, struct rng *rng)
{
    static const enum method methods[] = {METHOD_PUT, METHOD_PUT, METHOD_DELETE, METHOD_ADD};
    const uint8_t value[40] = {0, (uint8_t)('0' + rng_below(rng, 10))};
    struct request request;

    request_init(&request, methods[rng_below(rng, 4)]);
    request.bucket = slice_of_text(buckets[rng_below(rng, 2)]);
    request.key = slice_of(keys[rng_below(rng, KEYS)], rng_below(rng, 5) ? 2 : 3);
    request.write.amount = request.method == METHOD_ADD;
    if (request.method == METHOD_PUT) {
        request.write.value = slice_of(value, rng_below(rng, sizeof value));
        request.write.ttl_ms = (uint64_t[]){0, 0, 1, 3600000}[rng_below(rng, 4)];
    }
    (void)query(world, (uint32_t)rng_below(rng, 3), &request); // some are invalid
    world_run(world, SETTLE_US);
}

// A get with an explanation always merges the replicas' answers in get.c. Returns the error.
static int expect_general(struct world *world, const struct quick_get *get)
{
    struct reply replies[2] = {*world_wait(world, get->ticket).reply};
    struct buffer bytes[2] = {0};
    struct request request;

    quick_get_request(get, &request);
    request.explain = true;
    replies[1] = *query(world, 0, &request).reply;
    for (int i = 0; i < 2; i++) {
        replies[i].kv.has_explain = replies[i].kv.unanimous = false;
        if (bucket_is_typed(get->bucket))
            replies[i].kv.token.size = 0;
        reply_encode(1, &replies[i], &bytes[i]);
    }
    assert_int_equal(bytes[0].size, bytes[1].size);
    assert_memory_equal(bytes[0].data, bytes[1].data, bytes[0].size);
    buffer_done(&bytes[0]);
    buffer_done(&bytes[1]);
    return replies[0].err;
}

static void held_gets_match_merged_reads(void **state)
{
    enum { STEPS = 120 };
    struct world *world = world_of(4);
    uint32_t held = 0, wrong_types = 0;
    struct quick_get gets[GETS];
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (int step = 0; step < STEPS; step++) {
        write_any(world, &rng);
        held += offer(world, gets);
        for (uint32_t i = 0; i < GETS; i++)
            wrong_types += gets[i].is_held && expect_general(world, &gets[i]) == ERR_KIND;
    }
    assert_in_range(held, STEPS * GETS / 3, STEPS * GETS - 1); // the node lacks some shards
    assert_true(wrong_types > 0);
    world_free(world);
}

static void a_stale_replica_and_a_silent_owner_are_overcome(void **state)
{
    (void)state;
    for (uint32_t silent = 1; silent < 3; silent++) {
        struct world *world = world_of(3);
        struct quick_get gets[GETS];

        world_cut(world, 0, silent, false);
        query_put_ok(world, silent, "\1a", "new");
        assert_int_equal(offer(world, gets), GETS);
        world_run(world, 100000);
        assert_int_equal(node_in_flight(node_of(world)), 0);
        for (uint32_t i = 0; i < GETS; i++) {
            const struct reply *reply = world_reply(world, gets[i].ticket).reply;

            assert_int_equal(reply->err, 0);
            assert_int_equal(reply->kv.version_count, i == 0);
        }
        world_free(world);
    }
}

static void limits_decline_gets(void **state)
{
    struct world *world = world_of(3);
    struct quick_get gets[GETS];
    struct request set;

    (void)state;
    request_init(&set, METHOD_BUCKET_SET);
    set.bucket = slice_of_text("b");
    set.set = BUCKET_SET_MAX_RATE;
    set.bucket_set.properties.quota.max_rate = 1000;
    assert_int_equal(query(world, 0, &set).err, 0);
    query_expect(world, 0, "k", "");
    assert_int_equal(offer(world, gets), KEYS);
    assert_false(gets[0].is_held);
    world_run(world, SETTLE_US);
    node_of(world)->settings.operations_max = 2;
    assert_int_equal(offer(world, gets), 2);
    world_run(world, SETTLE_US);
    node_drain(node_of(world));
    assert_int_equal(offer(world, gets), 0);
    world_free(world);
}

static void pipeline_add(struct rng *rng, struct buffer *out)
{
    static const char *const others[][2] = {
        {"set", "1"},       {"set", "a-value-that-takes-up-most-of-the-room-of-a-batch"},
        {"incr", ""},       {"del", ""},
        {"hset", "f v"},    {"expire", "1000"},
        {"get", "surplus"}, {"select", ""}};

    for (int i = 0; i < 60; i++) {
        const char *const *other = others[rng_below(rng, sizeof others / sizeof *others)];
        bool is_get = rng_below(rng, 6);

        buffer_add_format(out, "|%s %d %s", is_get ? "get" : other[0], (int)rng_below(rng, 3),
                          is_get ? "" : other[1]);
    }
}

static void pipelines_match_single_commands(void **state)
{
    struct fronts *batched = fronts_new(), *general = fronts_new();
    struct buffer text = {0};
    struct rng rng;

    (void)state;
    rng_init(&rng, 2);
    // A level for owners turns batches off.
    assert_true(slice_is(
        fronts_run(general, slice_of_text("redis quorate level default default 1")), "+OK\r\n"));
    for (int round = 0; round < 30; round++) {
        text.size = 0;
        buffer_add_format(&text, "redis ping");
        pipeline_add(&rng, &text);
        assert_true(slice_equal(fronts_run(batched, buffer_slice(&text)),
                                fronts_run(general, buffer_slice(&text))));
    }
    buffer_done(&text);
    fronts_free(batched);
    fronts_free(general);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(held_gets_match_merged_reads),
        cmocka_unit_test(a_stale_replica_and_a_silent_owner_are_overcome),
        cmocka_unit_test(limits_decline_gets),
        cmocka_unit_test(pipelines_match_single_commands),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
