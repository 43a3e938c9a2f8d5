// SPDX-License-Identifier: Apache-2.0
// The change feed through restarts, changes of the topology, lost disks and corruption.
#include "base/err.h"
#include "node/core/runtime/owners.h"
#include "node/data/feed/cursor.h"
#include "node/store/engine.h"
#include "node/store/feed/feed_files.h"
#include "node/store/tree/tree_memory.h"
#include "tests/lib/consumer.h"
#include "tests/lib/level.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static void checkpoint(struct consumer *consumer, uint32_t node)
{
    store_checkpoint(world_node(consumer->world, node)->turn.store);
    world_run(consumer->world, SECOND_US);
}

static void restart(struct consumer *consumer, uint32_t node)
{
    world_crash(consumer->world, node);
    world_restart(consumer->world, node);
    world_run(consumer->world, 4 * SECOND_US);
}

static void a_cursor_survives_restarts_doubling_folds_and_a_departure(void **state)
{
    struct consumer *consumer = consumer_new(4, 3, LOG_BYTES);

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    consumer_write(consumer, 0, 0, 60, "one");
    checkpoint(consumer, 0);
    consumer_write(consumer, 1, 40, 100, "two");
    for (uint32_t node = 0; node < 4; node++)
        restart(consumer, node);
    consumer_plan(consumer, "double");
    consumer_write(consumer, 2, 20, 50, "");
    consumer_plan(consumer, "fold");
    assert_int_equal(node_topology(world_node(consumer->world, 0)->turn.node)->fold, 1);
    consumer_write(consumer, 0, 90, 120, "three");
    consumer_plan(consumer, "leave n1");
    assert_int_equal(node_topology(world_node(consumer->world, 1)->turn.node)->member_count, 3);
    consumer_expect_mirror(consumer, 1);
    assert_int_equal(consumer->counts[FEED_RESET], 0);
    consumer_free(consumer);
}

static void a_fallback_node_names_a_delete_that_no_owner_took(void **state)
{
    struct consumer *consumer = consumer_new(5, 2, LOG_BYTES);
    uint32_t stranger = query_stranger(consumer->world, "0"), owners[REPLICAS_MAX];

    (void)state;
    query_owners(consumer->world, "0", owners);
    assert_int_equal(consumer_take(consumer, stranger), 0);
    for (int rank = 0; rank < 2; rank++) {
        world_crash(consumer->world, owners[rank]);
        world_tell_members(consumer->world, owners[rank]);
    }
    consumer_write(consumer, stranger, 0, 1, "v");
    consumer_write(consumer, stranger, 0, 1, "");
    for (uint32_t node = 0; node < 5; node++) {
        if (node == owners[0] || node == owners[1])
            continue;
        checkpoint(consumer, node);
        restart(consumer, node);
    }
    world_restart(consumer->world, owners[0]);
    world_restart(consumer->world, owners[1]);
    level_wait(consumer->world, 60 * SECOND_US);
    consumer_expect_mirror(consumer, stranger);
    assert_int_equal(consumer->counts[FEED_DELETE], 1);
    consumer_free(consumer);
}

static void another_owner_names_a_delete_that_came_without_a_name(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    world_crash(consumer->world, 0);
    consumer_write(consumer, 1, 0, 20, "v");
    consumer_expect_mirror(consumer, 1);
    consumer_write(consumer, 1, 0, 20, "");
    world_restart(consumer->world, 0);
    level_wait(consumer->world, 60 * SECOND_US);
    world_crash(consumer->world, 1);
    consumer_expect_mirror(consumer, 0);
    consumer_free(consumer);
}

static void a_trimmed_log_is_a_gap_and_a_resync_sweeps(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, 2048);

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    consumer_write(consumer, 0, 0, 20, "v");
    consumer_expect_mirror(consumer, 0);
    consumer_write(consumer, 0, 0, 10, "");
    consumer_write(consumer, 0, 10, KEYS, "w");
    consumer_expect_error(consumer, 0, ERR_GAP, "trimmed: ");
    consumer->request.feed.resync = true;
    consumer_expect_mirror(consumer, 0);
    assert_int_equal(consumer->reason, FEED_TRIMMED);
    consumer_free(consumer);
}

static void a_corrupt_log_costs_no_change(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    consumer_write(consumer, 0, 0, 50, "v");
    checkpoint(consumer, 0);
    assert_true(feed_files_memory_flip(world_node(consumer->world, 0)->feed, UINT64_C(100) << 32));
    consumer_expect_mirror(consumer, 0);
    consumer_free(consumer);
}

static void a_write_that_only_a_lost_disk_had_is_a_gap(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct request put = query_put("7", "only here");

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    world_cut(consumer->world, 0, 1, true);
    world_cut(consumer->world, 0, 2, true);
    put.w = 1;
    assert_int_equal(query(consumer->world, 0, &put).err, 0);
    assert_int_equal(consumer_take(consumer, 0), 0);
    assert_string_equal(consumer->mirror[7], "only here");
    world_crash(consumer->world, 0);
    assert_int_equal(consumer_take(consumer, 1), 0);
    world_run(consumer->world, 11 * SECOND_US);
    consumer_expect_error(consumer, 1, ERR_GAP, "unreachable: ");
    world_empty_disk(consumer->world, 0);
    world_heal(consumer->world);
    world_restart(consumer->world, 0);
    world_run(consumer->world, 30 * SECOND_US);
    consumer_expect_error(consumer, 1, ERR_GAP, "lost: ");
    consumer->request.feed.resync = true;
    consumer_expect_mirror(consumer, 1);
    consumer_free(consumer);
}

static void a_cut_off_node_reports_no_gap_and_sweeps_nothing(void **state)
{
    (void)state;
    for (int mode = 0; mode < 4; mode++) {
        struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
        bool is_noticed = mode & 1;

        consumer->request.feed.resync = mode & 2;
        assert_int_equal(consumer_take(consumer, 1), 0);
        world_cut(consumer->world, 0, 1, is_noticed);
        world_cut(consumer->world, 0, 2, is_noticed);
        consumer_write(consumer, 1, 0, 50, "v");
        consumer_expect_mirror(consumer, 1);
        for (int i = 0; i < 8; i++) {
            int err = consumer_take(consumer, 0);

            assert_true(err == ERR_UNAVAILABLE || (!err && !is_noticed));
            world_run(consumer->world, 11 * SECOND_US);
        }
        consumer_expect_mirror(consumer, 2);
        assert_int_equal(consumer->counts[FEED_RESET], 0);
        consumer_free(consumer);
    }
}

static void a_cut_off_node_delivers_its_own_changes(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct request put = query_put("7", "only here");

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    world_cut(consumer->world, 0, 1, true);
    world_cut(consumer->world, 0, 2, true);
    consumer->request.feed.wait_ms = 1000;
    consumer_expect_error(consumer, 0, ERR_UNAVAILABLE, "use another node");
    put.w = 1;
    assert_int_equal(query(consumer->world, 0, &put).err, 0);
    assert_int_equal(consumer_take(consumer, 0), 0);
    assert_string_equal(consumer->mirror[7], "only here");
    consumer_free(consumer);
}

static void a_snapshot_passes_over_a_replica_that_is_behind(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

    (void)state;
    world_set_mute(consumer->world, MESSAGE_SYNC, true);
    world_set_mute(consumer->world, MESSAGE_FILL, true);
    world_cut(consumer->world, 0, 1, true);
    consumer_write(consumer, 1, 0, 50, "v");
    consumer->request.feed.start = FEED_FROM_SNAPSHOT;
    consumer_expect_mirror(consumer, 0);
    consumer_free(consumer);
}

static void an_idle_feed_sends_little_and_wakes_for_its_keys(void **state)
{
    struct consumer *consumer = consumer_new(5, 3, LOG_BYTES);
    struct world *world = consumer->world;
    uint64_t ticket, answers;

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    consumer->request.feed.wait_ms = 30000;
    for (int key = 0; key < 8; key++) {
        ticket = world_request(world, 1, &consumer->request);
        world_run(world, SECOND_US);
        answers = world_sent(world, MESSAGE_FED);
        world_run(world, (5 + (uint64_t)key) * SECOND_US);
        assert_true(world_sent(world, MESSAGE_FED) <= answers + 10);
        assert_false(world_reply(world, ticket).came);
        consumer_write(consumer, 2, key, key + 1, "v");
        world_run(world, SECOND_US / 5);
        assert_true(world_reply(world, ticket).came);
        consumer_expect_mirror(consumer, 1);
    }
    consumer_free(consumer);
}

static void a_new_disk_is_noticed_although_its_node_is_down(void **state)
{
    const struct world_settings settings = {
        .nodes = 3, .seed = 1, .delay_us_max = 500, .feed_bytes = LOG_BYTES};
    struct consumer *consumer = consumer_new_in(&settings, 3);

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    world_crash(consumer->world, 0);
    world_empty_disk(consumer->world, 0);
    world_restart(consumer->world, 0);
    world_run(consumer->world, 30 * SECOND_US);
    world_crash(consumer->world, 0);
    consumer_expect_error(consumer, 1, ERR_GAP, "lost: ");
    consumer_free(consumer);
}

// Both cursors make the coordinator prefer the other owners, which cannot know of the new disk.
static void a_new_disk_is_noticed_although_its_owner_is_passed_over(void **state)
{
    (void)state;
    for (int is_tried = 0; is_tried < 2; is_tried++) {
        struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
        const struct node *node = world_node(consumer->world, 1)->turn.node;
        struct arena arena = {0};
        struct buffer bytes = {0};
        struct cursor cursor;

        assert_int_equal(consumer_take(consumer, 0), 0);
        assert_int_equal(cursor_decode(consumer->request.feed.cursor, &arena, &cursor), 0);
        cursor.goal_ms = !is_tried;
        for (uint32_t shard = 0; shard < cursor.shards; shard++) {
            struct cursor_place *place = &cursor.places[shard];

            place->generation = owners_generation(node, shard);
            place->tried = (uint8_t)(is_tried << owner_rank(node, shard, place->member));
            if (!is_tried)
                clock_add(&place->goal, (struct dot){7, 1});
        }
        cursor_encode(&cursor, &bytes);
        consumer->request.feed.cursor = buffer_slice(&bytes);
        world_crash(consumer->world, 0);
        world_empty_disk(consumer->world, 0);
        world_restart(consumer->world, 0);
        world_run(consumer->world, 30 * SECOND_US);
        consumer_expect_error(consumer, 1, ERR_GAP, "lost: ");
        buffer_done(&bytes);
        arena_done(&arena);
        consumer_free(consumer);
    }
}

// As if a former owner had shown a write to shard 0 that the present owners never receive.
static void cursor_set_ahead(struct consumer *consumer, struct buffer *bytes)
{
    const struct topology *topology = node_topology(world_node(consumer->world, 0)->turn.node);
    struct arena arena = {0};
    struct cursor cursor;
    int former = 0;

    while (topology_rank(topology, 0, former) >= 0)
        former++;
    assert_int_equal(cursor_decode(consumer->request.feed.cursor, &arena, &cursor), 0);
    cursor.places[0].member = topology->members[former].id;
    cursor.places[0].disk = topology->members[former].disk;
    clock_add(&cursor.places[0].shown, (struct dot){7, 1});
    cursor_encode(&cursor, bytes);
    consumer->request.feed.cursor = buffer_slice(bytes);
    arena_done(&arena);
}

// With more owners to try, a request would use up its rounds before the stall is ten seconds old.
static void long_polls_reach_the_gap_of_owners_that_stay_behind(void **state)
{
    struct consumer *consumer = consumer_new(2, 1, LOG_BYTES);
    struct buffer bytes = {0};

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    cursor_set_ahead(consumer, &bytes);
    consumer->request.feed.wait_ms = 30000;
    assert_int_equal(consumer_take(consumer, 0), 0); // its cursor has the start of the stall
    consumer_expect_error(consumer, 0, ERR_UNAVAILABLE, "shard 0 ");
    world_run(consumer->world, 50 * SECOND_US);
    consumer_expect_error(consumer, 0, ERR_GAP, "unreachable: ");
    buffer_done(&bytes);
    consumer_free(consumer);
}

// The cursor names n1, which has left. Only node 3 remembers that it left in an orderly way.
static struct consumer *departure_with_one_witness(void)
{
    struct consumer *consumer = consumer_new(4, 3, LOG_BYTES);
    uint64_t position;

    assert_int_equal(consumer_take(consumer, 0), 0);
    consumer_plan(consumer, "leave n1");
    for (uint32_t node = 1; node < 3; node++)
        assert_int_equal(store_meta_put(world_node(consumer->world, node)->turn.store, "left",
                                        slice_of_text(""), &position),
                         0);
    consumer_write(consumer, 1, 0, 50, "v");
    return consumer;
}

static void a_feed_waits_ten_seconds_for_the_witness_of_a_departure(void **state)
{
    struct consumer *consumer = departure_with_one_witness();

    (void)state;
    world_crash(consumer->world, 3);
    assert_int_equal(consumer_take(consumer, 1), 0);
    world_run(consumer->world, 11 * SECOND_US);
    consumer_expect_error(consumer, 1, ERR_GAP, "lost: ");
    restart(consumer, 3);
    consumer_expect_mirror(consumer, 1);
    consumer_free(consumer);
}

static void other_owners_continue_after_the_witness_of_a_departure(void **state)
{
    struct consumer *consumer = departure_with_one_witness();

    (void)state;
    checkpoint(consumer, 3);
    assert_true(feed_files_memory_flip(world_node(consumer->world, 3)->feed, UINT64_C(100) << 32));
    consumer_expect_mirror(consumer, 1);
    consumer_free(consumer);
}

static void a_corrupt_record_is_not_a_trimmed_log(void **state)
{
    struct consumer *consumer = consumer_new(1, 1, LOG_BYTES);
    struct tree *tree = world_node(consumer->world, 0)->tree;
    struct slice key;
    size_t offset;

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    consumer_write(consumer, 0, 7, 8, "v");
    checkpoint(consumer, 0);
    assert_true(tree_memory_pick(tree, TREE_OBJECTS, 0, &key, &offset));
    assert_true(tree_memory_flip(tree, TREE_OBJECTS, key, offset));
    assert_int_equal(consumer_take(consumer, 0), 0);
    world_run(consumer->world, 11 * SECOND_US);
    consumer_expect_error(consumer, 0, ERR_DAMAGED, "corrupt records");
    consumer_free(consumer);
}

static int get_fails(struct tree *tree, enum tree_table table, struct slice key, struct slice *out)
{
    (void)tree;
    (void)table;
    (void)key;
    (void)out;
    return ERR_IO;
}

static void a_read_error_is_not_a_trimmed_log(void **state)
{
    struct consumer *consumer = consumer_new(1, 1, LOG_BYTES);
    struct tree *tree = world_node(consumer->world, 0)->tree;
    const struct tree_calls *working = tree->calls;
    struct tree_calls failing = *working;

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    consumer_write(consumer, 0, 0, 20, "v");
    checkpoint(consumer, 0);
    failing.get = get_fails;
    tree->calls = &failing;
    assert_int_equal(consumer_take(consumer, 0), 0);
    world_run(consumer->world, 11 * SECOND_US);
    consumer_expect_error(consumer, 0, ERR_DAMAGED, "read errors");
    tree->calls = working;
    consumer_expect_mirror(consumer, 0);
    consumer_free(consumer);
}

// As if a request had timed out during a long stall, just after an owner had met a corrupt record.
static void a_cursor_asks_again_for_a_record_that_was_corrupt(void **state)
{
    struct consumer *consumer = consumer_new(1, 1, LOG_BYTES);
    struct buffer bytes = {0};
    struct arena arena = {0};
    struct cursor cursor;

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    consumer_write(consumer, 0, 0, 20, "v");
    world_run(consumer->world, 11 * SECOND_US);
    assert_int_equal(cursor_decode(consumer->request.feed.cursor, &arena, &cursor), 0);
    clock_copy(&cursor.places[0].due, store_clock(world_node(consumer->world, 0)->turn.store, 0));
    cursor.places[0].tried = 1;
    cursor.places[0].generation = owners_generation(world_node(consumer->world, 0)->turn.node, 0);
    cursor.places[0].is_damaged = true;
    cursor.places[0].stalled_ms = 1;
    cursor_encode(&cursor, &bytes);
    consumer->request.feed.cursor = buffer_slice(&bytes);
    consumer_expect_mirror(consumer, 0);
    arena_done(&arena);
    buffer_done(&bytes);
    consumer_free(consumer);
}

static void replaced_disks_serve_feeds(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

    (void)state;
    consumer_write(consumer, 0, 0, 20, "v");
    for (uint32_t node = 0; node < 3; node++) {
        world_crash(consumer->world, node);
        world_empty_disk(consumer->world, node);
        world_restart(consumer->world, node);
        world_run(consumer->world, 30 * SECOND_US);
    }
    consumer->request.feed.start = FEED_FROM_SNAPSHOT;
    assert_int_equal(consumer_take(consumer, 0), 0);
    world_run(consumer->world, 5 * SECOND_US);
    consumer_expect_mirror(consumer, 0);
    consumer_free(consumer);
}

static void a_hidden_record_is_neither_deleted_nor_swept(void **state)
{
    static const uint8_t first[TREE_KEY_SIZE];
    uint8_t last[TREE_KEY_SIZE];

    (void)state;
    memset(last, 0xff, sizeof last);
    for (int start = FEED_FROM_NOW; start <= FEED_FROM_SNAPSHOT; start++) {
        struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

        if (start == FEED_FROM_NOW)
            assert_int_equal(consumer_take(consumer, 0), 0);
        consumer->request.feed.start = (enum feed_start)start;
        consumer_write(consumer, 0, 0, 50, "v");
        checkpoint(consumer, 0);
        assert_int_equal(tree_memory_hide(world_node(consumer->world, 0)->tree,
                                          slice_of(first, sizeof first),
                                          slice_of(last, sizeof last)),
                         50);
        consumer_expect_mirror(consumer, 0);
        assert_int_equal(consumer->counts[FEED_DELETE], 0);
        consumer_free(consumer);
    }
}

// The dot log no longer has the write, so its key is unknown.
static void hidden_record_lose(bool restarts)
{
    static const uint8_t first[TREE_KEY_SIZE];
    struct consumer *consumer = consumer_new(1, 1, LOG_BYTES);
    uint8_t last[TREE_KEY_SIZE];

    memset(last, 0xff, sizeof last);
    assert_int_equal(consumer_take(consumer, 0), 0);
    consumer_write(consumer, 0, 7, 8, "v");
    consumer_expect_mirror(consumer, 0);
    world_run(consumer->world, 60 * SECOND_US);
    checkpoint(consumer, 0);
    assert_int_equal(tree_memory_hide(world_node(consumer->world, 0)->tree,
                                      slice_of(first, sizeof first), slice_of(last, sizeof last)),
                     1);
    for (uint32_t shard = 0;
         shard < node_topology(world_node(consumer->world, 0)->turn.node)->shards; shard++)
        store_recount(world_node(consumer->world, 0)->turn.store, shard);
    if (restarts) {
        struct store *store = world_node(consumer->world, 0)->turn.store;
        struct request ping = {.method = METHOD_PING};

        for (int ms = 0; ms < 30000 && !world_alarms(consumer->world); ms++)
            world_run(consumer->world, 1000);
        store_checkpoint(store);
        assert_int_equal(query(consumer->world, 0, &ping).err, 0);
        world_run(consumer->world, 1000);
        restart(consumer, 0);
    }
    world_run(consumer->world, 30 * SECOND_US);
    consumer_expect_error(consumer, 0, ERR_GAP, "trimmed: ");
    consumer->request.feed.resync = true;
    consumer->truth[7][0] = 0;
    consumer_expect_mirror(consumer, 0);
    consumer_free(consumer);
}

static void a_hidden_record_that_is_lost_is_a_gap(void **state)
{
    (void)state;
    hidden_record_lose(false);
    hidden_record_lose(true);
}

// The checkpoint cannot remove the hidden record, so the next write of the key finds it again.
static void a_record_that_was_deleted_while_hidden_does_not_return(void **state)
{
    static const uint8_t first[TREE_KEY_SIZE];
    uint8_t last[TREE_KEY_SIZE];

    (void)state;
    memset(last, 0xff, sizeof last);
    for (int is_saved = 0; is_saved < 2; is_saved++) {
        struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
        struct tree *tree = world_node(consumer->world, 0)->tree;
        struct request put = query_put("7", "new");

        assert_int_equal(consumer_take(consumer, 0), 0);
        consumer_write(consumer, 0, 7, 8, "old");
        checkpoint(consumer, 0);
        consumer_write(consumer, 0, 7, 8, "");
        consumer_expect_mirror(consumer, 0);
        assert_int_equal(
            tree_memory_hide(tree, slice_of(first, sizeof first), slice_of(last, sizeof last)), 1);
        checkpoint(consumer, 0);
        tree_memory_show(tree);
        world_set_mute(consumer->world, MESSAGE_FILL, true); // delays the repair of the block
        assert_int_equal(query(consumer->world, 1, &put).err, 0);
        world_run(consumer->world, 10000);
        if (is_saved)
            checkpoint(consumer, 0);
        strcpy(consumer->truth[7], "new");
        consumer_expect_mirror(consumer, 0);
        consumer_free(consumer);
    }
}

static void a_delete_by_read_repair_has_an_event(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct request delete = query_delete("7"), get = query_get("7");

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    consumer_write(consumer, 0, 7, 8, "v");
    consumer_expect_mirror(consumer, 0);
    world_set_mute(consumer->world, MESSAGE_OFFER, true);
    world_set_mute(consumer->world, MESSAGE_APPLY, true);
    delete.write.blind = BLIND_OVERWRITE;
    delete.w = 1;
    assert_int_equal(query(consumer->world, 1, &delete).err, 0);
    world_run(consumer->world, 10000);
    world_set_mute(consumer->world, MESSAGE_APPLY, false);
    get.r = LEVEL_ALL;
    assert_false(query(consumer->world, 1, &get).reply->kv.found);
    world_run(consumer->world, 10000);
    consumer->truth[7][0] = 0;
    consumer_expect_mirror(consumer, 0);
    consumer_free(consumer);
}

static bool has_begun_fill(struct world *world, uint32_t node)
{
    struct store_fill fill;

    for (uint32_t shard = 0; shard < 4; shard++) {
        if (store_fill(world_node(world, node)->turn.store, shard, &fill) && fill.cursor)
            return true;
    }
    return false;
}

static void truth_read(struct consumer *consumer, uint32_t node)
{
    for (int i = 0; i < KEYS; i++) {
        struct arena arena = {0};
        struct store_view view;
        char key[16];

        snprintf(key, sizeof key, "%d", i);
        assert_int_equal(world_read(consumer->world, node, key, &arena, &view), 0);
        if (!view.object.count)
            consumer->truth[i][0] = 0;
        arena_done(&arena);
    }
}

// Node 1 applies some deletes of node 0 without their dots, and passes them on to the new disk. The
// dots are then in the extra contexts of unrelated keys, which must not lend them their names.
static struct consumer *fill_source_lose(void)
{
    struct world_settings settings = {.nodes = 2,
                                      .seed = 1,
                                      .delay_us_max = 500,
                                      .dot_log_bytes = 1024,
                                      .page_items = 16,
                                      .feed_bytes = LOG_BYTES};
    struct consumer *consumer = consumer_new_in(&settings, 2);
    struct world *world = consumer->world;

    consumer_write(consumer, 1, 0, KEYS, "v");
    consumer->request.feed.start = FEED_FROM_SNAPSHOT;
    consumer_expect_mirror(consumer, 1);
    world_cut(world, 0, 1, true);
    for (int i = 0; i < KEYS / 2; i++) {
        char key[16];
        struct request delete;

        snprintf(key, sizeof key, "%d", i);
        delete = query_delete(key);
        delete.write.blind = BLIND_OVERWRITE;
        delete.w = 1;
        assert_int_equal(query(world, 0, &delete).err, 0);
    }
    world_heal(world);
    for (int steps = 0; !has_begun_fill(world, 1); steps++) {
        assert_true(steps < 100000);
        world_run(world, 100);
    }
    world_crash(world, 0);
    world_empty_disk(world, 0);
    world_restart(world, 0);
    return consumer;
}

static void expect_gap_after_adoption(struct consumer *consumer, bool doubles)
{
    level_wait(consumer->world, UINT64_C(600) * SECOND_US);
    truth_read(consumer, 1);
    assert_memory_not_equal(consumer->truth, consumer->mirror, sizeof consumer->truth);
    if (doubles)
        consumer_plan(consumer, "double");
    consumer->request.feed.resync = true;
    assert_int_equal(consumer_drain(consumer, 1), 0); // the new disk enters the topology
    world_run(consumer->world, 5 * SECOND_US);
    consumer_expect_mirror(consumer, 1);
}

static void deletes_of_a_fill_whose_source_was_lost_are_a_gap(void **state)
{
    (void)state;
    for (int doubles = 0; doubles < 2; doubles++) {
        struct consumer *consumer = fill_source_lose();

        expect_gap_after_adoption(consumer, doubles);
        assert_int_equal(consumer->reason, FEED_TRIMMED);
        consumer_free(consumer);
    }
}

// Node 0 has copied the deletes from node 1, which is then lost too. Only node 0 can still know
// that its keys are ahead of its clock.
static void deletes_that_were_copied_from_an_unfinished_fill_are_a_gap(void **state)
{
    (void)state;
    for (int doubles = 0; doubles < 2; doubles++) {
        struct consumer *consumer = fill_source_lose();
        struct world *world = consumer->world;

        world_run(world, 10 * SECOND_US);
        if (doubles)
            consumer_plan(consumer, "double");
        restart(consumer, 0);
        for (int i = 0; i < 2; i++) {
            (void)consumer_drain(consumer, 0);
            world_run(world, 2 * SECOND_US);
        }
        world_crash(world, 1);
        world_empty_disk(world, 1);
        world_restart(world, 1);
        expect_gap_after_adoption(consumer, false);
        consumer_free(consumer);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cursor_survives_restarts_doubling_folds_and_a_departure),
        cmocka_unit_test(a_fallback_node_names_a_delete_that_no_owner_took),
        cmocka_unit_test(another_owner_names_a_delete_that_came_without_a_name),
        cmocka_unit_test(a_trimmed_log_is_a_gap_and_a_resync_sweeps),
        cmocka_unit_test(a_corrupt_log_costs_no_change),
        cmocka_unit_test(a_cut_off_node_reports_no_gap_and_sweeps_nothing),
        cmocka_unit_test(a_cut_off_node_delivers_its_own_changes),
        cmocka_unit_test(a_snapshot_passes_over_a_replica_that_is_behind),
        cmocka_unit_test(an_idle_feed_sends_little_and_wakes_for_its_keys),
        cmocka_unit_test(a_write_that_only_a_lost_disk_had_is_a_gap),
        cmocka_unit_test(long_polls_reach_the_gap_of_owners_that_stay_behind),
        cmocka_unit_test(a_feed_waits_ten_seconds_for_the_witness_of_a_departure),
        cmocka_unit_test(other_owners_continue_after_the_witness_of_a_departure),
        cmocka_unit_test(a_corrupt_record_is_not_a_trimmed_log),
        cmocka_unit_test(a_read_error_is_not_a_trimmed_log),
        cmocka_unit_test(a_cursor_asks_again_for_a_record_that_was_corrupt),
        cmocka_unit_test(a_new_disk_is_noticed_although_its_node_is_down),
        cmocka_unit_test(a_new_disk_is_noticed_although_its_owner_is_passed_over),
        cmocka_unit_test(replaced_disks_serve_feeds),
        cmocka_unit_test(a_hidden_record_is_neither_deleted_nor_swept),
        cmocka_unit_test(a_hidden_record_that_is_lost_is_a_gap),
        cmocka_unit_test(a_record_that_was_deleted_while_hidden_does_not_return),
        cmocka_unit_test(a_delete_by_read_repair_has_an_event),
        cmocka_unit_test(deletes_of_a_fill_whose_source_was_lost_are_a_gap),
        cmocka_unit_test(deletes_that_were_copied_from_an_unfinished_fill_are_a_gap),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
