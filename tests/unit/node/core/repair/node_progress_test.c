// SPDX-License-Identifier: Apache-2.0
// No key and no slow link stops repair or the feed, and repair that does stop is reported.
#include "base/err.h"
#include "node/data/status.h"
#include "node/report/cluster.h"
#include "sim/faults/check/thin.h"
#include "tests/lib/level.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { LARGE = 300000 }; // more than a page, and than a WAL segment of a world
static const uint64_t second = 1000000;

static struct world *world_of(uint32_t nodes, uint32_t replicas)
{
    struct world *world = world_new(&(struct world_settings){
        .nodes = nodes, .seed = 1, .delay_us_max = 500, .feed_bytes = 1 << 20});

    assert_int_equal(world_init(world, 1, replicas), 0);
    level_wait(world, 3 * second);
    return world;
}

static void put_sized(struct world *world, uint32_t node, const char *key, size_t size)
{
    static const uint8_t value[LARGE];
    struct request request = query_put(key, "");

    request.write.value = slice_of(value, size);
    request.w = 1;
    assert_int_equal(query(world, node, &request).err, 0);
}

static struct status status_of(struct world *world, uint32_t node)
{
    struct request request;

    request_init(&request, METHOD_STATUS);
    return *query(world, node, &request).reply->status;
}

// The members that `cluster status` shows as stalled.
static uint32_t stalled_count(struct world *world)
{
    struct arena arena = {0};
    struct cluster_report report =
        cluster_report_begin(node_topology(world_node(world, 0)->turn.node), NULL, 0, &arena);
    uint32_t count = 0;

    for (uint32_t i = 0; i < report.count; i++) {
        struct status status = status_of(world, i);
        struct cluster_member *member = cluster_report_find(&report, status.id);

        member->status = status;
        member->err = 0;
        member->view.state = MEMBER_ALIVE;
    }
    cluster_report_evaluate(&report);
    for (uint32_t i = 0; i < report.count; i++)
        count += strcmp(report.members[i].trouble, "stalled") == 0;
    assert_int_equal(report.is_degraded, count > 0);
    arena_done(&arena);
    return count;
}

static void siblings_beyond_a_segment_replicate(void **state)
{
    struct world *world = world_of(3, 3);

    (void)state;
    world_set_mute(world, MESSAGE_APPLY, true);
    for (uint32_t node = 0; node < 3; node++)
        put_sized(world, node, "big", LARGE / 3);
    level_wait(world, 5 * second);
    for (int is_empty = 1; is_empty >= 0; is_empty--) { // a full transfer, then its replay
        world_crash(world, 2);
        if (is_empty)
            world_empty_disk(world, 2);
        world_restart(world, 2);
        level_wait(world, 10 * second);
        assert_true(status_of(world, 2).bytes > LARGE);
    }
    world_free(world);
}

// A page is larger than the room in the log of a world, so each is applied in several parts.
static void pages_wait_for_room_in_the_log(void **state)
{
    enum { KEYS = 100, SIZE = 10000 };
    struct world *world = world_of(2, 2);
    char key[16];

    (void)state;
    world_cut(world, 0, 1, true);
    for (uint32_t i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof key, "k%u", i);
        put_sized(world, 0, key, SIZE);
    }
    world_heal(world);
    level_wait(world, 30 * second);
    world_crash(world, 1);
    world_empty_disk(world, 1);
    world_restart(world, 1);
    level_wait(world, 30 * second);
    assert_int_equal(status_of(world, 1).keys, KEYS);
    assert_in_range(world_sent_bytes(world, MESSAGE_FILLED), KEYS * SIZE, KEYS * SIZE * 5 / 4);
    assert_in_range(world_sent_bytes(world, MESSAGE_SYNCED), KEYS * SIZE, KEYS * SIZE * 5 / 4);
    world_free(world);
}

static void commit(struct world *world, const char *steps)
{
    struct request plan;

    request_init(&plan, METHOD_PLAN);
    plan.plan.action = PLAN_COMMIT;
    plan.plan.steps = slice_of_text(steps);
    assert_int_equal(query(world, 0, &plan).err, 0);
}

static void put_many(struct world *world, uint32_t node, const char *prefix, uint32_t count)
{
    char key[16];

    for (uint32_t i = 0; i < count; i++) {
        (void)snprintf(key, sizeof key, "%s%u", prefix, i);
        put_sized(world, node, key, 1);
    }
}

// Three nodes, of which the first two own the shard, with 600 keys and a small dot log.
static struct world *world_to_move(void)
{
    struct world *world = world_new(&(struct world_settings){
        .nodes = 3, .seed = 1, .delay_us_max = 500, .dot_log_bytes = 4096, .page_items = 64});

    assert_int_equal(world_init(world, 1, 2), 0);
    put_many(world, 0, "k", 600);
    level_wait(world, 10 * second);
    assert_int_equal(query_stranger(world, "k"), 2);
    return world;
}

static void repair_slowly(struct world *world)
{
    for (uint32_t i = 0; i < 3; i++) {
        struct node *node = world_node(world, i)->turn.node;
        struct node_settings settings = *node_settings_of(node);

        settings.repair_keys_per_s = settings.repair_keys_idle_per_s = 30;
        node_retune(node, &settings);
    }
}

static void await_stranger(struct world *world, uint32_t node)
{
    uint64_t end_us = world_now_us(world) + 120 * second;

    while (query_stranger(world, "k") != node) {
        assert_true(world_now_us(world) < end_us);
        world_run(world, 200);
    }
}

static void expect_both_owners_serve(struct world *world)
{
    struct request get = query_get("k0");

    get.strict = true;
    assert_int_equal(query(world, 0, &get).err, 0);
}

// The former owner keeps its complete replica, but misses writes that then leave the dot logs.
static void a_former_owner_catches_up_before_it_takes_the_shard_back(void **state)
{
    struct world *world = world_to_move();

    (void)state;
    commit(world, "move 0 n2 n3\n");
    await_stranger(world, 1);
    world_set_mute(world, MESSAGE_OFFER, true);
    put_many(world, 0, "new", 10);
    world_set_mute(world, MESSAGE_OFFER, false);
    world_cut(world, 0, 1, false);
    world_run(world, 5 * second);
    world_crash(world, 1);
    world_run(world, 5 * second);
    commit(world, "move 0 n3 n2\n");
    world_heal(world);
    world_restart(world, 1);
    assert_int_equal(status_of(world, 1).keys, 600);
    repair_slowly(world);
    await_stranger(world, 2);
    assert_int_equal(status_of(world, 1).keys, 610);
    expect_both_owners_serve(world);
    world_free(world);
}

// The previous owner's dot log overflows just before the replica changes owner.
static void a_transfer_that_a_handoff_awaits_bypasses_the_budget(void **state)
{
    struct world *world = world_to_move();

    (void)state;
    commit(world, "move 0 n2 n3\n");
    world_set_mute(world, MESSAGE_PROMISE, true);
    world_run(world, 5 * second);
    repair_slowly(world);
    world_set_mute(world, MESSAGE_APPLY, true);
    world_set_mute(world, MESSAGE_OFFER, true);
    put_many(world, 1, "new", 300);
    world_set_mute(world, MESSAGE_PROMISE, false);
    await_stranger(world, 1);
    world_set_mute(world, MESSAGE_OFFER, false);
    world_run(world, 3 * second);
    expect_both_owners_serve(world);
    assert_int_equal(status_of(world, 2).keys, 900);
    world_free(world);
}

enum { SIBLINGS = 5, SIBLING_SIZE = 1000 };

static void watch_page_size(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    (void)data;
    (void)from;
    (void)to;
    if (message->kind == MESSAGE_SYNCED || message->kind == MESSAGE_FILLED)
        assert_in_range(message->payload.size, 0, 3 * SIBLING_SIZE);
}

// Two siblings fit into a message.
static void limit_messages(struct world *world, uint32_t index)
{
    struct node *node = world_node(world, index)->turn.node;
    struct node_settings settings = *node_settings_of(node);

    settings.key_bytes_max = 2 * SIBLING_SIZE;
    node_retune(node, &settings);
}

// The first node alone gets siblings of "big", which replace an earlier value, among small keys.
static struct world *world_with_oversized_key(void)
{
    struct world *world = world_new(&(struct world_settings){.nodes = 2,
                                                             .seed = 1,
                                                             .delay_us_max = 500,
                                                             .calm_us = 3 * second,
                                                             .feed_bytes = 1 << 20,
                                                             .watch = watch_page_size});
    struct request request = query_put("big", "");
    uint8_t value[SIBLING_SIZE];

    assert_int_equal(world_init(world, 1, 2), 0);
    query_put_ok(world, 0, "big", "replaced");
    world_cut(world, 0, 1, true);
    put_many(world, 0, "before", 4);
    request.w = 1;
    request.write.value = slice_of(value, sizeof value);
    for (int i = 0; i < SIBLINGS; i++) {
        memset(value, 'a' + i, sizeof value);
        request.write.blind = i ? BLIND_SIBLINGS : BLIND_OVERWRITE;
        assert_int_equal(query(world, 0, &request).err, 0);
    }
    put_many(world, 0, "after", 4);
    limit_messages(world, 0);
    return world;
}

static void expect_oversized_key(struct world *world, uint32_t node)
{
    struct arena arena = {0};
    struct store_view view;

    level_wait(world, 20 * second);
    assert_int_equal(status_of(world, node).keys, 9);
    assert_int_equal(world_read(world, node, "big", &arena, &view), 0);
    assert_int_equal(view.object.count, SIBLINGS);
    for (int i = 0; i < SIBLINGS; i++) {
        assert_int_equal(view.object.versions[i].value.size, SIBLING_SIZE);
        assert_int_equal(view.object.versions[i].value.data[SIBLING_SIZE - 1], 'a' + i);
    }
    arena_done(&arena);
}

static void expect_after_power_loss(struct world *world)
{
    expect_oversized_key(world, 1);
    world_crash(world, 1);
    world_restart(world, 1);
    expect_oversized_key(world, 1);
}

static void an_oversized_key_is_synced_in_parts(void **state)
{
    struct world *world = world_with_oversized_key();

    (void)state;
    world_heal(world);
    expect_after_power_loss(world);
    assert_int_equal(world_sent(world, MESSAGE_FILLED), 0);
    world_free(world);
}

// The second time, clock compaction has covered the dots of the siblings.
static void an_oversized_key_is_transferred_in_parts(void **state)
{
    struct world *world = world_with_oversized_key();

    (void)state;
    for (int is_folded = 0; is_folded < 2; is_folded++) {
        if (is_folded) {
            commit(world, "fold\n");
            world_run(world, 60 * second);
            assert_true(clock_folded(store_clock(world_node(world, 0)->turn.store, 0)));
        }
        world_crash(world, 1);
        world_empty_disk(world, 1);
        world_heal(world);
        world_restart(world, 1);
        expect_after_power_loss(world);
        world_run(world, 10 * second);
    }
    world_free(world);
}

static void a_move_without_progress_is_reported(void **state)
{
    struct world *world = world_of(3, 2);

    (void)state;
    commit(world, "copies 3\n");
    world_set_mute(world, MESSAGE_PROMISE, true);
    world_run(world, 30 * second);
    assert_int_equal(stalled_count(world), 0);
    world_run(world, 40 * second);
    assert_int_equal(stalled_count(world), 1);
    world_set_mute(world, MESSAGE_PROMISE, false);
    world_run(world, 20 * second);
    assert_int_equal(stalled_count(world), 0);
    world_free(world);
}

static void a_feed_adapts_to_a_slow_link(void **state)
{
    enum { KEYS = 300, SIZE = 10000, RATE = 200000 };
    struct world *world = world_of(2, 1);
    uint32_t reader = query_stranger(world, "k"), received = 0;
    struct request request;
    uint64_t end_us;
    char key[16];

    (void)state;
    for (uint32_t i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof key, "k%u", i);
        put_sized(world, !reader, key, SIZE);
    }
    net_limit(world_node(world, 0)->sim, !reader, reader, (struct net_limit){RATE, UINT32_MAX});
    end_us = world_now_us(world) + 2 * second * KEYS * SIZE / RATE;
    request_init(&request, METHOD_CHANGES);
    request.bucket = slice_of_text("b");
    request.feed.start = FEED_FROM_SNAPSHOT;
    for (; received < KEYS; world_run(world, second / 20)) {
        struct world_reply page = query(world, reader, &request);

        assert_true(world_now_us(world) < end_us);
        if (page.err)
            continue;
        request.feed.cursor = page.reply->after;
        for (uint32_t i = 0; i < page.reply->feed.count; i++)
            received += page.reply->feed.events[i].kind == FEED_PUT;
    }
    assert_true(world_sent_bytes(world, MESSAGE_FED) < KEYS * SIZE * 3 / 2);
    world_free(world);
}

static void catch_up_adapts_to_slow_links(void **state)
{
    struct verdict verdict = {0};

    (void)state;
    for (uint64_t seed = 1; seed <= 4; seed++)
        thin_check(seed, 128 << 10, &verdict);
    if (verdict_count(&verdict))
        fail_msg("%.*s", (int)verdict.text.size, (const char *)verdict.text.data);
    verdict_done(&verdict);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(siblings_beyond_a_segment_replicate),
        cmocka_unit_test(pages_wait_for_room_in_the_log),
        cmocka_unit_test(an_oversized_key_is_synced_in_parts),
        cmocka_unit_test(an_oversized_key_is_transferred_in_parts),
        cmocka_unit_test(a_former_owner_catches_up_before_it_takes_the_shard_back),
        cmocka_unit_test(a_transfer_that_a_handoff_awaits_bypasses_the_budget),
        cmocka_unit_test(a_move_without_progress_is_reported),
        cmocka_unit_test(a_feed_adapts_to_a_slow_link),
        cmocka_unit_test(catch_up_adapts_to_slow_links),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
