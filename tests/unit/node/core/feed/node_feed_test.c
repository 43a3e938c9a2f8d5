// SPDX-License-Identifier: Apache-2.0
// The change feed on a healthy cluster: which events a consumer receives, and what they show.
#include "base/err.h"
#include "node/data/item_mark.h"
#include "node/data/typed.h"
#include "node/store/engine.h"
#include "node/store/tree/cache_memory.h"
#include "tests/lib/consumer.h"
#include "tests/lib/people.h"
#include "tests/lib/typed.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

// ---- delivery -----------------------------------------------------------------------------------

static void a_feed_from_now_has_later_changes_only(void **state)
{
    struct consumer *consumer = consumer_new(5, 3, LOG_BYTES);

    (void)state;
    consumer_write(consumer, 0, 0, 10, "old");
    assert_int_equal(consumer_get(consumer, 0)->count, 0);
    consumer_write(consumer, 1, 0, 50, "one");
    consumer_write(consumer, 2, 0, 20, "two");
    consumer_write(consumer, 3, 10, 15, "");
    typed_add_ok(consumer->world, 0, "elsewhere", 1, 1);
    consumer_expect_mirror(consumer, 4);
    assert_int_equal(consumer->counts[FEED_PUT], 45);
    assert_int_equal(consumer->counts[FEED_DELETE], 5);
    assert_int_equal(consumer_get(consumer, 2)->count, 0);
    consumer_free(consumer);
}

static void uncached_changes_are_read_in_short_bursts(void **state)
{
    struct consumer *consumer = consumer_new(1, 1, LOG_BYTES);
    struct host *host = world_node(consumer->world, 0);
    struct cache_memory cache;
    struct world_reply reply;
    uint64_t ticket;

    (void)state;
    assert_int_equal(consumer_get(consumer, 0)->count, 0);
    consumer_write(consumer, 0, 0, KEYS, "one");
    store_checkpoint(host->turn.store);
    world_run(consumer->world, SECOND_US);
    cache_memory_init(&cache, 1, 0);
    host->tree->cache = &cache.cache;
    ticket = world_request(consumer->world, 0, &consumer->request);
    while (!(reply = world_reply(consumer->world, ticket)).came) {
        assert_in_range(cache.cache.status.reads_in_flight, 0, STORE_BURST_READS);
        while (cache_memory_complete(&cache))
            continue;
        world_run(consumer->world, 10000);
    }
    assert_int_equal(reply.err, 0);
    assert_true(cache.cache.status.reads > STORE_BURST_READS);
    host->tree->cache = NULL;
    consumer_expect_mirror(consumer, 0);
    consumer_free(consumer);
}

static void a_snapshot_keeps_to_the_limit_while_keys_change(void **state)
{
    struct consumer *consumer = consumer_new(5, 3, LOG_BYTES);

    (void)state;
    consumer_write(consumer, 0, 0, KEYS, "old");
    consumer->request.feed.start = FEED_FROM_SNAPSHOT;
    consumer->request.feed.limit = 7;
    for (int i = 0; i < 20; i++) {
        uint32_t before = consumer->counts[FEED_PUT] + consumer->counts[FEED_DELETE];

        assert_int_equal(consumer_take(consumer, (uint32_t)i % 5), 0);
        assert_in_range(consumer->counts[FEED_PUT] + consumer->counts[FEED_DELETE] - before, 1, 7);
        consumer_write(consumer, 1, 5 * i, 5 * i + 2, i % 2 ? "new" : "");
    }
    consumer_plan(consumer, "double");
    consumer_expect_mirror(consumer, 0);
    assert_int_equal(consumer->counts[FEED_SWEEP] >= consumer->counts[FEED_RESET], true);
    assert_int_equal(consumer->reason, FEED_SNAPSHOT);
    consumer_free(consumer);
}

static void a_backlog_costs_an_event_for_each_key(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

    (void)state;
    consumer->request.feed.limit = 2;
    assert_int_equal(consumer_take(consumer, 0), 0);
    for (int i = 0; i < 30; i++)
        consumer_write(consumer, 0, 0, 20, i % 2 ? "odd" : "even");
    consumer_expect_mirror(consumer, 0);
    assert_int_equal(consumer->counts[FEED_PUT], 20);
    consumer_free(consumer);
}

static void a_small_limit_goes_to_owners_with_a_backlog(void **state)
{
    struct consumer *consumer = consumer_new(4, 1, LOG_BYTES);

    (void)state;
    consumer->request.feed.limit = 1;
    assert_int_equal(consumer_take(consumer, 0), 0);
    consumer_write(consumer, 0, 0, 60, "v");
    for (int i = 0; i < 60; i++)
        assert_int_equal(consumer_take(consumer, 0), 0);
    assert_int_equal(consumer->counts[FEED_PUT], 60);
    consumer_free(consumer);
}

static void parts_and_prefixes_divide_the_keys(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

    (void)state;
    consumer_write(consumer, 0, 0, KEYS, "v");
    consumer->request.feed.start = FEED_FROM_SNAPSHOT;
    consumer->request.feed.parts = 3;
    consumer->request.feed.prefix = slice_of_text("1");
    for (uint32_t part = 0; part < 3; part++) {
        consumer->request.feed.part = part;
        consumer->request.feed.cursor = (struct slice){0};
        assert_int_equal(consumer_drain(consumer, part), 0);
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
    assert_non_null(consumer_get(consumer, 0));
    ticket = world_request(world, 0, &consumer->request);
    world_run(world, 5 * SECOND_US);
    assert_false(world_reply(world, ticket).came);
    consumer_write(consumer, 1, 0, 1, "v");
    world_run(world, 110000);
    assert_true(world_reply(world, ticket).came);
    assert_int_equal(world_reply(world, ticket).reply->feed.count, 1);
    assert_int_equal(consumer_get(consumer, 0)->count, 1);
    assert_int_equal(consumer_get(consumer, 0)->count, 0);
    consumer_free(consumer);
}

static void a_waiting_request_ends_when_permissions_change(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct world *world = consumer->world;
    struct request revoke = people_wish(ACCESS_TAKE, "reader"), put = query_put("1", "secret");
    struct identity root = people_user("root"), reader = people_user("reader");
    struct world_reply reply;
    uint64_t ticket;

    (void)state;
    assert_non_null(consumer_get(consumer, 0));
    people_add(world);
    world_run(world, SECOND_US);
    consumer->request.feed.wait_ms = 60000;
    ticket = world_request_as(world, 1, &consumer->request, reader);
    world_run(world, 5 * SECOND_US);
    assert_false(world_reply(world, ticket).came);
    revoke.access.rights = ACCESS_READ;
    revoke.bucket = put.bucket;
    assert_int_equal(people_ask(world, 0, &revoke, root).err, 0);
    assert_int_equal(people_ask(world, 0, &put, root).err, 0);
    reply = world_wait(world, ticket);
    assert_int_equal(reply.err, 0);
    assert_int_equal(reply.reply->feed.count, 0);
    consumer->request.feed.cursor = reply.reply->after;
    assert_int_equal(people_ask(world, 1, &consumer->request, reader).err, ERR_DENIED);
    assert_int_equal(people_ask(world, 1, &consumer->request, root).reply->feed.count, 1);
    consumer_free(consumer);
}

static void a_mark_waits_for_writes_that_a_quorum_has(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);

    (void)state;
    assert_int_equal(consumer_take(consumer, 0), 0);
    world_set_mute(consumer->world, MESSAGE_OFFER, true);
    world_cut(consumer->world, 0, 1, false);
    consumer_write(consumer, 1, 0, 5, "v");
    world_heal(consumer->world);
    world_run(consumer->world, SECOND_US);
    consumer->request.feed.mark_ms = 1;
    assert_int_equal(consumer_take(consumer, 0), 0);
    assert_int_equal(consumer->counts[FEED_MARK], 0);
    world_run(consumer->world, 6 * SECOND_US); // n1 still lacks the writes: the feed moves on
    consumer->request.feed.wait_ms = 1000;
    consumer_expect_mirror(consumer, 0);
    assert_int_equal(consumer->counts[FEED_MARK], 1);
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
    set.bucket_set.properties.conflict = CONFLICT_LWW;
    assert_int_equal(query(consumer->world, 0, &set).err, 0);
    assert_int_equal(consumer_drain(consumer, 0), 0);
    assert_string_equal(consumer->mirror[1], "b");
    consumer->request.feed.cursor = (struct slice){0};
    consumer->request.feed.raw = true;
    assert_int_equal(consumer_drain(consumer, 0), 0);
    assert_string_equal(consumer->mirror[1], "a,b");
    consumer->request.feed.cursor = consumer->request.bucket = (struct slice){0};
    assert_int_equal(consumer_get(consumer, 0)->count, 2 * 4 + 2); // with the bucket's properties
    consumer_free(consumer);
}

static void losers_that_outlive_the_winner_are_later_values(void **state)
{
    static const char *const values[] = {"forever", "brief", "hour", "minute"};
    static const uint64_t ttls_ms[] = {0, 30000, 3600000, 60000};
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    const struct feed_event *event;
    struct request set;

    (void)state;
    for (int i = 0; i < 4; i++) {
        struct request put = query_put("1", values[i]);

        put.write.ttl_ms = ttls_ms[i];
        assert_int_equal(query(consumer->world, 0, &put).err, 0);
    }
    request_init(&set, METHOD_BUCKET_SET);
    set.bucket = slice_of_text("b");
    set.set = BUCKET_SET_CONFLICT;
    set.bucket_set.properties.conflict = CONFLICT_LWW;
    assert_int_equal(query(consumer->world, 0, &set).err, 0);
    consumer->request.feed.start = FEED_FROM_SNAPSHOT;
    event = consumer_get(consumer, 0)->events;
    while (event->kind != FEED_PUT)
        event += 1;
    assert_true(event->version_count == 1 && slice_is(event->versions->value, "minute"));
    assert_int_equal(event->later_count, 2);
    assert_true(slice_is(event->later[0].value, "hour"));
    assert_true(event->later[0].expires_ms > event->versions->expires_ms);
    assert_true(slice_is(event->later[1].value, "forever") && !event->later[1].expires_ms);
    world_run(consumer->world, 61 * SECOND_US);
    query_expect(consumer->world, 0, "1", "hour");
    consumer_free(consumer);
}

static void a_redis_bucket_shows_keys_fields_and_totals(void **state)
{
    struct consumer *consumer = consumer_new(3, 3, LOG_BYTES);
    struct request put = typed_put("user", "hname", "ada"), other = typed_put("x", "", "no");
    const struct feed_event *event;

    (void)state;
    consumer->request.bucket = put.bucket;
    consumer->request.feed.prefix = slice_of_text("u");
    assert_non_null(consumer_get(consumer, 0));
    assert_int_equal(query(consumer->world, 0, &put).err, 0);
    assert_int_equal(query(consumer->world, 0, &other).err, 0);
    typed_add_ok(consumer->world, 0, "uses", 40, 40);
    typed_add_ok(consumer->world, 1, "uses", 2, 42);
    world_run(consumer->world, 10000);
    assert_int_equal(consumer_get(consumer, 0)->count, 2);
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
        slice_of_text("t"), 1, {slice_of_text("old"), 0}, {slice_of_text("new"), 0}, false};
    struct request put = typed_put("item", "", "");
    struct buffer text = {0}, value = {0};
    struct slice shown;

    (void)state;
    item_mark_write(&mark, &text);
    typed_write_text(buffer_slice(&text), &value);
    put.bucket = consumer->request.bucket = slice_of_text("$table.t");
    put.write.value = buffer_slice(&value);
    assert_non_null(consumer_get(consumer, 0));
    assert_int_equal(query(consumer->world, 0, &put).err, 0);
    world_run(consumer->world, 10000);
    assert_int_equal(consumer_get(consumer, 0)->count, 1);
    shown = consumer->last.reply->feed.events->versions->value;
    assert_true(slice_equal(shown, slice_of("\0old", 4)));
    buffer_done(&text);
    buffer_done(&value);
    consumer_free(consumer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_feed_from_now_has_later_changes_only),
        cmocka_unit_test(uncached_changes_are_read_in_short_bursts),
        cmocka_unit_test(a_snapshot_keeps_to_the_limit_while_keys_change),
        cmocka_unit_test(a_backlog_costs_an_event_for_each_key),
        cmocka_unit_test(a_small_limit_goes_to_owners_with_a_backlog),
        cmocka_unit_test(parts_and_prefixes_divide_the_keys),
        cmocka_unit_test(a_waiting_request_ends_with_the_next_change),
        cmocka_unit_test(a_waiting_request_ends_when_permissions_change),
        cmocka_unit_test(a_mark_waits_for_writes_that_a_quorum_has),
        cmocka_unit_test(siblings_follow_the_bucket_rule),
        cmocka_unit_test(losers_that_outlive_the_winner_are_later_values),
        cmocka_unit_test(a_redis_bucket_shows_keys_fields_and_totals),
        cmocka_unit_test(a_marked_item_shows_its_old_image),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
