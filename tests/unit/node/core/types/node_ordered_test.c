// SPDX-License-Identifier: Apache-2.0
// Ordered reads through whole nodes, with and without the index.
#include "base/err.h"
#include "node/data/group.h"
#include "tests/lib/typed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct world *world_of(uint32_t nodes, bool indexed)
{
    struct world_settings settings = {
        .nodes = nodes, .seed = 1, .delay_us_max = 500, .indexed = indexed};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 8, 3), 0);
    world_run(world, 1000000);
    return world;
}

static void change(struct world *world, const char *group, int number, bool exists)
{
    struct request request;
    char rest[16];

    snprintf(rest, sizeof rest, "s%04d", number);
    request = exists ? typed_put(group, rest, "") : typed_request(METHOD_DELETE, group, rest);
    request.bucket = slice_of_text("$table.t");
    assert_int_equal(query(world, 0, &request).err, 0);
}

static struct request range_of(const char *group, const char *from, const char *to, uint32_t items)
{
    struct request request = typed_request(METHOD_GROUP, group, "");

    request.bucket = slice_of_text("$table.t");
    request.key.size *= group[0] != 0;
    request.list.ordered = true;
    request.list.from = slice_of_text(from);
    request.list.to = slice_of_text(to);
    request.list.items_max = items;
    return request;
}

// The records of all pages, each as its group and its number.
static const char *pages(struct world *world, uint32_t node, struct request request)
{
    static char text[1024];
    const struct reply *reply;
    size_t size = 0;

    text[0] = 0;
    do {
        reply = query(world, node, &request).reply;
        assert_int_equal(reply->err, 0);
        assert_true(reply->scan.item_count <= request.list.items_max);
        for (uint32_t i = 0; i < reply->scan.item_count; i++) {
            const char *key = (const char *)reply->scan.items[i].key.data;

            size += (size_t)snprintf(text + size, sizeof text - size, "%c%.4s ", key[1], key + 3);
            assert_true(size < sizeof text);
        }
        request.list.after = reply->after;
    } while (reply->more);
    return text;
}

// One replica keeps deleted records and lacks new ones, and nothing repairs it.
static void a_stale_replica_changes_nothing(void **state)
{
    (void)state;
    for (uint32_t round = 0; round < 2 * 3; round++) {
        struct world *world = world_of(3, round % 2);
        uint32_t stale = 1 + round / 2 % 2;

        for (int i = 0; i < 12; i += 2)
            change(world, "g", i, true);
        world_run(world, 1000000);
        world_set_mute(world, MESSAGE_OFFER, true);
        world_crash(world, stale);
        world_tell_members(world, stale);
        for (int i = 0; i < 8; i++)
            change(world, "g", i, i % 4 == 1);
        world_restart(world, stale);
        world_run(world, 5000000);
        for (uint32_t items = 1; items < 8; items++) {
            struct request request = range_of("g", "", "", items);

            request.r = round < 4 ? LEVEL_QUORUM : LEVEL_ALL;
            assert_string_equal(pages(world, stale, request), "g0001 g0005 g0008 g0010 ");
            request.list.reverse = true;
            assert_string_equal(pages(world, stale, request), "g0010 g0008 g0005 g0001 ");
            request.list.from = slice_of_text("s0005");
            request.list.to = slice_of_text("s0010");
            assert_string_equal(pages(world, stale, request), "g0008 g0005 ");
        }
        world_free(world);
    }
}

// With the index a page takes one small answer. Without it the group is read in parts.
static void a_large_group(void **state)
{
    (void)state;
    for (int indexed = 0; indexed < 2; indexed++) {
        struct world *world = world_of(3, indexed);
        struct request request = range_of("g", "s2000", "s2003", 10);
        uint64_t before;

        for (int i = 0; i < 4200; i++)
            change(world, "g", i, true);
        world_run(world, 1000000);
        before = world_sent(world, MESSAGE_RANGE);
        assert_string_equal(pages(world, 0, request), "g2000 g2001 g2002 ");
        assert_int_equal(world_sent(world, MESSAGE_RANGE) - before <= 2, indexed);
        assert_true(world_sent_bytes(world, MESSAGE_RANGED) < 2000);
        request = range_of("g", "s4197", "", 2);
        request.list.reverse = true;
        assert_string_equal(pages(world, 1, request), "g4199 g4198 g4197 ");
        world_free(world);
    }
}

// Groups come in the same order as in an unordered read, whichever node is asked.
static void a_table(void **state)
{
    (void)state;
    for (int indexed = 0; indexed < 2; indexed++) {
        struct world *world = world_of(5, indexed);
        struct request request = range_of("", "", "", 7);
        char wanted[1024], halves[1024];
        size_t size;

        for (int i = 0; i < 60; i++)
            change(world, (char[]){(char)('a' + i % 20), 0}, i / 20, true);
        request.list.ordered = false;
        size = (size_t)snprintf(wanted, sizeof wanted, "%s", pages(world, 0, request));
        assert_int_equal(size, 60 * 6);
        for (size_t i = 0; i < 60; i++)
            wanted[6 * i + 4] = (char)('0' + i % 3);
        for (uint32_t node = 0; node < 5; node++)
            assert_string_equal(pages(world, node, range_of("", "", "", 1 + node)), wanted);
        size = (size_t)snprintf(halves, sizeof halves, "%s",
                                pages(world, 1, range_of("", "", "\x77", 9)));
        assert_in_range(size, 6, 59 * 6);
        snprintf(halves + size, sizeof halves - size, "%s",
                 pages(world, 2, range_of("", "\x77", "", 9)));
        assert_string_equal(halves, wanted);
        world_free(world);
    }
}

static void refusals(void **state)
{
    static const uint8_t bytes[2 * KEY_SIZE_MAX];
    struct world *world = world_of(3, true);
    struct request requests[5];

    (void)state;
    for (int i = 0; i < 5; i++)
        requests[i] = range_of(i < 3 ? "g" : "", "", "", 1);
    requests[0].list.from = requests[1].list.after = slice_of(bytes, sizeof bytes);
    requests[2].list.counts = requests[3].list.reverse = true;
    requests[4].bucket = slice_of_text("$redis.0");
    for (int i = 0; i < 5; i++)
        assert_int_equal(query(world, 0, &requests[i]).err, ERR_INVALID);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stale_replica_changes_nothing),
        cmocka_unit_test(a_large_group),
        cmocka_unit_test(a_table),
        cmocka_unit_test(refusals),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
