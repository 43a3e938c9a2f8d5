// SPDX-License-Identifier: Apache-2.0
// Many conditional writes at once in one shard.
#include "base/err.h"
#include "tests/lib/typed.h"
#include "tests/lib/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { VALUE_MAX = 4096, SECOND = 1000000 };

static struct request put_request(const char *name, enum condition condition, size_t size)
{
    static const uint8_t value[VALUE_MAX];
    struct request request;

    request_init(&request, METHOD_PUT);
    request.bucket = slice_of_text("b");
    request.key = slice_of_text(name);
    request.timeout_ms = 2000;
    request.write.condition = condition;
    request.write.value = slice_of(value, size);
    return request;
}

static uint64_t put(struct world *world, uint32_t key, enum condition condition, size_t size)
{
    struct request request;
    char name[16];

    snprintf(name, sizeof name, "k%u", key);
    request = put_request(name, condition, size);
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

// ---- batches ------------------------------------------------------------------------------------

static uint64_t latest(struct world *world, uint32_t node)
{
    struct request get;

    request_init(&get, METHOD_GET);
    get.bucket = slice_of_text("b");
    get.key = slice_of_text("k1");
    get.latest = true;
    return world_request(world, node, &get);
}

static size_t size_shown(struct world *world, uint64_t ticket)
{
    const struct reply *reply = world_wait(world, ticket).reply;

    assert_int_equal(reply->kv.version_count, 1);
    return reply->kv.versions->value.size;
}

// A refused write occupies key 1, so that the requests after it form one batch.
static void occupy(struct world *world)
{
    put(world, 1, CONDITION_PRESENT, 1);
}

static int put_unchanged(struct world *world, uint64_t since_ticket)
{
    struct request request = put_request("k1", CONDITION_UNCHANGED, 9);

    request.write.has_token = true;
    request.write.token = world_wait(world, since_ticket).reply->kv.token;
    return world_wait(world, world_request(world, 0, &request)).err;
}

static void each_request_of_a_batch_has_its_own_result(void **state)
{
    struct world *world = *state;
    uint64_t before = world_sent(world, MESSAGE_DECIDE), first, refused, read, last;

    occupy(world);
    first = put(world, 1, CONDITION_ABSENT, 1);
    refused = put(world, 1, CONDITION_ABSENT, 2);
    put(world, 1, CONDITION_PRESENT, 3);
    read = latest(world, 0);
    last = put(world, 1, CONDITION_PRESENT, 4);
    assert_int_equal(world_wait(world, first).err, 0);
    assert_int_equal(world_wait(world, refused).err, ERR_PRECONDITION);
    assert_int_equal(size_shown(world, refused), 1);
    assert_int_equal(size_shown(world, read), 3);
    assert_int_equal(size_shown(world, latest(world, 0)), 4);
    assert_int_equal(world_sent(world, MESSAGE_DECIDE) - before, 2);
    assert_int_equal(put_unchanged(world, first), ERR_PRECONDITION);
    assert_int_equal(put_unchanged(world, read), ERR_PRECONDITION);
    assert_int_equal(put_unchanged(world, last), 0);
}

static void each_request_of_a_batch_has_its_own_deadline(void **state)
{
    struct request hasty = put_request("k1", CONDITION_ABSENT, 1);
    struct world *world = *state;
    uint64_t written, refused, patient;

    hasty.timeout_ms = 50;
    world_set_mute(world, MESSAGE_DECIDED, true);
    occupy(world);
    written = world_request(world, 0, &hasty);
    refused = world_request(world, 0, &hasty);
    patient = put(world, 1, CONDITION_PRESENT, 2);
    assert_int_equal(world_wait(world, written).err, ERR_TIMEOUT);
    assert_int_equal(world_wait(world, refused).err, ERR_UNAVAILABLE);
    world_set_mute(world, MESSAGE_DECIDED, false);
    assert_int_equal(world_wait(world, patient).err, 0);
}

// No other owner applies anything, and then the leader dies.
static void a_successor_recovers_the_whole_batch(void **state)
{
    enum { WRITES = 5 };
    struct world *world = *state;
    uint64_t refused;

    world_set_mute(world, MESSAGE_APPLY, true);
    occupy(world);
    for (size_t size = 1; size <= WRITES; size++)
        put(world, 1, size == 1 ? CONDITION_ABSENT : CONDITION_PRESENT, size);
    refused = put(world, 1, CONDITION_ABSENT, 1);
    world_run(world, SECOND / 10);
    assert_false(world_reply(world, refused).came);
    world_crash(world, 0);
    world_tell_members(world, 0);
    world_set_mute(world, MESSAGE_APPLY, false);
    assert_int_equal(size_shown(world, latest(world, 1)), WRITES);
}

// ---- complete leaders ---------------------------------------------------------------------------

static struct request item_put(const char *item, enum condition condition)
{
    struct request request = typed_put(item, "", "value");

    request.bucket = slice_of_text("$table.t");
    request.write.condition = condition;
    return request;
}

static int item_write(struct world *world, uint32_t node, const char *item,
                      enum condition condition)
{
    struct request request = item_put(item, condition);

    return world_wait(world, world_request(world, node, &request)).err;
}

static void a_complete_leader_reads_only_to_refuse(void **state)
{
    struct world *world = *state;
    uint64_t reads;

    assert_int_equal(item_write(world, 0, "a", CONDITION_ABSENT), 0);
    reads = world_sent(world, MESSAGE_READ);
    assert_int_equal(item_write(world, 0, "b", CONDITION_ABSENT), 0);
    assert_int_equal(world_sent(world, MESSAGE_READ), reads);
    assert_int_equal(item_write(world, 0, "b", CONDITION_ABSENT), ERR_PRECONDITION);
    assert_true(world_sent(world, MESSAGE_READ) > reads);
}

// Node 0 misses the write, cannot catch up, and leads again.
static void missed_write_check(struct world *world, enum condition condition)
{
    assert_int_equal(item_write(world, 0, "a", CONDITION_ABSENT), 0);
    world_set_mute(world, MESSAGE_SYNCED, true);
    world_cut(world, 0, 1, true);
    world_cut(world, 0, 2, true);
    assert_int_equal(item_write(world, 1, "missed", condition), 0);
    world_run(world, SECOND);
    world_heal(world);
    assert_int_equal(item_write(world, 0, "b", CONDITION_ABSENT), 0);
    assert_int_equal(item_write(world, 0, "missed", CONDITION_ABSENT), ERR_PRECONDITION);
}

static void a_leader_that_missed_a_term_reads(void **state)
{
    missed_write_check(*state, CONDITION_ABSENT);
}

static void a_plain_write_cannot_bypass_the_leader(void **state)
{
    struct request all = item_put("all", CONDITION_NONE);

    missed_write_check(*state, CONDITION_NONE);
    all.w = LEVEL_ALL;
    assert_int_equal(world_wait(*state, world_request(*state, 1, &all)).reply->kv.acks, 3);
}

// ---- updates ------------------------------------------------------------------------------------

// The programs (node/dynamo/operations/program.h) may create the item, and return the old one.
#define UPDATE(world, node, json)                                                                  \
    update(world, node, slice_of("\0\1\3\0\0\0" json, 5 + sizeof json))
#define ON_ITEM "{\"TableName\":\"ttt\",\"Key\":{\"p\":{\"S\":\"a\"}},\"UpdateExpression\":"
#define ADD_ONE ON_ITEM "\"ADD n :n\",\"ExpressionAttributeValues\":{\":n\":{\"N\":\"1\"}}}"

static uint64_t update(struct world *world, uint32_t node, struct slice program)
{
    struct request request = item_put("a", CONDITION_ANY);

    request.write.value = program;
    request.write.is_update = true;
    request.lock.mode = LOCK_EXCLUSIVE;
    return world_request(world, node, &request);
}

static void old_check(struct world *world, uint64_t ticket, int err, const char *number)
{
    const struct reply *reply = world_wait(world, ticket).reply;

    assert_int_equal(reply->err, err);
    assert_int_equal(reply->kv.version_count, 1);
    assert_non_null(memmem(reply->kv.versions->value.data, reply->kv.versions->value.size, number,
                           strlen(number)));
}

static void a_failed_update_affects_no_other(void **state)
{
    struct world *world = *state;
    uint64_t before = world_sent(world, MESSAGE_DECIDE), second, invalid, malformed, third;

    UPDATE(world, 0, ADD_ONE);
    second = UPDATE(world, 0, ADD_ONE);
    invalid = UPDATE(world, 0, ON_ITEM "\"SET n = n + nothing\"}");
    malformed = UPDATE(world, 0, "{\"Key\":[]}");
    third = UPDATE(world, 0, ADD_ONE);
    old_check(world, second, 0, "1");
    old_check(world, invalid, ERR_PRECONDITION, "2");
    old_check(world, malformed, ERR_PRECONDITION, "2");
    old_check(world, third, 0, "2");
    assert_int_equal(world_sent(world, MESSAGE_DECIDE) - before, 2 * 2);
    old_check(world, UPDATE(world, 1, ADD_ONE), 0, "3");
}

static void updates_wait_for_a_lock_without_holding_it(void **state)
{
    struct request read = typed_request(METHOD_GET, "a", "");
    struct world *world = *state;
    uint64_t before = world_sent(world, MESSAGE_DECIDE), last = 0;

    read.bucket = slice_of_text("$table.t");
    read.latest = true;
    read.lock = (struct lock_use){.id = 1, .mode = LOCK_EXCLUSIVE};
    assert_int_equal(world_wait(world, world_request(world, 0, &read)).err, 0);
    for (int i = 0; i < 9; i++)
        last = UPDATE(world, 0, ADD_ONE);
    world_run(world, SECOND / 20);
    assert_int_equal(world_sent(world, MESSAGE_DECIDE), before);
    read.lock.is_bare = read.lock.releases = true;
    world_request(world, 0, &read);
    old_check(world, last, 0, "8");
    assert_int_equal(world_sent(world, MESSAGE_DECIDE) - before, 2 * 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(writes_wait_for_room),
                                       TEST(a_write_that_gets_no_room_is_refused),
                                       TEST(each_request_of_a_batch_has_its_own_result),
                                       TEST(each_request_of_a_batch_has_its_own_deadline),
                                       TEST(a_successor_recovers_the_whole_batch),
                                       TEST(a_complete_leader_reads_only_to_refuse),
                                       TEST(a_leader_that_missed_a_term_reads),
                                       TEST(a_plain_write_cannot_bypass_the_leader),
                                       TEST(a_failed_update_affects_no_other),
                                       TEST(updates_wait_for_a_lock_without_holding_it)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
