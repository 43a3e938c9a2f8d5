// SPDX-License-Identifier: Apache-2.0
// The change feed of a table whose items are marked by transactions.
#include "base/err.h"
#include "node/data/item_mark.h"
#include "node/data/typed.h"
#include "tests/lib/consumer.h"
#include "tests/lib/typed.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { NODES = 3, LAGGING = 2 };

static int begin(void **state)
{
    const struct world_settings settings = {
        .nodes = NODES, .seed = 1, .delay_us_max = 500, .feed_bytes = LOG_BYTES};
    struct consumer *consumer = consumer_new_in(&settings, NODES);

    consumer->request.bucket = slice_of_text("$table.t");
    *state = consumer;
    return 0;
}

static int end(void **state)
{
    consumer_free(*state);
    return 0;
}

// An empty image deletes the item.
static void image_store(struct consumer *consumer, const struct item_image *image)
{
    struct request request =
        image->value.size ? typed_put("item", "", "") : typed_request(METHOD_DELETE, "item", "");
    struct buffer value = {0};

    if (image->value.size)
        typed_write_text(image->value, &value);
    request.bucket = consumer->request.bucket;
    request.write.value = buffer_slice(&value);
    request.write.expires_ms = image->expires_ms;
    request.set = image->expires_ms ? PUT_SET_EXPIRES : 0;
    assert_int_equal(query(consumer->world, 0, &request).err, 0);
    world_run(consumer->world, 10000);
    buffer_done(&value);
}

static void text_store(struct consumer *consumer, const char *text)
{
    image_store(consumer, &(struct item_image){slice_of_text(text), 0});
}

static const struct item_mark placeholder = {.record = {(const uint8_t *)"t", 1},
                                             .is_placeholder = true};

static void placeholder_store(struct consumer *consumer)
{
    struct buffer text = {0};

    item_mark_write(&placeholder, &text);
    image_store(consumer, &(struct item_image){buffer_slice(&text), 0});
    buffer_done(&text);
}

static void placeholder_abort(struct consumer *consumer)
{
    image_store(consumer, item_mark_replacement(&placeholder, TRANSACT_ABORTED));
}

// Reads all pages through the lagging node, and returns the number of events of this kind.
static uint32_t events_read(struct consumer *consumer, enum feed_event_kind kind)
{
    uint32_t count = 0, pages = 0;

    do {
        const struct feed_page *page = consumer_get(consumer, LAGGING);

        assert_non_null(page);
        assert_true(++pages < 10);
        for (uint32_t i = 0; i < page->count; i++)
            count += page->events[i].kind == kind;
    } while (consumer->last.reply->more);
    return count;
}

static void lagging_restart(struct consumer *consumer)
{
    world_crash(consumer->world, LAGGING);
    world_restart(consumer->world, LAGGING);
    world_run(consumer->world, 3 * SECOND_US);
}

// ---- a feed that starts during a transaction ----------------------------------------------------

static void expect_mark_after_item(struct consumer *consumer)
{
    const struct feed_page *page;

    consumer->request.feed.mark_ms = 1;
    assert_int_equal(consumer_get(consumer, LAGGING)->count, 0);
    assert_int_equal(events_read(consumer, FEED_MARK), 0);
    text_store(consumer, "new");
    page = consumer_get(consumer, LAGGING);
    assert_int_equal(page->count, 2);
    assert_int_equal(page->events[0].kind, FEED_PUT);
    assert_int_equal(page->events[1].kind, FEED_MARK);
}

static void a_mark_waits_for_an_item_marked_before_the_start(void **state)
{
    placeholder_store(*state);
    expect_mark_after_item(*state);
}

static void marked_items_are_known_after_replay(void **state)
{
    placeholder_store(*state);
    lagging_restart(*state);
    expect_mark_after_item(*state);
}

static void marked_items_are_known_after_a_checkpoint(void **state)
{
    struct consumer *consumer = *state;
    struct store *store = world_node(consumer->world, LAGGING)->turn.store;
    struct store_totals totals;

    placeholder_store(consumer);
    store_checkpoint(store);
    world_run(consumer->world, 3 * SECOND_US);
    store_totals(store, &totals);
    assert_true(totals.checkpoints > 0);
    lagging_restart(consumer);
    expect_mark_after_item(consumer);
}

static void a_mark_ignores_items_outside_the_prefix(void **state)
{
    struct consumer *consumer = *state;

    placeholder_store(consumer);
    consumer->request.feed.prefix = slice_of_text("other");
    consumer->request.feed.mark_ms = 1;
    assert_non_null(consumer_get(consumer, LAGGING));
    assert_int_equal(events_read(consumer, FEED_MARK), 1);
}

// ---- placeholders that arrive by repair ---------------------------------------------------------

static void lag_begin(struct consumer *consumer)
{
    assert_int_equal(events_read(consumer, FEED_DELETE), 0);
    world_cut(consumer->world, LAGGING, 0, true);
    world_cut(consumer->world, LAGGING, 1, true);
}

static void lag_end(struct consumer *consumer)
{
    world_heal(consumer->world);
    world_run(consumer->world, 3 * SECOND_US);
}

static void repaired_placeholders_cause_no_delete(void **state)
{
    lag_begin(*state);
    placeholder_store(*state);
    placeholder_abort(*state);
    placeholder_store(*state);
    lag_end(*state);
    assert_int_equal(events_read(*state, FEED_DELETE), 0);
}

// The other replicas have swept the expired placeholder when a read finds the stale one.
static void a_stale_placeholder_causes_no_delete(void **state)
{
    struct consumer *consumer = *state;
    struct request read = typed_request(METHOD_GET, "item", "");

    placeholder_store(consumer);
    lag_begin(consumer);
    placeholder_abort(consumer);
    world_run(consumer->world, 120 * SECOND_US);
    world_set_mute(consumer->world, MESSAGE_SYNCED, true);
    lag_end(consumer);
    read.bucket = consumer->request.bucket;
    read.r = NODES;
    assert_int_equal(query(consumer->world, LAGGING, &read).err, 0);
    world_set_mute(consumer->world, MESSAGE_SYNCED, false);
    world_run(consumer->world, 20 * SECOND_US);
    assert_int_equal(events_read(consumer, FEED_DELETE), 0);
    consumer->request.feed.mark_ms = 1;
    assert_int_equal(events_read(consumer, FEED_MARK), 1);
}

static void delete_hide(struct consumer *consumer)
{
    lag_begin(consumer);
    text_store(consumer, "brief");
    text_store(consumer, "");
    placeholder_store(consumer);
    lag_end(consumer);
}

static void a_delete_before_a_placeholder_is_reported(void **state)
{
    delete_hide(*state);
    assert_int_equal(events_read(*state, FEED_DELETE), 1);
}

// The lagging node cannot tell the two histories apart, so it must wait for another owner.
static void expect_deletes_after_isolation(struct consumer *consumer, uint32_t deletes)
{
    world_cut(consumer->world, LAGGING, 0, true);
    world_cut(consumer->world, LAGGING, 1, true);
    for (int i = 0; i < 3; i++) {
        const struct feed_page *page = consumer_get(consumer, LAGGING);

        assert_true(page ? !page->count : consumer->last.err == ERR_UNAVAILABLE);
        world_run(consumer->world, 11 * SECOND_US);
    }
    lag_end(consumer);
    assert_int_equal(events_read(consumer, FEED_DELETE), deletes);
}

static void an_isolated_owner_invents_no_delete(void **state)
{
    lag_begin(*state);
    placeholder_store(*state);
    placeholder_abort(*state);
    lag_end(*state);
    expect_deletes_after_isolation(*state, 0);
}

static void an_isolated_owner_skips_no_delete(void **state)
{
    delete_hide(*state);
    expect_deletes_after_isolation(*state, 1);
}

// Only the coordinator knows that this write is not a placeholder that has expired.
static void a_delete_of_a_placeholder_is_no_gap(void **state)
{
    assert_int_equal(events_read(*state, FEED_DELETE), 0);
    placeholder_store(*state);
    text_store(*state, "");
    assert_int_equal(events_read(*state, FEED_DELETE), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_mark_waits_for_an_item_marked_before_the_start, begin,
                                        end),
        cmocka_unit_test_setup_teardown(marked_items_are_known_after_replay, begin, end),
        cmocka_unit_test_setup_teardown(marked_items_are_known_after_a_checkpoint, begin, end),
        cmocka_unit_test_setup_teardown(a_mark_ignores_items_outside_the_prefix, begin, end),
        cmocka_unit_test_setup_teardown(repaired_placeholders_cause_no_delete, begin, end),
        cmocka_unit_test_setup_teardown(a_stale_placeholder_causes_no_delete, begin, end),
        cmocka_unit_test_setup_teardown(a_delete_before_a_placeholder_is_reported, begin, end),
        cmocka_unit_test_setup_teardown(an_isolated_owner_invents_no_delete, begin, end),
        cmocka_unit_test_setup_teardown(an_isolated_owner_skips_no_delete, begin, end),
        cmocka_unit_test_setup_teardown(a_delete_of_a_placeholder_is_no_gap, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
