// SPDX-License-Identifier: Apache-2.0
// The sizes of buckets: exact on a healthy cluster, and marked as estimates otherwise.
#include "base/err.h"
#include "node/data/pacing/passes.h"
#include "node/store/engine.h"
#include "node/store/tree/cache_memory.h"
#include "node/store/tree/tree_memory.h"
#include "tests/lib/typed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct world *world_of(uint32_t nodes, uint32_t replicas)
{
    struct world_settings settings = {.nodes = nodes, .seed = 1, .delay_us_max = 500};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 16, replicas), 0);
    return world;
}

// Keys of 6 bytes with values of 2. An empty `bucket` gives each key a bucket of its own name.
static void fill(struct world *world, const char *bucket, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++) {
        char key[16];
        struct request request;

        snprintf(key, sizeof key, "%06u", i);
        request = query_put(key, "vv");
        request.bucket = slice_of_text(*bucket ? bucket : key);
        request.w = LEVEL_ALL;
        assert_int_equal(query(world, 0, &request).err, 0);
    }
}

static const struct reply *ask(struct world *world, uint32_t node, struct request wish)
{
    struct request request;
    struct world_reply reply;

    request_init(&request, METHOD_SIZES);
    request.list.prefix = wish.list.prefix;
    request.list.behind = wish.list.behind;
    request.list.recount = wish.list.recount;
    reply = query(world, node, &request);
    assert_int_equal(reply.err, 0);
    return reply.reply;
}

static void every_node_reports_the_whole_cluster(void **state)
{
    struct world *world = world_of(5, 3);

    (void)state;
    fill(world, "many", 0, 200);
    fill(world, "few", 0, 1);
    for (uint32_t node = 0; node < 5; node++) {
        const struct reply *reply = ask(world, node, (struct request){0});

        assert_false(reply->sizes.is_estimate);
        assert_int_equal(reply->sizes.count, 2);
        assert_true(slice_is(reply->sizes.items[0].bucket, "few"));
        assert_int_equal(reply->sizes.items[0].keys, 1);
        assert_int_equal(reply->sizes.items[1].keys, 200);
        assert_int_equal(reply->sizes.items[1].groups, 200);
        assert_int_equal(reply->sizes.items[1].bytes, 200 * 8);
    }
    assert_int_equal(
        ask(world, 0, (struct request){.list.prefix = slice_of_text("m")})->sizes.count, 1);
    world_free(world);
}

static void a_missing_member_makes_an_estimate(void **state)
{
    struct world *world = world_of(5, 3);
    const struct reply *reply;
    uint64_t began_us;

    (void)state;
    fill(world, "b", 0, 500);
    world_cut(world, 0, 4, false);
    began_us = world_now_us(world);
    reply = ask(world, 0, (struct request){0});
    assert_in_range(world_now_us(world) - began_us, 0, 1000000);
    assert_true(reply->sizes.is_estimate);
    assert_in_range(reply->sizes.items[0].keys, 450, 550);
    world_free(world);
}

static void a_corrupt_record_makes_an_estimate(void **state)
{
    struct world *world = world_of(1, 1);
    struct host *host = world_node(world, 0);
    struct slice key;
    size_t offset;

    (void)state;
    fill(world, "b", 0, 10);
    store_checkpoint(host->turn.store);
    world_run(world, 1000000);
    assert_true(tree_memory_pick(host->tree, TREE_OBJECTS, 0, &key, &offset));
    assert_true(tree_memory_flip(host->tree, TREE_OBJECTS, key, offset));
    assert_true(ask(world, 0, (struct request){0})->sizes.is_estimate);
    world_free(world);
}

static void a_hash_is_one_group_and_expired_keys_do_not_count(void **state)
{
    static const char *const records[][2] = {{"h", "ha"}, {"h", "hb"}, {"h", "hc"}, {"brief", ""}};
    struct world *world = world_of(3, 3);
    const struct bucket_size *size;

    (void)state;
    for (int i = 0; i < 4; i++) {
        struct request request = typed_put(records[i][0], records[i][1], "v");

        request.write.ttl_ms = i == 3 ? 10000 : 0;
        request.w = LEVEL_ALL;
        assert_int_equal(query(world, 0, &request).err, 0);
    }
    size = ask(world, 1, (struct request){0})->sizes.items;
    assert_true(size->keys == 4 && size->groups == 2 && size->expiring == 1 && size->ttl_s == 10);
    world_run(world, 11000000);
    size = ask(world, 1, (struct request){0})->sizes.items;
    assert_true(size->keys == 3 && size->groups == 1 && size->expiring == 0);
    world_free(world);
}

static void a_large_node_counts_in_the_background(void **state)
{
    struct world *world = world_of(1, 1);
    const struct reply *reply;

    (void)state;
    fill(world, "b", 0, 12000);
    reply = ask(world, 0, (struct request){0});
    assert_true(reply->sizes.is_estimate);
    assert_in_range(reply->sizes.items[0].keys, 11900, 12100);
    world_run(world, 100000);
    fill(world, "b", 12000, 12001);
    reply = ask(world, 0, (struct request){0}); // during the pause
    assert_false(reply->sizes.is_estimate);
    assert_int_equal(reply->sizes.items[0].keys, 12000);
    assert_true(reply->sizes.age_ms >= 100);
    assert_true(ask(world, 0, (struct request){.list.recount = true})->sizes.is_estimate);
    world_run(world, 100000);
    assert_int_equal(ask(world, 0, (struct request){0})->sizes.items[0].keys, 12001);
    world_free(world);
}

static void run_uncached(struct world *world, struct cache_memory *cache, int seconds)
{
    for (int i = 0; i < 100 * seconds; i++) {
        cache->resident &= 3; // the branches
        (void)cache_memory_complete(cache);
        world_run(world, 10000);
    }
}

static void a_slow_routine_count_passes_nothing_old_as_exact(void **state)
{
    struct world *world = world_of(1, 1);
    struct host *host = world_node(world, 0);
    struct cache_memory cache;
    const struct reply *reply;

    (void)state;
    fill(world, "b", 0, 12000);
    (void)ask(world, 0, (struct request){0});
    world_run(world, 50000000);
    cache_memory_init(&cache, 1, 0);
    host->tree->cache = &cache.cache;
    store_passes(host->turn.store)->reads_per_s = 1;
    assert_false(ask(world, 0, (struct request){0})->sizes.is_estimate);
    run_uncached(world, &cache, 30);
    cache.resident = UINT64_MAX;
    fill(world, "b", 12000, 12100);
    reply = ask(world, 0, (struct request){0});
    assert_true(reply->sizes.is_estimate);
    assert_int_equal(reply->sizes.items[0].keys, 12000); // the previous count
    (void)ask(world, 0, (struct request){.list.recount = true});
    run_uncached(world, &cache, 10);
    reply = ask(world, 0, (struct request){0});
    assert_false(reply->sizes.is_estimate);
    assert_int_equal(reply->sizes.items[0].keys, 12100);
    world_free(world);
}

static void many_buckets_come_in_pages(void **state)
{
    struct world *world = world_of(2, 1);
    const struct reply *reply;

    (void)state;
    fill(world, "", 0, SCAN_ITEMS_MAX + 5);
    reply = ask(world, 0, (struct request){0});
    assert_true(reply->more && reply->sizes.count == SCAN_ITEMS_MAX);
    reply = ask(world, 1,
                (struct request){.list.behind = reply->sizes.items[SCAN_ITEMS_MAX - 1].bucket});
    assert_true(!reply->more && reply->sizes.count == 5);
    assert_true(slice_is(reply->sizes.items[0].bucket, "001024"));
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_node_reports_the_whole_cluster),
        cmocka_unit_test(a_missing_member_makes_an_estimate),
        cmocka_unit_test(a_corrupt_record_makes_an_estimate),
        cmocka_unit_test(a_hash_is_one_group_and_expired_keys_do_not_count),
        cmocka_unit_test(a_large_node_counts_in_the_background),
        cmocka_unit_test(a_slow_routine_count_passes_nothing_old_as_exact),
        cmocka_unit_test(many_buckets_come_in_pages),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
