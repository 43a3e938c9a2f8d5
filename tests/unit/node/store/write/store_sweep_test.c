// SPDX-License-Identifier: Apache-2.0
// The cost of the expiry sweep, counted in examined records, and what interrupts it.
#include "base/err.h"
#include "base/rng.h"
#include "node/store/read/lookup.h"
#include "node/store/tree/cache_memory.h"
#include "node/store/write/sweep.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { PERMANENT = 3000, SESSIONS = 40, NOW_MS = 1000, DEADLINE_MS = 5000 };

static struct kit kit;
static struct cache_memory cache;

static int begin(void **state)
{
    (void)state;
    kit_init(&kit, 1 << 20);
    return 0;
}

static int end(void **state)
{
    (void)state;
    kit_done(&kit);
    return 0;
}

static void put_many(int first, int count, uint64_t expires_ms)
{
    for (int i = first; i < first + count; i++) {
        char name[16];

        (void)kit_key_number(i, name);
        assert_int_equal(kit_put_expiring(&kit, name, "v", expires_ms), 0);
    }
}

static uint64_t keys_stored(void)
{
    struct store_totals totals;

    store_totals(kit.store, &totals);
    return totals.keys;
}

// Returns the number of examined records.
static uint64_t round_finish(uint64_t wall_ms)
{
    const struct sweep_status *status = store_sweep_status(kit.store);
    uint64_t before = status->examined;

    do {
        (void)store_sweep(kit.store, wall_ms, 7);
        (void)cache_memory_complete(&cache);
        kit_turn(&kit);
    } while (status->state != SWEEP_IDLE);
    return status->examined - before;
}

static void sessions_beside_permanent_keys(void)
{
    put_many(SESSIONS, PERMANENT, 0);
    assert_int_equal(kit_checkpoint(&kit), 0);
    assert_int_equal(round_finish(NOW_MS), 0);
    put_many(0, SESSIONS, DEADLINE_MS);
}

static void work_follows_the_keys_that_expire(void **state)
{
    (void)state;
    kit.store->settings.expiry_bytes = 0;
    sessions_beside_permanent_keys();
    put_many(0, SESSIONS / 2, 2 * DEADLINE_MS);
    assert_int_equal(round_finish(DEADLINE_MS - 1), 0);
    assert_in_range(round_finish(DEADLINE_MS), SESSIONS / 2, 6 * SESSIONS);
    assert_int_equal(keys_stored(), PERMANENT + SESSIONS / 2);
    assert_int_equal(round_finish(2 * DEADLINE_MS - 1), 0);
    assert_in_range(round_finish(2 * DEADLINE_MS), SESSIONS / 2, 3 * SESSIONS);
    assert_int_equal(keys_stored(), PERMANENT);
}

static void the_queue_finds_each_deadline_once(void **state)
{
    (void)state;
    sessions_beside_permanent_keys();
    put_many(0, SESSIONS, DEADLINE_MS);
    for (int i = 0; i < SESSIONS; i++)
        put_many(i, 1, 2 * DEADLINE_MS + (uint64_t)(i * 17 % SESSIONS));
    assert_int_equal(round_finish(DEADLINE_MS), SESSIONS);
    for (uint64_t i = 0; i < SESSIONS; i++) {
        assert_int_equal(keys_stored(), PERMANENT + SESSIONS - i);
        assert_int_equal(round_finish(2 * DEADLINE_MS + i), 1);
    }
    assert_int_equal(store_caches(kit.store).bytes, 0);
}

// Bursts of writes overflow the queues, and random keys get earlier, later or no deadlines.
static void an_overflow_loses_no_deadline(void **state)
{
    enum { KEYS = 400, BUDGET = 2000 };
    uint64_t deadlines_ms[KEYS] = {0};
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    kit.store->settings.expiry_bytes = BUDGET;
    for (uint64_t now_ms = NOW_MS; now_ms < NOW_MS + 200; now_ms++) {
        uint64_t live = 0;

        (void)round_finish(now_ms);
        for (int i = 0; i < KEYS; i++)
            live += deadlines_ms[i] > now_ms;
        assert_int_equal(keys_stored(), live);
        for (int left = now_ms % 50 ? 3 : KEYS; left; left--) {
            uint64_t key = rng_below(&rng, KEYS), ttl_ms = rng_below(&rng, 20);

            deadlines_ms[key] = ttl_ms ? now_ms + ttl_ms : UINT64_MAX;
            put_many((int)key, 1, ttl_ms ? now_ms + ttl_ms : 0);
        }
        assert_in_range(store_caches(kit.store).bytes, 1, BUDGET);
    }
    assert_true(store_caches(kit.store).overflows > 0);
}

static void a_restart_costs_one_survey(void **state)
{
    (void)state;
    sessions_beside_permanent_keys();
    assert_int_equal(kit_checkpoint(&kit), 0);
    kit_crash(&kit, DISK_CRASH_LOSE);
    assert_int_equal(kit_open(&kit), 0);
    assert_int_equal(round_finish(NOW_MS), PERMANENT + SESSIONS);
    assert_int_equal(round_finish(DEADLINE_MS), SESSIONS);
    assert_int_equal(keys_stored(), PERMANENT);
}

static void a_shard_that_has_grown_gets_more_cells(void **state)
{
    (void)state;
    kit.store->settings.expiry_bytes = 0;
    (void)round_finish(NOW_MS);
    put_many(0, SESSIONS / 2, DEADLINE_MS);
    put_many(SESSIONS / 2, SESSIONS / 2, 2 * DEADLINE_MS);
    put_many(SESSIONS, PERMANENT, 0);
    (void)round_finish(DEADLINE_MS);
    assert_in_range(round_finish(2 * DEADLINE_MS), SESSIONS / 2, 3 * SESSIONS);
    assert_int_equal(keys_stored(), PERMANENT);
}

static void doubling_in_a_round_loses_no_deadline(void **state)
{
    uint64_t position;

    (void)state;
    sessions_beside_permanent_keys();
    (void)store_sweep(kit.store, DEADLINE_MS, 10);
    assert_int_equal(store_set_shards(kit.store, 2 * KIT_SHARDS, &position), 0);
    (void)round_finish(DEADLINE_MS);
    (void)round_finish(DEADLINE_MS);
    for (int i = 0; i < SESSIONS; i++) {
        char name[16];

        (void)kit_key_number(i, name);
        assert_string_equal(kit_get(&kit, name), "");
    }
}

// A round spans many turns, in which a fallback node can erase a replica and start a new one.
static void an_erased_replica_stays_limited(void **state)
{
    uint64_t position;

    (void)state;
    put_many(0, SESSIONS, DEADLINE_MS);
    store_limit_sweep(kit.store, 0, EXPIRY_PLAIN, DEADLINE_MS);
    assert_int_equal(store_erase(kit.store, 0, &position), 0);
    put_many(0, SESSIONS, DEADLINE_MS);
    (void)round_finish(DEADLINE_MS);
    assert_true(store_has_expired(kit.store, 0, EXPIRY_PLAIN, DEADLINE_MS));
    assert_false(store_has_expired(kit.store, 1, EXPIRY_PLAIN, DEADLINE_MS));
}

static void memtable_fill_in_a_round(void)
{
    kit.store->settings.memtable_keys = 10 * SESSIONS;
    put_many(0, 10 * SESSIONS, DEADLINE_MS);
    (void)store_sweep(kit.store, DEADLINE_MS, 1);
    kit_turn(&kit);
}

static void a_checkpoint_omits_expired_keys(void **state)
{
    (void)state;
    memtable_fill_in_a_round();
    (void)round_finish(DEADLINE_MS);
    for (int i = 0; i < 10; i++)
        kit_turn(&kit);
    assert_int_equal(kit.store->checkpoints, 1);
    for (int i = 0; i < 10 * SESSIONS; i++) {
        uint8_t tree_key[TREE_KEY_SIZE];
        struct key key = kit_key_number(i, (char[16]){0});

        key_tree(&key, tree_key);
        assert_false(tree_has(kit.store, tree_key));
    }
}

static void a_checkpoint_waits_only_within_a_margin(void **state)
{
    (void)state;
    memtable_fill_in_a_round();
    assert_null(kit.store->frozen);
    put_many(10 * SESSIONS, SESSIONS, 0);
    kit_turn(&kit);
    assert_non_null(kit.store->frozen);
}

static void cells_do_not_grow_with_the_store(void **state)
{
    (void)state;
    kit.store->settings.expiry_bytes = 0;
    put_many(SESSIONS, PERMANENT, 0);
    assert_int_equal(kit_checkpoint(&kit), 0);
    put_many(0, 1, DEADLINE_MS);
    kit.store->settings.memtable_bytes = 1000;
    kit.store->room.live = UINT64_C(2000) * PERMANENT;
    (void)store_sweep(kit.store, NOW_MS, PERMANENT);
    assert_in_range(round_finish(DEADLINE_MS), 1, 16);
}

static void an_uncached_key_waits_in_its_queue(void **state)
{
    (void)state;
    sessions_beside_permanent_keys();
    assert_int_equal(kit_checkpoint(&kit), 0);
    cache_memory_init(&cache, 1, 0);
    kit.tree->cache = &cache.cache;
    assert_int_equal(round_finish(DEADLINE_MS), SESSIONS);
    assert_int_equal(keys_stored(), PERMANENT);
}

static void the_patrol_removes_what_the_timetable_lacks(void **state)
{
    (void)state;
    put_many(SESSIONS + PERMANENT, PERMANENT, 0);
    sessions_beside_permanent_keys();
    for (uint32_t shard = 0; shard < KIT_SHARDS; shard++)
        expiry_queue_done(&kit.store->replicas[shard].timetable.queues[EXPIRY_PLAIN]);
    cache_memory_init(&cache, 1, 0);
    kit.tree->cache = &cache.cache;
    for (int round = 0; round < 1000; round++, kit.now_ms += 2000)
        assert_int_equal(round_finish(DEADLINE_MS + kit.now_ms), 0); // there is no survey
    assert_int_equal(keys_stored(), 2 * PERMANENT);
}

static int next_fails(struct tree *tree, enum tree_table table, struct slice after,
                      struct slice out[2])
{
    (void)tree, (void)table, (void)after, (void)out;
    return ERR_IO;
}

// The store's own clock hardly advances, so the patrol cannot find the keys.
static void a_read_error_causes_a_survey_despite_the_patrol(void **state)
{
    const struct tree_calls *plain = kit.tree->calls;
    struct tree_calls failing = *plain;

    (void)state;
    put_many(SESSIONS, 2 * PERMANENT, 0);
    put_many(0, SESSIONS, DEADLINE_MS);
    cache_memory_init(&cache, 1, 0);
    kit.tree->cache = &cache.cache;
    failing.next = next_fails;
    kit.tree->calls = &failing;
    (void)round_finish(NOW_MS);
    kit.tree->calls = plain;
    assert_int_equal(round_finish(DEADLINE_MS), 0);
    (void)round_finish(NOW_MS + 60000);
    (void)round_finish(NOW_MS + 60000);
    assert_int_equal(keys_stored(), 2 * PERMANENT);
}

static void uncached_surveys_take_several_rounds(void **state)
{
    enum { KEYS = 3 * PERMANENT };
    const struct sweep_status *status = store_sweep_status(kit.store);

    (void)state;
    put_many(0, KEYS, DEADLINE_MS);
    cache_memory_init(&cache, 1, 0);
    kit.tree->cache = &cache.cache;
    assert_in_range(round_finish(NOW_MS), KEYS / 3, 2 * KEYS / 3);
    assert_int_equal(status->swept_ms[EXPIRY_PLAIN], 0);
    (void)round_finish(NOW_MS);
    assert_int_equal(status->surveyed, KEYS);
    assert_int_equal(status->swept_ms[EXPIRY_PLAIN], NOW_MS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(work_follows_the_keys_that_expire),
        TEST(a_restart_costs_one_survey),
        TEST(a_shard_that_has_grown_gets_more_cells),
        TEST(doubling_in_a_round_loses_no_deadline),
        TEST(an_erased_replica_stays_limited),
        TEST(a_checkpoint_omits_expired_keys),
        TEST(a_checkpoint_waits_only_within_a_margin),
        TEST(the_queue_finds_each_deadline_once),
        TEST(an_overflow_loses_no_deadline),
        TEST(a_read_error_causes_a_survey_despite_the_patrol),
        TEST(uncached_surveys_take_several_rounds),
        TEST(cells_do_not_grow_with_the_store),
        TEST(an_uncached_key_waits_in_its_queue),
        TEST(the_patrol_removes_what_the_timetable_lacks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
