// SPDX-License-Identifier: Apache-2.0
// The keys of a bucket that a node tells to be its own.
#include "base/err.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct request keys_of(const char *prefix, const char *behind)
{
    struct request request;

    request_init(&request, METHOD_KEYS);
    request.bucket = slice_of_text("b");
    request.list.prefix = slice_of_text(prefix);
    request.list.behind = slice_of_text(behind);
    return request;
}

static struct world *world_of(uint64_t seed, uint32_t shards, bool indexed)
{
    struct world_settings settings = {
        .nodes = 3, .seed = seed, .delay_us_max = 500, .indexed = indexed};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, shards, 3), 0);
    for (uint32_t i = 0; i < 200; i++) {
        char key[8];

        snprintf(key, sizeof key, "k%03u", i);
        query_put_ok(world, 0, key, "value");
    }
    world_run(world, 5000000);
    return world;
}

// All that a node tells, in pages of `items`: how many.
static uint32_t count(struct world *world, struct request request, uint32_t items)
{
    struct world_reply reply;
    uint32_t seen = 0;

    request.list.items_max = items;
    do {
        reply = query(world, 1, &request);
        assert_int_equal(reply.err, 0);
        assert_true(!items || reply.reply->keys.count <= items);
        assert_int_equal(reply.reply->keys.epoch,
                         node_topology(world_node(world, 1)->turn.node)->epoch);
        assert_int_equal(reply.reply->keys.lacking_count, 0);
        for (uint32_t i = 0; i < reply.reply->keys.count; i++)
            assert_int_equal(reply.reply->keys.items[i].dot_count, 1);
        seen += reply.reply->keys.count;
        request.list.after = reply.reply->after;
    } while (reply.reply->more);
    return seen;
}

static void pages_compare(bool indexed)
{
    struct world *world = world_of(41, 16, indexed);
    struct request other = keys_of("", "");

    assert_int_equal(query(world, 1, &other).reply->keys.ordered, indexed);
    for (uint32_t items = 0; items < 8; items++)
        assert_int_equal(count(world, keys_of("", ""), items), 200);
    assert_int_equal(count(world, keys_of("k01", ""), 3), 10);
    assert_int_equal(count(world, keys_of("k01", "k014"), 3), 5);
    assert_int_equal(count(world, keys_of("", "k"), 0), 200);
    assert_int_equal(count(world, keys_of("", "k199"), 0), 0);
    assert_int_equal(count(world, keys_of("k0000", ""), 0), 0);
    other.bucket = slice_of_text("bb");
    assert_int_equal(count(world, other, 0), 0);
    world_free(world);
}

static void pages_have_all_of_a_bucket(void **state)
{
    (void)state;
    pages_compare(false);
    pages_compare(true);
}

static void deleted_keys_are_not_told(void **state)
{
    struct world *world = world_of(42, 1, true);
    struct request delete = query_delete("k010");

    (void)state;
    assert_int_equal(query(world, 0, &delete).err, 0);
    world_run(world, 1000000);
    assert_int_equal(count(world, keys_of("k01", ""), 0), 9);
    world_free(world);
}

// An owner that comes back with an empty disk says of which shards it cannot tell the keys.
static void a_copy_that_is_not_complete_is_named(void **state)
{
    struct world *world = world_of(43, 4, false);
    struct request request = keys_of("", "");
    struct world_reply reply;

    (void)state;
    world_crash(world, 1);
    world_empty_disk(world, 1);
    world_cut(world, 1, 2, false);
    world_restart(world, 1);
    world_run(world, 1000000);
    reply = query(world, 1, &request);
    if (reply.err != ERR_NO_CLUSTER) {
        assert_int_equal(reply.err, 0);
        assert_int_equal(reply.reply->keys.lacking_count, 4);
    }
    world_heal(world);
    world_run(world, 60000000);
    assert_int_equal(count(world, request, 0), 200);
    world_free(world);
}

static void refused(struct world *world, struct request request, const char *words)
{
    struct world_reply reply = query(world, 1, &request);

    assert_int_equal(reply.err, ERR_INVALID);
    if (!strstr(reply.text, words))
        fail_msg("no '%s' in: %s", words, reply.text);
}

static void nonsense_is_refused(void **state)
{
    static const char long_key[KEY_SIZE_MAX + 1];
    struct world *world = world_of(44, 1, false);
    struct request request = keys_of("", "");

    (void)state;
    request.list.after = slice_of_text("a place");
    refused(world, request, "after must be");
    request = keys_of("", "");
    request.list.prefix = slice_of(long_key, sizeof long_key);
    refused(world, request, "must not exceed");
    request = keys_of("", "");
    request.bucket = slice_of_text("");
    refused(world, request, "1..255 bytes");
    request.bucket = slice_of_text("$other");
    refused(world, request, "are reserved");
    world_free(world);
}

static void a_node_that_has_just_started_lists_no_expired_key(void **state)
{
    struct world *world = world_of(47, 1, false);
    struct request put = query_put("brief", "value"), keys = keys_of("", ""), scan;
    uint64_t listing, scanning;

    (void)state;
    request_init(&scan, METHOD_SCAN);
    put.w = LEVEL_ALL;
    put.write.ttl_ms = 10000;
    assert_int_equal(query(world, 0, &put).err, 0);
    world_crash(world, 1);
    world_run(world, 20000000);
    world_set_mute(world, MESSAGE_CLOCK, true);
    world_restart(world, 1);
    world_run(world, 100000);
    listing = world_request(world, 1, &keys);
    scanning = world_request(world, 1, &scan);
    world_set_mute(world, MESSAGE_CLOCK, false);
    assert_int_equal(world_wait(world, listing).reply->keys.count, 200);
    assert_int_equal(world_wait(world, scanning).reply->scan.item_count, 200);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pages_have_all_of_a_bucket),
        cmocka_unit_test(deleted_keys_are_not_told),
        cmocka_unit_test(a_copy_that_is_not_complete_is_named),
        cmocka_unit_test(a_node_that_has_just_started_lists_no_expired_key),
        cmocka_unit_test(nonsense_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
