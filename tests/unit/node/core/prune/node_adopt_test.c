// SPDX-License-Identifier: Apache-2.0
// A sole owner whose transfer has lost its source adopts the copied writes, and its clock stays
// short. Before format 7, it therefore does not adopt many.
#include "base/err.h"
#include "node/core/runtime/machine.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SECOND = 1000000, SPACING = 8 };

static const uint64_t source = UINT64_MAX;

struct copied {
    struct version version;
    char name[16];
};

static int items_compare(const void *left, const void *right)
{
    const struct store_item *a = left, *b = right;

    return memcmp(a->tree_key, b->tree_key, TREE_KEY_SIZE);
}

// Leaves a transfer open that has copied one in SPACING of the source's writes.
static void copy_partly(struct world *world, uint32_t count)
{
    const struct host *host = world_node(world, 0);
    struct copied *all = calloc(count, sizeof *all);
    struct store_item *items = calloc(count, sizeof *items);
    struct run run = {source, 1, (uint64_t)SPACING * count};
    struct clock start = {&run, 1, 1, NULL}, none = {0};
    uint64_t position;

    for (uint32_t i = 0; i < count; i++) {
        struct key key;

        snprintf(all[i].name, sizeof all[i].name, "k%u", (unsigned)i);
        assert_int_equal(key_make(node_topology(host->turn.node)->seed, 1, slice_of_text("b"),
                                  slice_of_text(all[i].name), &key),
                         0);
        all[i].version = (struct version){.dot = {source, (uint64_t)SPACING * i + 1},
                                          .value = slice_of_text("copied")};
        items[i] = (struct store_item){key.bucket, key.key, .object = {&all[i].version, 1, {0}}};
        key_tree(&key, items[i].tree_key);
    }
    qsort(items, count, sizeof *items, items_compare);
    assert_int_equal(store_fill_begin(host->turn.store, 0, &start, &position), 0);
    for (uint32_t i = 0; i < count; i++) {
        struct store_filled filled = {0, &start, &items[i], &none, false};
        int err;

        while ((err = store_fill_item(host->turn.store, &filled, &position)) == ERR_OVERLOADED)
            world_run(world, 10000); // the log begins its next segment
        assert_int_equal(err, 0);
    }
    free(items);
    free(all);
}

static void adoption_check(uint32_t count)
{
    struct world_settings settings = {.nodes = 1, .seed = 7, .delay_us_max = 1, .calm_us = SECOND};
    struct world *world = world_new(&settings);
    struct request put = query_put("k0", "new");
    const struct clock *clock;

    assert_int_equal(world_init(world, 1, 1), 0);
    copy_partly(world, count);
    clock = store_clock(world_node(world, 0)->turn.store, 0);
    for (int second = 0; second < 120; second++) {
        world_run(world, SECOND);
        assert_in_range(clock->count, 0, TOKEN_RUNS_MAX / SPACING + 2);
    }
    assert_in_range(clock->count, 0, 2);
    assert_int_equal(clock_last(clock, source), SPACING * count);

    put.write.token = query_expect(world, 0, "k0", "copied").reply->kv.token;
    put.write.has_token = true;
    assert_int_equal(query(world, 0, &put).err, 0);
    query_expect(world, 0, "k0", "new");
    query_expect(world, 0, "k1", "copied");
    world_free(world);
}

static void few_copied_writes_are_adopted(void **state)
{
    (void)state;
    adoption_check(500);
}

static void many_copied_writes_do_not_fragment_the_clock(void **state)
{
    (void)state;
    adoption_check(5000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(few_copied_writes_are_adopted),
        cmocka_unit_test(many_copied_writes_do_not_fragment_the_clock),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
