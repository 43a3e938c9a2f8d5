// SPDX-License-Identifier: Apache-2.0
// The read before a blind delete or an overwrite with a TTL: what it transfers, and who waits.
#include "base/err.h"
#include "node/data/typed.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct world *world_of(uint32_t replicas)
{
    struct world_settings settings = {.nodes = replicas, .seed = 86, .delay_us_max = 300};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 1, replicas), 0);
    for (uint32_t node = 0; node < replicas; node++) // each reads the bucket's properties
        query_expect(world, node, "k", "");
    return world;
}

static uint64_t bytes_sent(const struct world *world)
{
    uint64_t bytes = 0;

    for (int kind = 0; kind < MESSAGE_KIND_COUNT; kind++)
        bytes += world_sent_bytes(world, (enum message_kind)kind);
    return bytes;
}

static void delete_large_value(uint32_t replicas, bool is_missed)
{
    static const char value[1 << 16];
    struct world *world = world_of(replicas);
    struct request put = query_put("k", ""), del = query_delete("k");
    uint64_t before;

    put.write.value = slice_of(value, sizeof value);
    world_set_mute(world, MESSAGE_OFFER, true);
    if (is_missed)
        world_cut(world, 0, 1, false);
    assert_int_equal(query(world, 1, &put).err, 0);
    world_run(world, 10000);
    before = bytes_sent(world);
    assert_int_equal(query(world, 0, &del).err, 0);
    assert_in_range(bytes_sent(world) - before, 1, sizeof value / 16);
    query_expect(world, 2, "k", "");
    world_free(world);
}

static void a_delete_transfers_no_value(void **state)
{
    (void)state;
    delete_large_value(3, false);
    delete_large_value(3, true);
    delete_large_value(5, false);
    delete_large_value(5, true);
}

static void a_batched_get_does_not_overtake_a_delete(void **state)
{
    struct world *world = world_of(3);
    struct request del = query_delete("k");
    struct quick_get get = {.r = 1, .bucket = del.bucket, .key = del.key};
    struct event event = {.kind = EVENT_GETS, .gets = &get, .get_count = 1, .get_room = 1024};

    (void)state;
    query_put_ok(world, 0, "k", "old");
    world_run(world, 10000);
    (void)world_request_of_turn(world, 0, &del);
    world_gets(world, 0, &event);
    assert_false(get.is_answered || get.is_held);
    world_free(world);
}

static void another_connection_does_not_wait(void **state)
{
    struct world *world = world_of(3);
    struct request del = query_delete("k"), get = query_get("k");
    struct event event = {.kind = EVENT_REQUEST,
                          .request = &get,
                          .requester = &(struct requester){.api = "native", .port = 40000}};
    const struct actions *actions;

    (void)state;
    query_put_ok(world, 0, "k", "old");
    world_run(world, 10000);
    get.r = 1;
    (void)world_request_of_turn(world, 0, &del);
    assert_false(world_reply(world, world_request_of_turn(world, 0, &get)).came);
    actions = node_step(world_node(world, 0)->turn.node, &event);
    assert_int_equal(actions->items[actions->count - 1].kind, ACTION_REPLY);
    assert_int_equal(actions->items[actions->count - 1].reply->kv.version_count, 1);
    world_free(world);
}

// Redis DEL reads the key's records under its lock, and deletes those that the read lists.
static void a_removal_lists_a_string_that_only_a_minority_has_deleted(void **state)
{
    struct world *world = world_of(3);
    struct request put = query_put("\1k", ""), del = query_delete("\1k"), get = query_get("\1k"),
                   list;
    struct buffer value = {0};
    struct world_reply listed;
    uint32_t owners[REPLICAS_MAX];

    (void)state;
    request_init(&list, METHOD_GROUP);
    list.bucket = put.bucket = del.bucket = get.bucket = slice_of_text("$redis.0");
    list.key = put.key;
    list.lock = (struct lock_use){.mode = LOCK_EXCLUSIVE, .id = 1, .releases = true};
    typed_write_text(slice_of_text("old"), &value);
    put.write.value = buffer_slice(&value);
    query_owners(world, "k", owners);
    assert_int_equal(query(world, owners[0], &list).reply->scan.item_count, 0);

    world_set_mute(world, MESSAGE_OFFER, true);
    world_cut(world, owners[0], owners[1], false);
    del.write.token = query(world, owners[0], &put).reply->kv.token;
    del.write.has_token = true;
    del.timeout_ms = 20;
    world_cut(world, owners[0], owners[2], false);
    assert_int_equal(query(world, owners[0], &del).err, ERR_TIMEOUT);

    world_heal(world);
    world_cut(world, owners[0], owners[2], true);
    listed = query(world, owners[0], &list);
    assert_int_equal(listed.reply->scan.item_count, 1);
    del.write.token = listed.reply->scan.items->token;
    assert_int_equal(query(world, owners[0], &del).err, 0);
    assert_false(query(world, owners[2], &get).reply->kv.found);
    buffer_done(&value);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_delete_transfers_no_value),
        cmocka_unit_test(a_batched_get_does_not_overtake_a_delete),
        cmocka_unit_test(another_connection_does_not_wait),
        cmocka_unit_test(a_removal_lists_a_string_that_only_a_minority_has_deleted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
