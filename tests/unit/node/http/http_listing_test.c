// SPDX-License-Identifier: Apache-2.0
// Key listings on a simulated cluster of five nodes, with and without an index of names.
#include "node/http/listing.h"

#include "base/err.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { NODES = 5, KEYS = 120, KEY_SIZE = 4, WINDOW = 16 + NODES };

static const struct topology *topology_of(struct world *world)
{
    return node_topology(world_node(world, 0)->turn.node);
}

// Runs the listing to its end, and frees it.
static int page_read(struct world *world, struct listing *listing, struct buffer *out)
{
    uint64_t tickets[WINDOW + 1];
    uint32_t ids[WINDOW + 1];
    struct request request;
    const char *why;
    int count = 0, err;

    for (int ms = 1;; ms++) {
        for (; listing_next(listing, &request, &ids[count]); count++) {
            assert_true(count < WINDOW);
            tickets[count] = world_request(world, 0, &request);
        }
        if (listing_is_done(listing))
            break;
        world_run(world, 1000);
        for (int i = count - 1; i >= 0; i--) {
            const struct reply *reply = world_reply(world, tickets[i]).reply;

            if (!reply)
                continue;
            listing_take(listing, ids[i], reply);
            tickets[i] = tickets[--count];
            ids[i] = ids[count];
        }
        if (ms % LISTING_TICK_MS == 0)
            listing_tick(listing, topology_of(world));
    }
    out->size = 0;
    err = listing_result(listing, out, &why);
    buffer_add_u8(out, 0);
    listing_free(listing);
    return err;
}

// Reads all pages. Unless one fails, their keys must add up to `expected`.
static int list(struct world *world, int r, uint32_t limit, const struct buffer *expected)
{
    struct buffer page = {0}, found = {0};
    struct request wish;
    const char *at;
    int err;

    request_init(&wish, METHOD_KEYS);
    wish.bucket = slice_of_text("b");
    wish.r = r;
    wish.list.items_max = limit;
    while ((err = page_read(world, listing_new(&wish, topology_of(world)), &page)) == 0) {
        for (at = (const char *)page.data; (at = strstr(at, "\"key\":\"")); at++)
            buffer_add(&found, at + strlen("\"key\":\""), KEY_SIZE);
        at = strstr((const char *)page.data, "\"after\":\"");
        if (!at)
            break;
        wish.list.behind = slice_of(at + strlen("\"after\":\""), KEY_SIZE);
    }
    assert_true(err || slice_equal(buffer_slice(&found), buffer_slice(expected)));
    buffer_done(&page);
    buffer_done(&found);
    return err;
}

// Node 4 misses the deletes of a third of the keys, and the puts of another third.
static void diverge(struct world *world, struct buffer *out_keys)
{
    char key[16];

    world_set_mute(world, MESSAGE_SYNC, true);
    for (int i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof key, "%04d", i);
        if (i % 3 != 2)
            query_put_ok(world, 0, key, "v");
    }
    world_run(world, 100000);
    for (uint32_t node = 0; node < 4; node++)
        world_cut(world, node, 4, true);
    for (int i = 0; i < KEYS; i++) {
        struct request write;

        (void)snprintf(key, sizeof key, "%04d", i);
        write = i % 3 ? query_put(key, "v") : query_delete(key);
        write.strict = true;
        if (i % 3 != 1)
            assert_int_equal(query(world, 0, &write).err, 0);
        if (i % 3)
            buffer_add(out_keys, key, KEY_SIZE);
    }
}

static void a_listing_is_exact_or_fails(void **state)
{
    static const uint32_t limits[] = {1, 30, 0};

    (void)state;
    for (uint64_t seed = 1; seed <= 6; seed++) {
        struct world *world = world_new(&(struct world_settings){
            .nodes = NODES, .seed = seed, .delay_us_max = 500, .indexed = seed % 2});
        uint32_t limit = limits[seed % 3];
        struct buffer keys = {0};
        uint64_t began_us;

        assert_int_equal(list(world, LEVEL_DEFAULT, limit, &keys), ERR_NO_CLUSTER);
        assert_int_equal(world_init(world, 32, 3), 0);
        world_run(world, 1000000);
        assert_int_equal(list(world, LEVEL_ALL, limit, &keys), 0);
        assert_int_equal(list(world, 4, limit, &keys), ERR_INVALID);
        diverge(world, &keys);
        assert_int_equal(list(world, LEVEL_DEFAULT, limit, &keys), 0);
        assert_int_equal(list(world, LEVEL_ALL, limit, &keys), ERR_UNAVAILABLE);
        world_heal(world);
        world_run(world, 1000000);
        assert_int_equal(list(world, LEVEL_ALL, limit, &keys), 0);
        world_cut(world, 0, 1, false);
        began_us = world_now_us(world);
        assert_int_equal(list(world, LEVEL_DEFAULT, 0, &keys), 0);
        assert_in_range(world_now_us(world) - began_us, 0, 1000000);
        world_cut(world, 0, 2, true);
        world_cut(world, 0, 3, true);
        assert_int_equal(list(world, LEVEL_DEFAULT, limit, &keys), ERR_UNAVAILABLE);
        buffer_done(&keys);
        world_free(world);
    }
}

static void a_listing_follows_a_new_epoch(void **state)
{
    struct world *world = world_new(&(struct world_settings){.nodes = NODES, .seed = 1});
    struct request wish, plan;
    struct listing *listing;
    struct buffer page = {0};

    (void)state;
    assert_int_equal(world_init(world, 32, 3), 0);
    world_run(world, 3000000);
    query_put_ok(world, 0, "k", "v");
    request_init(&wish, METHOD_KEYS);
    wish.bucket = slice_of_text("b");
    listing = listing_new(&wish, topology_of(world));
    request_init(&plan, METHOD_PLAN);
    plan.plan.action = PLAN_COMMIT;
    plan.plan.steps = slice_of_text("leave n4");
    assert_int_equal(query(world, 0, &plan).err, 0);
    assert_int_equal(page_read(world, listing, &page), 0);
    assert_string_equal(page.data, "{\"keys\":[{\"key\":\"k\"}],\"more\":false}\n");
    buffer_done(&page);
    world_free(world);
}

// The last member has sent a key, but not its smaller ones, when the listing stops waiting for it.
static void partial_and_late_answers_are_ignored(void **state)
{
    struct world *world = world_new(&(struct world_settings){.nodes = 3, .seed = 1});
    struct held_key held = {.key = slice_of_text("z")};
    struct reply reply = {.method = METHOD_KEYS, .keys = {.epoch = 1, .items = &held}};
    struct listing *listing;
    struct request request;
    uint32_t id;

    (void)state;
    assert_int_equal(world_init(world, 1, 3), 0);
    request_init(&request, METHOD_KEYS);
    listing = listing_new(&request, topology_of(world));
    for (int member = 0; member < 3; member++) {
        assert_true(listing_next(listing, &request, &id));
        reply.keys.count = reply.more = member == 2;
        listing_take(listing, id, &reply);
    }
    assert_true(listing_next(listing, &request, &id));
    for (int tick = 0; tick < 10; tick++)
        listing_tick(listing, topology_of(world));
    assert_false(listing_next(listing, &request, &id));
    listing_take(listing, id, &reply);
    assert_true(listing_is_done(listing));
    listing_free(listing);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_listing_is_exact_or_fails),
        cmocka_unit_test(a_listing_follows_a_new_epoch),
        cmocka_unit_test(partial_and_late_answers_are_ignored),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
