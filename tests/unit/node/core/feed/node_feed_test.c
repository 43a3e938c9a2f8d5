// SPDX-License-Identifier: Apache-2.0
// The change feed on whole nodes: a consumer keeps a mirror of bucket "b", whose keys are numbers.
#include "base/err.h"
#include "node/data/cursor.h"
#include "node/data/hash.h"
#include "node/data/item_mark.h"
#include "node/data/typed.h"
#include "node/store/engine.h"
#include "node/store/feed/feed_files.h"
#include "node/store/tree/tree_memory.h"
#include "tests/lib/level.h"
#include "tests/lib/typed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { KEYS = 200, VALUE_SIZE = 24, SECOND_US = 1000000, LOG_BYTES = 1 << 20 };

struct consumer {
    struct world *world;
    struct request request;
    char truth[KEYS][VALUE_SIZE];
    char mirror[KEYS][VALUE_SIZE];
    uint32_t hashes[KEYS];
    bool unconfirmed[KEYS];
    uint32_t counts[FEED_MARK + 1];
    enum feed_reason reason; // of the last reset
    struct world_reply last;
};

static struct consumer *consumer_new(uint32_t nodes, uint32_t replicas, uint64_t feed_bytes)
{
    struct world_settings settings = {
        .nodes = nodes, .seed = 1, .delay_us_max = 500, .feed_bytes = feed_bytes};
    struct consumer *consumer = calloc(1, sizeof *consumer);

    consumer->world = world_new(&settings);
    assert_int_equal(world_init(consumer->world, 4, replicas), 0);
    world_run(consumer->world, 3 * SECOND_US);
    request_init(&consumer->request, METHOD_CHANGES);
    consumer->request.bucket = slice_of_text("b");
    return consumer;
}

static void consumer_free(struct consumer *consumer)
{
    world_free(consumer->world);
    free(consumer);
}

// An empty value deletes.
static void write_keys(struct consumer *consumer, uint32_t node, int from, int to,
                       const char *value)
{
    for (int i = from; i < to; i++) {
        char key[16];
        struct request request;

        snprintf(key, sizeof key, "%d", i);
        request = *value ? query_put(key, value) : query_delete(key);
        request.blind = BLIND_OVERWRITE;
        assert_int_equal(query(consumer->world, node, &request).err, 0);
        snprintf(consumer->truth[i], VALUE_SIZE, "%s", value);
    }
    world_run(consumer->world, 10000);
}

static void key_take(struct consumer *consumer, const struct feed_event *event)
{
    struct reply reply = {.versions = event->versions, .version_count = event->version_count};
    int i = 0;

    for (size_t at = 0; at < event->key.size; at++)
        i = 10 * i + event->key.data[at] - '0';
    assert_in_range(i, 0, KEYS - 1);
    assert_int_equal(event->kind == FEED_PUT, event->version_count > 0);
    query_values(&reply, consumer->mirror[i], VALUE_SIZE);
    consumer->hashes[i] = event->hash;
    consumer->unconfirmed[i] = false;
}

static void event_take(struct consumer *consumer, const struct feed_event *event)
{
    consumer->counts[event->kind] += 1;
    if (event->kind == FEED_PUT || event->kind == FEED_DELETE)
        key_take(consumer, event);
    if (event->kind == FEED_RESET)
        consumer->reason = event->reason;
    for (int i = 0; i < KEYS; i++) {
        if (consumer->hashes[i] < event->first || consumer->hashes[i] > event->last)
            continue;
        consumer->unconfirmed[i] |= event->kind == FEED_RESET;
        if (event->kind == FEED_SWEEP && consumer->unconfirmed[i])
            consumer->mirror[i][0] = 0;
    }
}

// One page, which is not applied to the mirror.
static const struct feed_page *page_get(struct consumer *consumer, uint32_t node)
{
    consumer->last = query(consumer->world, node, &consumer->request);
    if (consumer->last.err)
        return NULL;
    consumer->request.after = consumer->last.reply->after;
    return &consumer->last.reply->feed;
}

static int page_take(struct consumer *consumer, uint32_t node)
{
    const struct feed_page *page = page_get(consumer, node);

    for (uint32_t i = 0; page && i < page->count; i++)
        event_take(consumer, &page->events[i]);
    return consumer->last.err;
}

static int drain(struct consumer *consumer, uint32_t node)
{
    for (int pages = 0; !page_take(consumer, node) && consumer->last.reply->more; pages++)
        assert_true(pages < 1000);
    return consumer->last.err;
}

static void expect_mirror(struct consumer *consumer, uint32_t node)
{
    if (drain(consumer, node))
        fail_msg("%s %s", err_code(consumer->last.err), consumer->last.text);
    for (int i = 0; i < KEYS; i++) {
        if (strcmp(consumer->mirror[i], consumer->truth[i]) != 0)
            fail_msg("key %d is '%s', not '%s'", i, consumer->mirror[i], consumer->truth[i]);
    }
}

static void expect_error(struct consumer *consumer, uint32_t node, int err, const char *part)
{
    assert_int_equal(drain(consumer, node), err);
    if (!strstr(consumer->last.text, part))
        fail_msg("'%s' lacks '%s'", consumer->last.text, part);
}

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

static void plan_run(struct consumer *consumer, const char *steps)
{
    struct request request;

    request_init(&request, METHOD_PLAN);
    request.plan = PLAN_COMMIT;
    request.steps = slice_of_text(steps);
    assert_int_equal(query(consumer->world, 1, &request).err, 0);
    world_run(consumer->world, 40 * SECOND_US);
}

// ---- delivery -----------------------------------------------------------------------------------

static void a_feed_from_now_has_later_changes_only(void **state)
{
    struct consumer *consumer = consumer_new(5, 3, LOG_BYTES);

    (void)state;
    write_keys(consumer, 0, 0, 10, "old");
    assert_int_equal(page_get(consumer, 0)->count, 0);
    write_keys(consumer, 1, 0, 50, "one");
    write_keys(consumer, 2, 0, 20, "two");
    write_keys(consumer, 3, 10, 15, "");
    typed_add_ok(consumer->world, 0, "elsewhere", 1, 1);
    expect_mirror(consumer, 4);
    assert_int_equal(consumer->counts[FEED_PUT], 45);
    assert_int_equal(consumer->counts[FEED_DELETE], 5);
    assert_int_equal(page_get(consumer, 2)->count, 0);
    consumer_free(consumer);
}

static void a_snapshot_keeps_to_the_limit_while_keys_change(void **state)
{
    struct consumer *consumer = consumer_new(5, 3, LOG_BYTES);

    (void)state;
    write_keys(consumer, 0, 0, KEYS, "old");
    consumer->request.feed.start = FEED_FROM_SNAPSHOT;
    consumer->request.items_max = 7;
    for (int i = 0; i < 20; i++) {
        uint32_t before = consumer->counts[FEED_PUT] + consumer->counts[FEED_DELETE];

        assert_int_equal(page_take(consumer, (uint32_t)i % 5), 0);
        assert_in_range(consumer->counts[FEED_PUT] + consumer->counts[FEED_DELETE] - before, 1, 7);
        write_keys(consumer, 1, 5 * i, 5 * i + 2, i % 2 ? "new" : "");
    }
    plan_run(consumer, "double");
    expect_mirror(consumer, 0);
    assert_int_equal(consumer->counts[FEED_SWEEP] >= consumer->counts[FEED_RESET], true);
    assert_int_equal(consumer->reason, FEED_SNAPSHOT);
    consumer_free(consumer);
}

static void parts_and_prefixes_divide_the_keys(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

    (void)state;
    write_keys(consumer, 0, 0, KEYS, "v");
    consumer->request.feed.start = FEED_FROM_SNAPSHOT;
    consumer->request.feed.parts = 3;
    consumer->request.prefix = slice_of_text("1");
    for (uint32_t part = 0; part < 3; part++) {
        consumer->request.feed.part = part;
        consumer->request.after = (struct slice){0};
        assert_int_equal(drain(consumer, part), 0);
    }
    assert_int_equal(consumer->counts[FEED_PUT], 111);
    for (int i = 0; i < KEYS; i++)
        assert_int_equal(consumer->mirror[i][0] != 0, i == 1 || i / 10 == 1 || i >= 100);
    consumer_free(consumer);
}

static void a_waiting_request_ends_with_the_next_change(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct world *world = consumer->world;
    uint64_t ticket;

    (void)state;
    consumer->request.feed.wait_ms = 8000;
    assert_non_null(page_get(consumer, 0));
    ticket = world_request(world, 0, &consumer->request);
    world_run(world, 5 * SECOND_US);
    assert_false(world_reply(world, ticket).came);
    write_keys(consumer, 1, 0, 1, "v");
    world_run(world, 110000);
    assert_true(world_reply(world, ticket).came);
    assert_int_equal(world_reply(world, ticket).reply->feed.count, 1);
    assert_int_equal(page_get(consumer, 0)->count, 1);
    assert_int_equal(page_get(consumer, 0)->count, 0);
    consumer_free(consumer);
}

static void a_mark_waits_for_writes_that_a_quorum_has(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

    (void)state;
    assert_int_equal(page_take(consumer, 0), 0);
    world_set_mute(consumer->world, MESSAGE_OFFER, true);
    world_cut(consumer->world, 0, 1, false);
    write_keys(consumer, 1, 0, 5, "v");
    world_heal(consumer->world);
    world_run(consumer->world, SECOND_US);
    consumer->request.feed.mark_ms = 1;
    assert_int_equal(page_take(consumer, 0), 0);
    assert_int_equal(consumer->counts[FEED_MARK], 0);
    world_run(consumer->world, 6 * SECOND_US); // n1 still lacks the writes: the feed moves on
    consumer->request.feed.wait_ms = 1000;
    expect_mirror(consumer, 0);
    assert_int_equal(consumer->counts[FEED_MARK], 1);
    consumer_free(consumer);
}

// ---- failures -----------------------------------------------------------------------------------

static void a_cursor_survives_restarts_doubling_folds_and_a_departure(void **state)
{
    struct consumer *consumer = consumer_new(4, 3, LOG_BYTES);

    (void)state;
    assert_int_equal(page_take(consumer, 0), 0);
    write_keys(consumer, 0, 0, 60, "one");
    checkpoint(consumer, 0);
    write_keys(consumer, 1, 40, 100, "two");
    for (uint32_t node = 0; node < 4; node++)
        restart(consumer, node);
    plan_run(consumer, "double");
    write_keys(consumer, 2, 20, 50, "");
    plan_run(consumer, "fold");
    assert_int_equal(node_topology(world_node(consumer->world, 0)->turn.node)->fold, 1);
    write_keys(consumer, 0, 90, 120, "three");
    plan_run(consumer, "leave n1");
    assert_int_equal(node_topology(world_node(consumer->world, 1)->turn.node)->member_count, 3);
    expect_mirror(consumer, 1);
    assert_int_equal(consumer->counts[FEED_RESET], 0);
    consumer_free(consumer);
}

static void another_owner_names_a_delete_that_came_without_a_name(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

    (void)state;
    assert_int_equal(page_take(consumer, 0), 0);
    world_crash(consumer->world, 0);
    write_keys(consumer, 1, 0, 20, "v");
    expect_mirror(consumer, 1);
    write_keys(consumer, 1, 0, 20, "");
    world_restart(consumer->world, 0);
    level_wait(consumer->world, 60 * SECOND_US);
    world_crash(consumer->world, 1);
    expect_mirror(consumer, 0);
    consumer_free(consumer);
}

static void a_trimmed_log_is_a_gap_and_a_resync_sweeps(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, 2048);

    (void)state;
    assert_int_equal(page_take(consumer, 0), 0);
    write_keys(consumer, 0, 0, 20, "v");
    expect_mirror(consumer, 0);
    write_keys(consumer, 0, 0, 10, "");
    write_keys(consumer, 0, 10, KEYS, "w");
    expect_error(consumer, 0, ERR_GAP, "trimmed: ");
    consumer->request.feed.resync = true;
    expect_mirror(consumer, 0);
    assert_int_equal(consumer->reason, FEED_TRIMMED);
    consumer_free(consumer);
}

static void a_corrupt_log_costs_no_change(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

    (void)state;
    assert_int_equal(page_take(consumer, 0), 0);
    write_keys(consumer, 0, 0, 50, "v");
    checkpoint(consumer, 0);
    assert_true(feed_files_memory_flip(world_node(consumer->world, 0)->feed, UINT64_C(100) << 32));
    expect_mirror(consumer, 0);
    consumer_free(consumer);
}

static void a_write_that_only_a_lost_disk_had_is_a_gap(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct request put = query_put("7", "only here");

    (void)state;
    assert_int_equal(page_take(consumer, 0), 0);
    world_cut(consumer->world, 0, 1, true);
    world_cut(consumer->world, 0, 2, true);
    put.w = 1;
    assert_int_equal(query(consumer->world, 0, &put).err, 0);
    assert_int_equal(page_take(consumer, 0), 0);
    assert_string_equal(consumer->mirror[7], "only here");
    world_crash(consumer->world, 0);
    assert_int_equal(page_take(consumer, 1), 0);
    world_run(consumer->world, 11 * SECOND_US);
    expect_error(consumer, 1, ERR_GAP, "unreachable: ");
    world_empty_disk(consumer->world, 0);
    world_heal(consumer->world);
    world_restart(consumer->world, 0);
    world_run(consumer->world, 30 * SECOND_US);
    expect_error(consumer, 1, ERR_GAP, "lost: ");
    consumer->request.feed.resync = true;
    expect_mirror(consumer, 1);
    consumer_free(consumer);
}

static void replaced_disks_serve_feeds(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

    (void)state;
    write_keys(consumer, 0, 0, 20, "v");
    for (uint32_t node = 0; node < 3; node++) {
        world_crash(consumer->world, node);
        world_empty_disk(consumer->world, node);
        world_restart(consumer->world, node);
        world_run(consumer->world, 30 * SECOND_US);
    }
    consumer->request.feed.start = FEED_FROM_SNAPSHOT;
    assert_int_equal(page_take(consumer, 0), 0);
    world_run(consumer->world, 5 * SECOND_US);
    expect_mirror(consumer, 0);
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
            assert_int_equal(page_take(consumer, 0), 0);
        consumer->request.feed.start = (enum feed_start)start;
        write_keys(consumer, 0, 0, 50, "v");
        checkpoint(consumer, 0);
        assert_int_equal(tree_memory_hide(world_node(consumer->world, 0)->tree,
                                          slice_of(first, sizeof first),
                                          slice_of(last, sizeof last)),
                         50);
        expect_mirror(consumer, 0);
        assert_int_equal(consumer->counts[FEED_DELETE], 0);
        consumer_free(consumer);
    }
}

static void a_delete_by_read_repair_has_an_event(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct request delete = query_delete("7"), get = query_get("7");

    (void)state;
    assert_int_equal(page_take(consumer, 0), 0);
    write_keys(consumer, 0, 7, 8, "v");
    expect_mirror(consumer, 0);
    world_set_mute(consumer->world, MESSAGE_OFFER, true);
    world_set_mute(consumer->world, MESSAGE_APPLY, true);
    delete.blind = BLIND_OVERWRITE;
    delete.w = 1;
    assert_int_equal(query(consumer->world, 1, &delete).err, 0);
    world_run(consumer->world, 10000);
    world_set_mute(consumer->world, MESSAGE_APPLY, false);
    get.r = LEVEL_ALL;
    assert_false(query(consumer->world, 1, &get).reply->found);
    world_run(consumer->world, 10000);
    consumer->truth[7][0] = 0;
    expect_mirror(consumer, 0);
    consumer_free(consumer);
}

// ---- what events show ---------------------------------------------------------------------------

static void siblings_follow_the_bucket_rule(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct request set;

    (void)state;
    consumer->request.feed.start = FEED_FROM_SNAPSHOT;
    query_put_ok(consumer->world, 0, "1", "a");
    query_put_ok(consumer->world, 0, "1", "b");
    request_init(&set, METHOD_BUCKET_SET);
    set.bucket = slice_of_text("b");
    set.set = BUCKET_SET_CONFLICT;
    set.properties.conflict = CONFLICT_LWW;
    assert_int_equal(query(consumer->world, 0, &set).err, 0);
    assert_int_equal(drain(consumer, 0), 0);
    assert_string_equal(consumer->mirror[1], "b");
    consumer->request.after = (struct slice){0};
    consumer->request.feed.raw = true;
    assert_int_equal(drain(consumer, 0), 0);
    assert_string_equal(consumer->mirror[1], "a,b");
    consumer->request.after = consumer->request.bucket = (struct slice){0};
    assert_int_equal(page_get(consumer, 0)->count, 2 * 4 + 2); // with the bucket's properties
    consumer_free(consumer);
}

static void a_redis_bucket_shows_keys_fields_and_totals(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct request put = typed_put("user", "hname", "ada"), other = typed_put("x", "", "no");
    const struct feed_event *event;

    (void)state;
    consumer->request.bucket = put.bucket;
    consumer->request.prefix = slice_of_text("u");
    assert_non_null(page_get(consumer, 0));
    assert_int_equal(query(consumer->world, 0, &put).err, 0);
    assert_int_equal(query(consumer->world, 0, &other).err, 0);
    typed_add_ok(consumer->world, 0, "uses", 40, 40);
    typed_add_ok(consumer->world, 1, "uses", 2, 42);
    world_run(consumer->world, 10000);
    assert_int_equal(page_get(consumer, 0)->count, 2);
    event = consumer->last.reply->feed.events;
    assert_true(event->type == FEED_HASH && slice_is(event->key, "user"));
    assert_true(slice_is(event->field, "name") && slice_is(event->versions->value, "ada"));
    event += 1;
    assert_true(event->type == FEED_STRING && slice_is(event->key, "uses"));
    assert_true(event->version_count == 1 && slice_is(event->versions->value, "42"));
    consumer_free(consumer);
}

static void a_marked_item_shows_its_old_image(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct item_mark mark = {
        slice_of_text("t"), 1, {slice_of_text("old"), 0}, {slice_of_text("new"), 0}};
    struct request put = typed_put("item", "", "");
    struct buffer text = {0}, value = {0};
    struct slice shown;

    (void)state;
    item_mark_write(&mark, &text);
    typed_write_text(buffer_slice(&text), &value);
    put.bucket = consumer->request.bucket = slice_of_text("$table.t");
    put.value = buffer_slice(&value);
    assert_non_null(page_get(consumer, 0));
    assert_int_equal(query(consumer->world, 0, &put).err, 0);
    world_run(consumer->world, 10000);
    assert_int_equal(page_get(consumer, 0)->count, 1);
    shown = consumer->last.reply->feed.events->versions->value;
    assert_true(slice_equal(shown, slice_of("\0old", 4)));
    buffer_done(&text);
    buffer_done(&value);
    consumer_free(consumer);
}

// ---- bad requests -------------------------------------------------------------------------------

static void a_cursor_is_bound_to_its_feed(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct buffer bytes = {0};
    struct arena arena = {0};
    struct cursor cursor;

    (void)state;
    assert_non_null(page_get(consumer, 0));
    consumer->request.prefix = slice_of_text("p");
    expect_error(consumer, 0, ERR_INVALID, "another bucket, prefix or part");
    consumer->request.prefix.size = 0;
    assert_int_equal(cursor_decode(consumer->request.after, &arena, &cursor), 0);
    cursor.cluster += 1;
    cursor_encode(&cursor, &bytes);
    consumer->request.after = buffer_slice(&bytes);
    expect_error(consumer, 0, ERR_INVALID, "another cluster");
    consumer->request.after.size -= 1;
    expect_error(consumer, 0, ERR_INVALID, "corrupt");
    consumer->request.feed.parts = 5;
    expect_error(consumer, 0, ERR_INVALID, "at most 4");
    consumer->request.feed.part = 5;
    expect_error(consumer, 0, ERR_INVALID, "less than parts");
    buffer_done(&bytes);
    arena_done(&arena);
    consumer_free(consumer);
}

// Gives each of the four shards so many runs, in `done` and again in `shown`.
static void cursor_inflate(struct consumer *consumer, uint64_t runs, struct buffer *bytes)
{
    struct arena arena = {0};
    struct cursor cursor;

    assert_int_equal(cursor_decode(consumer->request.after, &arena, &cursor), 0);
    for (struct cursor_place *at = cursor.places; at < cursor.places + cursor.shards; at++) {
        at->done.count = 0;
        for (uint64_t i = 1; i <= runs; i++)
            clock_add(&at->done, (struct dot){7, 2 * i});
        clock_copy(&at->shown, &at->done);
    }
    bytes->size = 0;
    cursor_encode(&cursor, bytes);
    consumer->request.after = buffer_slice(bytes);
    arena_done(&arena);
}

static void huge_cursors_are_refused(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct buffer bytes = {0};

    (void)state;
    assert_non_null(page_get(consumer, 0));
    cursor_inflate(consumer, 20000, &bytes);
    plan_run(consumer, "double");
    expect_error(consumer, 0, ERR_INVALID, "too large");
    cursor_inflate(consumer, 40000, &bytes);
    expect_error(consumer, 0, ERR_INVALID, "corrupt");
    buffer_done(&bytes);
    consumer_free(consumer);
}

// The checksum is no signature, so a client can send anything that has the right one.
static void altered_cursors_get_a_reply(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct buffer bytes = {0};
    uint32_t served = 0;
    struct slice good;

    (void)state;
    consumer->request.items_max = 3;
    consumer->request.feed = (struct feed_options){.mark_ms = 1, .resync = true};
    assert_non_null(page_get(consumer, 0));
    write_keys(consumer, 0, 0, 30, "v");
    assert_non_null(page_get(consumer, 0));
    good = consumer->request.after;
    for (size_t i = 0; i < 3 * (good.size - 8); i++) {
        bytes.size = 0;
        buffer_add(&bytes, good.data, good.size - 8);
        bytes.data[i / 3] ^= (uint8_t[]){1, 0x10, 0xfe}[i % 3];
        buffer_add_u64(&bytes, hash_64(buffer_slice(&bytes)));
        consumer->request.after = buffer_slice(&bytes);
        served += page_get(consumer, 0) != NULL;
        assert_true(consumer->last.came);
    }
    assert_in_range(served, 1, 3 * (good.size - 8) - 1);
    buffer_done(&bytes);
    consumer_free(consumer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_feed_from_now_has_later_changes_only),
        cmocka_unit_test(a_snapshot_keeps_to_the_limit_while_keys_change),
        cmocka_unit_test(parts_and_prefixes_divide_the_keys),
        cmocka_unit_test(a_waiting_request_ends_with_the_next_change),
        cmocka_unit_test(a_mark_waits_for_writes_that_a_quorum_has),
        cmocka_unit_test(a_cursor_survives_restarts_doubling_folds_and_a_departure),
        cmocka_unit_test(another_owner_names_a_delete_that_came_without_a_name),
        cmocka_unit_test(a_trimmed_log_is_a_gap_and_a_resync_sweeps),
        cmocka_unit_test(a_corrupt_log_costs_no_change),
        cmocka_unit_test(a_write_that_only_a_lost_disk_had_is_a_gap),
        cmocka_unit_test(replaced_disks_serve_feeds),
        cmocka_unit_test(a_hidden_record_is_neither_deleted_nor_swept),
        cmocka_unit_test(a_delete_by_read_repair_has_an_event),
        cmocka_unit_test(siblings_follow_the_bucket_rule),
        cmocka_unit_test(a_redis_bucket_shows_keys_fields_and_totals),
        cmocka_unit_test(a_marked_item_shows_its_old_image),
        cmocka_unit_test(a_cursor_is_bound_to_its_feed),
        cmocka_unit_test(huge_cursors_are_refused),
        cmocka_unit_test(altered_cursors_get_a_reply),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
