// SPDX-License-Identifier: Apache-2.0
// Many conditional writes at once in one shard.
#include "base/err.h"
#include "tests/lib/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { VALUE_MAX = 4096, SECOND = 1000000 };

static uint64_t put(struct world *world, uint32_t key, enum condition condition, size_t size)
{
    static const uint8_t value[VALUE_MAX];
    struct request request;
    char name[16];

    snprintf(name, sizeof name, "k%u", key);
    request_init(&request, METHOD_PUT);
    request.bucket = slice_of_text("b");
    request.key = slice_of_text(name);
    request.timeout_ms = 2000;
    request.write.condition = condition;
    request.write.value = slice_of(value, size);
    return world_request(world, 0, &request);
}

// Afterwards, key 0 exists and the shard has a leader.
static int setup(void **state)
{
    struct world *world = world_new(&(struct world_settings){
        .nodes = 3, .seed = 1, .delay_us_max = 1000, .value_size_max = VALUE_MAX});

    assert_int_equal(world_init(world, 1, 3), 0);
    world_run(world, 5 * SECOND);
    assert_int_equal(world_wait(world, put(world, 0, CONDITION_ABSENT, 1)).err, 0);
    *state = world;
    return 0;
}

static int teardown(void **state)
{
    world_free(*state);
    return 0;
}

static void writes_wait_for_room(void **state)
{
    enum { LARGE = 10, COUNT = LARGE + 2 * OPENS_MAX };
    struct world *world = *state;
    uint64_t tickets[COUNT];

    for (uint32_t i = 0; i < COUNT; i++)
        tickets[i] = put(world, 1 + i, CONDITION_ABSENT, i < LARGE ? VALUE_MAX : 1);
    for (uint32_t i = 0; i < COUNT; i++)
        assert_int_equal(world_wait(world, tickets[i]).err, 0);
}

static void a_write_that_gets_no_room_is_refused(void **state)
{
    struct world *world = *state;
    uint64_t waiting;

    world_set_mute(world, MESSAGE_APPLIED, true);
    put(world, 1, CONDITION_ABSENT, VALUE_MAX);
    world_run(world, SECOND / 10);
    waiting = put(world, 2, CONDITION_ABSENT, VALUE_MAX);
    assert_int_equal(world_wait(world, put(world, 0, CONDITION_ABSENT, 1)).err, ERR_PRECONDITION);
    assert_int_equal(world_wait(world, waiting).err, ERR_OVERLOADED);
    world_set_mute(world, MESSAGE_APPLIED, false);
    assert_int_equal(world_wait(world, put(world, 2, CONDITION_ABSENT, VALUE_MAX)).err, 0);
}

// No owner applies anything, and then the leader dies. Its successor must find all the writes.
static void writes_of_one_key_do_not_wait_to_be_applied(void **state)
{
    enum { WRITES = 5 };
    struct world *world = *state;
    const struct reply *reply;
    struct request get;
    uint64_t refused;

    world_set_mute(world, MESSAGE_APPLY, true);
    for (size_t size = 1; size <= WRITES; size++)
        put(world, 1, size == 1 ? CONDITION_ABSENT : CONDITION_PRESENT, size);
    refused = put(world, 1, CONDITION_ABSENT, 1);
    world_run(world, SECOND / 10);
    assert_false(world_reply(world, refused).came);
    world_crash(world, 0);
    world_tell_members(world, 0);
    world_set_mute(world, MESSAGE_APPLY, false);
    request_init(&get, METHOD_GET);
    get.bucket = slice_of_text("b");
    get.key = slice_of_text("k1");
    get.latest = true;
    reply = world_wait(world, world_request(world, 1, &get)).reply;
    assert_int_equal(reply->kv.version_count, 1);
    assert_int_equal(reply->kv.versions->value.size, WRITES);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(writes_wait_for_room),
                                       TEST(a_write_that_gets_no_room_is_refused),
                                       TEST(writes_of_one_key_do_not_wait_to_be_applied)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
