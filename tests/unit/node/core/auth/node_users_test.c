// SPDX-License-Identifier: Apache-2.0
// How all nodes come to know who may ask what; keys of users, seals of contexts.
#include "base/err.h"
#include "node/data/status.h"
#include "tests/lib/people.h"
#include "tests/lib/query.h"
#include "tests/lib/typed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static const struct identity nobody;

static int refusal(struct world *world, const char *name, const struct request *request)
{
    return people_refusal(world, 1, name, request);
}

// ---- all nodes know it --------------------------------------------------------------------------

static void a_node_that_was_away_learns_it(void **state)
{
    struct world *world = people_world(3);
    struct request get = query_get("k");

    (void)state;
    people_add(world);
    world_crash(world, 2);
    assert_int_equal(people_change(world, 0, ACCESS_REMOVE, "reader"), 0);
    world_crash(world, 1);
    assert_int_equal(people_ask(world, 0, &get, people_user("reader")).err, ERR_DENIED);
    world_restart(world, 2);
    world_run(world, 10000000);
    assert_int_equal(people_ask(world, 2, &get, people_user("reader")).err, ERR_DENIED);
    assert_int_equal(people_ask(world, 2, &get, nobody).err, ERR_DENIED);
    world_free(world);
}

// A list that is lost on its way is noticed by its digest.
static void a_lost_message_is_made_up_for(void **state)
{
    struct world *world = people_world(4);
    struct request get = query_get("k");

    (void)state;
    people_add(world);
    world_set_mute(world, MESSAGE_ACCESS, true);
    assert_int_equal(people_change(world, 0, ACCESS_REMOVE, "reader"),
                     0); // after its time: it holds here
    world_set_mute(world, MESSAGE_ACCESS, false);
    assert_int_equal(people_ask(world, 1, &get, people_user("reader")).err, 0);
    world_run(world, 10000000);
    assert_int_equal(people_ask(world, 1, &get, people_user("reader")).err, ERR_DENIED);
    assert_int_equal(people_ask(world, 2, &get, people_user("reader")).err, ERR_DENIED);
    world_free(world);
}

static void it_is_on_disk(void **state)
{
    struct world *world = people_world(5);
    struct request get = query_get("k");

    (void)state;
    people_add(world);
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
    struct world *world = people_world(8);
    struct request get = query_get("k");
    bool has_joined = false;

    (void)state;
    people_add(world);
    world_crash(world, 2);
    world_empty_disk(world, 2);
    world_restart(world, 2);
    for (int i = 0; i < 5000; i++) {
        world_run(world, 1000);
        has_joined = node_topology(world_node(world, 2)->turn.node);
        if (has_joined && people_refusal(world, 2, "", &get) != ERR_DENIED)
            fail_msg("after %d ms it serves everybody", i);
    }
    assert_true(has_joined);
    assert_int_equal(people_refusal(world, 2, "reader", &get), 0);
    world_free(world);
}

// Who cannot read his own list asks for logins until somebody has sent it: that another node says
// which one it has must not switch that off.
static void a_digest_switches_nothing_off(void **state)
{
    struct world *world = people_world(9);
    struct message digest = {.kind = MESSAGE_ACCESS, .access_digest = 77};
    struct event event = {.kind = EVENT_MESSAGE, .message = &digest};
    struct request get = query_get("k");
    uint64_t position;

    (void)state;
    people_add(world);
    assert_int_equal(store_meta_put(world_node(world, 2)->turn.store, "users",
                                    slice_of_text("no list"), &position),
                     0);
    world_run(world, 1000000);
    world_crash(world, 2);
    world_set_mute(world, MESSAGE_ACCESS, true);
    world_restart(world, 2);
    world_run(world, 1000000);
    assert_int_equal(people_refusal(world, 2, "reader", &get), ERR_DENIED); // the list is lost
    event.from = world_node(world, 0)->member.id;
    turn_step(&world_node(world, 2)->turn, &event);
    assert_int_equal(people_refusal(world, 2, "", &get), ERR_DENIED);
    world_set_mute(world, MESSAGE_ACCESS, false);
    world_run(world, 10000000);
    assert_int_equal(people_refusal(world, 2, "reader", &get), 0);
    world_free(world);
}

// ---- nodes outside the topology -----------------------------------------------------------------

static void plan_run(struct world *world, const char *steps)
{
    struct request request;

    request_init(&request, METHOD_PLAN);
    request.plan.action = PLAN_COMMIT;
    request.plan.steps = slice_of_text(steps);
    assert_int_equal(people_ask(world, 0, &request, people_user("root")).err, 0);
}

static bool is_member(struct world *world, uint32_t node)
{
    const struct host *it = world_node(world, node);

    return topology_member(node_topology(it->turn.node), it->member.id) >= 0;
}

// Node 3 is linked to the three members and follows their topology.
static struct world *world_with_outsider(uint64_t seed)
{
    struct world *world =
        world_new(&(struct world_settings){.nodes = 4, .seed = seed, .delay_us_max = 500});

    assert_int_equal(world_init(world, 16, 3), 0);
    plan_run(world, "leave n4");
    for (int i = 0; i < 600 && is_member(world, 3); i++)
        world_run(world, 1000000);
    assert_false(is_member(world, 3));
    return world;
}

static void a_non_member_gets_neither_secrets_nor_permissions(void **state)
{
    static const struct identity itself = {.is_node = true};
    struct world *world = world_with_outsider(12);
    struct request put = query_put("k", "v"), get = query_get("k");
    struct request add = people_wish(ACCESS_ADD, "intruder"), status;

    (void)state;
    request_init(&status, METHOD_STATUS);
    assert_false(people_ask(world, 3, &status, nobody).reply->status->vote_lost);
    assert_int_equal(people_ask(world, 3, &put, nobody).err, 0);
    people_add(world);
    world_crash(world, 3);
    world_restart(world, 3);
    world_run(world, 10000000);
    assert_int_equal(node_secret_of(world_node(world, 3)->turn.node, slice_of_text("root")).size,
                     0);
    assert_int_equal(people_ask(world, 3, &get, nobody).err, ERR_NOT_SERVING);
    assert_int_equal(people_ask(world, 3, &add, itself).err, ERR_NOT_SERVING);
    // These pass the node's own checks, so it is the members that refuse them.
    assert_int_not_equal(people_ask(world, 3, &get, itself).err, 0);
    put = query_put("other", "v");
    assert_int_not_equal(people_ask(world, 3, &put, itself).err, 0);
    get = query_get("other");
    assert_false(people_ask(world, 0, &get, people_user("root")).reply->kv.found);
    world_free(world);
}

// The former owner still answers probes, but its grant of the lead would be dropped.
static void a_new_leader_does_not_wait_for_a_node_that_has_left(void **state)
{
    struct world *world =
        world_new(&(struct world_settings){.nodes = 4, .seed = 15, .delay_us_max = 500});
    struct request add = typed_request(METHOD_ADD, "k", "");
    uint32_t owners[REPLICAS_MAX], heir;
    char step[] = "leave n1";

    (void)state;
    assert_int_equal(world_init(world, 1, 3), 0);
    people_add(world);
    query_owners(world, "k", owners);
    heir = query_stranger(world, "k");
    step[sizeof step - 2] = (char)('1' + owners[0]);
    plan_run(world, step);
    for (int i = 0; i < 600 && is_member(world, owners[0]); i++)
        world_run(world, 100000);
    assert_false(is_member(world, owners[0]));
    add.timeout_ms = 500;
    assert_int_equal(people_ask(world, heir, &add, people_user("root")).err, 0);
    world_free(world);
}

// The command line asks every node in the gossip pool for its status, and fails on a denial.
static void a_node_that_has_only_the_switch_denies_no_user(void **state)
{
    struct world *world = world_with_outsider(14);
    struct request get = query_get("k");

    (void)state;
    people_add(world);
    world_crash(world, 3);
    world_empty_disk(world, 3);
    world_set_mute(world, MESSAGE_TOPOLOGY, true);
    world_restart(world, 3);
    world_run(world, 5000000);
    assert_null(node_topology(world_node(world, 3)->turn.node));
    assert_int_equal(people_refusal(world, 3, "", &get), ERR_DENIED);
    assert_int_equal(people_refusal(world, 3, "root", &get), ERR_NO_CLUSTER);
    world_free(world);
}

static void a_new_member_gets_the_users_with_the_topology(void **state)
{
    struct world *world = world_with_outsider(13);
    struct request get = query_get("k"), join;

    (void)state;
    people_add(world);
    request_init(&join, METHOD_PLAN);
    join.plan.action = PLAN_COMMIT;
    join.plan.steps = slice_of_text("join n4");
    (void)world_request_as(world, 0, &join, people_user("root"));
    for (int i = 0; i < 100000 && !is_member(world, 3); i++)
        world_run(world, 50);
    world_run(world, 500); // this network reorders messages by so much; a real link does not
    assert_int_equal(people_refusal(world, 3, "reader", &get), 0);
    assert_int_equal(people_ask(world, 3, &get, people_user("reader")).err, 0);
    world_free(world);
}

// ---- contexts -----------------------------------------------------------------------------------

static int put_with(struct world *world, enum seal seal)
{
    struct request get = query_get("k"), put = query_put("k", "v");
    int err;

    put.write.has_token = true;
    put.write.token = people_ask(world, 0, &get, people_user("reader")).reply->kv.token;
    world_set_seal(world, seal);
    err = people_ask(world, 1, &put, people_user("writer")).err;
    world_set_seal(world, SEAL_NONE);
    return err;
}

static void contexts_need_a_seal_once_that_is_switched_on(void **state)
{
    struct world *world = people_world(10);
    struct request put = query_put("k", "v");

    (void)state;
    assert_int_equal(people_change(world, 0, ACCESS_SEAL, ""), ERR_PRECONDITION);
    assert_int_equal(people_change(world, 0, ACCESS_UNSEAL, ""),
                     0); // which does not switch access on
    assert_int_equal(people_ask(world, 0, &put, nobody).err, 0);
    people_add(world);
    assert_int_equal(people_change(world, 0, ACCESS_SEAL_ONLY, ""), ERR_PRECONDITION);
    assert_int_equal(put_with(world, SEAL_NONE), 0);
    assert_int_equal(people_change(world, 0, ACCESS_SEAL, ""), 0);
    assert_true(node_seals(world_node(world, 2)->turn.node));
    assert_int_equal(put_with(world, SEAL_NONE), 0);
    assert_int_equal(world_alarms(world), 0);
    assert_int_equal(put_with(world, SEAL_BROKEN), 0);
    assert_int_equal(world_alarms(world), 1); // that the key there is another one
    assert_int_equal(people_change(world, 0, ACCESS_SEAL_ONLY, ""), 0);
    assert_int_equal(people_change(world, 0, ACCESS_ON, ""), 0); // it was, and stays as it is
    assert_int_equal(put_with(world, SEAL_NONE), ERR_TOKEN);
    assert_int_equal(put_with(world, SEAL_HOLDS), 0);
    assert_int_equal(put_with(world, SEAL_BROKEN), ERR_TOKEN);
    assert_int_equal(people_ask(world, 1, &put, people_user("writer")).err, 0); // no context at all
    assert_int_equal(people_change(world, 0, ACCESS_UNSEAL, ""), ERR_PRECONDITION);
    assert_int_equal(people_change(world, 0, ACCESS_SEAL, ""), 0);
    assert_int_equal(people_change(world, 0, ACCESS_UNSEAL, ""), 0);
    assert_false(node_seals(world_node(world, 2)->turn.node));
    world_free(world);
}

// The driver seals a context for the key that its reply names: the world sees to it that each does.
static void replies_name_the_key_of_their_context(void **state)
{
    struct world *world = people_world(11);
    struct request asked[] = {query_put("k", "v"), query_get("k"),     query_get("k"),
                              query_get("k"),      query_put("k", ""), query_put("k", "w"),
                              query_get("k"),      query_delete("k")};

    (void)state;
    asked[1].r = 1;
    asked[2].latest = true;
    asked[4].method = METHOD_EXPIRE;
    asked[4].set = EXPIRE_SET_TTL;
    asked[5].write.condition = CONDITION_PRESENT;
    asked[6].explain = true;
    people_add(world);
    assert_int_equal(people_change(world, 0, ACCESS_SEAL, ""), 0);
    for (size_t i = 0; i < sizeof asked / sizeof *asked; i++) {
        for (uint32_t node = 0; node < 3; node++) {
            struct world_reply reply = people_ask(world, node, &asked[i], people_user("root"));

            assert_int_equal(reply.err, 0);
            assert_true(reply.reply->kv.token.size);
        }
    }
    world_free(world);
}

// ---- keys ---------------------------------------------------------------------------------------

static int key(struct world *world, enum access_action action, const char *user, const char *id)
{
    struct request request = people_wish(action, user);

    request.access.key_id = slice_of_text(id);
    if (action == ACCESS_KEY)
        request.access.secret = slice_of_text("secret");
    return people_ask(world, 0, &request, people_user("root")).err;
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
    struct world *world = people_world(9);

    (void)state;
    people_add(world);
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
    assert_int_equal(people_change(world, 1, ACCESS_REMOVE, "reader"), 0);
    assert_false(knows_key(world, other));
    world_free(world);
}

// The members need a while to agree on the new time.
static void clocks_set(struct world *world, uint64_t ahead_ms)
{
    world_set_wall_ahead(world, ahead_ms);
    world_run(world, 60000000);
}

// The permission and the key are stamped by a clock that is ahead of the removal's.
static void a_removed_user_regains_nothing(void **state)
{
    static const char id[] = "QAAAAAAAAAAAAAAAAAAA";
    struct world *world = people_world(11);
    struct request get = query_get("k"), password = people_wish(ACCESS_PASSWORD, "eve");

    (void)state;
    people_add(world);
    clocks_set(world, 600000);
    assert_int_equal(people_give(world, "eve", ACCESS_READ, "b"), 0);
    assert_int_equal(key(world, ACCESS_KEY, "eve", id), 0);
    assert_int_equal(refusal(world, "eve", &get), 0);
    clocks_set(world, 0);
    world_set_mute(world, MESSAGE_ACCESS, true);
    assert_int_equal(people_change(world, 1, ACCESS_REMOVE, "eve"), 0);
    clocks_set(world, 1200000);
    assert_int_equal(people_ask(world, 2, &password, (struct identity){.is_node = true}).err, 0);
    world_set_mute(world, MESSAGE_ACCESS, false);
    world_run(world, 10000000);
    for (uint32_t node = 0; node < 3; node++)
        assert_false(node_has_user(world_node(world, node)->turn.node, slice_of_text("eve")));
    assert_int_equal(people_change(world, 0, ACCESS_ADD, "eve"), 0);
    assert_int_equal(refusal(world, "eve", &get), ERR_DENIED);
    assert_false(knows_key(world, id));
    world_free(world);
}

static void without_a_majority_access_can_only_be_revoked(void **state)
{
    static const char id[] = "QAAAAAAAAAAAAAAAAAAA";
    struct world *world = people_world(16);
    struct request take = people_wish(ACCESS_TAKE, "reader"), get = query_get("k");

    (void)state;
    people_add(world);
    assert_int_equal(key(world, ACCESS_KEY, "eve", id), 0);
    world_crash(world, 1);
    assert_int_equal(people_change(world, 0, ACCESS_ADD, "ada"), 0);
    world_crash(world, 2);
    assert_int_equal(people_change(world, 0, ACCESS_ADD, "bob"), ERR_UNAVAILABLE);
    assert_int_equal(people_change(world, 0, ACCESS_PASSWORD, "eve"), ERR_UNAVAILABLE);
    assert_int_equal(people_change(world, 0, ACCESS_OFF, ""), ERR_UNAVAILABLE);
    assert_int_equal(people_give(world, "eve", ACCESS_READ, "b"), ERR_UNAVAILABLE);
    assert_int_equal(key(world, ACCESS_KEY, "eve", "QBBBBBBBBBBBBBBBBBBB"), ERR_UNAVAILABLE);
    assert_int_equal(people_refusal(world, 0, "eve", &get), ERR_DENIED);
    take.access.rights = ACCESS_READ;
    take.bucket = slice_of_text("b");
    assert_int_equal(people_ask(world, 0, &take, people_user("root")).err, 0);
    assert_int_equal(key(world, ACCESS_REMOVE_KEY, "eve", id), 0);
    assert_int_equal(people_change(world, 0, ACCESS_REMOVE, "writer"), 0);
    world_free(world);
}

// Nodes 0 and 1 remove an admin while node 2 hears nothing of it.
static void a_removed_admin_grants_nothing_at_an_outdated_node(void **state)
{
    struct world *world = people_world(17);
    struct request add = people_wish(ACCESS_ADD, "accomplice");

    (void)state;
    people_add(world);
    assert_int_equal(people_give(world, "eve", ACCESS_ADMIN, ""), 0);
    world_set_mute(world, MESSAGE_ACCESS, true);
    assert_int_equal(people_change(world, 0, ACCESS_REMOVE, "eve"), 0);
    assert_int_equal(people_change(world, 1, ACCESS_REMOVE, "eve"), 0);
    world_set_mute(world, MESSAGE_ACCESS, false);
    assert_int_equal(people_refusal(world, 2, "eve", &add), 0);
    assert_int_equal(people_ask(world, 2, &add, people_user("eve")).err, ERR_DENIED);
    assert_false(node_has_user(world_node(world, 2)->turn.node, slice_of_text("accomplice")));
    world_free(world);
}

static int refusal_in(struct world *world, const char *name, unsigned rights, const char *bucket)
{
    struct identity who = *name ? people_user(name) : nobody;
    const char *why;

    return node_refusal_in(world_node(world, 0)->turn.node, &who, rights, slice_of_text(bucket),
                           &why);
}

static void rights_are_told_to_other_doors(void **state)
{
    struct world *world = people_world(10);

    (void)state;
    assert_int_equal(refusal_in(world, "", ACCESS_ADMIN, "b"), 0); // open
    people_add(world);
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
    struct world *world = people_world(6);
    struct request take = people_wish(ACCESS_TAKE, "root");

    (void)state;
    take.access.rights = ACCESS_ADMIN;
    assert_int_equal(people_change(world, 0, ACCESS_ON, ""), ERR_PRECONDITION);
    assert_int_equal(people_change(world, 0, ACCESS_PASSWORD, "ada"), ERR_NOT_FOUND);
    assert_int_equal(people_change(world, 0, ACCESS_ADD, "a:b"), ERR_INVALID);
    assert_int_equal(people_change(world, 0, ACCESS_ADD, ""), ERR_INVALID);
    assert_int_equal(people_change(world, 0, ACCESS_OFF, "eve"), 0); // a name that plays no part
    people_add(world);
    assert_int_equal(people_change(world, 0, ACCESS_ADD, "eve"), ERR_PRECONDITION);
    assert_int_equal(people_change(world, 0, ACCESS_REMOVE, "root"), ERR_PRECONDITION);
    assert_int_equal(people_ask(world, 0, &take, people_user("root")).err, ERR_PRECONDITION);
    assert_int_equal(people_give(world, "eve", ACCESS_ADMIN, ""), 0);
    assert_int_equal(people_change(world, 0, ACCESS_REMOVE, "root"), 0);
    world_free(world);
}

static void a_revoke_that_matches_nothing_lists_the_grants(void **state)
{
    struct world *world = people_world(14);
    struct request grant = people_wish(ACCESS_GIVE, "reader"), take;
    struct world_reply reply;

    (void)state;
    people_add(world);
    grant.access.rights = ACCESS_READ | ACCESS_WRITE;
    grant.bucket = slice_of_text("people");
    grant.access.prefix = slice_of_text("a:");
    assert_int_equal(people_ask(world, 0, &grant, people_user("root")).err, 0);
    take = grant;
    take.access.action = ACCESS_TAKE;
    take.access.prefix.size = 0;
    reply = people_ask(world, 0, &take, people_user("root"));
    assert_int_equal(reply.err, ERR_NOT_FOUND);
    assert_non_null(
        strstr(reply.text, "reader has read on b; read,write on people with prefix a:"));
    take.access.prefix = grant.access.prefix;
    take.access.rights = ACCESS_ADMIN;
    assert_int_equal(people_ask(world, 0, &take, people_user("root")).err, ERR_NOT_FOUND);
    take.access.rights = ACCESS_ALL;
    assert_int_equal(people_ask(world, 0, &take, people_user("root")).err, 0);
    assert_int_equal(people_ask(world, 0, &take, people_user("root")).err, ERR_NOT_FOUND);
    take.access.user = slice_of_text("eve");
    assert_non_null(strstr(people_ask(world, 0, &take, people_user("root")).text, "has no grants"));
    world_free(world);
}

// An unreachable member would continue to serve clients without authentication.
static void access_needs_all_members(void **state)
{
    struct world *world = people_world(7);

    (void)state;
    assert_int_equal(people_change(world, 0, ACCESS_ADD, "root"), 0);
    assert_int_equal(people_give(world, "root", ACCESS_ADMIN, ""), 0);
    world_crash(world, 2);
    assert_int_equal(people_change(world, 0, ACCESS_ON, ""), ERR_PRECONDITION);
    world_restart(world, 2);
    world_run(world, 1000000);
    assert_int_equal(people_change(world, 0, ACCESS_ON, ""), 0);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_that_was_away_learns_it),
        cmocka_unit_test(a_lost_message_is_made_up_for),
        cmocka_unit_test(it_is_on_disk),
        cmocka_unit_test(who_joins_never_serves_everybody),
        cmocka_unit_test(a_digest_switches_nothing_off),
        cmocka_unit_test(a_non_member_gets_neither_secrets_nor_permissions),
        cmocka_unit_test(a_new_leader_does_not_wait_for_a_node_that_has_left),
        cmocka_unit_test(a_node_that_has_only_the_switch_denies_no_user),
        cmocka_unit_test(a_new_member_gets_the_users_with_the_topology),
        cmocka_unit_test(a_revoke_that_matches_nothing_lists_the_grants),
        cmocka_unit_test(contexts_need_a_seal_once_that_is_switched_on),
        cmocka_unit_test(replies_name_the_key_of_their_context),
        cmocka_unit_test(keys_are_made_and_removed_on_all_nodes),
        cmocka_unit_test(a_removed_user_regains_nothing),
        cmocka_unit_test(without_a_majority_access_can_only_be_revoked),
        cmocka_unit_test(a_removed_admin_grants_nothing_at_an_outdated_node),
        cmocka_unit_test(rights_are_told_to_other_doors),
        cmocka_unit_test(somebody_can_always_change_it),
        cmocka_unit_test(access_needs_all_members),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
