// SPDX-License-Identifier: Apache-2.0
// The change feed reports a gap after all disks of a cluster were rolled back together.
#include "base/err.h"
#include "node/data/feed/cursor.h"
#include "node/store/tree/tree_memory.h"
#include "node/store/wal/disk_memory.h"
#include "tests/lib/consumer.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES = 3 };

struct history {
    const char *undone_plan; // after 20 writes that are also undone
    int writes;              // after the rollback, to the same keys
    const char *plan;        // after those writes
    bool has_old_cursor;
};

static void disks_replace(struct world *world, const struct host *snapshots)
{
    for (uint32_t i = 0; i < NODES; i++)
        world_crash(world, i);
    world_run(world, SECOND_US);
    for (uint32_t i = 0; i < NODES; i++) {
        struct host *node = world_node(world, i);

        node->disk->calls->close(node->disk);
        node->tree->calls->close(node->tree);
        node->disk = snapshots[i].disk;
        node->tree = snapshots[i].tree;
        world_restart(world, i);
    }
    world_run(world, 4 * SECOND_US);
}

// Removes what release 0.3 does not write.
static void cursor_downgrade(struct consumer *consumer, struct buffer *bytes)
{
    struct arena arena = {0};
    struct cursor cursor;

    assert_int_equal(cursor_decode(consumer->request.feed.cursor, &arena, &cursor), 0);
    for (uint32_t shard = 0; shard < cursor.shards; shard++)
        cursor.places[shard].position = 0;
    cursor_encode(&cursor, bytes);
    consumer->request.feed.cursor = buffer_slice(bytes);
    arena_done(&arena);
}

static void rollback_is_a_gap(void **state)
{
    const struct history *history = *state;
    struct consumer *consumer = consumer_new(NODES, NODES, LOG_BYTES);
    struct host snapshots[NODES];
    char truth[KEYS][VALUE_SIZE];
    struct buffer cursor = {0};

    assert_int_equal(consumer_take(consumer, 0), 0);
    consumer_write(consumer, 0, 0, 60, "kept");
    world_run(consumer->world, SECOND_US);
    memcpy(truth, consumer->truth, sizeof truth);
    for (uint32_t i = 0; i < NODES; i++) {
        snapshots[i].disk = disk_memory_clone(world_node(consumer->world, i)->disk, i);
        snapshots[i].tree = tree_memory_clone(world_node(consumer->world, i)->tree);
    }
    consumer_write(consumer, 0, 0, 20, "undone");
    if (history->undone_plan)
        consumer_plan(consumer, history->undone_plan);
    consumer_expect_mirror(consumer, 0);

    disks_replace(consumer->world, snapshots);
    memcpy(consumer->truth, truth, sizeof truth);
    consumer_write(consumer, 0, 0, history->writes, "new");
    if (history->plan)
        consumer_plan(consumer, history->plan);
    if (history->has_old_cursor)
        cursor_downgrade(consumer, &cursor);
    consumer_expect_error(consumer, 1, ERR_GAP, "lost: ");
    consumer->request.feed.resync = true;
    consumer_expect_mirror(consumer, 1);
    assert_int_equal(consumer->reason, FEED_LOST);
    consumer_free(consumer);
    buffer_done(&cursor);
}

#define HISTORY(title, ...)                                                                        \
    {                                                                                              \
        .name = (title), .test_func = rollback_is_a_gap, .initial_state = &(struct history)        \
        {                                                                                          \
            __VA_ARGS__                                                                            \
        }                                                                                          \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        HISTORY("a fold covers the undone writes", NULL, 0, "fold", false),
        HISTORY("both histories fold into equal clocks", "fold", 20, "fold", false),
        HISTORY("a fold is undone", "fold", 0, NULL, false),
        HISTORY("a doubling is undone", "double", 0, NULL, false),
        HISTORY("the epoch of a doubling is reused", "double", 0, "fold", false),
        HISTORY("0.3 cursor: a fold has fewer dots", NULL, 0, "fold", true),
        HISTORY("0.3 cursor: a fold has other dots", NULL, 40, "fold", true),
        HISTORY("0.3 cursor: both histories fold", "fold", 60, "fold", true),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
