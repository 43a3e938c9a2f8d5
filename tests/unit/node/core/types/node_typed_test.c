// SPDX-License-Identifier: Apache-2.0
// Typed buckets through whole nodes: texts, counters, hashes and sets.
#include "base/err.h"
#include "node/data/group.h"
#include "node/data/typed.h"
#include "tests/lib/typed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { HOUR_MS = 3600000 };

static struct world *world_of(uint32_t nodes, uint64_t seed)
{
    struct world_settings settings = {
        .nodes = nodes, .seed = seed, .delay_us_max = 500, .calm_us = 1000000};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 16, 3), 0);
    return world;
}

static struct world_reply ask_ok(struct world *world, uint32_t node, const struct request *request)
{
    struct world_reply reply = query(world, node, request);

    if (reply.err)
        print_message("%s\n", reply.text);
    assert_int_equal(reply.err, 0);
    return reply;
}

static void texts(void **state)
{
    struct world *world = world_of(5, 1);
    struct request put = typed_put("k", "", "one");
    struct request del = typed_request(METHOD_DELETE, "k", "");

    (void)state;
    assert_false(ask_ok(world, 0, &put).reply->kv.replaced);
    put = typed_put("k", "", "two");
    assert_true(ask_ok(world, 1, &put).reply->kv.replaced);
    for (uint32_t node = 0; node < 5; node++)
        assert_string_equal(typed_shown(world, node, "k", ""), "two");
    assert_true(ask_ok(world, 2, &del).reply->kv.replaced);
    assert_string_equal(typed_shown(world, 3, "k", ""), "");
    assert_false(ask_ok(world, 3, &del).reply->kv.replaced);
    world_free(world);
}

static void counters(void **state)
{
    struct world *world = world_of(5, 2);
    struct request put = typed_put("n", "", "100");

    (void)state;
    for (uint32_t i = 1; i <= 10; i++)
        typed_add_ok(world, i % 5, "n", 2, 2 * i);
    assert_string_equal(typed_shown(world, 0, "n", ""), "20");
    ask_ok(world, 1, &put);
    typed_add_ok(world, 2, "n", -1, 99);
    assert_string_equal(typed_shown(world, 4, "n", ""), "99");
    world_free(world);
}

static void what_cannot_be_added(void **state)
{
    struct world *world = world_of(3, 3);
    struct request put = typed_put("t", "", "a text");
    struct request add = typed_request(METHOD_ADD, "t", "");
    struct world_reply reply;

    (void)state;
    ask_ok(world, 0, &put);
    reply = query(world, 1, &add);
    assert_int_equal(reply.err, ERR_INVALID);
    assert_string_equal(reply.text, "value is not an integer or out of range");
    put = typed_put("t", "", "9223372036854775807");
    ask_ok(world, 0, &put);
    reply = query(world, 1, &add);
    assert_int_equal(reply.err, ERR_INVALID);
    assert_string_equal(reply.text, "increment or decrement would overflow");
    add.bucket = slice_of_text("b");
    assert_int_equal(query(world, 1, &add).err, ERR_INVALID);
    world_free(world);
}

// A put of strangers' bytes could bring a sum that no node has counted.
static void records_are_checked(void **state)
{
    struct world *world = world_of(3, 4);
    struct request put = typed_put("k", "", "x");

    (void)state;
    put.write.value = slice_of("\x01sum", 4);
    assert_int_equal(query(world, 0, &put).err, ERR_INVALID);
    put.write.value = (struct slice){0};
    assert_int_equal(query(world, 0, &put).err, ERR_INVALID);
    put = typed_put("k", "xset", "x");
    assert_int_equal(query(world, 0, &put).err, ERR_INVALID);
    put.key = slice_of_text("\x09"
                            "abc");
    assert_int_equal(query(world, 0, &put).err, ERR_INVALID);
    put.bucket = slice_of_text("$buckets");
    assert_int_equal(query(world, 0, &put).err, ERR_INVALID);
    world_free(world);
}

static void another_kind(void **state)
{
    struct world *world = world_of(5, 5);
    struct request field = typed_put("h", "hname", "x");
    struct request text = typed_put("h", "", "x");
    struct request get = typed_request(METHOD_GET, "h", "");
    struct request del = typed_request(METHOD_DELETE, "h", "");
    struct request member = typed_put("h", "smember", "");
    struct request add = typed_request(METHOD_ADD, "h", "");
    struct clock nothing = {0};
    struct buffer token = {0};

    (void)state;
    ask_ok(world, 0, &field);
    assert_int_equal(query(world, 1, &text).err, ERR_KIND);
    assert_int_equal(query(world, 1, &get).err, ERR_KIND);
    assert_int_equal(query(world, 1, &del).err, ERR_KIND);
    assert_int_equal(query(world, 1, &member).err, ERR_KIND);
    assert_int_equal(query(world, 1, &add).err, ERR_KIND);
    field = typed_put("h", "hother", "y");
    ask_ok(world, 2, &field);
    assert_string_equal(typed_shown(world, 3, "h", "hother"), "y");
    token_encode(del.bucket, del.key, &nothing, &token); // he deletes all that he has read
    del.write.has_token = true;
    del.write.token = buffer_slice(&token);
    assert_false(ask_ok(world, 1, &del).reply->kv.replaced);
    buffer_done(&token);
    world_free(world);
}

static uint64_t expiry_of(struct world *world, const char *group, const char *rest)
{
    struct request get = typed_request(METHOD_GET, group, rest);
    struct world_reply reply = ask_ok(world, 0, &get);
    struct typed_view view;

    typed_view(reply.reply->kv.versions, reply.reply->kv.version_count, &view);
    return view.expires_ms;
}

static void expiry(void **state)
{
    struct world *world = world_of(3, 6);
    struct request put = typed_put("h", "ha", "1");
    struct request expire = typed_request(METHOD_EXPIRE, "n", "");
    uint64_t expires_ms;

    (void)state;
    put.write.ttl_ms = HOUR_MS;
    assert_int_equal(query(world, 0, &put).err, ERR_INVALID);
    put.lock.releases = true; // as the Redis API sends it
    ask_ok(world, 0, &put);
    expires_ms = expiry_of(world, "h", "ha");
    assert_true(expires_ms != 0);
    put = typed_put("h", "hb", "1");
    ask_ok(world, 1, &put);
    assert_true(expiry_of(world, "h", "hb") == expires_ms);
    put = typed_put("h", "ha", "2");
    ask_ok(world, 1, &put);
    assert_true(expiry_of(world, "h", "ha") == expires_ms);
    typed_add_ok(world, 0, "n", 5, 5);
    expire.set = EXPIRE_SET_TTL;
    expire.write.ttl_ms = HOUR_MS;
    assert_true(ask_ok(world, 2, &expire).reply->kv.found);
    expires_ms = expiry_of(world, "n", "");
    assert_true(expires_ms != 0);
    typed_add_ok(world, 1, "n", 5, 10);
    assert_true(expiry_of(world, "n", "") == expires_ms);
    world_free(world);
}

static int hash_renew(struct world *world)
{
    struct request expire = typed_request(METHOD_EXPIRE, "h", "hkept");

    expire.set = EXPIRE_SET_TTL;
    expire.write.ttl_ms = HOUR_MS;
    expire.write.follows_read = true;
    expire.lock.mode = LOCK_EXCLUSIVE;
    return query(world, 0, &expire).err;
}

static void field_lapse(struct world *world, uint32_t node, int number)
{
    struct request put;
    char field[16];

    snprintf(field, sizeof field, "h%d", number);
    put = typed_put("h", field, "1");
    put.write.ttl_ms = 10;
    put.lock.releases = true; // as the Redis API sends it
    ask_ok(world, node, &put);
    world_run(world, 20000);
}

// Each renewal saves a field that is about to expire, so no period can begin later. Another field
// expires after it, and stays on disk because node 2 is down, so none can begin earlier.
static struct world *world_with_periods(int count)
{
    struct world *world = world_new(
        &(struct world_settings){.nodes = 3, .seed = 1, .delay_us_max = 500, .calm_us = 1000000});
    struct request put = typed_put("h", "hkept", "1");

    assert_int_equal(world_init(world, 1, 3), 0);
    ask_ok(world, 0, &put);
    world_crash(world, 2);
    world_tell_members(world, 2);
    for (int i = 0; i < count; i++) {
        char name[24];

        snprintf(name, sizeof name, "hsaved%d", i);
        put = typed_put("h", name, "1");
        put.write.ttl_ms = 19;
        put.lock.releases = true; // as the Redis API sends it
        ask_ok(world, 0, &put);
        assert_int_equal(hash_renew(world), 0);
        field_lapse(world, 0, i);
    }
    return world;
}

static void a_full_expiry_register_refuses_renewals(void **state)
{
    struct world *world = world_with_periods(256);

    (void)state;
    assert_int_equal(hash_renew(world), ERR_UNAVAILABLE);
    world_restart(world, 2);
    world_run(world, 30000000);
    assert_int_equal(hash_renew(world), 0);
    assert_string_equal(typed_shown(world, 1, "h", "h255"), "");
    assert_string_equal(typed_shown(world, 1, "h", "hkept"), "1");
    world_free(world);
}

static void a_renewal_revives_no_field_that_its_coordinator_missed(void **state)
{
    struct world *world = world_with_periods(9);

    (void)state;
    world_restart(world, 2);
    world_run(world, 30000000);
    world_crash(world, 0);
    world_tell_members(world, 0);
    field_lapse(world, 1, 9);
    world_set_mute(world, MESSAGE_SYNCED, true);
    world_restart(world, 0);
    world_run(world, 1000000);
    assert_int_equal(hash_renew(world), 0);
    assert_string_equal(typed_shown(world, 1, "h", "h9"), "");
    world_free(world);
}

// What was seen of a group is not believed for longer than it is so.
static void a_group_that_becomes_another(void **state)
{
    struct world *world = world_of(3, 9);
    struct request put = typed_put("g", "ha", "1");
    struct request del = typed_request(METHOD_DELETE, "g", "ha");
    struct request text = typed_put("g", "", "text");

    (void)state;
    ask_ok(world, 0, &put);
    put = typed_put("g", "hb", "1");
    ask_ok(world, 0, &put);
    ask_ok(world, 0, &del);
    del = typed_request(METHOD_DELETE, "g", "hb");
    ask_ok(world, 0, &del);
    ask_ok(world, 0, &text);
    assert_int_equal(query(world, 0, &put).err, ERR_KIND);
    world_free(world);
}

// Without a group: the records of all.
static uint32_t group_count(struct world *world, uint32_t node, const char *group,
                            uint32_t items_max)
{
    struct request request = typed_request(METHOD_GROUP, group ? group : "", "");
    uint32_t count = 0;
    struct world_reply reply;

    if (!group)
        request.key = (struct slice){0};
    request.list.items_max = items_max;
    do {
        reply = ask_ok(world, node, &request);
        assert_true(!items_max || reply.reply->scan.item_count <= items_max);
        count += reply.reply->scan.item_count;
        request.list.after = reply.reply->after;
    } while (reply.reply->more);
    return count;
}

static void groups(void **state)
{
    struct world *world = world_of(5, 7);
    struct request request;
    char rest[16];

    (void)state;
    for (int i = 0; i < 40; i++) {
        snprintf(rest, sizeof rest, "s%d", i);
        request = typed_put("set", rest, "");
        ask_ok(world, (uint32_t)i % 5, &request);
        request = typed_put("other", rest, "");
        ask_ok(world, (uint32_t)i % 5, &request);
    }
    for (int i = 0; i < 10; i++) {
        snprintf(rest, sizeof rest, "s%d", i);
        request = typed_request(METHOD_DELETE, "set", rest);
        assert_true(ask_ok(world, (uint32_t)i % 5, &request).reply->kv.replaced);
    }
    for (uint32_t node = 0; node < 5; node++) {
        assert_int_equal(group_count(world, node, "set", 0), 30);
        assert_int_equal(group_count(world, node, "set", 7), 30);
    }
    assert_int_equal(group_count(world, 0, "nothing", 0), 0);
    world_free(world);
}

// How many members a set has; -1: the owners do not agree.
static int64_t members_count_at(struct world *world, uint32_t node, const char *group)
{
    struct request request = typed_request(METHOD_GROUP, group, "s");
    struct world_reply reply;

    request.list.counts = true;
    do
        reply = ask_ok(world, node, &request);
    while (reply.reply->more);
    assert_int_equal(reply.reply->scan.item_count, 0);
    return reply.reply->scan.has_count ? reply.reply->scan.count : -1;
}

// No record is sent, also while some owners lack what others have.
static void owners_count_by_themselves(void **state)
{
    struct world *world = world_of(3, 10);
    struct request request;
    char rest[16];

    (void)state;
    for (int i = 0; i < 100; i++) {
        snprintf(rest, sizeof rest, "s%d", i);
        request = typed_put("set", rest, "");
        ask_ok(world, (uint32_t)i % 3, &request);
    }
    for (uint32_t node = 0; node < 3; node++)
        assert_int_equal(members_count_at(world, node, "set"), 100);
    world_set_mute(world, MESSAGE_APPLY, true);
    request = typed_request(METHOD_DELETE, "set", "s7");
    request.w = 1;
    ask_ok(world, 1, &request);
    for (uint32_t node = 0; node < 3; node++)
        assert_int_equal(members_count_at(world, node, "set"), 99);
    assert_int_equal(members_count_at(world, 0, "nothing"), 0);
    assert_int_equal(world_sent(world, MESSAGE_RANGE), 0);
    request = typed_request(METHOD_GROUP, "set", "h");
    request.list.counts = true;
    assert_int_equal(query(world, 0, &request).err, ERR_KIND);
    request = typed_request(METHOD_GROUP, "set", "");
    request.list.counts = true;
    assert_int_equal(query(world, 0, &request).err, ERR_INVALID);
    world_free(world);
}

// Members as those know them who write: a write of unknown outcome may take effect, now or later.
enum { ABSENT, PRESENT, UNKNOWN, CROWD = 300, SEEDS = 10, WRITES = 250 };

static void crowd_write(struct world *world, struct rng *rng, uint32_t node, uint8_t crowd[CROWD])
{
    uint32_t member = (uint32_t)rng_below(rng, CROWD);
    bool comes = rng_below(rng, 2);
    struct request request;
    char rest[16];
    int err;

    snprintf(rest, sizeof rest, "s%u", member);
    request = comes ? typed_put("set", rest, "") : typed_request(METHOD_DELETE, "set", rest);
    request.strict = true;
    request.timeout_ms = 500;
    err = query(world, node, &request).err;
    if (err_outcome_unknown(err))
        crowd[member] = UNKNOWN;
    else if (!err && comes)
        crowd[member] = PRESENT;
    else if (!err && crowd[member] != UNKNOWN)
        crowd[member] = ABSENT;
}

// True: the owners agreed.
static bool crowd_count(struct world *world, uint32_t node, const uint8_t crowd[CROWD])
{
    struct request request = typed_request(METHOD_GROUP, "set", "s");
    int64_t there = 0, unknown = 0;
    struct world_reply reply;

    for (uint32_t i = 0; i < CROWD; i++) {
        there += crowd[i] == PRESENT;
        unknown += crowd[i] == UNKNOWN;
    }
    request.list.counts = request.strict = true;
    reply = query(world, node, &request);
    if (reply.err || !reply.reply->scan.has_count)
        return false;
    assert_true(reply.reply->scan.count >= there && reply.reply->scan.count <= there + unknown);
    return true;
}

static void counts_amid_losses(void **state)
{
    uint32_t agreed = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct world *world = world_of(3, 100 + seed);
        uint8_t crowd[CROWD] = {ABSENT};
        struct rng rng;

        rng_init(&rng, seed);
        world_set_trouble(world, 5, 5);
        for (uint32_t i = 0; i < WRITES; i++) {
            uint32_t away = i / 50 % 3; // for a while of each 50 writes

            if (i % 50 == 20)
                world_crash(world, away);
            if (i % 50 == 35)
                world_restart(world, away);
            crowd_write(world, &rng, (away + 1 + i % 2) % 3, crowd);
            agreed += crowd_count(world, (away + 1 + i / 2 % 2) % 3, crowd);
        }
        world_free(world);
    }
    print_message("%u of %d times the owners agreed\n", agreed, SEEDS * WRITES);
    assert_true(agreed > SEEDS * WRITES / 2);
}

static void whole_buckets(void **state)
{
    struct world *world = world_of(5, 8);
    struct request request;
    char name[16];

    (void)state;
    for (int i = 0; i < 60; i++) {
        snprintf(name, sizeof name, "s%d", i);
        request = typed_put(i % 2 ? "set" : name, i % 2 ? name : "", "");
        ask_ok(world, (uint32_t)i % 5, &request);
        request.bucket = slice_of_text("$redis.1");
        ask_ok(world, (uint32_t)i % 5, &request);
    }
    request = typed_request(METHOD_DELETE, "s0", "");
    ask_ok(world, 0, &request);
    for (uint32_t node = 0; node < 5; node++) {
        assert_int_equal(group_count(world, node, NULL, 0), 59);
        assert_int_equal(group_count(world, node, NULL, 3), 59);
    }
    world_free(world);
}

// Doubles the only shard while the page after the first `skipped` records waits for its answers.
static uint32_t walk_across_doubling(uint32_t records, uint32_t skipped)
{
    struct world_settings settings = {.nodes = 3, .seed = 8, .delay_us_max = 500};
    struct world *world = world_new(&settings);
    struct request walk = typed_request(METHOD_GROUP, "", ""), request;
    const struct reply *page;
    uint32_t count;
    uint64_t ticket;
    char name[16];

    assert_int_equal(world_init(world, 1, 3), 0);
    for (uint32_t i = 0; i < records; i++) {
        snprintf(name, sizeof name, "k%u", i);
        request = typed_put(name, "", "");
        ask_ok(world, 0, &request);
    }
    walk.key = (struct slice){0};
    walk.list.items_max = skipped;
    walk.timeout_ms = 30000;
    page = ask_ok(world, 0, &walk).reply;
    count = page->scan.item_count;
    walk.list.after = page->after;
    walk.list.items_max = 0;
    world_set_mute(world, MESSAGE_RANGED, true);
    ticket = world_request(world, 0, &walk);
    request_init(&request, METHOD_PLAN);
    request.plan.action = PLAN_COMMIT;
    request.plan.steps = slice_of_text("double");
    world_request(world, 1, &request);
    while (node_topology(world_node(world, 1)->turn.node)->shards == 1) {
        assert_false(world_reply(world, ticket).came);
        world_run(world, 10);
    }
    world_set_mute(world, MESSAGE_RANGED, false);
    for (page = world_wait(world, ticket).reply;; page = ask_ok(world, 0, &walk).reply) {
        assert_int_equal(page->err, 0);
        count += page->scan.item_count;
        walk.list.after = page->after;
        if (!page->more)
            break;
    }
    world_free(world);
    return count;
}

static void a_page_in_flight_follows_a_doubling(void **state)
{
    enum { RECORDS = 12 };

    (void)state;
    for (uint32_t skipped = 1; skipped < RECORDS; skipped++)
        assert_int_equal(walk_across_doubling(RECORDS, skipped), RECORDS);
}

// Any node asks the first owner, which has coordinated the write: also when nobody else has it yet.
static void a_scan_shows_what_was_just_written(void **state)
{
    struct world *world = world_of(3, 8);
    struct request scan, put;
    char name[16];

    (void)state;
    request_init(&scan, METHOD_SCAN);
    scan.bucket = slice_of_text("$redis.0");
    world_set_mute(world, MESSAGE_APPLY, true);
    for (uint32_t i = 0; i < 30; i++) {
        uint32_t found = 0;

        snprintf(name, sizeof name, "k%u", i);
        put = typed_put(name, "", "x");
        put.w = 1;
        ask_ok(world, i % 3, &put);
        for (scan.list.shard = 0; scan.list.shard < 16; scan.list.shard++)
            found += ask_ok(world, (i + 1) % 3, &scan).reply->scan.item_count;
        assert_int_equal(found, i + 1);
    }
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts),
        cmocka_unit_test(counters),
        cmocka_unit_test(what_cannot_be_added),
        cmocka_unit_test(records_are_checked),
        cmocka_unit_test(another_kind),
        cmocka_unit_test(expiry),
        cmocka_unit_test(a_full_expiry_register_refuses_renewals),
        cmocka_unit_test(a_renewal_revives_no_field_that_its_coordinator_missed),
        cmocka_unit_test(a_group_that_becomes_another),
        cmocka_unit_test(groups),
        cmocka_unit_test(owners_count_by_themselves),
        cmocka_unit_test(counts_amid_losses),
        cmocka_unit_test(whole_buckets),
        cmocka_unit_test(a_page_in_flight_follows_a_doubling),
        cmocka_unit_test(a_scan_shows_what_was_just_written),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
