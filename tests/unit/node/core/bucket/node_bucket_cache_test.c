// SPDX-License-Identifier: Apache-2.0
// Which properties a node keeps when it has seen more buckets than its cache holds.
#include "node/core/bucket/bucket.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static void get_in(struct world *world, const char *prefix, int number)
{
    struct request request = query_get("k");
    char name[32];

    (void)snprintf(name, sizeof name, "%s%d", prefix, number);
    request.bucket = slice_of_text(name);
    assert_int_equal(query(world, 0, &request).err, 0);
}

static bool is_cached(struct node *node, int number)
{
    struct key key;
    char name[32];

    (void)snprintf(name, sizeof name, "used%d", number);
    return bucket_key(node, slice_of_text(name), &key) == 0 &&
           bucket_merge_cached(node, &key, &(struct object){.rest = clock_in(&node->arena)});
}

// In a partition, the node could not read them again.
static void buckets_in_use_stay_cached(void **state)
{
    enum { USED = 100, OTHERS = 5000, OTHERS_BETWEEN_USES = 250 };
    struct world *world =
        world_new(&(struct world_settings){.nodes = 1, .seed = 1, .delay_us_max = 100});

    (void)state;
    assert_int_equal(world_init(world, 1, 1), 0);
    for (int other = 0; other <= OTHERS; other++) {
        for (int used = 0; used < USED && other % OTHERS_BETWEEN_USES == 0; used++) {
            assert_true(!other || is_cached(world_node(world, 0)->turn.node, used));
            get_in(world, "used", used);
        }
        get_in(world, "other", other);
        world_run(world, 100);
    }
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(buckets_in_use_stay_cached)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
