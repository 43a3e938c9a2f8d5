// SPDX-License-Identifier: Apache-2.0
// A new expiry for a value: what stays, what is refused, and what the bucket has to say.
#include "base/err.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { HOUR_MS = 3600000 };

static struct world *world_of(uint64_t seed)
{
    struct world_settings settings = {.nodes = 5, .seed = seed, .delay_us_max = 500};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 16, 3), 0);
    return world;
}

static struct request expire(const char *key, uint64_t ttl_ms)
{
    struct request request = query_get(key);

    request.method = METHOD_EXPIRE;
    request.set = EXPIRE_SET_TTL;
    request.write.ttl_ms = ttl_ms;
    return request;
}

static struct request bucket_set(uint32_t set)
{
    struct request request;

    request_init(&request, METHOD_BUCKET_SET);
    request.bucket = slice_of_text("b");
    request.set = set;
    return request;
}

static const struct version *version_of(struct world *world, const char *key, const char *value)
{
    const struct reply *reply = query_expect(world, 0, key, value).reply;

    assert_int_equal(reply->kv.version_count, 1);
    return reply->kv.versions;
}

static void all_but_the_expiry_stays(void **state)
{
    struct world *world = world_of(1);
    struct request request = query_put("k", "value");
    struct request longer = expire("k", 2 * HOUR_MS);
    struct request for_ever = expire("k", 0);
    const struct version *before, *after;
    struct world_reply reply;

    (void)state;
    request.write.ttl_ms = HOUR_MS;
    assert_int_equal(query(world, 0, &request).err, 0);
    before = version_of(world, "k", "value");
    for (uint32_t node = 0; node < 5; node++) {
        reply = query(world, node, &longer);
        assert_int_equal(reply.err, 0);
        assert_true(reply.reply->kv.found && reply.reply->kv.acks >= 2 &&
                    reply.reply->kv.token.size);
        after = version_of(world, "k", "value");
        assert_int_equal(dot_compare(after->dot, reply.reply->kv.dot), 0);
        assert_true(after->stamp == before->stamp - 1); // the forwarded put has reserved both
        assert_true(after->expires_ms == reply.reply->kv.expires_ms);
        assert_in_range(after->expires_ms, before->expires_ms + HOUR_MS,
                        before->expires_ms + HOUR_MS + 60000);
    }
    reply = query(world, 1, &for_ever);
    assert_true(!reply.err && reply.reply->kv.found && !reply.reply->kv.expires_ms);
    assert_true(version_of(world, "k", "value")->expires_ms == 0);
    world_free(world);
}

// Neither is what a bucket gives to puts without a time of their own given to this.
static void the_buckets_time_plays_no_part(void **state)
{
    struct world *world = world_of(2);
    struct request set = bucket_set(BUCKET_SET_TTL);
    struct request for_ever = expire("k", 0);

    (void)state;
    set.bucket_set.properties.ttl_ms = HOUR_MS;
    assert_int_equal(query(world, 0, &set).err, 0);
    world_run(world, 100000);
    query_put_ok(world, 0, "k", "value");
    assert_true(version_of(world, "k", "value")->expires_ms != 0);
    assert_int_equal(query(world, 1, &for_ever).err, 0);
    assert_true(version_of(world, "k", "value")->expires_ms == 0);
    world_free(world);
}

static void a_time_must_be_given(void **state)
{
    struct world *world = world_of(3);
    struct request request = expire("k", 0);
    struct world_reply reply;

    (void)state;
    request.set = 0;
    reply = query(world, 0, &request);
    assert_int_equal(reply.err, ERR_INVALID);
    assert_non_null(strstr(reply.text, "ttl_ms is missing"));
    request = expire("k", 1);
    request.r = 4;
    assert_int_equal(query(world, 0, &request).err, ERR_INVALID);
    request.r = LEVEL_DEFAULT;
    request.w = 4;
    query_put_ok(world, 0, "k", "value");
    assert_int_equal(query(world, 0, &request).err, ERR_INVALID);
    world_free(world);
}

static void the_value_that_lww_shows_is_the_one_that_stays(void **state)
{
    struct world *world = world_of(4);
    struct request set = bucket_set(BUCKET_SET_CONFLICT);
    struct request request = expire("k", HOUR_MS);

    (void)state;
    query_put_ok(world, 0, "k", "earlier");
    world_run(world, 100000);
    query_put_ok(world, 1, "k", "later");
    assert_int_equal(query(world, 2, &request).err, ERR_CONFLICT);
    set.bucket_set.properties.conflict = CONFLICT_LWW;
    assert_int_equal(query(world, 0, &set).err, 0);
    world_run(world, 100000);
    assert_int_equal(query(world, 2, &request).err, 0);
    set.bucket_set.properties.conflict = CONFLICT_SIBLINGS;
    assert_int_equal(query(world, 0, &set).err, 0);
    world_run(world, 100000);
    query_expect(world, 2, "k", "later");
    world_free(world);
}

// A bucket may be content with one answer to a get. One that lags behind would bring back here what
// was deleted.
static void a_lagging_owner_brings_nothing_back(void **state)
{
    struct world *world = world_of(5);
    struct request set = bucket_set(BUCKET_SET_R);
    struct request request = expire("k", HOUR_MS);
    struct request gone = query_delete("k");
    uint32_t owners[REPLICAS_MAX];
    struct world_reply reply;

    (void)state;
    set.bucket_set.properties.r = 1;
    assert_int_equal(query(world, 0, &set).err, 0);
    query_owners(world, "k", owners);
    for (uint32_t node = 0; node < 5; node++)
        query_expect(world, node, "k", "");
    query_put_ok(world, owners[0], "k", "value");
    world_run(world, 100000);
    world_cut(world, owners[0], owners[1], false);
    world_cut(world, owners[0], owners[2], false);
    assert_int_equal(query(world, owners[1], &gone).err, 0);
    reply = query(world, owners[0], &request);
    assert_int_equal(reply.err, ERR_UNAVAILABLE); // and not TIMEOUT: nothing was written
    assert_non_null(strstr(reply.text, "expire k: 1 of 2 answers"));
    world_heal(world);
    world_run(world, 10000000);
    query_expect(world, owners[0], "k", "");
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_but_the_expiry_stays),
        cmocka_unit_test(the_buckets_time_plays_no_part),
        cmocka_unit_test(a_time_must_be_given),
        cmocka_unit_test(the_value_that_lww_shows_is_the_one_that_stays),
        cmocka_unit_test(a_lagging_owner_brings_nothing_back),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
