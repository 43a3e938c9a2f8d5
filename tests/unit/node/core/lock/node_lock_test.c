// SPDX-License-Identifier: Apache-2.0
// The order of a key's writes at its first owner: locks, atomic expiry, deletes that read first.
#include "base/err.h"
#include "node/data/typed.h"
#include "sim/cluster/world/host.h"
#include "tests/lib/typed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

enum { NODES = 3, HOUR_MS = 3600000, MOMENT_US = 100000 };

static int begin_with(void **state, bool slow_disk)
{
    const struct world_settings settings = {
        .nodes = NODES, .seed = 1, .delay_us_max = 500, .slow_disk = slow_disk};

    *state = world_new(&settings);
    assert_int_equal(world_init(*state, 1, NODES), 0);
    world_run(*state, 3000000);
    return 0;
}

static int begin(void **state)
{
    return begin_with(state, false);
}

// Only a disk that takes time can stall.
static int begin_slow(void **state)
{
    return begin_with(state, true);
}

static int end(void **state)
{
    world_free(*state);
    return 0;
}

// The owners of the only shard, the first one first.
static uint32_t owner(struct world *world, uint32_t rank)
{
    uint32_t owners[REPLICAS_MAX];

    query_owners(world, "any", owners);
    return owners[rank];
}

static const struct reply *ask_ok(struct world *world, uint32_t node, struct request request)
{
    struct world_reply reply = query(world, node, &request);

    assert_int_equal(reply.err, 0);
    return reply.reply;
}

static struct request locked(struct request request, uint64_t id, bool releases)
{
    request.lock = (struct lock_use){.id = id, .mode = LOCK_EXCLUSIVE, .releases = releases};
    return request;
}

static uint64_t expiry_of(struct world *world, const char *group, const char *rest)
{
    const struct reply *reply = ask_ok(world, 0, typed_request(METHOD_GET, group, rest));

    assert_int_equal(reply->kv.version_count, 1);
    return reply->kv.versions[0].expires_ms;
}

static void test_holder_keeps_others_out(void **state)
{
    struct world *world = *state;
    struct request plain = typed_put("h", "hc", "3");
    struct request read = typed_request(METHOD_GROUP, "h", "");
    uint64_t write_ticket, read_ticket;

    read.lock.mode = LOCK_SHARED;
    ask_ok(world, owner(world, 1), locked(typed_put("h", "ha", "1"), 7, false));
    read_ticket = world_request(world, owner(world, 2), &read);
    write_ticket = world_request(world, owner(world, 0), &plain);
    ask_ok(world, owner(world, 2), typed_put("other", "", "x"));
    world_run(world, MOMENT_US);
    assert_false(world_reply(world, read_ticket).came);
    assert_false(world_reply(world, write_ticket).came);
    ask_ok(world, owner(world, 1), locked(typed_put("h", "hb", "2"), 7, true));
    world_run(world, MOMENT_US);
    assert_true(world_reply(world, write_ticket).came);
    assert_true(world_reply(world, read_ticket).came);
    assert_in_range(world_reply(world, read_ticket).reply->scan.item_count, 2, 3);
}

// A conditional write holds the key's lock, and another waits for it, when their clients leave.
static void test_cancelled_requests_release(void **state)
{
    struct world *world = *state;
    struct request removal = typed_request(METHOD_DELETE, "s", "sx");
    struct host *first = world_node(world, owner(world, 0));
    uint64_t tickets[2];

    world_set_mute(world, MESSAGE_LED, true);
    for (uint32_t i = 0; i < 2; i++) {
        struct request put = locked(typed_put("s", "sy", ""), 7 + i, true);

        put.write.condition = CONDITION_ABSENT;
        tickets[i] = world_request(world, owner(world, 0), &put);
    }
    world_run(world, MOMENT_US);
    for (uint32_t i = 0; i < 2; i++)
        host_event(
            first->sim, first,
            &(struct event){.kind = EVENT_CLIENT_GONE, .ticket = tickets[i] | SIM_TICKET_LOCAL});
    removal.timeout_ms = 500;
    ask_ok(world, owner(world, 1), removal);
}

static void test_plain_writes_do_not_wait_for_a_term(void **state)
{
    struct world *world = *state;
    struct request put = locked(typed_put("k", "", "1"), 7, true);
    struct request add = typed_request(METHOD_ADD, "k", "");
    uint64_t ticket;

    world_set_mute(world, MESSAGE_LED, true);
    put.write.condition = CONDITION_ABSENT;
    ticket = world_request(world, owner(world, 1), &put);
    world_run(world, MOMENT_US);
    ask_ok(world, owner(world, 2), add);
    ask_ok(world, owner(world, 2), typed_put("k", "", "2"));
    ask_ok(world, owner(world, 2), locked(typed_put("k", "", "3"), 8, true));
    assert_false(world_reply(world, ticket).came);
    world_set_mute(world, MESSAGE_LED, false);
    assert_int_equal(world_wait(world, ticket).err, ERR_PRECONDITION);
}

static void test_lock_moves_to_the_next_leader(void **state)
{
    struct world *world = *state;
    struct request plain = typed_put("h", "hc", "3");
    uint32_t first = owner(world, 0), second = owner(world, 1), third = owner(world, 2);
    struct node *stopping = host_node(world_node(world, 0)->sim, first);
    uint64_t ticket;

    ask_ok(world, third, locked(typed_put("h", "ha", "1"), 7, false));
    node_drain(stopping);
    world_run(world, 250000);
    assert_false(node_is_drained(stopping));
    ticket = world_request(world, second, &plain);
    ask_ok(world, third, locked(typed_put("h", "hb", "2"), 7, false));
    world_run(world, 250000);
    assert_true(node_is_drained(stopping));
    assert_false(world_reply(world, ticket).came);
    ask_ok(world, third, locked(typed_put("h", "hb", "2"), 7, true));
    world_run(world, MOMENT_US);
    assert_true(world_reply(world, ticket).came);
}

// The second owner forwards a put, which waits for the lock of command 7, and then cancels all its
// requests, as it does on a new link. Returns the put's ticket.
static uint64_t put_and_cancel(struct world *world)
{
    struct host *first = world_node(world, owner(world, 0));
    struct request put = typed_put("k", "", "old");
    uint64_t ticket;

    put.w = 1;
    ask_ok(world, owner(world, 1), typed_put("k", "", "first"));
    ask_ok(world, owner(world, 0), locked(typed_request(METHOD_GET, "k", ""), 7, false));
    ticket = world_request(world, owner(world, 1), &put);
    world_run(world, MOMENT_US);
    host_event(first->sim, first,
               &(struct event){.kind = EVENT_MESSAGE,
                               .from = host_member(first->sim, owner(world, 1))->id,
                               .message = &(struct message){.kind = MESSAGE_CANCEL}});
    return ticket;
}

// The second owner forwards a put, and revokes it a moment later. Returns the put's ticket.
static uint64_t put_and_revoke(struct world *world)
{
    struct host *second = world_node(world, owner(world, 1));
    struct request put = typed_put("k", "", "v");
    uint64_t ticket = world_request(world, owner(world, 1), &put);

    world_run(world, MOMENT_US);
    host_event(second->sim, second,
               &(struct event){.kind = EVENT_REVOKE, .ticket = ticket | SIM_TICKET_LOCAL});
    world_run(world, MOMENT_US);
    return ticket;
}

static void test_revoked_put_is_refused_when_its_turn_comes(void **state)
{
    struct world *world = *state;
    uint64_t ticket;

    ask_ok(world, owner(world, 1), typed_put("k", "", "first"));
    ask_ok(world, owner(world, 0), locked(typed_request(METHOD_GET, "k", ""), 7, false));
    ticket = put_and_revoke(world);
    ask_ok(world, owner(world, 0), locked(typed_request(METHOD_GET, "k", ""), 7, true));
    world_run(world, MOMENT_US);
    assert_int_equal(world_reply(world, ticket).err, ERR_UNAVAILABLE);
}

static void test_cancelled_put_follows_a_later_delete(void **state)
{
    struct world *world = *state;
    uint64_t ticket = put_and_cancel(world);

    world_cut(world, owner(world, 0), owner(world, 1), true);
    world_cut(world, owner(world, 0), owner(world, 2), true);
    assert_true(err_outcome_unknown(world_wait(world, ticket).err));
    ask_ok(world, owner(world, 1), typed_request(METHOD_DELETE, "k", ""));
    world_heal(world);
    world_run(world, 10000000);
    assert_false(ask_ok(world, owner(world, 0), typed_request(METHOD_GET, "k", ""))->kv.found);
}

static void test_cancelled_put_is_not_forwarded_again(void **state)
{
    struct world *world = *state;
    uint64_t ticket = put_and_cancel(world);
    uint64_t forwards = world_sent(world, MESSAGE_FORWARD);

    node_drain(host_node(world_node(world, 0)->sim, owner(world, 0)));
    assert_true(err_outcome_unknown(world_wait(world, ticket).err));
    assert_int_equal(world_sent(world, MESSAGE_FORWARD), forwards);
}

// Links return one after another, and the first owner would drop its reply.
static void test_owner_without_a_link_back_is_passed_over(void **state)
{
    struct world *world = *state;
    uint32_t first = owner(world, 0), second = owner(world, 1);
    struct sim *sim = world_node(world, first)->sim;

    net_set_link(sim, first, second, false);
    net_set_link(sim, second, first, false);
    world_run(world, 1000000);
    net_set_link(sim, second, first, true);
    ask_ok(world, second, typed_put("k", "", "1"));
    net_set_link(sim, first, second, true);
    world_run(world, MOMENT_US);
    assert_int_equal(ask_ok(world, second, typed_put("k", "", "2"))->kv.dot.actor,
                     store_life(host_store(sim, first)));
}

// The first owner's disk stalls for half a second, so the other two replicas answer a read first.
static uint64_t read_after_unsynced_write(struct world *world, struct request read)
{
    struct request last = locked(typed_put("h", "hb", "2"), 7, true);
    uint32_t first = owner(world, 0);
    uint64_t ticket;

    for (int i = 0; i < 50; i++) // earns a hedge
        ask_ok(world, first, typed_request(METHOD_GET, "other", ""));
    host_stall_disk(world_node(world, first)->sim, first, world_now_us(world) + 500000);
    world_request(world, first, &last);
    world_run(world, 1000);
    read = locked(read, 8, true);
    ticket = world_request(world, first, &read);
    world_run(world, 300000);
    return ticket;
}

static void test_holder_sees_unreplicated_writes(void **state)
{
    struct world *world = *state;
    uint64_t ticket;

    ask_ok(world, owner(world, 0), locked(typed_put("h", "ha", "1"), 7, false));
    world_set_mute(world, MESSAGE_APPLY, true);
    ticket = read_after_unsynced_write(world, typed_request(METHOD_GROUP, "h", ""));
    assert_int_equal(world_wait(world, ticket).reply->scan.item_count, 2);
}

static void test_holder_does_not_wait_for_replicated_writes(void **state)
{
    struct request reads[] = {typed_request(METHOD_GET, "h", "hb"),
                              typed_request(METHOD_GROUP, "h", ""),
                              typed_request(METHOD_GROUP, "h", "h")};

    reads[2].list.counts = true;
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++) {
        struct world_reply reply = world_reply(*state, read_after_unsynced_write(*state, reads[i]));

        assert_true(reply.came);
        assert_int_equal(reply.err, 0);
        world_run(*state, 1000000);
    }
}

static struct request record_read(const char *rest, uint64_t id, enum lock_mode mode)
{
    struct request read = typed_request(METHOD_GET, "partition", rest);

    read.bucket = slice_of_text("$table.t");
    read.latest = true;
    read.timeout_ms = 5000;
    read.lock = (struct lock_use){.id = id, .mode = (uint8_t)mode};
    return read;
}

static void test_readers_of_a_record_take_turns(void **state)
{
    struct world *world = *state;
    uint32_t near = owner(world, 0), far = owner(world, 1);
    struct request request;
    uint64_t second, third;

    ask_ok(world, far, record_read("a", 1, LOCK_TRY));
    ask_ok(world, far, record_read("b", 2, LOCK_TRY));
    request = record_read("a", 3, LOCK_TRY);
    assert_int_equal(query(world, far, &request).err, ERR_CONFLICT);
    request = record_read("a", 4, LOCK_EXCLUSIVE);
    second = world_request(world, far, &request);
    world_run(world, MOMENT_US);
    third = world_request(world, near, &request);
    assert_false(world_reply(world, second).came);
    request = locked(typed_put("partition", "a", "1"), 1, true);
    request.bucket = slice_of_text("$table.t");
    request.write.condition = CONDITION_ABSENT;
    ask_ok(world, far, request);
    assert_int_equal(world_wait(world, second).reply->kv.version_count, 1);
    assert_int_equal(world_wait(world, third).err, ERR_CONFLICT);
}

static void test_same_id_of_another_node_waits(void **state)
{
    struct world *world = *state;
    struct request second = locked(typed_put("k", "", "2"), 7, true);
    uint64_t ticket;

    ask_ok(world, owner(world, 1), locked(typed_put("k", "", "1"), 7, false));
    ticket = world_request(world, owner(world, 2), &second);
    world_run(world, MOMENT_US);
    assert_false(world_reply(world, ticket).came);
    assert_int_equal(world_wait(world, ticket).err, 0); // the idle lock has expired
    assert_string_equal(typed_shown(world, 0, "k", ""), "2");
}

static void test_waiters_do_not_keep_the_holder_out(void **state)
{
    struct world *world = *state;
    struct request plain = typed_put("k", "", "waits");
    struct request last = locked(typed_put("k", "", "2"), 7, true);
    uint32_t first = owner(world, 0), holder = owner(world, 1);

    ask_ok(world, holder, locked(typed_put("k", "", "1"), 7, false));
    while (!world_reply(world, world_request(world, first, &plain)).came)
        continue;
    assert_int_equal(query(world, holder, &last).err, ERR_OVERLOADED);
    last.is_continued = true;
    ask_ok(world, holder, last);
}

// Asks for the lock set 7, on the keys a and b.
static uint64_t set_acquire(struct world *world, uint32_t node)
{
    uint64_t seed = node_topology(host_node(world_node(world, node)->sim, node))->seed;
    uint8_t hashes[2][sizeof(uint64_t)];
    struct request request;
    struct key key;

    for (int i = 1; i >= 0; i--) {
        request = locked(typed_request(METHOD_GET, i ? "b" : "a", ""), 7, false);
        assert_int_equal(key_make(seed, 1, request.bucket, request.key, &key), 0);
        bytes_put_u64(hashes[i], key.low);
    }
    request.lock.is_bare = request.lock.is_set = true;
    request.write.value = slice_of(hashes, sizeof hashes);
    return world_request(world, node, &request);
}

static void test_lock_set_lasts_while_any_key_is_used(void **state)
{
    struct world *world = *state;
    uint32_t holder = owner(world, 1), other = owner(world, 2);
    struct request plain;
    uint64_t ticket;

    ask_ok(world, other, locked(typed_put("b", "", "1"), 8, false));
    ticket = set_acquire(world, holder);
    world_run(world, MOMENT_US);
    assert_false(world_reply(world, ticket).came);
    ask_ok(world, other, locked(typed_put("b", "", "2"), 8, true));
    assert_int_equal(world_wait(world, ticket).err, 0);
    ask_ok(world, holder, locked(typed_put("b", "", "3"), 7, true));
    plain = typed_put("b", "", "4");
    plain.timeout_ms = 10000;
    ticket = world_request(world, other, &plain);
    for (int i = 0; i < 30; i++) {
        ask_ok(world, holder, locked(typed_put("a", "", "x"), 7, true));
        world_run(world, MOMENT_US);
    }
    assert_false(world_reply(world, ticket).came);
    world_run(world, 6 * MOMENT_US);
    assert_true(world_reply(world, ticket).came);
    assert_int_equal(world_reply(world, ticket).err, 0);
}

// Only Redis commands, which set lock.releases, wait for longer than their timeout.
static void test_commands_outwait_a_long_block(void **state)
{
    struct world *world = *state;
    uint32_t holder = owner(world, 1);
    uint64_t tickets[4];

    assert_int_equal(world_wait(world, set_acquire(world, holder)).err, 0);
    for (uint32_t i = 0; i < 4; i++) {
        struct request put = typed_put("b", "", i < 2 ? "1" : "late");

        put.lock.releases = i < 2;
        tickets[i] = world_request(world, owner(world, i % 2 * 2), &put);
    }
    for (int i = 0; i < 80; i++) {
        ask_ok(world, holder, locked(typed_put("a", "", "x"), 7, true));
        world_run(world, MOMENT_US);
    }
    for (uint32_t i = 0; i < 4; i++)
        assert_int_equal(world_reply(world, tickets[i]).came, i >= 2);
    for (uint32_t i = 0; i < 4; i++)
        assert_int_equal(world_wait(world, tickets[i]).err != 0, i >= 2);
    assert_int_equal(ask_ok(world, 0, typed_request(METHOD_GET, "b", ""))->kv.versions->value.size,
                     2);
}

static void test_value_limit_spares_lock_sets(void **state)
{
    *state =
        world_new(&(struct world_settings){.nodes = 1, .delay_us_max = 1, .value_size_max = 8});
    assert_int_equal(world_init(*state, 1, 1), 0);
    assert_int_equal(world_wait(*state, set_acquire(*state, 0)).err, 0);
}

static void test_crash_of_holder_releases(void **state)
{
    struct world *world = *state;
    struct request lease = locked(typed_request(METHOD_GET, "k", ""), 7, false);
    struct request plain = typed_put("k", "", "x");
    uint32_t first = owner(world, 0), holder = owner(world, 1);
    uint64_t ticket;

    lease.lock.is_bare = true;
    lease.timeout_ms = 60000;
    plain.timeout_ms = 10000;
    ask_ok(world, holder, lease);
    ticket = world_request(world, first, &plain);
    world_run(world, 2000000);
    assert_false(world_reply(world, ticket).came);
    world_crash(world, holder);
    assert_int_equal(world_wait(world, ticket).err, 0);
}

static void test_lock_passes_on_before_acknowledgement(void **state)
{
    enum { COMMANDS = 5 };
    struct world *world = *state;
    uint64_t before = world_sent(world, MESSAGE_APPLY);

    world_set_mute(world, MESSAGE_APPLIED, true);
    for (uint64_t id = 1; id <= COMMANDS; id++) {
        struct request put = locked(typed_put("k", "", "x"), id, true);

        world_request(world, owner(world, 1), &put);
    }
    world_run(world, MOMENT_US);
    assert_int_equal(world_sent(world, MESSAGE_APPLY) - before, COMMANDS * (NODES - 1));
}

static void test_one_deadline_for_a_command(void **state)
{
    struct world *world = *state;
    struct request a = locked(typed_put("h", "ha", "1"), 7, false);
    struct request b = locked(typed_put("h", "hb", "2"), 7, true);

    a.write.ttl_ms = b.write.ttl_ms = HOUR_MS;
    ask_ok(world, 1, a);
    world_run(world, MOMENT_US);
    ask_ok(world, 1, b);
    assert_int_equal(expiry_of(world, "h", "ha"), expiry_of(world, "h", "hb"));
}

// The value expires between the command's read and its write.
static void test_expired_value_is_not_revived(void **state)
{
    struct world *world = *state;
    struct request put = typed_put("k", "", "x"), expire;
    const struct reply *read;

    put.write.ttl_ms = 50;
    ask_ok(world, 0, put);
    read = ask_ok(world, owner(world, 1), locked(typed_request(METHOD_GET, "k", ""), 7, false));
    expire = locked(typed_request(METHOD_EXPIRE, "k", ""), 7, true);
    expire.set = EXPIRE_SET_TTL;
    expire.write.value = read->kv.versions[0].value;
    expire.write.has_token = expire.write.follows_read = true;
    expire.write.token = read->kv.token;
    expire.write.read_expires_ms = read->kv.versions[0].expires_ms;
    world_run(world, MOMENT_US);
    assert_false(ask_ok(world, owner(world, 1), expire)->kv.found);
    assert_string_equal(typed_shown(world, 0, "k", ""), "");
}

// The set expires between two writes of one command, whose lease outlasts the delay of the sweep.
static void test_sweep_waits_for_a_command(void **state)
{
    struct world *world = *state;
    struct request a = typed_put("s", "sa", ""), b = typed_put("s", "sb", "");
    struct request lease = locked(typed_request(METHOD_GET, "s", ""), 7, false);

    a.write.ttl_ms = 100;
    a.lock.releases = true;
    ask_ok(world, 0, a);
    ask_ok(world, 0, b);
    lease.lock.is_bare = true;
    lease.timeout_ms = 60000;
    ask_ok(world, 1, lease);
    assert_true(ask_ok(world, 1, locked(typed_put("s", "sa", ""), 7, false))->kv.replaced);
    world_run(world, 5000000);
    assert_true(ask_ok(world, 1, locked(b, 7, true))->kv.replaced);
    assert_int_equal(ask_ok(world, 0, typed_request(METHOD_GET, "s", "sb"))->kv.version_count, 0);
}

static uint64_t versions_stored(struct world *world, uint32_t node, const char *rest)
{
    const struct turn *turn = &world_node(world, node)->turn;
    struct request request = typed_request(METHOD_GET, "s", rest);
    struct arena arena = {0};
    struct store_view view;
    struct key key;

    assert_int_equal(
        key_make(node_topology(turn->node)->seed, 1, request.bucket, request.key, &key), 0);
    assert_int_equal(store_read(turn->store, &key, &arena, &view), 0);
    arena_done(&arena);
    return view.object.count;
}

// The first owner's time may lag. To it, a member that another replica has dropped looks deleted.
static void test_replicas_keep_expired_members_for_a_while(void **state)
{
    struct world *world = *state;
    struct request put = typed_put("s", "sa", "");

    put.write.ttl_ms = 100;
    put.lock.releases = true;
    ask_ok(world, 0, put);
    world_run(world, 1000000);
    assert_int_equal(versions_stored(world, owner(world, 1), "sa"), 1);
    world_run(world, 2000000);
    assert_int_equal(versions_stored(world, owner(world, 1), "sa"), 0);
}

static void test_expire_loses_no_increment(void **state)
{
    enum { ROUNDS = 300 };
    struct world *world = *state;
    struct request add = typed_request(METHOD_ADD, "n", "");
    struct request expire = typed_request(METHOD_EXPIRE, "n", "");

    expire.set = EXPIRE_SET_TTL;
    expire.write.ttl_ms = HOUR_MS;
    for (uint32_t i = 0; i < ROUNDS; i++) {
        world_request(world, i % NODES, &add);
        if (i % 10 == 0)
            world_request(world, (i + 1) % NODES, &expire);
        world_run(world, 50);
    }
    world_run(world, MOMENT_US);
    assert_string_equal(typed_shown(world, 0, "n", ""), "300");
}

// The first owner does not know that it was cut off while the others took a write.
static void test_delete_that_cannot_read_fails(void **state)
{
    struct world *world = *state;
    struct request add = typed_put("admins", "sbob", "x");
    struct request remove = typed_request(METHOD_DELETE, "admins", "sbob");
    uint32_t first = owner(world, 0), second = owner(world, 1);
    uint64_t ticket;

    ask_ok(world, first, typed_put("admins", "sada", "x"));
    world_cut(world, first, second, false);
    world_cut(world, first, owner(world, 2), false);
    world_request(world, second, &add); // it is lost on its way to the first owner
    world_run(world, 600000);
    ask_ok(world, second, add);
    ticket = world_request(world, first, &remove);
    assert_int_equal(world_wait(world, ticket).err, ERR_UNAVAILABLE);
    remove.w = LEVEL_ONE;
    remove.key = typed_key("admins", "sada");
    assert_true(ask_ok(world, first, remove)->kv.replaced);
}

static void test_member_inherits_expiry_past_expired_ones(void **state)
{
    struct world *world = *state;
    struct request put;
    char name[16];

    for (int i = 0; i < 40; i++) {
        snprintf(name, sizeof name, "s%d", i);
        put = typed_put("s", name, "");
        put.set = PUT_SET_EXPIRES;
        put.write.expires_ms = 1;
        world_request(world, owner(world, 0), &put);
    }
    put = typed_put("s", "slive", "");
    put.write.ttl_ms = HOUR_MS;
    put.lock.releases = true;
    world_request(world, owner(world, 0), &put);
    ask_ok(world, owner(world, 0), typed_put("s", "snew", ""));
    assert_int_equal(expiry_of(world, "s", "snew"), expiry_of(world, "s", "slive"));
}

static void test_sums_that_overflow_together(void **state)
{
    struct world *world = *state;

    ask_ok(world, 0, typed_put("n", "", "9223372036854775807"));
    typed_add_ok(world, 0, "n", -INT64_MAX, 0);
    typed_add_ok(world, 0, "n", -2, -2);
    typed_add_ok(world, 0, "n", 1, -1);
    assert_string_equal(typed_shown(world, 1, "n", ""), "-1");
}

static void test_lock_holder_sees_a_delete_of_a_minority(void **state)
{
    struct world *world = *state;
    struct request remove = locked(typed_request(METHOD_DELETE, "k", ""), 7, true);
    struct request read = typed_request(METHOD_GROUP, "k", "");
    uint32_t first = owner(world, 0), other = owner(world, 1);
    const struct reply *reply;

    remove.write.has_token = true;
    remove.write.token = ask_ok(world, first, typed_put("k", "", "x"))->kv.token;
    world_run(world, MOMENT_US);
    world_set_mute(world, MESSAGE_APPLY, true);
    world_set_mute(world, MESSAGE_OFFER, true);
    assert_int_equal(query(world, first, &remove).err, ERR_TIMEOUT);
    assert_int_equal(ask_ok(world, first, read)->scan.item_count, 0);
    reply = ask_ok(world, other, locked(read, 8, true));
    assert_int_equal(reply->scan.item_count, 1);
    assert_int_equal(reply->scan.items[0].version_count, 0);
}

// The walk of FLUSHDB. Returns how often it lists the key "h".
static uint32_t walk_count(struct world *world, uint32_t items_max, uint32_t *out_total)
{
    struct request walk = typed_request(METHOD_GROUP, "h", "");
    uint8_t after[TREE_KEY_SIZE];
    const struct reply *reply;
    uint32_t count = 0;

    walk.key = (struct slice){0};
    walk.lock.mode = LOCK_SHARED;
    walk.list.items_max = items_max;
    *out_total = 0;
    do {
        reply = ask_ok(world, owner(world, 2), walk);
        for (uint32_t i = 0; i < reply->scan.item_count; i++)
            count += slice_equal(reply->scan.items[i].key, typed_key("h", "ha"));
        *out_total += reply->scan.item_count;
        if (reply->more)
            memcpy(after, reply->after.data, sizeof after);
        walk.list.after = slice_of(after, sizeof after);
    } while (reply->more);
    return count;
}

static void test_flush_finds_a_key_that_is_being_replaced(void **state)
{
    enum { OTHERS = SCAN_ITEMS_MAX + 50 };
    struct world *world = *state;
    struct request lease = locked(typed_request(METHOD_GET, "h", ""), 7, false);
    struct request remove = locked(typed_request(METHOD_DELETE, "h", "ha"), 7, false);
    uint32_t total;
    char name[16];

    for (int i = 0; i < OTHERS; i++) {
        snprintf(name, sizeof name, "k%d", i);
        ask_ok(world, owner(world, 0), typed_put(name, "", "x"));
    }
    remove.write.has_token = true;
    remove.write.token = ask_ok(world, 1, typed_put("h", "ha", "1"))->kv.token;
    lease.lock.is_bare = true;
    lease.timeout_ms = 60000;
    ask_ok(world, 1, lease);
    ask_ok(world, 1, remove);
    world_run(world, 5000000);
    assert_int_equal(walk_count(world, SCAN_ITEMS_MAX, &total), 1);
    assert_int_equal(total, OTHERS + 1);
    assert_int_equal(walk_count(world, 7, &total), 1);
    assert_int_equal(total, OTHERS + 1);
    lease.lock.releases = true;
    ask_ok(world, 1, lease);
    assert_int_equal(walk_count(world, SCAN_ITEMS_MAX, &total), 0);
}

static void forwards_count(void *data, uint32_t from, uint32_t to, const struct message *message)
{
    (void)from;
    ((uint32_t *)data)[to] += message->kind == MESSAGE_FORWARD;
}

// Adds a node that owns no replica, and counts the requests that are forwarded to each node.
static struct world *world_with_outsider(uint32_t forwards[NODES + 1], uint32_t *outsider)
{
    const struct world_settings settings = {.nodes = NODES + 1,
                                            .seed = 1,
                                            .delay_us_max = 500,
                                            .watch = forwards_count,
                                            .watch_data = forwards};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 1, NODES), 0);
    world_run(world, 3000000);
    *outsider = 0;
    while (*outsider == owner(world, 0) || *outsider == owner(world, 1) ||
           *outsider == owner(world, 2))
        *outsider += 1;
    ask_ok(world, *outsider, typed_put("k", "", "v"));
    memset(forwards, 0, (NODES + 1) * sizeof *forwards);
    return world;
}

// The forwarding node owns no replica, so only heartbeats tell it that the first owner is running.
static void test_owner_that_waits_for_replicas_is_not_passed_over(void **state)
{
    enum { WRITES = 8 };
    uint32_t forwards[NODES + 1] = {0}, outsider;
    struct world *world = world_with_outsider(forwards, &outsider);
    struct request put = typed_put("k", "", "v");

    (void)state;
    world_set_mute(world, MESSAGE_APPLIED, true);
    put.timeout_ms = 20000;
    for (int i = 0; i < WRITES; i++) {
        uint64_t ticket = world_request(world, outsider, &put);

        world_run(world, 550000);
        assert_false(world_reply(world, ticket).came);
    }
    assert_int_equal(forwards[owner(world, 0)], WRITES);
    world_free(world);
}

static void test_slow_request_of_another_bucket_does_not_divert_commands(void **state)
{
    enum { ROUNDS = 4 };
    uint32_t forwards[NODES + 1] = {0}, outsider;
    struct world *world = world_with_outsider(forwards, &outsider);
    struct request put = typed_put("k", "", "v"), other = put;

    (void)state;
    other.bucket = slice_of_text("other");
    other.timeout_ms = 20000;
    other.strict = true; // as a fallback node, the outsider would hear from the owner
    for (int i = 0; i < ROUNDS; i++) {
        world_set_mute(world, MESSAGE_APPLIED, true);
        world_run(world, 1000);
        world_request(world, outsider, &other);
        world_run(world, 550000);
        world_set_mute(world, MESSAGE_APPLIED, false);
        ask_ok(world, outsider, put);
    }
    assert_int_equal(forwards[owner(world, 0)], 2 * ROUNDS);
    world_free(world);
}

// The owners know that the first replica is incomplete and use the second. The outsider learns it
// from a refusal, and has heard from the third owner more recently.
static void test_outsider_turns_to_the_second_owner(void **state)
{
    uint32_t forwards[NODES + 1] = {0}, outsider;
    struct world *world = world_with_outsider(forwards, &outsider);
    uint32_t first = owner(world, 0), second = owner(world, 1), third = owner(world, 2);
    struct request status;

    (void)state;
    world_set_mute(world, MESSAGE_FILLED, true);
    world_crash(world, first);
    world_empty_disk(world, first);
    world_restart(world, first);
    world_run(world, 5000000);
    request_init(&status, METHOD_PING);
    status.about = world_node(world, third)->member.id;
    ask_ok(world, outsider, status);
    memset(forwards, 0, sizeof forwards);
    ask_ok(world, outsider, typed_put("k", "", "w"));
    assert_int_equal(forwards[first], 1);
    assert_int_equal(forwards[second], 1);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_holder_keeps_others_out, begin, end),
        cmocka_unit_test_setup_teardown(test_holder_sees_unreplicated_writes, begin_slow, end),
        cmocka_unit_test_setup_teardown(test_holder_does_not_wait_for_replicated_writes, begin_slow,
                                        end),
        cmocka_unit_test_setup_teardown(test_readers_of_a_record_take_turns, begin, end),
        cmocka_unit_test_setup_teardown(test_same_id_of_another_node_waits, begin, end),
        cmocka_unit_test_setup_teardown(test_waiters_do_not_keep_the_holder_out, begin, end),
        cmocka_unit_test_setup_teardown(test_cancelled_requests_release, begin, end),
        cmocka_unit_test_setup_teardown(test_plain_writes_do_not_wait_for_a_term, begin, end),
        cmocka_unit_test_setup_teardown(test_lock_moves_to_the_next_leader, begin, end),
        cmocka_unit_test_setup_teardown(test_revoked_put_is_refused_when_its_turn_comes, begin,
                                        end),
        cmocka_unit_test_setup_teardown(test_cancelled_put_follows_a_later_delete, begin, end),
        cmocka_unit_test_setup_teardown(test_cancelled_put_is_not_forwarded_again, begin, end),
        cmocka_unit_test_setup_teardown(test_owner_without_a_link_back_is_passed_over, begin, end),
        cmocka_unit_test_setup_teardown(test_crash_of_holder_releases, begin, end),
        cmocka_unit_test_setup_teardown(test_lock_set_lasts_while_any_key_is_used, begin, end),
        cmocka_unit_test_setup_teardown(test_commands_outwait_a_long_block, begin, end),
        cmocka_unit_test_teardown(test_value_limit_spares_lock_sets, end),
        cmocka_unit_test_setup_teardown(test_lock_passes_on_before_acknowledgement, begin, end),
        cmocka_unit_test_setup_teardown(test_one_deadline_for_a_command, begin, end),
        cmocka_unit_test_setup_teardown(test_expired_value_is_not_revived, begin, end),
        cmocka_unit_test_setup_teardown(test_sweep_waits_for_a_command, begin, end),
        cmocka_unit_test_setup_teardown(test_replicas_keep_expired_members_for_a_while, begin, end),
        cmocka_unit_test_setup_teardown(test_expire_loses_no_increment, begin, end),
        cmocka_unit_test_setup_teardown(test_delete_that_cannot_read_fails, begin, end),
        cmocka_unit_test_setup_teardown(test_member_inherits_expiry_past_expired_ones, begin, end),
        cmocka_unit_test_setup_teardown(test_sums_that_overflow_together, begin, end),
        cmocka_unit_test_setup_teardown(test_lock_holder_sees_a_delete_of_a_minority, begin, end),
        cmocka_unit_test_setup_teardown(test_flush_finds_a_key_that_is_being_replaced, begin, end),
        cmocka_unit_test(test_owner_that_waits_for_replicas_is_not_passed_over),
        cmocka_unit_test(test_slow_request_of_another_bucket_does_not_divert_commands),
        cmocka_unit_test(test_outsider_turns_to_the_second_owner),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
