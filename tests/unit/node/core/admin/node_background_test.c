// SPDX-License-Identifier: Apache-2.0
// Background passes follow their period and the spare capacity, and a late one is reported.
#include "node/core/repair/api.h"
#include "node/core/repair/repair.h"
#include "node/data/pacing/passes.h"
#include "node/data/status.h"
#include "tests/lib/query.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { MINUTE_MS = 60000 };

// The time that a pass takes if its period is a minute and the disk keeps up.
static uint64_t duration_ms(enum pass_kind kind, struct pass_size size, bool is_idle)
{
    struct passes passes = {.period_ms = MINUTE_MS, .is_idle = is_idle};
    uint64_t now_ms = 0;

    passes_begin(&passes, kind, size, now_ms);
    while (passes.each[kind].done < size.work) {
        struct pass_step step = passes_next(&passes, kind, now_ms);

        passes_advance(&passes, kind, step.work);
        now_ms += step.interval_ms;
    }
    return now_ms;
}

static void the_period_and_the_load_set_the_pace(void **state)
{
    const struct pass_size small = {8000, 0}, large = {600000, 0};
    const struct pass_size huge = {2000000000 / 11 / 60, 0}; // two billion keys in an hour

    (void)state;
    assert_int_equal(duration_ms(PASS_SCRUB, small, true), 10000);
    assert_in_range(duration_ms(PASS_SCRUB, large, false), 44000, 46000);
    assert_in_range(duration_ms(PASS_SCRUB, huge, true), 44000, 46000);
    assert_in_range(duration_ms(PASS_SCRUB, huge, false), 180000, 200000);
    assert_in_range(duration_ms(PASS_INDEX, large, false), 44000, 46000);
    assert_in_range(duration_ms(PASS_INDEX, large, true), 1000, 1200);
    assert_int_equal(duration_ms(PASS_INDEX, (struct pass_size){1000, 1 << 30}, true), 100);
}

static void a_slow_disk_shrinks_the_steps(void **state)
{
    struct passes passes = {.period_ms = MINUTE_MS, .is_idle = true};

    (void)state;
    passes_begin(&passes, PASS_INDEX, (struct pass_size){1 << 20, 0}, 0);
    for (int i = 0; i < 1000; i++)
        passes_advance(&passes, PASS_INDEX, 0);
    assert_int_equal(passes_next(&passes, PASS_INDEX, 0).work, pass_rows[PASS_INDEX].gentle);
    for (int i = 0; i < 4; i++)
        passes_advance(&passes, PASS_INDEX, 1);
    assert_int_equal(passes_next(&passes, PASS_INDEX, 0).work, pass_rows[PASS_INDEX].idle);
}

static const struct status *status_after(struct world *world, uint64_t ms)
{
    struct request request;

    world_run(world, ms * 1000);
    request_init(&request, METHOD_STATUS);
    return query(world, 0, &request).reply->status;
}

static void a_pass_without_progress_is_reported(void **state)
{
    struct world *world = world_new(&(struct world_settings){.nodes = 1, .delay_us_max = 1});
    struct passes *passes = store_passes(world_node(world, 0)->turn.store);

    (void)state;
    assert_int_equal(world_init(world, 4, 1), 0);
    passes_begin(passes, PASS_SIZES, (struct pass_size){1000, 0}, world_now_us(world) / 1000);
    assert_true(slice_is(status_after(world, 290000)->lagging_pass, "none"));
    assert_true(passes->is_idle);
    assert_true(slice_is(status_after(world, 20000)->lagging_pass, "sizes"));
    assert_in_range(status_after(world, 0)->pass_lag_ms, 309000, 311000);
    passes_end(passes, PASS_SIZES);
    assert_true(slice_is(status_after(world, 1000)->lagging_pass, "none"));
    world_free(world);
}

static int turns_at_rest(struct world *world)
{
    int count = 0;

    for (int i = 0; i < 16; i++) {
        world_run(world, 500000);
        count += repair_is_resting(world_node(world, 0)->turn.node);
    }
    return count;
}

static void an_idle_node_with_many_shards_rests(void **state)
{
    struct world *world = world_new(&(struct world_settings){.nodes = 2, .delay_us_max = 1});
    struct request put = query_put("key", "value");
    struct arena arena = {0};
    struct store_view view;

    (void)state;
    assert_int_equal(world_init(world, 2048, 2), 0);
    world_run(world, 15000000);
    assert_int_equal(turns_at_rest(world), 12);
    world_set_mute(world, MESSAGE_APPLY, true);
    put.w = 1;
    put.write.ttl_ms = 20000;
    assert_int_equal(query(world, 0, &put).err, 0);
    assert_int_equal(turns_at_rest(world), 0);
    assert_int_equal(world_read(world, 1, "key", &arena, &view), 0);
    assert_int_equal(view.object.count, 1);
    assert_int_equal(status_after(world, 20000)->keys, 0);
    arena_done(&arena);
    world_free(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_period_and_the_load_set_the_pace),
        cmocka_unit_test(a_slow_disk_shrinks_the_steps),
        cmocka_unit_test(a_pass_without_progress_is_reported),
        cmocka_unit_test(an_idle_node_with_many_shards_rests),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
