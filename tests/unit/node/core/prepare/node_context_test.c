// SPDX-License-Identifier: Apache-2.0
// The causal context that a write returns.
#include "base/err.h"
#include "node/data/key.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { RUNS_MAX = 256, RUNS_KEPT = 8 };

static struct arena arena;

static struct world *world_of_three(void)
{
    struct world_settings settings = {.nodes = 3, .seed = 166, .delay_us_max = 300};
    struct world *world = world_new(&settings);

    assert_int_equal(world_init(world, 1, 3), 0);
    return world;
}

static struct clock context_of(struct slice token)
{
    struct clock context = clock_in(&arena);

    if (token.size)
        assert_int_equal(token_decode(token, slice_of_text("b"), slice_of_text("k"), &context), 0);
    return context;
}

// Returns the reply, and in *out_whole the given context with the write's dot.
static struct world_reply write_with(struct world *world, uint32_t node, struct request request,
                                     struct slice token, struct clock *out_whole)
{
    struct world_reply reply;

    request.write.token = token;
    request.write.has_token = token.size > 0;
    reply = query(world, node, &request);
    *out_whole = context_of(token);
    clock_add(out_whole, reply.reply->kv.dot);
    return reply;
}

static void shortened_check(const struct clock *shown, const struct clock *whole, struct dot own)
{
    assert_true(clock_covers(whole, shown));
    assert_true(clock_contains(shown, own));
    if (whole->count <= RUNS_MAX) {
        assert_true(clock_equal(whole, shown));
        return;
    }
    for (uint32_t first = 0, end = 0; first < whole->count; first = end) {
        uint32_t last_count;

        while (end < whole->count && whole->runs[end].actor == whole->runs[first].actor)
            end += 1;
        last_count = end - first < RUNS_KEPT ? end - first : RUNS_KEPT;
        assert_true(clock_covers(shown, &(struct clock){&whole->runs[first], 1, 1, NULL}));
        assert_true(clock_covers(
            shown, &(struct clock){&whole->runs[end - last_count], last_count, last_count, NULL}));
    }
    assert_in_range(shown->count, 1, RUNS_MAX / 2);
}

static void two_writers_keep_short_contexts_and_two_siblings(void **state)
{
    struct world *world = world_of_three();
    struct slice tokens[2] = {{0}};

    (void)state;
    for (uint32_t round = 0; round < 3 * RUNS_MAX; round++) {
        for (int writer = 0; writer < 2; writer++) {
            struct request put = query_put("k", writer ? "y" : "x");
            struct clock whole, shown;
            struct world_reply reply = write_with(world, round % 3, put, tokens[writer], &whole);

            assert_int_equal(reply.err, 0);
            tokens[writer] = reply.reply->kv.token;
            shown = context_of(tokens[writer]);
            shortened_check(&shown, &whole, reply.reply->kv.dot);
        }
        query_expect(world, round % 3, "k", "x,y");
        world_run(world, 20000);
        arena_reset(&arena);
    }
    world_free(world);
}

static struct slice chain(struct world *world, struct slice token, int count)
{
    struct request put = query_put("k", "old"), other = query_put("other", "x");
    struct clock whole;

    other.write.blind = BLIND_OVERWRITE;
    put.w = other.w = 1;
    for (int i = 0; i < count; i++) {
        token = write_with(world, 0, put, token, &whole).reply->kv.token;
        assert_int_equal(query(world, 0, &other).err, 0);
        world_run(world, 10000);
        assert_in_range(context_of(token).count, 1, 4 * RUNS_MAX);
        arena_reset(&arena);
    }
    return token;
}

// The two owners miss the writes from different times on, and nothing repairs them.
static void late_owners_replace_the_values_that_they_had(void **state)
{
    (void)state;
    for (int is_noticed = 0; is_noticed < 2; is_noticed++) {
        struct world *world = world_of_three();
        struct request del = query_delete("k"), get = query_get("k");
        struct slice token = chain(world, (struct slice){0}, RUNS_MAX - 20);
        struct clock whole;

        world_set_mute(world, MESSAGE_SYNC, true);
        world_cut(world, 0, 2, is_noticed);
        token = chain(world, token, 3 * RUNS_MAX);
        world_cut(world, 0, 1, is_noticed);
        token = chain(world, token, 3 * RUNS_MAX);
        world_heal(world);
        del.w = 3;
        assert_int_equal(write_with(world, 0, del, token, &whole).err, 0);
        get.r = 1;
        for (uint32_t node = 1; node < 3; node++)
            assert_int_equal(query(world, node, &get).reply->kv.version_count, 0);
        world_free(world);
    }
}

static void a_restarted_coordinator_shortens_nothing_for_an_absent_owner(void **state)
{
    struct world *world = world_of_three();
    struct slice token = chain(world, (struct slice){0}, 20);
    struct world_reply reply;
    struct clock whole, shown;

    (void)state;
    world_run(world, 1000000);
    world_crash(world, 2);
    token = chain(world, token, 2 * RUNS_MAX);
    world_crash(world, 0);
    world_restart(world, 0);
    token = chain(world, token, 2 * RUNS_MAX);
    reply = write_with(world, 0, query_put("k", "new"), token, &whole);
    shown = context_of(reply.reply->kv.token);
    assert_true(clock_equal(&shown, &whole));
    world_free(world);
}

static void restarts_in_an_outage_get_no_context_refused(void **state)
{
    struct world *world = world_of_three();
    struct request put = query_put("k", "new");
    struct clock context = clock_in(&arena), whole;
    struct buffer token = {0};
    struct world_reply reply;

    (void)state;
    for (uint64_t i = 0; i < 4096; i++)
        clock_add(&context, (struct dot){UINT64_MAX - i % 16, 2 * i + 1});
    token_encode(put.bucket, put.key, &context, &token);
    world_crash(world, 2);
    reply = write_with(world, 0, put, buffer_slice(&token), &whole);
    assert_int_equal(reply.err, 0);
    assert_int_equal(write_with(world, 0, put, reply.reply->kv.token, &whole).err, 0);
    buffer_done(&token);
    world_free(world);
}

// Returns a context of more than RUNS_MAX runs, which covers every second of the key's versions.
static struct slice long_token(struct world *world)
{
    struct request put = query_put("k", "old");
    struct clock context = clock_in(&arena);
    struct buffer token = {0};
    struct slice copy;

    put.write.blind = BLIND_OVERWRITE;
    for (int i = 0; i <= RUNS_MAX; i++) {
        assert_int_equal(query(world, 0, &put).err, 0);
        clock_add(&context, query(world, 0, &put).reply->kv.dot);
    }
    world_run(world, 2000000); // the owners offer these writes
    token_encode(put.bucket, put.key, &context, &token);
    copy = arena_copy(&arena, buffer_slice(&token));
    buffer_done(&token);
    return copy;
}

static void a_delete_is_shortened_and_a_failed_write_is_not(void **state)
{
    struct world *world = world_of_three();
    struct request put = query_put("k", "new");
    struct slice token = long_token(world);
    struct clock whole, shown;
    struct world_reply reply = write_with(world, 0, query_delete("k"), token, &whole);

    (void)state;
    assert_int_equal(reply.err, 0);
    shown = context_of(reply.reply->kv.token);
    shortened_check(&shown, &whole, reply.reply->kv.dot);
    query_expect(world, 1, "k", "");

    world_set_mute(world, MESSAGE_APPLY, true);
    reply = write_with(world, 0, put, token, &whole);
    assert_int_equal(reply.err, ERR_TIMEOUT);
    shown = context_of(reply.reply->kv.token);
    assert_true(clock_equal(&shown, &whole));
    world_free(world);
}

static void an_overwrite_returns_all_that_it_replaced(void **state)
{
    struct world *world = world_of_three();
    struct request put = query_put("k", "new");
    struct clock gaps = clock_in(&arena), shown;
    struct delta delta;
    struct key key = {0};
    uint64_t position;

    (void)state;
    for (uint64_t i = 1; i <= 2 * RUNS_MAX; i++)
        clock_add(&gaps, (struct dot){UINT64_MAX, 2 * i});
    delta = (struct delta){.context = gaps, .dots = gaps};
    assert_int_equal(store_apply(world_node(world, 0)->turn.store, &key, &delta, &arena, &position),
                     0);
    put.write.blind = BLIND_OVERWRITE;
    shown = context_of(query(world, 0, &put).reply->kv.token);
    assert_true(clock_covers(&shown, &gaps));
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(two_writers_keep_short_contexts_and_two_siblings),
        cmocka_unit_test(late_owners_replace_the_values_that_they_had),
        cmocka_unit_test(a_restarted_coordinator_shortens_nothing_for_an_absent_owner),
        cmocka_unit_test(restarts_in_an_outage_get_no_context_refused),
        cmocka_unit_test(a_delete_is_shortened_and_a_failed_write_is_not),
        cmocka_unit_test(an_overwrite_returns_all_that_it_replaced),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    arena_done(&arena);
    return failed;
}
