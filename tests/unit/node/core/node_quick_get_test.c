// SPDX-License-Identifier: Apache-2.0
// Gets that are answered in place: the same bytes as the request would get; and those that are not.
#include "base/err.h"
#include "node/wire/client.h"
#include "node/wire/quick_get.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { ROOM = 10 }; // bytes of values

static struct world *world_of(bool slow_disk)
{
    struct world_settings settings = {
        .nodes = 4, .seed = 5, .delay_us_max = 500, .slow_disk = slow_disk};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 16, 3), 0);
    return world;
}

static struct quick_get get_of(const char *key)
{
    return (struct quick_get){
        .id = 1, .r = 1, .bucket = slice_of_text("b"), .key = slice_of_text(key)};
}

static void ask_as(struct world *world, uint32_t node, struct quick_get *gets, uint32_t count,
                   struct identity who)
{
    struct event event = {
        .kind = EVENT_GETS, .gets = gets, .get_count = count, .get_room = ROOM, .who = who};

    turn_step(&world_node(world, node)->turn, &event);
}

static bool is_answered(struct world *world, uint32_t node, struct quick_get get)
{
    ask_as(world, node, &get, 1, (struct identity){0});
    return get.is_answered;
}

static uint32_t owner_of(struct world *world, const char *key)
{
    uint32_t owners[REPLICAS_MAX];

    query_owners(world, key, owners);
    return owners[0];
}

static void expect_same_reply(struct world *world, const char *key)
{
    struct request request = query_get(key);
    uint32_t node = owner_of(world, key);
    struct buffer quick = {0}, slow = {0};
    struct quick_get get = get_of(key);

    request.r = 1;
    reply_encode(1, query(world, node, &request).reply, &slow);
    ask_as(world, node, &get, 1, (struct identity){0});
    assert_true(get.is_answered);
    quick_get_answer(&get, &quick);
    assert_int_equal(quick.size, slow.size);
    assert_memory_equal(quick.data, slow.data, slow.size);
    buffer_done(&quick);
    buffer_done(&slow);
}

static void answers_are_those_of_requests(void **state)
{
    struct world *world = world_of(false);
    struct request request = query_put("short", "lived");

    (void)state;
    query_put_ok(world, 0, "one", "1");
    query_put_ok(world, 0, "siblings", "1");
    query_put_ok(world, 0, "siblings", "2");
    request.write.ttl_ms = 1000;
    assert_int_equal(query(world, 0, &request).err, 0);
    world_run(world, 5000000);
    expect_same_reply(world, "one");
    expect_same_reply(world, "siblings");
    expect_same_reply(world, "short");
    expect_same_reply(world, "never written");
    world_free(world);
}

static void several_are_answered_together(void **state)
{
    struct world *world = world_of(false);
    struct quick_get gets[3] = {get_of("k"), get_of("k"), get_of("k")};

    (void)state;
    query_put_ok(world, 0, "k", "v");
    world_run(world, 1000000);
    gets[1].r = 2;
    ask_as(world, owner_of(world, "k"), gets, 3, (struct identity){0});
    assert_true(gets[0].is_answered && !gets[1].is_answered && gets[2].is_answered);
    assert_int_equal(gets[2].version_count, 1);
    assert_true(slice_is(gets[2].versions[0].value, "v"));
    world_free(world);
}

// The one that reaches the limit is answered still.
static void what_has_no_room_is_left(void **state)
{
    struct world *world = world_of(false);
    struct quick_get gets[4] = {get_of("k"), get_of("k"), get_of("k"), get_of("k")};

    (void)state;
    query_put_ok(world, 0, "k", "seven b");
    world_run(world, 1000000);
    ask_as(world, owner_of(world, "k"), gets, 4, (struct identity){0});
    assert_true(gets[0].is_answered && gets[1].is_answered);
    assert_true(!gets[1].is_left && gets[2].is_left && gets[3].is_left);
    assert_false(gets[2].is_answered || gets[3].is_answered);
    world_free(world);
}

static void others_are_to_be_requests(void **state)
{
    struct world *world = world_of(false);
    struct quick_get get = get_of("k");
    uint32_t owner = owner_of(world, "k");

    (void)state;
    assert_false(is_answered(world, owner, get)); // the bucket's properties are to be read first
    world_run(world, 1000000);
    assert_true(is_answered(world, owner, get));
    assert_false(is_answered(world, query_stranger(world, "k"), get));
    get.r = LEVEL_DEFAULT; // two of three
    assert_false(is_answered(world, owner, get));
    get.r = 1;
    node_drain(world_node(world, owner)->turn.node);
    assert_false(is_answered(world, owner, get));
    world_free(world);
}

static void nothing_is_shown_before_it_is_durable(void **state)
{
    struct world *world = world_of(true);
    uint32_t owner = owner_of(world, "k");
    struct request request = query_put("k", "new");

    (void)state;
    query_put_ok(world, owner, "k", "old");
    world_run(world, 1000000);
    assert_true(is_answered(world, owner, get_of("k")));
    (void)world_request(world, owner, &request);
    assert_false(is_answered(world, owner, get_of("k")));
    world_run(world, 1000000);
    assert_true(is_answered(world, owner, get_of("k")));
    world_free(world);
}

static struct identity ada(void)
{
    return (struct identity){.user = slice_of_text("ada"),
                             .proof = access_proof(slice_of_text("hash"))};
}

static void access_do(struct world *world, enum access_action action)
{
    struct request request;

    request_init(&request, METHOD_ACCESS);
    request.access.action = action;
    request.access.user = slice_of_text("ada");
    request.access.secret = slice_of_text(action == ACCESS_ADD ? "hash" : "");
    request.access.rights = action == ACCESS_GIVE ? ACCESS_ADMIN | ACCESS_READ : 0;
    assert_int_equal(world_wait(world, world_request_as(world, 0, &request, ada())).err, 0);
}

static void who_may_not_read_gets_no_answer(void **state)
{
    struct world *world = world_of(false);
    uint32_t owner = owner_of(world, "k");
    struct quick_get get = get_of("k");

    (void)state;
    query_put_ok(world, owner, "k", "v");
    access_do(world, ACCESS_ADD);
    access_do(world, ACCESS_GIVE);
    access_do(world, ACCESS_ON);
    world_run(world, 1000000);
    assert_false(is_answered(world, owner, get));
    ask_as(world, owner, &get, 1, ada());
    assert_true(get.is_answered);
    access_do(world, ACCESS_SEAL); // whoever seals the token wants the whole reply
    world_run(world, 1000000);
    get.is_answered = false;
    ask_as(world, owner, &get, 1, ada());
    assert_false(get.is_answered);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(answers_are_those_of_requests),
        cmocka_unit_test(several_are_answered_together),
        cmocka_unit_test(what_has_no_room_is_left),
        cmocka_unit_test(others_are_to_be_requests),
        cmocka_unit_test(nothing_is_shown_before_it_is_durable),
        cmocka_unit_test(who_may_not_read_gets_no_answer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
