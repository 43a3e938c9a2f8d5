// SPDX-License-Identifier: Apache-2.0
// Who may ask what of a cluster: each method, action and flag against everybody.
#include "base/err.h"
#include "tests/lib/people.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const struct identity nobody;

// Who may, in the order of `askers`: "nobody, eve, reader, writer, keeper, root".
static const char *const askers[] = {"", "eve", "reader", "writer", "keeper", "root"};
enum { ASKERS = sizeof askers / sizeof *askers };

static const struct {
    enum method method;
    int variant; // of the request, see request_of
    const char *may;
} table[] = {
    {METHOD_PING, 0, "yyyyyy"},         {METHOD_LOGIN, 0, "yyyyyy"},
    {METHOD_TOPOLOGY, 0, "-yyyyy"},     {METHOD_STATUS, 0, "-yyyyy"},
    {METHOD_GET, 0, "--y-yy"},          {METHOD_KEYS, 0, "--y-yy"},
    {METHOD_PUT, 0, "---yyy"},          {METHOD_DELETE, 0, "---yyy"},
    {METHOD_EXPIRE, 0, "---yyy"},       {METHOD_BUCKET_SHOW, 0, "--yyyy"},
    {METHOD_BUCKET_SET, 0, "----yy"},   {METHOD_BUCKET_SHOW, 1, "-yyyyy"}, // the defaults
    {METHOD_BUCKET_SET, 1, "-----y"},   {METHOD_SCAN, 0, "--y-yy"},
    {METHOD_SCAN, 1, "-----y"}, // everything
    {METHOD_ADD, 0, "----yy"},          {METHOD_GROUP, 0, "--y-yy"},
    {METHOD_REPLICAS, 0, "-----y"},     {METHOD_HELD, 0, "-----y"},
    {METHOD_CLUSTER_INIT, 0, "-----y"}, {METHOD_COMPACT, 0, "-yyyyy"}, // shows how it stands
    {METHOD_COMPACT, 1, "-----y"},      {METHOD_PLAN, 0, "-yyyyy"},
    {METHOD_PLAN, 1, "-----y"},         {METHOD_ACCESS, 0, "-----y"},
    {METHOD_ACCESS, 1, "-----y"}, // eve's password; below: their own
    {METHOD_SIZES, 0, "-----y"},        {METHOD_TOP, 0, "-----y"},
    {METHOD_SLOW, 0, "-----y"},         {METHOD_CHANGES, 0, "--y-yy"},
    {METHOD_CHANGES, 1, "-----y"}, // all buckets
};

static struct request request_of(enum method method, int variant)
{
    struct request request;

    request_init(&request, method);
    if (!variant || !(method == METHOD_BUCKET_SET || method == METHOD_BUCKET_SHOW ||
                      method == METHOD_SCAN || method == METHOD_CHANGES))
        request.bucket = slice_of_text("b");
    if (method == METHOD_ACCESS) {
        request = people_wish(variant ? ACCESS_PASSWORD : ACCESS_SHOW, variant ? "someone" : "");
        return request;
    }
    request.key = slice_of_text("k");
    if (method == METHOD_COMPACT)
        request.compact.start = variant;
    if (method == METHOD_PLAN)
        request.plan.action = variant ? PLAN_ABORT : PLAN_SHOW;
    return request;
}

static int refusal(struct world *world, const char *name, const struct request *request)
{
    return people_refusal(world, 1, name, request);
}

static void expect_may(struct world *world, const struct request *request, const char *may,
                       const char *what)
{
    for (int who = 0; who < ASKERS; who++) {
        int err = refusal(world, askers[who], request);

        if (err != (may[who] == 'y' ? 0 : ERR_DENIED))
            fail_msg("%s (%s) by %s: %s", method_name(request->method), what,
                     *askers[who] ? askers[who] : "nobody", err_code(err));
    }
}

static void each_method_asks_for_its_right(void **state)
{
    struct world *world = people_world(1);
    bool seen[METHOD_COUNT] = {false};

    (void)state;
    people_add(world);
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        struct request request = request_of(table[i].method, table[i].variant);

        seen[table[i].method] = true;
        expect_may(world, &request, table[i].may, table[i].variant ? "its variant" : "plain");
    }
    for (int method = 0; method < METHOD_COUNT; method++) {
        if (!seen[method])
            fail_msg("%s is missing in the table", method_name((enum method)method));
    }
    world_free(world);
}

// Each action that does not stand in the table, also one that is yet to come, is for admins of all.
static void each_action_asks_for_its_right(void **state)
{
    struct world *world = people_world(1);
    struct request request = request_of(METHOD_PLAN, 0);

    (void)state;
    people_add(world);
    for (request.plan.action = PLAN_ADD; plan_action_names[request.plan.action];
         request.plan.action++)
        expect_may(world, &request, "-----y", plan_action_names[request.plan.action]);
    for (enum access_action action = 0; access_action_names[action]; action++) {
        request = people_wish(action, "someone");
        request.bucket = slice_of_text("b"); // its admin gives no rights in it
        expect_may(world, &request, "-----y", access_action_names[action]);
    }
    world_free(world);
}

static void no_flag_changes_who_may(void **state)
{
    static const struct {
        enum method_params params; // PARAMS_NONE: every method has the flag
        size_t place;
    } flags[] = {{PARAMS_NONE, offsetof(struct request, latest)},
                 {PARAMS_NONE, offsetof(struct request, strict)},
                 {PARAMS_NONE, offsetof(struct request, explain)},
                 {PARAMS_WRITE, offsetof(struct request, write.has_token)},
                 {PARAMS_LIST, offsetof(struct request, list.counts)},
                 {PARAMS_BUCKET_SET, offsetof(struct request, bucket_set.reset)}};
    struct world *world = people_world(1);

    (void)state;
    people_add(world);
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        enum method_params params = method_rows[table[i].method].params;
        struct request request;

        for (size_t flag = 0; flag < sizeof flags / sizeof *flags; flag++) {
            request = request_of(table[i].method, table[i].variant);
            if (!flags[flag].params || flags[flag].params == params)
                *((bool *)&request + flags[flag].place) = true;
            expect_may(world, &request, table[i].may, "with a flag");
        }
        request = request_of(table[i].method, table[i].variant);
        while (params == PARAMS_WRITE && request.write.condition++ < CONDITION_ANY)
            expect_may(world, &request, table[i].may, "with a condition");
    }
    world_free(world);
}

// Through each node: one leads the shard, the others hand its reply on.
static void a_refused_condition_shows_values_to_readers_only(void **state)
{
    struct world *world = people_world(2);
    struct request put = query_put("k", "secret");

    (void)state;
    put.write.condition = CONDITION_ABSENT;
    people_add(world);
    assert_int_equal(people_ask(world, 0, &put, people_user("writer")).err, 0);
    for (uint32_t node = 0; node < 3; node++) {
        struct world_reply reply = people_ask(world, node, &put, people_user("writer"));

        assert_int_equal(reply.err, ERR_PRECONDITION);
        assert_int_equal(reply.reply->kv.version_count, 0);
        assert_int_equal(reply.reply->kv.token.size, 0);
        reply = people_ask(world, node, &put, people_user("keeper"));
        assert_int_equal(reply.err, ERR_PRECONDITION);
        assert_int_equal(reply.reply->kv.version_count, 1);
    }
    world_free(world);
}

// The machine looks by itself: nothing depends on a driver that remembers to.
static void requests_are_refused_where_they_enter(void **state)
{
    struct world *world = people_world(2);
    struct request put = query_put("k", "v");
    struct request get = query_get("k");
    struct request own = people_wish(ACCESS_PASSWORD, "eve");

    (void)state;
    assert_int_equal(people_ask(world, 0, &put, nobody).err, 0); // open
    people_add(world);
    for (uint32_t node = 0; node < 3; node++) {
        assert_int_equal(people_ask(world, node, &put, nobody).err, ERR_DENIED);
        assert_int_equal(people_ask(world, node, &get, people_user("eve")).err, ERR_DENIED);
        assert_int_equal(people_ask(world, node, &get, people_user("reader")).err, 0);
        assert_int_equal(people_ask(world, node, &put, people_user("reader")).err, ERR_DENIED);
        assert_int_equal(people_ask(world, node, &put, people_user("writer")).err, 0);
        assert_int_equal(people_ask(world, node, &get, (struct identity){.is_node = true}).err, 0);
    }
    assert_int_equal(people_ask(world, 0, &own, people_user("eve")).err, 0);
    assert_int_equal(people_ask(world, 0, &own, people_user("reader")).err, ERR_DENIED);
    assert_int_equal(people_change(world, 0, ACCESS_OFF, ""), 0);
    assert_int_equal(people_ask(world, 2, &put, nobody).err, 0);
    world_free(world);
}

// In a bucket of types a key's name is what people call it, also where keys are listed.
static void a_prefix_of_names_is_not_one_of_records(void **state)
{
    struct world *world = people_world(4);
    struct request grant = people_wish(ACCESS_GIVE, "eve"), keys;

    (void)state;
    people_add(world);
    grant.access.rights = ACCESS_READ;
    grant.bucket = slice_of_text("$redis.0");
    grant.access.prefix = slice_of_text("user:");
    assert_int_equal(people_ask(world, 0, &grant, people_user("root")).err, 0);
    request_init(&keys, METHOD_KEYS);
    keys.bucket = grant.bucket;
    keys.list.prefix = slice_of_text("user:"); // names of 117 bytes that begin with "ser:"
    assert_int_equal(people_refusal(world, 0, "eve", &keys), ERR_DENIED);
    keys.list.prefix = slice_of_text("\x06user:1");
    assert_int_equal(people_refusal(world, 0, "eve", &keys), 0);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_method_asks_for_its_right),
        cmocka_unit_test(each_action_asks_for_its_right),
        cmocka_unit_test(no_flag_changes_who_may),
        cmocka_unit_test(a_refused_condition_shows_values_to_readers_only),
        cmocka_unit_test(requests_are_refused_where_they_enter),
        cmocka_unit_test(a_prefix_of_names_is_not_one_of_records),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
