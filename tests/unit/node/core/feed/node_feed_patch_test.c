// SPDX-License-Identifier: Apache-2.0
// A page of the feed carries only the places that it changes, to the client and between nodes.
#include "base/err.h"
#include "node/data/feed/cursor.h"
#include "tests/lib/consumer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

enum { SHARDS = 256, CURSOR_BYTES = 25 * SHARDS, PAGE_BYTES_MAX = 1200 };

static size_t peer_bytes;

static void message_count(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    (void)data;
    if (from != to && (message->kind == MESSAGE_FEED || message->kind == MESSAGE_FED))
        peer_bytes += message->payload.size;
}

// With one replica, the coordinator must ask the other nodes for most shards.
static struct consumer *consumer_begin(void)
{
    const struct world_settings settings = {.nodes = 3,
                                            .seed = 1,
                                            .delay_us_max = 500,
                                            .feed_bytes = LOG_BYTES,
                                            .watch = message_count};
    struct consumer *consumer = calloc(1, sizeof *consumer);

    consumer->world = world_new(&settings);
    assert_int_equal(world_init(consumer->world, SHARDS, 1), 0);
    world_run(consumer->world, UINT64_C(3) * SECOND_US);
    request_init(&consumer->request, METHOD_CHANGES);
    consumer->request.bucket = slice_of_text("b");
    assert_int_equal(consumer_take(consumer, 0), 0);
    assert_true(consumer->request.feed.cursor.size > CURSOR_BYTES);
    return consumer;
}

static void a_page_carries_only_its_changes(void **state)
{
    struct consumer *consumer = consumer_begin();
    struct slice cursor = consumer->request.feed.cursor;
    struct arena arena = {0};

    (void)state;
    for (int i = 0; i < 10; i++) {
        struct buffer next = {0};

        consumer_write(consumer, 0, i, i + 1, "v");
        peer_bytes = 0;
        consumer->request.feed.cursor = consumer->last.reply->feed.handle;
        assert_int_equal(consumer_take(consumer, 0), 0);
        assert_in_range(consumer->last.reply->after.size + peer_bytes, 1, PAGE_BYTES_MAX);
        assert_int_equal(patch_apply(cursor, consumer->last.reply->after, &next), 0);
        cursor = arena_copy(&arena, buffer_slice(&next));
        buffer_done(&next);
    }
    consumer->request.feed.cursor = cursor;
    consumer_write(consumer, 0, 10, 11, "v");
    consumer_expect_mirror(consumer, 1);
    assert_int_equal(consumer->counts[FEED_PUT], 11);
    arena_done(&arena);
    consumer_free(consumer);
}

static void a_handle_serves_one_request_at_its_node(void **state)
{
    struct consumer *consumer = consumer_begin();

    (void)state;
    consumer->request.feed.cursor = consumer->last.reply->feed.handle;
    assert_int_equal(query(consumer->world, 1, &consumer->request).err, ERR_NOT_FOUND);
    assert_int_equal(query(consumer->world, 0, &consumer->request).err, 0);
    assert_int_equal(query(consumer->world, 0, &consumer->request).err, ERR_NOT_FOUND);
    consumer_free(consumer);
}

static void a_restarted_owner_is_asked_in_full(void **state)
{
    struct consumer *consumer = consumer_begin();

    (void)state;
    consumer_write(consumer, 0, 0, 20, "v");
    world_crash(consumer->world, 1);
    world_restart(consumer->world, 1);
    world_run(consumer->world, UINT64_C(5) * SECOND_US);
    assert_int_equal(consumer_take(consumer, 0), 0);
    assert_int_equal(consumer->counts[FEED_PUT], 20);
    consumer_free(consumer);
}

static void a_question_may_fill_the_memory_of_a_step(void **state)
{
    const struct world_settings settings = {
        .nodes = 1, .seed = 1, .delay_us_max = 500, .feed_bytes = LOG_BYTES};
    struct world *world = world_new(&settings);
    struct node *node = world_node(world, 0)->turn.node;
    struct node_settings small = *node_settings_of(node);
    struct request request;

    (void)state;
    small.memory_max = 8 << 20;
    node_retune(node, &small);
    assert_int_equal(world_init(world, 4096, 1), 0);
    request_init(&request, METHOD_CHANGES);
    assert_int_equal(query(world, 0, &request).err, 0);
    world_free(world);
}

static void malformed_patches_are_refused(void **state)
{
    static const uint8_t twice[24] = {[4] = 2, [16] = 2}, truncated[12] = {[8] = 1};
    struct buffer out = {0};

    (void)state;
    assert_int_equal(patch_apply(slice_of_text("ab"), slice_of(twice, 12), &out), 0);
    assert_int_equal(patch_apply(slice_of_text("a"), slice_of(twice, 12), &out), ERR_PROTOCOL);
    assert_int_equal(patch_apply(slice_of_text("ab"), slice_of(twice, 24), &out), ERR_PROTOCOL);
    assert_int_equal(patch_apply(slice_of_text("ab"), slice_of(truncated, 12), &out), ERR_PROTOCOL);
    buffer_done(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_page_carries_only_its_changes),
        cmocka_unit_test(a_handle_serves_one_request_at_its_node),
        cmocka_unit_test(a_restarted_owner_is_asked_in_full),
        cmocka_unit_test(a_question_may_fill_the_memory_of_a_step),
        cmocka_unit_test(malformed_patches_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
