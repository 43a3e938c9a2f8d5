// SPDX-License-Identifier: Apache-2.0
// Who may ask what of a cluster, and how all nodes come to know it.
#include "base/err.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static const struct identity nobody;

static struct identity user_of(const char *name)
{
    return (struct identity){.user = slice_of_text(name),
                             .proof = access_proof(slice_of_text("hash"))};
}

static struct world *world_of(uint64_t seed)
{
    struct world_settings settings = {.nodes = 3, .seed = seed, .delay_us_max = 500};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 16, 3), 0);
    return world;
}

static struct world_reply ask(struct world *world, uint32_t node, const struct request *request,
                              struct identity who)
{
    struct world_reply reply = world_wait(world, world_request_as(world, node, request, who));

    assert_true(reply.came);
    return reply;
}

static struct request wish_of(enum access_action action, const char *user)
{
    struct request request;

    request_init(&request, METHOD_ACCESS);
    request.access = action;
    request.user = slice_of_text(user);
    if (action == ACCESS_ADD || action == ACCESS_PASSWORD)
        request.secret = slice_of_text("hash");
    return request;
}

static int change(struct world *world, uint32_t node, enum access_action action, const char *user)
{
    struct request request = wish_of(action, user);

    return ask(world, node, &request, user_of("root")).err;
}

static int give(struct world *world, const char *user, unsigned rights, const char *bucket)
{
    struct request request = wish_of(ACCESS_GIVE, user);

    request.rights = rights;
    request.bucket = slice_of_text(bucket);
    return ask(world, 0, &request, user_of("root")).err;
}

// An admin, a user without rights, and one for each right in bucket "b".
static void people(struct world *world)
{
    static const struct {
        const char *name;
        unsigned rights;
        const char *bucket;
    } all[] = {{"root", ACCESS_ADMIN, ""},
               {"eve", 0, ""},
               {"reader", ACCESS_READ, "b"},
               {"writer", ACCESS_WRITE, "b"},
               {"keeper", ACCESS_ADMIN, "b"}};

    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        assert_int_equal(change(world, 0, ACCESS_ADD, all[i].name), 0);
        if (all[i].rights)
            assert_int_equal(give(world, all[i].name, all[i].rights, all[i].bucket), 0);
    }
    assert_int_equal(change(world, 0, ACCESS_ON, ""), 0);
}

// ---- each method against everybody --------------------------------------------------------------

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
    {METHOD_ADD, 0, "---yyy"},          {METHOD_GROUP, 0, "--y-yy"},
    {METHOD_REPLICAS, 0, "-----y"},     {METHOD_HELD, 0, "-----y"},
    {METHOD_CLUSTER_INIT, 0, "-----y"}, {METHOD_COMPACT, 0, "-yyyyy"}, // shows how it stands
    {METHOD_COMPACT, 1, "-----y"},      {METHOD_PLAN, 0, "-yyyyy"},
    {METHOD_PLAN, 1, "-----y"},         {METHOD_ACCESS, 0, "-----y"},
    {METHOD_ACCESS, 1, "-----y"}, // eve's password; below: their own
};

static struct request request_of(enum method method, int variant)
{
    struct request request;

    request_init(&request, method);
    if (!variant ||
        !(method == METHOD_BUCKET_SET || method == METHOD_BUCKET_SHOW || method == METHOD_SCAN))
        request.bucket = slice_of_text("b");
    if (method == METHOD_ACCESS) {
        request = wish_of(variant ? ACCESS_PASSWORD : ACCESS_SHOW, variant ? "someone" : "");
        return request;
    }
    request.key = slice_of_text("k");
    request.start = variant;
    request.plan = variant ? PLAN_ABORT : PLAN_SHOW;
    return request;
}

static int refusal_of(struct world *world, uint32_t node, const char *name,
                      const struct request *request)
{
    struct identity who = *name ? user_of(name) : nobody;
    const char *text;

    return node_refusal(world_node(world, node)->turn.node, &who, request, &text);
}

static int refusal(struct world *world, const char *name, const struct request *request)
{
    return refusal_of(world, 1, name, request);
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
    struct world *world = world_of(1);
    bool seen[METHOD_COUNT] = {false};

    (void)state;
    people(world);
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
    struct world *world = world_of(1);
    struct request request = request_of(METHOD_PLAN, 0);

    (void)state;
    people(world);
    for (request.plan = PLAN_ADD; plan_action_names[request.plan]; request.plan++)
        expect_may(world, &request, "-----y", plan_action_names[request.plan]);
    for (enum access_action action = 0; access_action_names[action]; action++) {
        request = wish_of(action, "someone");
        request.bucket = slice_of_text("b"); // its admin gives no rights in it
        expect_may(world, &request, "-----y", access_action_names[action]);
    }
    world_free(world);
}

static void no_flag_changes_who_may(void **state)
{
    static const size_t flags[] = {
        offsetof(struct request, has_token), offsetof(struct request, latest),
        offsetof(struct request, strict),    offsetof(struct request, explain),
        offsetof(struct request, counts),    offsetof(struct request, reset)};
    struct world *world = world_of(1);

    (void)state;
    people(world);
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        struct request request;

        for (size_t flag = 0; flag < sizeof flags / sizeof *flags; flag++) {
            request = request_of(table[i].method, table[i].variant);
            *((bool *)&request + flags[flag]) = true;
            expect_may(world, &request, table[i].may, "with a flag");
        }
        request = request_of(table[i].method, table[i].variant);
        while (request.condition++ < CONDITION_ANY)
            expect_may(world, &request, table[i].may, "with a condition");
    }
    world_free(world);
}

// Through each node: one leads the shard, the others hand its reply on.
static void a_refused_condition_shows_values_to_readers_only(void **state)
{
    struct world *world = world_of(2);
    struct request put = query_put("k", "secret");

    (void)state;
    put.condition = CONDITION_ABSENT;
    people(world);
    assert_int_equal(ask(world, 0, &put, user_of("writer")).err, 0);
    for (uint32_t node = 0; node < 3; node++) {
        struct world_reply reply = ask(world, node, &put, user_of("writer"));

        assert_int_equal(reply.err, ERR_PRECONDITION);
        assert_int_equal(reply.reply->version_count, 0);
        assert_int_equal(reply.reply->token.size, 0);
        reply = ask(world, node, &put, user_of("keeper"));
        assert_int_equal(reply.err, ERR_PRECONDITION);
        assert_int_equal(reply.reply->version_count, 1);
    }
    world_free(world);
}

// The machine looks by itself: nothing depends on a driver that remembers to.
static void requests_are_refused_where_they_enter(void **state)
{
    struct world *world = world_of(2);
    struct request put = query_put("k", "v");
    struct request get = query_get("k");
    struct request own = wish_of(ACCESS_PASSWORD, "eve");

    (void)state;
    assert_int_equal(ask(world, 0, &put, nobody).err, 0); // open
    people(world);
    for (uint32_t node = 0; node < 3; node++) {
        assert_int_equal(ask(world, node, &put, nobody).err, ERR_DENIED);
        assert_int_equal(ask(world, node, &get, user_of("eve")).err, ERR_DENIED);
        assert_int_equal(ask(world, node, &get, user_of("reader")).err, 0);
        assert_int_equal(ask(world, node, &put, user_of("reader")).err, ERR_DENIED);
        assert_int_equal(ask(world, node, &put, user_of("writer")).err, 0);
        assert_int_equal(ask(world, node, &get, (struct identity){.is_node = true}).err, 0);
    }
    assert_int_equal(ask(world, 0, &own, user_of("eve")).err, 0);
    assert_int_equal(ask(world, 0, &own, user_of("reader")).err, ERR_DENIED);
    assert_int_equal(change(world, 0, ACCESS_OFF, ""), 0);
    assert_int_equal(ask(world, 2, &put, nobody).err, 0);
    world_free(world);
}

// In a bucket of types a key's name is what people call it, also where keys are listed.
static void a_prefix_of_names_is_not_one_of_records(void **state)
{
    struct world *world = world_of(4);
    struct request grant = wish_of(ACCESS_GIVE, "eve"), keys;

    (void)state;
    people(world);
    grant.rights = ACCESS_READ;
    grant.bucket = slice_of_text("$redis.0");
    grant.prefix = slice_of_text("user:");
    assert_int_equal(ask(world, 0, &grant, user_of("root")).err, 0);
    request_init(&keys, METHOD_KEYS);
    keys.bucket = grant.bucket;
    keys.prefix = slice_of_text("user:"); // names of 117 bytes that begin with "ser:"
    assert_int_equal(refusal_of(world, 0, "eve", &keys), ERR_DENIED);
    keys.prefix = slice_of_text("\x06user:1");
    assert_int_equal(refusal_of(world, 0, "eve", &keys), 0);
    world_free(world);
}

// ---- all nodes know it --------------------------------------------------------------------------

static void a_node_that_was_away_learns_it(void **state)
{
    struct world *world = world_of(3);
    struct request get = query_get("k");

    (void)state;
    people(world);
    world_crash(world, 2);
    assert_int_equal(change(world, 0, ACCESS_REMOVE, "reader"), 0);
    world_crash(world, 1);
    assert_int_equal(ask(world, 0, &get, user_of("reader")).err, ERR_DENIED);
    world_restart(world, 2);
    world_run(world, 10000000);
    assert_int_equal(ask(world, 2, &get, user_of("reader")).err, ERR_DENIED);
    assert_int_equal(ask(world, 2, &get, nobody).err, ERR_DENIED);
    world_free(world);
}

// A list that is lost on its way is noticed by its digest.
static void a_lost_message_is_made_up_for(void **state)
{
    struct world *world = world_of(4);
    struct request get = query_get("k");

    (void)state;
    people(world);
    world_set_mute(world, MESSAGE_ACCESS, true);
    assert_int_equal(change(world, 0, ACCESS_REMOVE, "reader"), 0); // after its time: it holds here
    world_set_mute(world, MESSAGE_ACCESS, false);
    assert_int_equal(ask(world, 1, &get, user_of("reader")).err, 0);
    world_run(world, 10000000);
    assert_int_equal(ask(world, 1, &get, user_of("reader")).err, ERR_DENIED);
    assert_int_equal(ask(world, 2, &get, user_of("reader")).err, ERR_DENIED);
    world_free(world);
}

static void it_is_on_disk(void **state)
{
    struct world *world = world_of(5);
    struct request get = query_get("k");

    (void)state;
    people(world);
    for (uint32_t node = 0; node < 3; node++)
        world_crash(world, node);
    world_restart(world, 1);
    assert_int_equal(refusal(world, "", &get), ERR_DENIED);
    assert_int_equal(refusal(world, "reader", &get), 0);
    world_free(world);
}

// A node with an emptied disk knows neither cluster nor users. It hears of both from one node, and
// of the users first: there is no moment in which it serves everybody.
static void who_joins_never_serves_everybody(void **state)
{
    struct world *world = world_of(8);
    struct request get = query_get("k");
    bool has_joined = false;

    (void)state;
    people(world);
    world_crash(world, 2);
    world_empty_disk(world, 2);
    world_restart(world, 2);
    for (int i = 0; i < 5000; i++) {
        world_run(world, 1000);
        has_joined = node_topology(world_node(world, 2)->turn.node);
        if (has_joined && refusal_of(world, 2, "", &get) != ERR_DENIED)
            fail_msg("after %d ms it serves everybody", i);
    }
    assert_true(has_joined);
    assert_int_equal(refusal_of(world, 2, "reader", &get), 0);
    world_free(world);
}

// Who cannot read his own list asks for logins until somebody has sent it: that another node says
// which one it has must not switch that off.
static void a_digest_switches_nothing_off(void **state)
{
    struct world *world = world_of(9);
    struct message digest = {.kind = MESSAGE_ACCESS, .digest = 77};
    struct event event = {.kind = EVENT_MESSAGE, .message = &digest};
    struct request get = query_get("k");
    uint64_t position;

    (void)state;
    people(world);
    assert_int_equal(store_meta_put(world_node(world, 2)->turn.store, "users",
                                    slice_of_text("no list"), &position),
                     0);
    world_run(world, 1000000);
    world_crash(world, 2);
    world_set_mute(world, MESSAGE_ACCESS, true);
    world_restart(world, 2);
    world_run(world, 1000000);
    assert_int_equal(refusal_of(world, 2, "reader", &get), ERR_DENIED); // the list is lost
    event.from = world_node(world, 0)->member.id;
    turn_step(&world_node(world, 2)->turn, &event);
    assert_int_equal(refusal_of(world, 2, "", &get), ERR_DENIED);
    world_set_mute(world, MESSAGE_ACCESS, false);
    world_run(world, 10000000);
    assert_int_equal(refusal_of(world, 2, "reader", &get), 0);
    world_free(world);
}

// ---- contexts -----------------------------------------------------------------------------------

static int put_with(struct world *world, enum seal seal)
{
    struct request get = query_get("k"), put = query_put("k", "v");
    int err;

    put.has_token = true;
    put.token = ask(world, 0, &get, user_of("reader")).reply->token;
    world_set_seal(world, seal);
    err = ask(world, 1, &put, user_of("writer")).err;
    world_set_seal(world, SEAL_NONE);
    return err;
}

static void contexts_need_a_seal_once_that_is_switched_on(void **state)
{
    struct world *world = world_of(10);
    struct request put = query_put("k", "v");

    (void)state;
    assert_int_equal(change(world, 0, ACCESS_SEAL, ""), ERR_PRECONDITION);
    assert_int_equal(change(world, 0, ACCESS_UNSEAL, ""), 0); // which does not switch access on
    assert_int_equal(ask(world, 0, &put, nobody).err, 0);
    people(world);
    assert_int_equal(change(world, 0, ACCESS_SEAL_ONLY, ""), ERR_PRECONDITION);
    assert_int_equal(put_with(world, SEAL_NONE), 0);
    assert_int_equal(change(world, 0, ACCESS_SEAL, ""), 0);
    assert_true(node_seals(world_node(world, 2)->turn.node));
    assert_int_equal(put_with(world, SEAL_NONE), 0);
    assert_int_equal(world_alarms(world), 0);
    assert_int_equal(put_with(world, SEAL_BROKEN), 0);
    assert_int_equal(world_alarms(world), 1); // that the key there is another one
    assert_int_equal(change(world, 0, ACCESS_SEAL_ONLY, ""), 0);
    assert_int_equal(change(world, 0, ACCESS_ON, ""), 0); // it was, and stays as it is
    assert_int_equal(put_with(world, SEAL_NONE), ERR_TOKEN);
    assert_int_equal(put_with(world, SEAL_HOLDS), 0);
    assert_int_equal(put_with(world, SEAL_BROKEN), ERR_TOKEN);
    assert_int_equal(ask(world, 1, &put, user_of("writer")).err, 0); // no context at all
    assert_int_equal(change(world, 0, ACCESS_UNSEAL, ""), ERR_PRECONDITION);
    assert_int_equal(change(world, 0, ACCESS_SEAL, ""), 0);
    assert_int_equal(change(world, 0, ACCESS_UNSEAL, ""), 0);
    assert_false(node_seals(world_node(world, 2)->turn.node));
    world_free(world);
}

// The driver seals a context for the key that its reply names: the world sees to it that each does.
static void replies_name_the_key_of_their_context(void **state)
{
    struct world *world = world_of(11);
    struct request asked[] = {query_put("k", "v"), query_get("k"),     query_get("k"),
                              query_get("k"),      query_put("k", ""), query_put("k", "w"),
                              query_get("k"),      query_delete("k")};

    (void)state;
    asked[1].r = 1;
    asked[2].latest = true;
    asked[4].method = METHOD_EXPIRE;
    asked[4].set = BUCKET_SET_TTL;
    asked[5].condition = CONDITION_PRESENT;
    asked[6].explain = true;
    people(world);
    assert_int_equal(change(world, 0, ACCESS_SEAL, ""), 0);
    for (size_t i = 0; i < sizeof asked / sizeof *asked; i++) {
        for (uint32_t node = 0; node < 3; node++) {
            struct world_reply reply = ask(world, node, &asked[i], user_of("root"));

            assert_int_equal(reply.err, 0);
            assert_true(reply.reply->token.size);
        }
    }
    world_free(world);
}

// ---- keys ---------------------------------------------------------------------------------------

static int key(struct world *world, enum access_action action, const char *user, const char *id)
{
    struct request request = wish_of(action, user);

    request.key = slice_of_text(id);
    if (action == ACCESS_KEY)
        request.secret = slice_of_text("secret");
    return ask(world, 0, &request, user_of("root")).err;
}

static bool knows_key(struct world *world, const char *id)
{
    bool all = true, any = false;
    struct access_key found;

    for (uint32_t node = 0; node < 3; node++) {
        bool is_there = node_key_of(world_node(world, node)->turn.node, slice_of_text(id), &found);

        all &= is_there;
        any |= is_there;
    }
    assert_true(all == any);
    return all;
}

static void keys_are_made_and_removed_on_all_nodes(void **state)
{
    static const char id[] = "QAAAAAAAAAAAAAAAAAAA", other[] = "QBBBBBBBBBBBBBBBBBBB";
    struct world *world = world_of(9);

    (void)state;
    people(world);
    assert_int_equal(key(world, ACCESS_KEY, "reader", id), 0);
    assert_true(knows_key(world, id));
    assert_int_equal(key(world, ACCESS_KEY, "reader", id), 0); // sealed anew
    assert_int_equal(key(world, ACCESS_KEY, "writer", id), ERR_PRECONDITION);
    assert_int_equal(key(world, ACCESS_KEY, "nobody", other), ERR_NOT_FOUND);
    assert_int_equal(key(world, ACCESS_KEY, "reader", "short"), ERR_INVALID);
    assert_int_equal(key(world, ACCESS_REMOVE_KEY, "reader", other), ERR_NOT_FOUND);
    assert_int_equal(key(world, ACCESS_REMOVE_KEY, "writer", id), ERR_NOT_FOUND);
    assert_int_equal(key(world, ACCESS_REMOVE_KEY, "reader", id), 0);
    assert_false(knows_key(world, id));
    assert_int_equal(key(world, ACCESS_KEY, "reader", id), ERR_PRECONDITION);
    assert_int_equal(key(world, ACCESS_KEY, "reader", other), 0);
    assert_int_equal(change(world, 1, ACCESS_REMOVE, "reader"), 0);
    assert_false(knows_key(world, other));
    world_free(world);
}

static int refusal_in(struct world *world, const char *name, unsigned rights, const char *bucket)
{
    struct identity who = *name ? user_of(name) : nobody;
    const char *why;

    return node_refusal_in(world_node(world, 0)->turn.node, &who, rights, slice_of_text(bucket),
                           &why);
}

static void rights_are_told_to_other_doors(void **state)
{
    struct world *world = world_of(10);

    (void)state;
    assert_int_equal(refusal_in(world, "", ACCESS_ADMIN, "b"), 0); // open
    people(world);
    assert_int_equal(refusal_in(world, "", 0, ""), ERR_DENIED);
    assert_int_equal(refusal_in(world, "eve", 0, ""), 0);
    assert_int_equal(refusal_in(world, "eve", 0, "b"), ERR_DENIED);
    assert_int_equal(refusal_in(world, "reader", 0, "b"), 0);
    assert_int_equal(refusal_in(world, "reader", ACCESS_READ, "b"), 0);
    assert_int_equal(refusal_in(world, "reader", ACCESS_READ, "c"), ERR_DENIED);
    assert_int_equal(refusal_in(world, "reader", ACCESS_WRITE, "b"), ERR_DENIED);
    assert_int_equal(refusal_in(world, "keeper", ACCESS_ADMIN, "b"), 0);
    world_free(world);
}

// ---- what cannot be -----------------------------------------------------------------------------

static void somebody_can_always_change_it(void **state)
{
    struct world *world = world_of(6);
    struct request take = wish_of(ACCESS_TAKE, "root");

    (void)state;
    take.rights = ACCESS_ADMIN;
    assert_int_equal(change(world, 0, ACCESS_ON, ""), ERR_PRECONDITION);
    assert_int_equal(change(world, 0, ACCESS_PASSWORD, "ada"), ERR_NOT_FOUND);
    assert_int_equal(change(world, 0, ACCESS_ADD, "a:b"), ERR_INVALID);
    assert_int_equal(change(world, 0, ACCESS_ADD, ""), ERR_INVALID);
    assert_int_equal(change(world, 0, ACCESS_OFF, "eve"), 0); // a name that plays no part
    people(world);
    assert_int_equal(change(world, 0, ACCESS_ADD, "eve"), ERR_PRECONDITION);
    assert_int_equal(change(world, 0, ACCESS_REMOVE, "root"), ERR_PRECONDITION);
    assert_int_equal(ask(world, 0, &take, user_of("root")).err, ERR_PRECONDITION);
    assert_int_equal(give(world, "eve", ACCESS_ADMIN, ""), 0);
    assert_int_equal(change(world, 0, ACCESS_REMOVE, "root"), 0);
    world_free(world);
}

// One that is away may run a release that asks nobody.
static void access_needs_all_members(void **state)
{
    struct world *world = world_of(7);

    (void)state;
    assert_int_equal(change(world, 0, ACCESS_ADD, "root"), 0);
    assert_int_equal(give(world, "root", ACCESS_ADMIN, ""), 0);
    world_crash(world, 2);
    assert_int_equal(change(world, 0, ACCESS_ON, ""), ERR_PRECONDITION);
    world_restart(world, 2);
    world_run(world, 1000000);
    assert_int_equal(change(world, 0, ACCESS_ON, ""), 0);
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
        cmocka_unit_test(a_node_that_was_away_learns_it),
        cmocka_unit_test(a_lost_message_is_made_up_for),
        cmocka_unit_test(it_is_on_disk),
        cmocka_unit_test(who_joins_never_serves_everybody),
        cmocka_unit_test(a_digest_switches_nothing_off),
        cmocka_unit_test(contexts_need_a_seal_once_that_is_switched_on),
        cmocka_unit_test(replies_name_the_key_of_their_context),
        cmocka_unit_test(keys_are_made_and_removed_on_all_nodes),
        cmocka_unit_test(rights_are_told_to_other_doors),
        cmocka_unit_test(somebody_can_always_change_it),
        cmocka_unit_test(access_needs_all_members),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
