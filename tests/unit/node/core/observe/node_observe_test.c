// SPDX-License-Identifier: Apache-2.0
// What a simulated cluster reports about its requests, compared with what its clients did.
#include "base/err.h"
#include "node/observe/figures.h"
#include "node/report/slow.h"
#include "node/report/top.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { NODES = 5, STALL_US = 300000, SECOND_US = 1000000 };

static struct world *world_of(bool slow_disk)
{
    struct world_settings settings = {
        .nodes = NODES, .seed = 1, .delay_us_max = 500, .slow_disk = slow_disk};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 16, 3), 0);
    world_run(world, 3 * SECOND_US);
    return world;
}

static struct node *node_of(struct world *world, uint32_t node)
{
    return world_node(world, node)->turn.node;
}

// Relayed by node 0, so that it passes through the peer protocol.
static const struct reply *report_of(struct world *world, uint32_t node, enum method method)
{
    struct request request;
    struct world_reply reply;

    request_init(&request, method);
    request.about = world_node(world, node)->member.id;
    reply = query(world, 0, &request);
    assert_int_equal(reply.err, 0);
    return reply.reply;
}

static void set_threshold(struct world *world, uint64_t us)
{
    for (uint32_t node = 0; node < NODES; node++) {
        struct node_settings settings = *node_settings_of(node_of(world, node));

        settings.slow_us = us;
        node_retune(node_of(world, node), &settings);
    }
}

static struct slow_row newest(struct world *world)
{
    static struct slow_row rows[NODES * SLOW_REQUESTS_MAX];
    size_t count = 0;

    for (uint32_t node = 0; node < NODES; node++) {
        const struct slow_report *slow = &report_of(world, node, METHOD_SLOW)->slow;

        for (uint32_t i = 0; i < slow->count; i++)
            rows[count++] = (struct slow_row){.node = world_node(world, node)->member.name,
                                              .request = slow->requests[i]};
    }
    assert_true(slow_rows_merge(rows, count) > 0);
    return rows[0];
}

static void assert_replica(struct world *world, const struct slow_row *row, uint32_t node)
{
    assert_true(slice_is(row->request.replica, world_node(world, node)->member.name));
    assert_true(slice_is(row->request.bucket, "b") && slice_is(row->request.key, "k"));
}

// Some are forwarded, the first ones wait for the bucket's properties, and some are conditional.
static void every_request_is_counted_once(void **state)
{
    struct world *world = world_of(false);
    const struct topology *topology = node_topology(node_of(world, 0));
    struct member_report reports[NODES] = {0};
    struct arena arena = {0};
    uint64_t reads = 0, writes = 0;
    struct top top;

    (void)state;
    for (uint32_t i = 0; i < 100; i++) {
        struct request request = i % 4 ? query_get(i % 4 == 1 ? "cold" : "k") : query_put("k", "v");

        request.write.condition = i % 8 ? CONDITION_NONE : CONDITION_ANY;
        request.write.blind = i % 8 == 4 ? BLIND_OVERWRITE : BLIND_DEFAULT;
        assert_int_equal(query(world, i % NODES, &request).err, 0);
    }
    for (uint32_t node = 0; node < NODES; node++) {
        const struct load_report *load = &report_of(world, node, METHOD_TOP)->load;

        reports[topology_member(topology, world_node(world, node)->member.id)].load = *load;
        reads += load->items[HOT_KEYS][0].reads;
        writes += load->items[HOT_KEYS][0].writes;
    }
    top_merge(topology, reports, &arena, &top);
    assert_int_equal(top.requests, 100);
    assert_true(slice_is(top.lists[HOT_KEYS].items[0].names[1], "k"));
    assert_true(reads == 50 && writes == 25);
    arena_done(&arena);
    world_free(world);
}

static void a_silent_replica_is_named_through_a_forward(void **state)
{
    struct world *world = world_of(false);
    struct request request = query_put("k", "v");
    uint32_t owners[REPLICAS_MAX], stranger = query_stranger(world, "k");
    struct slow_row row;

    (void)state;
    query_owners(world, "k", owners);
    query_expect(world, stranger, "k", "");
    world_cut(world, owners[0], owners[2], false);
    request.pw = request.w = LEVEL_ALL;
    assert_int_equal(query(world, stranger, &request).err, ERR_TIMEOUT);
    world_heal(world);
    row = newest(world);
    assert_string_equal(row.node, world_node(world, stranger)->member.name);
    assert_string_equal(row.coordinator, world_node(world, owners[0])->member.name);
    assert_int_equal(slow_cause_of(&row), SLOW_REPLICA);
    assert_replica(world, &row, owners[2]);
    assert_true(row.request.err == ERR_TIMEOUT && !row.request.replica_answered);
    assert_true(row.request.replica_us > SECOND_US && row.request.queue_us < 10000);
    world_free(world);
}

static void a_silent_coordinator_is_named(void **state)
{
    struct world *world = world_of(false);
    struct request request = query_put("k", "v");
    uint32_t owners[REPLICAS_MAX], stranger = query_stranger(world, "k");
    struct slow_row row;

    (void)state;
    query_owners(world, "k", owners);
    world_cut(world, stranger, owners[0], false);
    assert_int_equal(query(world, stranger, &request).err, ERR_TIMEOUT);
    world_heal(world);
    row = newest(world);
    assert_int_equal(slow_cause_of(&row), SLOW_FORWARD);
    assert_replica(world, &row, owners[0]);
    world_free(world);
}

// A quorum read asks one other owner, and a second one when that is late.
static void a_read_names_the_replica_that_was_late(void **state)
{
    struct world *world = world_of(false);
    uint32_t owners[REPLICAS_MAX];
    struct slow_row row;

    (void)state;
    query_owners(world, "k", owners);
    query_put_ok(world, owners[0], "k", "v");
    world_run(world, STALL_US);
    set_threshold(world, 1);
    query_expect(world, owners[0], "k", "v");
    row = newest(world);
    assert_replica(world, &row, owners[1]);
    assert_true(row.request.replica_answered && slow_cause_of(&row) == SLOW_REPLICA);
    world_cut(world, owners[0], owners[1], false);
    query_expect(world, owners[0], "k", "v");
    world_heal(world);
    row = newest(world);
    assert_replica(world, &row, owners[1]);
    assert_true(!row.request.replica_answered && slow_cause_of(&row) == SLOW_REPLICA);
    world_free(world);
}

static void a_write_names_the_disk(void **state)
{
    struct world *world = world_of(true);
    struct request request = query_put("k", "v");
    uint32_t owners[REPLICAS_MAX], disks = 0;

    (void)state;
    query_owners(world, "k", owners);
    query_put_ok(world, owners[0], "k", "v");
    set_threshold(world, 1);
    for (int i = 0; i < 12; i++) {
        struct slow_row row;
        bool is_disk;

        request.w = i % 2 ? 1 : 3; // mostly the own disk is the first to answer
        world_run(world, STALL_US);
        assert_int_equal(query(world, owners[0], &request).err, 0);
        row = newest(world);
        is_disk = slow_cause_of(&row) == SLOW_DISK;
        disks += is_disk;
        assert_int_equal(row.request.total_us,
                         is_disk ? row.request.disk_us : row.request.replica_us);
    }
    assert_in_range(disks, 1, 11);
    world_free(world);
}

// The first request for a bucket waits for its properties, and is then answered at once.
static void a_parked_request_names_the_queue(void **state)
{
    struct world *world = world_of(false);
    struct request request = query_get("k");
    uint32_t owners[REPLICAS_MAX];
    struct slow_row row;

    (void)state;
    query_owners(world, "k", owners);
    set_threshold(world, 1);
    request.r = 1;
    assert_int_equal(query(world, owners[0], &request).err, 0);
    row = newest(world);
    assert_true(slice_is(row.request.key, "k") && slow_cause_of(&row) == SLOW_QUEUE);
    assert_int_equal(row.request.queue_us, row.request.total_us);
    world_free(world);
}

static void the_figures_follow_members_and_siblings(void **state)
{
    struct world *world = world_of(false);
    uint32_t owners[REPLICAS_MAX];
    struct figures figures;

    (void)state;
    query_owners(world, "k", owners);
    for (int i = 0; i < 4; i++)
        query_put_ok(world, owners[0], "k", "v");
    node_figures(node_of(world, owners[0]), &figures);
    assert_true(figures.siblings.counts[0] == 1 && figures.siblings.counts[1] == 2);
    assert_true(figures.members_alive == NODES && figures.shards_without_quorum == 0);
    for (uint32_t i = 1; i < 3; i++) {
        world_crash(world, owners[i]);
        world_tell_members(world, owners[i]);
    }
    world_run(world, 11 * SECOND_US);
    node_figures(node_of(world, owners[0]), &figures);
    assert_true(figures.members == NODES && figures.members_alive == NODES - 2);
    assert_in_range(figures.shards_without_quorum, 1, 15);
    world_free(world);
}

static void the_history_is_there_before_anybody_asks(void **state)
{
    struct world *world = world_of(false);
    const struct load_report *load;

    (void)state;
    world_run(world, 20 * SECOND_US);
    for (int i = 0; i < 50; i++)
        query_expect(world, 1, "k", "");
    world_run(world, 10 * SECOND_US);
    load = &report_of(world, 1, METHOD_TOP)->load;
    assert_int_equal(load->history_count, 6);
    assert_in_range(load->history[1].requests_per_s, 9, 11);
    assert_int_equal(load->history[0].requests_per_s, 0);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_request_is_counted_once),
        cmocka_unit_test(a_silent_replica_is_named_through_a_forward),
        cmocka_unit_test(a_silent_coordinator_is_named),
        cmocka_unit_test(a_read_names_the_replica_that_was_late),
        cmocka_unit_test(a_write_names_the_disk),
        cmocka_unit_test(a_parked_request_names_the_queue),
        cmocka_unit_test(the_figures_follow_members_and_siblings),
        cmocka_unit_test(the_history_is_there_before_anybody_asks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
