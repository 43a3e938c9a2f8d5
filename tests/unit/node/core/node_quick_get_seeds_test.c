// SPDX-License-Identifier: Apache-2.0
// Gets from seeds, each asked in both ways at the same moment, while keys are written and expire,
// nodes crash and come back, links are cut, limits are reached, and not everybody may read. What
// must hold: an owner answers a get in place if and only if it answers the request at once, with
// the same bytes; and it counts both alike.
#include "base/err.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/copies.h"
#include "node/wire/client.h"
#include "node/wire/quick_get.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { SEEDS = 24, STEPS = 250, NODES = 4, GETS = 5 };

static const char *const keys[] = {"a", "b", "c", "d", "e", "never written"};
static const char *const buckets[] = {"b", "latest", "one"}; // lww; r is 1
static const char *const users[] = {"", "root", "reader"};   // reads "b" only

struct storm {
    struct world *world;
    uint64_t seed;
    struct rng rng;
    uint32_t down; // NODES: none
    uint32_t answered, refused, others;
};

static uint32_t below(struct storm *storm, uint32_t bound)
{
    return (uint32_t)rng_below(&storm->rng, bound);
}

#define ANY(storm, of) (of)[below(storm, sizeof(of) / sizeof *(of))]

static struct identity user_of(const char *name)
{
    return (struct identity){.user = slice_of_text(name),
                             .proof = access_proof(slice_of_text("hash"))};
}

static struct node *node_of(const struct storm *storm, uint32_t node)
{
    return world_node(storm->world, node)->turn.node;
}

// ---- what happens meanwhile ---------------------------------------------------------------------

static void root_asks(struct storm *storm, const struct request *request)
{
    uint64_t ticket = world_request_as(storm->world, 0, request, user_of("root"));

    assert_int_equal(world_wait(storm->world, ticket).err, 0);
}

static void access_do(struct storm *storm, enum access_action action, const char *user,
                      unsigned rights)
{
    struct request request;

    request_init(&request, METHOD_ACCESS);
    request.access.action = action;
    request.access.user = slice_of_text(user);
    request.access.secret = slice_of_text(action == ACCESS_ADD ? "hash" : "");
    request.access.rights = rights;
    request.bucket = slice_of_text(rights == ACCESS_READ ? "b" : "");
    root_asks(storm, &request);
}

static void begin(struct storm *storm, uint64_t seed)
{
    struct world_settings settings = {
        .nodes = NODES, .seed = seed, .delay_us_max = 500, .slow_disk = true};
    struct request set;

    *storm = (struct storm){.world = world_new(&settings), .seed = seed, .down = NODES};
    rng_init(&storm->rng, seed);
    assert_int_equal(world_init(storm->world, 16, 3), 0);
    request_init(&set, METHOD_BUCKET_SET);
    set.bucket = slice_of_text("latest");
    set.set = BUCKET_SET_CONFLICT;
    set.bucket_set.properties.conflict = CONFLICT_LWW;
    root_asks(storm, &set);
    set.bucket = slice_of_text("one");
    set.set = BUCKET_SET_R;
    set.bucket_set.properties.r = 1;
    root_asks(storm, &set);
    access_do(storm, ACCESS_ADD, "root", 0);
    access_do(storm, ACCESS_GIVE, "root", ACCESS_ADMIN | ACCESS_READ | ACCESS_WRITE);
    access_do(storm, ACCESS_ADD, "reader", 0);
    access_do(storm, ACCESS_GIVE, "reader", ACCESS_READ);
    if (seed % 2)
        access_do(storm, ACCESS_ON, "", 0);
}

static void write_something(struct storm *storm, uint32_t node)
{
    struct request request = query_put(ANY(storm, keys), "value");

    if (below(storm, 4) == 0)
        request = query_delete(ANY(storm, keys));
    else if (below(storm, 4) == 0)
        request.write.ttl_ms = 1 + below(storm, 20);
    if (slice_is(request.key, "never written"))
        return;
    request.bucket = slice_of_text(ANY(storm, buckets));
    (void)world_request_as(storm->world, node, &request, user_of("root"));
}

static void fall_or_rise(struct storm *storm)
{
    if (storm->down < NODES) {
        world_restart(storm->world, storm->down);
        storm->down = NODES;
    } else {
        storm->down = below(storm, NODES);
        world_crash(storm->world, storm->down);
    }
}

static void something_happens(struct storm *storm, uint32_t node)
{
    switch (below(storm, 24)) {
    case 0:
        fall_or_rise(storm);
        break;
    case 1:
        world_cut(storm->world, below(storm, 2), 2 + below(storm, 2), below(storm, 2));
        break;
    case 2:
        world_heal(storm->world);
        break;
    case 3:
        node_of(storm, node)->settings.operations_max = below(storm, 3) ? 1000 : 1;
        break;
    default:
        write_something(storm, node);
        break;
    }
}

// ---- both ways ----------------------------------------------------------------------------------

static struct quick_get some_get(struct storm *storm)
{
    return (struct quick_get){.id = below(storm, 300),
                              .r = below(storm, 4) ? 1 : (int)below(storm, 5) - 1,
                              .timeout_ms = below(storm, 2) * 500,
                              .bucket = slice_of_text(ANY(storm, buckets)),
                              .key = slice_of_text(ANY(storm, keys))};
}

struct counted {
    uint64_t requests, refused, done, at_once;
};

static struct counted counted(const struct node *node)
{
    const struct latency *latency = &node->latencies.done[METHOD_GET];

    return (struct counted){.requests = node->counts.requests,
                            .refused = node->counts.requests_refused,
                            .done = node->get_us.count,
                            .at_once = latency->counts[0]};
}

static void expect_counted(const struct counted *before, const struct node *node, uint32_t gets)
{
    struct counted now = counted(node);

    assert_int_equal(now.requests - before->requests, gets);
    assert_int_equal(now.refused, before->refused);
    assert_int_equal(now.done - before->done, gets);
    assert_int_equal(now.at_once - before->at_once, gets);
}

// One that does not may still answer at once: alone, as a guest.
static bool serves(const struct storm *storm, uint32_t node, const struct quick_get *get)
{
    struct key key;

    assert_int_equal(key_locate(node_of(storm, node), get->bucket, get->key, &key), 0);
    return node_serves(node_of(storm, node), key.shard);
}

static void expect_same(struct storm *storm, uint32_t node, const struct quick_get *get,
                        struct slice quick, struct identity who)
{
    struct counted before = counted(node_of(storm, node));
    struct buffer bytes = {0};
    struct world_reply reply;
    struct request request;

    quick_get_request(get, &request);
    reply = world_reply(storm->world, world_request_as(storm->world, node, &request, who));
    if (get->is_answered != (reply.came && !reply.err && serves(storm, node, get)))
        fail_msg("seed %u, %u us: %s of %.*s with r %d: in place %d, as a request %d, %s",
                 (unsigned)storm->seed, (unsigned)world_now_us(storm->world), get->key.data,
                 (int)get->bucket.size, get->bucket.data, get->r, get->is_answered, reply.came,
                 reply.came ? err_code(reply.err) : "later");
    storm->answered += get->is_answered;
    storm->refused += reply.came && reply.err;
    storm->others += !reply.came;
    if (!get->is_answered)
        return;
    expect_counted(&before, node_of(storm, node), 1);
    reply_encode(get->id, reply.reply, &bytes);
    assert_int_equal(quick.size, bytes.size);
    assert_memory_equal(quick.data, bytes.data, bytes.size);
    buffer_done(&bytes);
}

static void ask_in_both_ways(struct storm *storm, uint32_t node)
{
    struct quick_get gets[GETS];
    struct identity who = user_of(ANY(storm, users));
    struct event event = {.kind = EVENT_GETS,
                          .gets = gets,
                          .get_count = 1 + below(storm, GETS),
                          .get_room = SIZE_MAX,
                          .who = who};
    struct counted before = counted(node_of(storm, node));
    struct buffer quick[GETS] = {{0}};
    uint32_t answered = 0;

    for (uint32_t i = 0; i < event.get_count; i++)
        gets[i] = some_get(storm);
    turn_step(&world_node(storm->world, node)->turn, &event);
    for (uint32_t i = 0; i < event.get_count; i++) {
        answered += gets[i].is_answered;
        if (gets[i].is_answered)
            quick_get_answer(&gets[i], &quick[i]);
    }
    expect_counted(&before, node_of(storm, node), answered);
    for (uint32_t i = 0; i < 2 * event.get_count; i++) { // the others are in flight then
        uint32_t at = i % event.get_count;

        if (gets[at].is_answered == (i < event.get_count))
            expect_same(storm, node, &gets[at], buffer_slice(&quick[at]), who);
    }
    for (uint32_t i = 0; i < event.get_count; i++)
        buffer_done(&quick[i]);
}

static void both_ways_say_the_same(void **state)
{
    uint32_t answered = 0, refused = 0, others = 0;
    struct storm storm;

    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        begin(&storm, seed);
        for (uint32_t step = 0; step < STEPS; step++) {
            uint32_t node = below(&storm, NODES);

            if (node == storm.down)
                node = (node + 1) % NODES;
            something_happens(&storm, node);
            world_run(storm.world, below(&storm, 3) * 1000);
            if (node != storm.down)
                ask_in_both_ways(&storm, node);
        }
        answered += storm.answered;
        refused += storm.refused;
        others += storm.others;
        world_free(storm.world);
    }
    assert_true(answered > 1000 && refused > 1000 && others > 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(both_ways_say_the_same)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
