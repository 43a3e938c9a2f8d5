// SPDX-License-Identifier: Apache-2.0
// The change feed with cursors that are foreign, oversized or altered.
#include "base/err.h"
#include "node/data/feed/cursor.h"
#include "node/data/hash.h"
#include "tests/lib/consumer.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_cursor_is_bound_to_its_feed(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct buffer bytes = {0};
    struct arena arena = {0};
    struct cursor cursor;

    (void)state;
    assert_non_null(consumer_get(consumer, 0));
    consumer->request.feed.prefix = slice_of_text("p");
    consumer_expect_error(consumer, 0, ERR_INVALID, "another bucket, prefix or part");
    consumer->request.feed.prefix.size = 0;
    assert_int_equal(cursor_decode(consumer->request.feed.cursor, &arena, &cursor), 0);
    cursor.cluster += 1;
    cursor_encode(&cursor, &bytes);
    consumer->request.feed.cursor = buffer_slice(&bytes);
    consumer_expect_error(consumer, 0, ERR_INVALID, "another cluster");
    consumer->request.feed.cursor.size -= 1;
    consumer_expect_error(consumer, 0, ERR_INVALID, "corrupt");
    consumer->request.feed.parts = 5;
    consumer_expect_error(consumer, 0, ERR_INVALID, "at most 4");
    consumer->request.feed.part = 5;
    consumer_expect_error(consumer, 0, ERR_INVALID, "less than parts");
    buffer_done(&bytes);
    arena_done(&arena);
    consumer_free(consumer);
}

// Gives each of the four shards so many runs, in `done` and again in `shown`.
static void cursor_inflate(struct consumer *consumer, uint32_t runs, struct buffer *bytes)
{
    struct arena arena = {0};
    struct clock clock = {arena_alloc(&arena, runs * sizeof(struct run)), runs, runs, &arena};
    struct cursor cursor;

    assert_int_equal(cursor_decode(consumer->request.feed.cursor, &arena, &cursor), 0);
    for (uint32_t i = 0; i < runs; i++) // clock_add validates the whole clock in sanitizer builds
        clock.runs[i] = (struct run){7, 2 * i + 2, 2 * i + 2};
    for (struct cursor_place *at = cursor.places; at < cursor.places + cursor.shards; at++)
        at->done = at->shown = clock;
    bytes->size = 0;
    cursor_encode(&cursor, bytes);
    consumer->request.feed.cursor = buffer_slice(bytes);
    arena_done(&arena);
}

static void huge_cursors_are_refused(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct buffer bytes = {0};

    (void)state;
    assert_non_null(consumer_get(consumer, 0));
    cursor_inflate(consumer, 20000, &bytes);
    consumer_plan(consumer, "double");
    consumer_expect_error(consumer, 0, ERR_INVALID, "too large");
    cursor_inflate(consumer, 40000, &bytes);
    consumer_expect_error(consumer, 0, ERR_INVALID, "corrupt");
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
    consumer->request.feed.limit = 3;
    consumer->request.feed = (struct feed_options){.mark_ms = 1, .resync = true};
    assert_non_null(consumer_get(consumer, 0));
    consumer_write(consumer, 0, 0, 30, "v");
    assert_non_null(consumer_get(consumer, 0));
    good = consumer->request.feed.cursor;
    for (size_t i = 0; i < 3 * (good.size - 8); i++) {
        bytes.size = 0;
        buffer_add(&bytes, good.data, good.size - 8);
        bytes.data[i / 3] ^= (uint8_t[]){1, 0x10, 0xfe}[i % 3];
        buffer_add_u64(&bytes, hash_64(buffer_slice(&bytes)));
        consumer->request.feed.cursor = buffer_slice(&bytes);
        served += consumer_get(consumer, 0) != NULL;
        assert_true(consumer->last.came);
    }
    assert_in_range(served, 1, 3 * (good.size - 8) - 1);
    buffer_done(&bytes);
    consumer_free(consumer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cursor_is_bound_to_its_feed),
        cmocka_unit_test(huge_cursors_are_refused),
        cmocka_unit_test(altered_cursors_get_a_reply),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
