// SPDX-License-Identifier: Apache-2.0
// Distinct walks and the removal of expired members, on whole nodes with one shard.
#include "base/err.h"
#include "node/data/group.h"
#include "tests/lib/typed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { SECOND_US = 1000000 };

static struct world *world_of(uint32_t nodes)
{
    struct world *world = world_new(
        &(struct world_settings){.nodes = nodes, .seed = 1, .delay_us_max = 200, .indexed = true});

    assert_int_equal(world_init(world, 1, nodes), 0);
    world_run(world, 3 * SECOND_US);
    return world;
}

// Sends the request for the members of a set with the numbers from `first` up to `end`.
static void members_ask(struct world *world, struct request request, const char *set, int first,
                        int end)
{
    char rest[16];

    for (int i = first; i < end; i++) {
        snprintf(rest, sizeof rest, "s%d", i);
        request.key = typed_key(set, rest);
        assert_int_equal(query(world, 0, &request).err, 0);
    }
}

static void members_add(struct world *world, const char *set, int count)
{
    members_ask(world, typed_put("", "", ""), set, 0, count);
}

// Expects the keys, each named by a letter. Returns the number of pages.
static int walk_expect(struct world *world, const char *expected)
{
    struct request request = typed_request(METHOD_GROUP, "", "");
    const struct reply *reply;
    uint32_t found = 0, wanted = 0;
    int pages = 0;

    request.key.size = 0;
    request.list.distinct = true;
    request.r = LEVEL_ALL;
    do {
        reply = query(world, 0, &request).reply;
        assert_int_equal(reply->err, 0);
        for (uint32_t i = 0; i < reply->scan.item_count; i++)
            found |= 1u << (reply->scan.items[i].key.data[1] - 'a');
        request.list.after = reply->after;
        pages += 1;
    } while (reply->more);
    for (; *expected; expected++)
        wanted |= 1u << (*expected - 'a');
    assert_int_equal(found, wanted);
    return pages;
}

static void a_walk_sends_one_member_of_each_key(void **state)
{
    struct world *world = world_of(3);
    struct request string = typed_put("c", "", memset((char[1000]){0}, 'v', 999));
    struct request named = typed_request(METHOD_GROUP, "a", "");

    (void)state;
    members_add(world, "a", 100);
    members_add(world, "b", 100);
    assert_int_equal(query(world, 0, &string).err, 0);
    walk_expect(world, "abc");
    assert_in_range(world_sent_bytes(world, MESSAGE_RANGED), 1, 600);
    named.list.distinct = true;
    assert_int_equal(query(world, 0, &named).err, ERR_INVALID);
    world_free(world);
}

// Each replica in turn misses the deletes, and then offers a member that the others have deleted.
static void a_lagging_replica_neither_hides_nor_revives_a_key(void **state)
{
    (void)state;
    for (uint32_t lagging = 1; lagging < 3; lagging++) {
        struct world *world = world_of(3);

        members_add(world, "a", 30);
        members_add(world, "b", 30);
        world_set_mute(world, MESSAGE_SYNCED, true);
        world_cut(world, lagging, 0, true);
        world_cut(world, lagging, 3 - lagging, true);
        members_ask(world, typed_request(METHOD_DELETE, "", ""), "a", 1, 30);
        members_ask(world, typed_request(METHOD_DELETE, "", ""), "b", 0, 30);
        members_add(world, "c", 3);
        world_heal(world);
        world_run(world, SECOND_US / 10);
        walk_expect(world, "ac");
        world_free(world);
    }
}

static void a_walk_learns_to_skip_other_buckets(void **state)
{
    struct world *world = world_of(1);
    struct request other = query_put("", "v");

    (void)state;
    members_add(world, "a", 3);
    members_add(world, "b", 3);
    members_ask(world, other, "x", 0, 4200);
    assert_int_equal(walk_expect(world, "ab"), 2);
    members_add(world, "c", 1);
    assert_int_equal(walk_expect(world, "abc"), 1);
    world_free(world);
}

// Writes the expiry register, as EXPIRE does.
static void set_expire(struct world *world, uint64_t ttl_ms, int level)
{
    struct request request = typed_request(METHOD_EXPIRE, "a", "s0");

    request.r = request.w = level;
    request.set = EXPIRE_SET_TTL;
    request.write.ttl_ms = ttl_ms;
    request.write.follows_read = true;
    request.lock = (struct lock_use){.id = 1, .mode = LOCK_EXCLUSIVE, .releases = true};
    assert_true(query(world, 0, &request).reply->kv.found);
}

// The other owners see the key expire and accept a write to it, but must keep its members.
static void a_renewal_on_one_owner_survives_a_write_to_the_expired_key(void **state)
{
    struct world *world = world_of(3);
    struct request add, read;

    (void)state;
    members_add(world, "a", 300);
    set_expire(world, 2000, LEVEL_ALL);
    world_cut(world, 0, 1, true);
    world_cut(world, 0, 2, true);
    set_expire(world, 600000, 1);
    world_crash(world, 0);
    world_tell_members(world, 0);
    world_run(world, 8 * SECOND_US);
    add = typed_put("a", "snew", "");
    assert_int_equal(query(world, 1, &add).err, 0);
    world_run(world, 5 * SECOND_US);
    world_heal(world);
    world_restart(world, 0);
    world_run(world, 5 * SECOND_US);
    read = typed_request(METHOD_GROUP, "a", "");
    assert_int_equal(query(world, 1, &read).reply->scan.item_count, 301);
    world_free(world);
}

// Reads all pages of the set "a".
static uint32_t members_count(struct world *world, uint32_t via, int level)
{
    struct request read = typed_request(METHOD_GROUP, "a", "");
    const struct reply *reply;
    uint32_t count = 0;

    read.r = level;
    do {
        reply = query(world, via, &read).reply;
        assert_int_equal(reply->err, 0);
        count += reply->scan.item_count;
        read.list.after = reply->after;
    } while (reply->more);
    return count;
}

static void replicas_do_not_send_expired_members(void **state)
{
    struct world *world = world_of(3);
    uint64_t before;

    (void)state;
    members_add(world, "a", 300);
    set_expire(world, 2000, LEVEL_ALL);
    world_crash(world, 2);
    world_tell_members(world, 2);
    world_run(world, 8 * SECOND_US);
    members_add(world, "a", 3);
    before = world_sent_bytes(world, MESSAGE_RANGED);
    assert_int_equal(members_count(world, 0, 2), 3);
    assert_in_range(world_sent_bytes(world, MESSAGE_RANGED) - before, 1, 600);
    world_free(world);
}

static void first_owner_cut(struct world *world)
{
    world_set_mute(world, MESSAGE_SYNCED, true);
    world_cut(world, 0, 1, true);
    world_cut(world, 0, 2, true);
}

// The other two owners omit a member that the first one has renewed.
static void renewed_member_expect(struct world *world)
{
    world_run(world, 8 * SECOND_US);
    assert_int_equal(members_count(world, 1, 2), 0);
    world_heal(world);
    world_run(world, SECOND_US / 10);
    assert_int_equal(members_count(world, 1, LEVEL_ALL), 1);
    world_free(world);
}

static void an_omitted_member_is_not_taken_for_deleted(void **state)
{
    struct world *world = world_of(3);
    struct request request = typed_request(METHOD_EXPIRE, "", "");

    (void)state;
    members_add(world, "a", 2);
    request.set = EXPIRE_SET_TTL;
    request.write.ttl_ms = 2000;
    members_ask(world, request, "a", 0, 2);
    first_owner_cut(world);
    request.r = request.w = 1;
    request.write.ttl_ms = 600000;
    members_ask(world, request, "a", 0, 1);
    renewed_member_expect(world);
}

// The first owner has only the register, so no page shows the member.
static void a_merged_register_revives_an_omitted_member(void **state)
{
    struct world *world = world_of(3);
    struct request request;

    (void)state;
    members_add(world, "a", 1);
    set_expire(world, 2000, LEVEL_ALL);
    first_owner_cut(world);
    request = typed_put("a", "snew", "");
    assert_int_equal(query(world, 1, &request).err, 0);
    set_expire(world, 600000, 1);
    request = typed_request(METHOD_DELETE, "", "");
    request.r = request.w = 1;
    members_ask(world, request, "a", 0, 1);
    renewed_member_expect(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_walk_sends_one_member_of_each_key),
        cmocka_unit_test(a_lagging_replica_neither_hides_nor_revives_a_key),
        cmocka_unit_test(a_walk_learns_to_skip_other_buckets),
        cmocka_unit_test(a_renewal_on_one_owner_survives_a_write_to_the_expired_key),
        cmocka_unit_test(replicas_do_not_send_expired_members),
        cmocka_unit_test(an_omitted_member_is_not_taken_for_deleted),
        cmocka_unit_test(a_merged_register_revives_an_omitted_member),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
