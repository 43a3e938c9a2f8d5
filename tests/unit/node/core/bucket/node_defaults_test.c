// SPDX-License-Identifier: Apache-2.0
// The cluster's defaults for buckets: whom they reach, and how soon.
#include "base/err.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { NODES = 5, MOMENT_US = 100000 };

// Sets, or with `set` 0 shows, the properties of a bucket; "": the cluster's defaults.
static struct world_reply ask_bucket(struct world *world, uint32_t node, const char *bucket,
                                     uint32_t set, const struct bucket_properties *to)
{
    struct request request;

    request_init(&request, set ? METHOD_BUCKET_SET : METHOD_BUCKET_SHOW);
    request.bucket = slice_of_text(bucket);
    request.set = set;
    if (set)
        request.bucket_set.properties = *to;
    return query(world, node, &request);
}

static void set_conflict(struct world *world, uint32_t node, const char *bucket,
                         enum conflict_rule conflict)
{
    struct bucket_properties to = {.conflict = conflict};

    assert_int_equal(ask_bucket(world, node, bucket, BUCKET_SET_CONFLICT, &to).err, 0);
    world_run(world, MOMENT_US);
}

static void expect(struct world *world, const char *bucket, enum conflict_rule conflict,
                   enum properties_source source)
{
    for (uint32_t node = 0; node < NODES; node++) {
        struct world_reply reply = ask_bucket(world, node, bucket, 0, NULL);

        assert_int_equal(reply.err, 0);
        assert_int_equal(reply.reply->rules.properties.conflict, conflict);
        assert_int_equal(reply.reply->rules.source, source);
    }
}

// Reads of the system's bucket, all nodes together.
static void count_reads(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    uint32_t *reads = data;

    (void)from;
    (void)to;
    *reads += message->kind == MESSAGE_READ && slice_is(message->replica.bucket, BUCKET_PROPERTIES);
}

static struct world *world_of(uint64_t seed, uint32_t *reads)
{
    struct world_settings settings = {.nodes = NODES,
                                      .seed = seed,
                                      .delay_us_max = 500,
                                      .watch = count_reads,
                                      .watch_data = reads};
    struct world *world = world_new(&settings);

    *reads = 0;
    assert_int_equal(world_init(world, 16, 3), 0);
    world_run(world, 1000000);
    return world;
}

static void they_hold_for_each_bucket_that_was_never_set(void **state)
{
    uint32_t reads;
    struct world *world = world_of(1, &reads);

    (void)state;
    query_put_ok(world, 0, "k", "red"); // the bucket is known by now, and that nobody has set it
    expect(world, "b", CONFLICT_SIBLINGS, PROPERTIES_OF_CLUSTER);
    set_conflict(world, 1, "own", CONFLICT_SIBLINGS);
    set_conflict(world, 2, "", CONFLICT_LWW);
    expect(world, "", CONFLICT_LWW, PROPERTIES_OF_CLUSTER);
    expect(world, "b", CONFLICT_LWW, PROPERTIES_OF_CLUSTER);
    expect(world, "own", CONFLICT_SIBLINGS, PROPERTIES_OF_BUCKET);
    for (uint32_t node = 0; node < NODES; node++) {
        query_put_ok(world, node, "k", "blue"); // covers what is there
        world_run(world, MOMENT_US);
        query_expect(world, node, "k", "blue");
    }
    world_free(world);
}

static void a_bucket_begins_from_them_and_then_stands_by_itself(void **state)
{
    struct bucket_properties to = {.ttl_ms = 60000};
    struct world_reply reply;
    uint32_t reads;
    struct world *world = world_of(2, &reads);

    (void)state;
    expect(world, "b", CONFLICT_SIBLINGS, PROPERTIES_OF_CLUSTER);
    world_set_mute(world, MESSAGE_PROPERTIES, true); // nobody hears of the change
    set_conflict(world, 0, "", CONFLICT_LWW);
    for (uint32_t node = 0; node < NODES; node++) {
        char bucket[] = {'b', (char)('0' + node), 0};

        reply = ask_bucket(world, node, bucket, BUCKET_SET_TTL, &to);
        assert_int_equal(reply.err, 0);
        assert_int_equal(reply.reply->rules.properties.conflict, CONFLICT_LWW);
        assert_int_equal(reply.reply->rules.properties.ttl_ms, 60000);
        assert_int_equal(reply.reply->rules.source, PROPERTIES_OF_BUCKET);
    }
    world_set_mute(world, MESSAGE_PROPERTIES, false);
    set_conflict(world, 0, "", CONFLICT_SIBLINGS);
    expect(world, "b0", CONFLICT_LWW, PROPERTIES_OF_BUCKET);
    expect(world, "b", CONFLICT_SIBLINGS, PROPERTIES_OF_CLUSTER);
    world_free(world);
}

static void reset(struct world *world, uint32_t node, const char *bucket, enum conflict_rule then)
{
    struct world_reply reply;
    struct request request;

    request_init(&request, METHOD_BUCKET_SET);
    request.bucket = slice_of_text(bucket);
    request.bucket_set.reset = true;
    reply = query(world, node, &request);
    assert_int_equal(reply.err, 0);
    assert_int_equal(reply.reply->rules.properties.conflict, then);
    assert_int_equal(reply.reply->rules.source, PROPERTIES_OF_CLUSTER);
    world_run(world, MOMENT_US);
}

static void a_bucket_gets_them_back(void **state)
{
    uint32_t reads;
    struct world *world = world_of(6, &reads);

    (void)state;
    set_conflict(world, 0, "", CONFLICT_LWW);
    for (uint32_t node = 0; node < NODES; node++) {
        set_conflict(world, 0, "b", CONFLICT_SIBLINGS);
        expect(world, "b", CONFLICT_SIBLINGS, PROPERTIES_OF_BUCKET);
        reset(world, node, "b", CONFLICT_LWW);
        expect(world, "b", CONFLICT_LWW, PROPERTIES_OF_CLUSTER);
    }
    reset(world, 1, "never", CONFLICT_LWW);
    reset(world, 1, "", CONFLICT_SIBLINGS);
    expect(world, "", CONFLICT_SIBLINGS, PROPERTIES_OF_CLUSTER);
    expect(world, "b", CONFLICT_SIBLINGS, PROPERTIES_OF_CLUSTER);
    world_free(world);
}

static void once_known_they_cost_no_reads(void **state)
{
    uint32_t reads;
    struct world *world = world_of(3, &reads);
    uint32_t before;

    (void)state;
    for (uint32_t node = 0; node < NODES; node++)
        query_put_ok(world, node, "k", "warm");
    before = reads;
    for (uint32_t i = 0; i < 100; i++)
        query_expect(world, i % NODES, "k", "warm,warm,warm,warm,warm");
    assert_int_equal(reads, before);
    world_free(world);
}

// The owners of an object in the system's bucket, as numbers of nodes.
static void owners_find(struct world *world, const char *name, bool out[NODES])
{
    const struct topology *topology = node_topology(world_node(world, 0)->turn.node);
    struct key key;

    memset(out, 0, NODES * sizeof *out);
    assert_int_equal(key_make(topology->seed, topology->shards, slice_of_text(BUCKET_PROPERTIES),
                              slice_of_text(name), &key),
                     0);
    for (uint32_t rank = 0; rank < 3; rank++)
        out[topology->members[topology_owners(topology, key.shard)[rank]].id -
            world_node(world, 0)->member.id] = true;
}

// An owner of a bucket's properties that owns none of the defaults, and is cut off from all others:
// it knows that the bucket was never set, and must not take that for siblings.
static void who_cannot_read_them_refuses(void **state)
{
    struct request request = query_put("k", "value");
    struct world_reply reply;
    bool defaults[NODES], bucket[NODES];
    uint32_t reads, alone = 0;
    struct world *world = world_of(4, &reads);

    (void)state;
    owners_find(world, BUCKET_DEFAULTS, defaults);
    owners_find(world, "b", bucket);
    while (alone < NODES && (defaults[alone] || !bucket[alone]))
        alone++;
    assert_true(alone < NODES); // else: another seed
    for (uint32_t other = 0; other < NODES; other++) {
        if (other != alone)
            world_cut(world, alone, other, true);
    }
    request.w = 1;
    reply = query(world, alone, &request);
    assert_int_equal(reply.err, ERR_UNAVAILABLE);
    assert_non_null(strstr(reply.text, "cannot read the bucket's properties"));
    world_heal(world);
    world_run(world, 1000000);
    assert_int_equal(query(world, alone, &request).err, 0);
    world_free(world);
}

static enum conflict_rule shown(struct world *world, uint32_t node)
{
    struct world_reply reply = ask_bucket(world, node, "", 0, NULL);

    assert_int_equal(reply.err, 0);
    return reply.reply->rules.properties.conflict;
}

// The first node that is, or is not, an owner of the defaults.
static uint32_t node_find(struct world *world, bool owns)
{
    bool owners[NODES];
    uint32_t node = 0;

    owners_find(world, BUCKET_DEFAULTS, owners);
    while (owners[node] != owns)
        node++;
    return node;
}

// Changes the defaults at an owner. The reads that follow the change are lost and time out.
static uint32_t change_and_lose_reads(struct world *world)
{
    uint32_t writer = node_find(world, true);
    uint64_t applies = world_sent(world, MESSAGE_APPLY), ticket;
    struct request request;

    expect(world, "", CONFLICT_SIBLINGS, PROPERTIES_OF_CLUSTER);
    request_init(&request, METHOD_BUCKET_SET);
    request.set = BUCKET_SET_CONFLICT;
    request.bucket_set.properties.conflict = CONFLICT_LWW;
    ticket = world_request(world, writer, &request);
    while (world_sent(world, MESSAGE_APPLY) == applies)
        world_run(world, 1);
    world_set_mute(world, MESSAGE_READ, true);
    assert_int_equal(world_wait(world, ticket).err, 0);
    world_run(world, 3000000);
    return writer;
}

static void the_writer_applies_a_change_that_it_cannot_read_back(void **state)
{
    uint32_t reads;
    struct world *world = world_of(7, &reads);

    (void)state;
    assert_int_equal(shown(world, change_and_lose_reads(world)), CONFLICT_LWW);
    world_free(world);
}

static void a_failed_read_of_a_change_is_repeated_without_delaying_requests(void **state)
{
    uint32_t reads;
    struct world *world = world_of(7, &reads);
    uint32_t other = node_find(world, false);
    uint64_t began_us;

    (void)state;
    change_and_lose_reads(world);
    began_us = world_now_us(world);
    assert_int_equal(shown(world, other), CONFLICT_SIBLINGS);
    assert_true(world_now_us(world) - began_us < MOMENT_US);
    world_set_mute(world, MESSAGE_READ, false);
    world_run(world, 3000000);
    (void)shown(world, other);
    world_run(world, MOMENT_US);
    assert_int_equal(shown(world, other), CONFLICT_LWW);
    world_free(world);
}

// One owner misses a change or a reset, and then is the only owner that another node can reach.
static void an_owner_that_missed_a_change_does_not_undo_it(void **state)
{
    (void)state;
    for (int resets = 0; resets < 2; resets++) {
        uint32_t reads;
        struct world *world = world_of(8, &reads);
        uint32_t behind = node_find(world, true), other = node_find(world, false);
        uint32_t writer = behind + 1;
        bool owners[NODES];
        enum conflict_rule now = resets ? CONFLICT_SIBLINGS : CONFLICT_LWW;

        owners_find(world, BUCKET_DEFAULTS, owners);
        while (!owners[writer])
            writer++;
        if (resets)
            set_conflict(world, writer, "", CONFLICT_LWW);
        for (uint32_t node = 0; node < NODES; node++) {
            if (node != behind)
                world_cut(world, behind, node, false);
        }
        if (resets)
            reset(world, writer, "", now);
        else
            set_conflict(world, writer, "", now);
        assert_int_equal(shown(world, other), now);
        world_heal(world);
        for (uint32_t node = 0; node < NODES; node++) {
            if (node != behind && node != other)
                world_crash(world, node);
        }
        world_run(world, 61000000);
        assert_int_equal(shown(world, other), now);
        world_free(world);
    }
}

// The three owners of the defaults, and then the two other nodes.
static void roles_find(struct world *world, uint32_t out[NODES])
{
    uint32_t owner_count = 0, other_count = 0;
    bool owners[NODES];

    owners_find(world, BUCKET_DEFAULTS, owners);
    for (uint32_t node = 0; node < NODES; node++)
        out[owners[node] ? owner_count++ : 3 + other_count++] = node;
}

static void restart(struct world *world, uint32_t node)
{
    world_crash(world, node);
    world_restart(world, node);
    world_run(world, 4000000);
}

static void a_restarted_node_keeps_what_it_knew(void **state)
{
    uint32_t reads, nodes[NODES];
    struct world *world = world_of(9, &reads);

    (void)state;
    roles_find(world, nodes);
    set_conflict(world, nodes[0], "", CONFLICT_LWW);
    world_run(world, 1000000);
    for (uint32_t i = 0; i < 4; i++)
        world_crash(world, nodes[i]);
    restart(world, nodes[4]);
    assert_int_equal(shown(world, nodes[4]), CONFLICT_LWW);
    assert_int_equal(
        ask_bucket(world, nodes[4], "", BUCKET_SET_TTL, &(struct bucket_properties){0}).err,
        ERR_UNAVAILABLE);
    world_free(world);
}

// Leaves one owner, which has been copied to an empty disk and awaits a watermark.
static void leave_waiting_owner(struct world *world, const uint32_t nodes[NODES])
{
    world_crash(world, nodes[0]);
    world_crash(world, nodes[1]);
    world_empty_disk(world, nodes[1]);
    world_restart(world, nodes[1]);
    world_run(world, 5000000);
    world_crash(world, nodes[2]);
}

static void a_waiting_replica_supplies_what_no_member_has_read(void **state)
{
    uint32_t reads, nodes[NODES];
    struct world *world = world_of(10, &reads);

    (void)state;
    roles_find(world, nodes);
    world_set_mute(world, MESSAGE_PROPERTIES, true);
    set_conflict(world, nodes[0], "", CONFLICT_LWW);
    leave_waiting_owner(world, nodes);
    assert_int_equal(shown(world, nodes[4]), CONFLICT_LWW);
    world_free(world);
}

// An owner and another node are down during a change or a reset. Afterwards the only replica and
// that node's saved cache are outdated, and only the fifth node, which restarts too, knows better.
static void any_member_that_has_seen_a_change_supplies_it(void **state)
{
    (void)state;
    for (int resets = 0; resets < 2; resets++) {
        enum conflict_rule before = resets ? CONFLICT_LWW : CONFLICT_SIBLINGS;
        enum conflict_rule now = resets ? CONFLICT_SIBLINGS : CONFLICT_LWW;
        uint32_t reads, nodes[NODES];
        struct world *world = world_of(11, &reads);

        roles_find(world, nodes);
        set_conflict(world, nodes[0], "", before);
        world_run(world, 1000000);
        world_crash(world, nodes[3]);
        world_crash(world, nodes[0]);
        world_crash(world, nodes[1]);
        world_empty_disk(world, nodes[1]);
        world_restart(world, nodes[1]);
        world_run(world, 5000000);
        world_crash(world, nodes[1]);
        world_restart(world, nodes[0]);
        world_run(world, 4000000);
        if (resets)
            reset(world, nodes[0], "", now);
        else
            set_conflict(world, nodes[0], "", now);
        world_run(world, 1000000);
        for (uint32_t i = 0; i < NODES; i += 2)
            world_crash(world, nodes[i]);
        world_restart(world, nodes[1]);
        world_restart(world, nodes[3]);
        world_run(world, 4000000);
        assert_int_equal(shown(world, nodes[3]), before);
        world_restart(world, nodes[4]);
        world_run(world, MOMENT_US);
        assert_int_equal(shown(world, nodes[3]), now); // at the first attempt
        assert_int_equal(shown(world, nodes[1]), now);
        world_free(world);
    }
}

static void a_node_that_may_yet_reach_others_does_not_trust_its_saved_cache(void **state)
{
    uint32_t reads, nodes[NODES];
    struct world *world = world_of(12, &reads);

    (void)state;
    roles_find(world, nodes);
    expect(world, "", CONFLICT_SIBLINGS, PROPERTIES_OF_CLUSTER);
    world_run(world, 61000000);
    world_crash(world, nodes[4]);
    set_conflict(world, nodes[0], "", CONFLICT_LWW);
    world_restart(world, nodes[4]);
    for (uint32_t i = 0; i < 4; i++)
        world_cut(world, nodes[4], nodes[i], true);
    assert_int_equal(ask_bucket(world, nodes[4], "", 0, NULL).err, ERR_UNAVAILABLE);
    world_heal(world);
    world_set_mute(world, MESSAGE_READ, true); // the members are connected, but silent
    for (int i = 0; i < 4; i++)
        assert_int_not_equal(ask_bucket(world, nodes[4], "", 0, NULL).err, 0);
    world_set_mute(world, MESSAGE_READ, false);
    world_run(world, 5000000);
    assert_int_equal(shown(world, nodes[4]), CONFLICT_LWW);
    world_free(world);
}

static void names_and_numbers_are_checked(void **state)
{
    struct bucket_properties to = {.w = 4};
    struct world_reply reply;
    uint32_t reads;
    struct world *world = world_of(5, &reads);

    (void)state;
    reply = ask_bucket(world, 0, "", BUCKET_SET_W, &to);
    assert_int_equal(reply.err, ERR_INVALID);
    assert_non_null(strstr(reply.text, "must be 1..3"));
    assert_int_equal(ask_bucket(world, 0, BUCKET_DEFAULTS, 0, NULL).err, ERR_INVALID);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(they_hold_for_each_bucket_that_was_never_set),
        cmocka_unit_test(a_bucket_begins_from_them_and_then_stands_by_itself),
        cmocka_unit_test(a_bucket_gets_them_back),
        cmocka_unit_test(once_known_they_cost_no_reads),
        cmocka_unit_test(who_cannot_read_them_refuses),
        cmocka_unit_test(the_writer_applies_a_change_that_it_cannot_read_back),
        cmocka_unit_test(a_failed_read_of_a_change_is_repeated_without_delaying_requests),
        cmocka_unit_test(an_owner_that_missed_a_change_does_not_undo_it),
        cmocka_unit_test(a_restarted_node_keeps_what_it_knew),
        cmocka_unit_test(a_waiting_replica_supplies_what_no_member_has_read),
        cmocka_unit_test(any_member_that_has_seen_a_change_supplies_it),
        cmocka_unit_test(a_node_that_may_yet_reach_others_does_not_trust_its_saved_cache),
        cmocka_unit_test(names_and_numbers_are_checked),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
