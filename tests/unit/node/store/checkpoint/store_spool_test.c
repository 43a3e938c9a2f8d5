// SPDX-License-Identifier: Apache-2.0
// A checkpoint in steps: what reads and a start find between any two of its transactions.
#include "base/err.h"
#include "node/store/checkpoint/checkpoint.h"
#include "node/store/checkpoint/checkpointer.h"
#include "node/store/checkpoint/spool.h"
#include "node/store/read/absence.h"
#include "node/store/tree/cache_memory.h"
#include "tests/lib/store_kit.h"
#include "tests/lib/store_site.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

// Of the old keys every tenth is written again and every fiftieth deleted; some are new.
enum { OLD = 2000, NEW = 40, KEYS = OLD + NEW, LEFT = KEYS - OLD / 50, STEP_BYTES = 2000 };

static const char *value_of(int number)
{
    if (number < OLD && number % 50 == 1)
        return "";
    return number >= OLD || number % 10 == 0 ? "the second value" : "first";
}

static void turn_until(struct kit *kit, enum checkpoint_step step)
{
    for (int i = 0; kit->store->checkpointer->checkpoint.step != step; i++) {
        assert_true(i < 1000);
        kit_turn(kit);
    }
}

static void checkpoint_to_its_end(struct kit *kit)
{
    uint64_t before = kit->store->checkpoints;

    store_checkpoint(kit->store);
    for (int i = 0; kit->store->checkpoints == before; i++) {
        assert_true(i < 1000);
        kit_turn(kit);
    }
}

// The changes are durable, and their checkpoint is asked for.
static void kit_changed(struct kit *kit)
{
    char name[16];

    kit_init(kit, 1 << 20);
    for (int i = 0; i < OLD; i++) {
        kit_key_number(i, name);
        assert_int_equal(kit_put(kit, name, slice_of_text("first")), 0);
    }
    checkpoint_to_its_end(kit);
    kit->settings.step_bytes = kit->store->settings.step_bytes = STEP_BYTES;
    for (int i = 0; i < KEYS; i++) {
        kit_key_number(i, name);
        if (value_of(i)[0] == 't')
            assert_int_equal(kit_put(kit, name, slice_of_text(value_of(i))), 0);
        else if (!value_of(i)[0])
            assert_int_equal(kit_delete(kit, name), 0);
    }
    assert_int_equal(store_flush(kit->store), 0);
    store_checkpoint(kit->store);
}

// Values, their number, and the sums of all blocks.
static void all_is_right(struct kit *kit)
{
    struct store_totals totals;
    char name[16];

    for (int i = 0; i < KEYS; i++) {
        kit_key_number(i, name);
        assert_string_equal(kit_get(kit, name), value_of(i));
    }
    for (uint32_t shard = 0; shard < KIT_SHARDS; shard++) {
        struct key_range keys = shard_range(shard, KIT_SHARDS);
        uint32_t broken;

        assert_int_equal(absence_check_range(kit->store, &keys, &broken), 0);
    }
    store_totals(kit->store, &totals);
    assert_int_equal(totals.keys, LEFT);
    assert_int_equal(totals.unknown + totals.lacking, 0);
}

// As the first release reads it: ERR_STALE is "written by a newer version".
static int position_read(struct kit *kit)
{
    struct slice body;

    return record_get(kit->tree, TREE_META, slice_of_text("position"), &body);
}

// Empty when there is none.
static struct slice first_piece(struct kit *kit)
{
    struct slice record[2] = {0};

    while (kit->tree->calls->next(kit->tree, TREE_META, record[0], record) == 0) {
        if (spool_has_name(record[0]))
            return record[0];
    }
    return (struct slice){0};
}

static void nothing_is_left(struct kit *kit)
{
    assert_int_equal(position_read(kit), 0);
    assert_int_equal(first_piece(kit).size, 0);
    assert_int_equal(memtable_keys(kit->store->active), 0);
    all_is_right(kit);
}

static void test_reads_between_steps(void **state)
{
    struct kit kit;
    int steps = 0;

    (void)state;
    kit_changed(&kit);
    tree_memory_eager(kit.tree, false);
    kit_turn(&kit);
    while (kit.store->frozen) {
        all_is_right(&kit);
        kit_turn(&kit);
        steps += tree_memory_complete(kit.tree); // which the store does not know yet
    }
    assert_in_range(steps, 8, 20);
    nothing_is_left(&kit);
    kit_done(&kit);
}

// False: the checkpoint had fewer.
static bool crash_at_commit(struct kit *kit, uint32_t commit)
{
    bool failed;

    tree_memory_fail(kit->tree, commit, ERR_IO, true);
    do {
        kit_turn(kit);
    } while (!kit->err && kit->store->frozen);
    failed = kit->err;
    kit_crash(kit, DISK_CRASH_TEAR);
    tree_memory_fail(kit->tree, 0, 0, false);
    assert_int_equal(kit_open(kit), 0);
    all_is_right(kit);
    return failed;
}

// The checkpoint of the next life meets a crash too, with the older spool beside its own.
static void test_crash_at_each_commit(void **state)
{
    uint32_t spooled = 0;
    bool more = true;

    (void)state;
    for (uint32_t commit = 1; more; commit++) {
        struct kit kit;

        kit_changed(&kit);
        more = crash_at_commit(&kit, commit);
        spooled += position_read(&kit) == ERR_STALE;
        store_checkpoint(kit.store);
        (void)crash_at_commit(&kit, 1 + commit % 7);
        assert_int_equal(kit_put(&kit, "key0", slice_of_text(value_of(0))), 0);
        checkpoint_to_its_end(&kit);
        nothing_is_left(&kit);
        kit_done(&kit);
    }
    assert_in_range(spooled, 6, 20);
}

static void test_a_full_disk_holds_a_step_up(void **state)
{
    (void)state;
    for (uint32_t commit = 1; commit < 12; commit++) {
        struct kit kit;

        kit_changed(&kit);
        tree_memory_fail(kit.tree, commit, ERR_DISK_FULL, true);
        for (int i = 0; i < 40; i++)
            kit_turn(&kit);
        assert_non_null(kit.store->frozen);
        all_is_right(&kit);
        tree_memory_fail(kit.tree, 0, 0, false);
        checkpoint_to_its_end(&kit);
        nothing_is_left(&kit);
        kit_done(&kit);
    }
}

static void crash_behind_the_head(struct kit *kit)
{
    kit_changed(kit);
    turn_until(kit, STEP_OBJECTS);
    kit_crash(kit, DISK_CRASH_TEAR);
    assert_int_equal(position_read(kit), ERR_STALE);
}

// Nobody asks for it: until then the first release could not take over.
static void test_a_start_ends_what_was_begun(void **state)
{
    struct kit kit;

    (void)state;
    crash_behind_the_head(&kit);
    assert_int_equal(kit_open(&kit), 0);
    assert_false(kit.found.clean);
    for (int i = 0; i < 100; i++)
        kit_turn(&kit);
    nothing_is_left(&kit);
    kit_done(&kit);
}

static void test_a_damaged_spool_stops_the_start(void **state)
{
    struct kit kit;

    (void)state;
    crash_behind_the_head(&kit);
    assert_true(tree_memory_flip(kit.tree, TREE_META, first_piece(&kit), 100));
    assert_int_equal(kit_open(&kit), ERR_DAMAGED);
    assert_string_equal(kit.found.error, "the data file is corrupt");
    kit_done(&kit);
}

// The index is made while the new keys are nowhere but in spool and memtable.
static void test_a_new_index_has_spooled_names(void **state)
{
    struct store_list list = {.seed = 7, .bucket = slice_of_text("b"), .items_max = KEYS};
    struct store_listed page = {0};
    struct kit kit;

    (void)state;
    crash_behind_the_head(&kit);
    kit.settings.indexed = true;
    assert_int_equal(kit_open(&kit), 0);
    tree_memory_eager(kit.tree, false);
    for (int i = 0; store_list(kit.store, &list, &kit.arena, &page); i++) {
        assert_true(i < 10000);
        kit_turn(&kit);
    }
    assert_int_equal(page.count, LEFT);
    kit_done(&kit);
}

// Closes an uncached store so many turns into a checkpoint, with newer states of some spooled keys.
// The given commit fails. Returns whether a clean stop has left a spool.
static bool stop_and_start(int turns, uint32_t commit, int failure)
{
    struct cache_memory cache;
    struct kit kit;
    bool is_spooled;
    char name[16];
    int err;

    kit_changed(&kit);
    cache_memory_init(&cache, 1, 0);
    kit.tree->cache = &cache.cache;
    for (int i = 2; i < KEYS; i += 101) {
        kit_key_number(i, name);
        assert_int_equal(kit_delete(&kit, name), 0);
    }
    for (int i = 0; i < turns; i++)
        kit_turn(&kit);
    for (int i = 2; i < KEYS; i += 101) {
        kit_key_number(i, name);
        assert_int_equal(kit_put(&kit, name, slice_of_text(value_of(i))), 0);
    }
    tree_memory_fail(kit.tree, commit, failure, failure == ERR_IO);
    err = store_close(kit.store);
    tree_memory_fail(kit.tree, 0, 0, false);
    is_spooled = !err && position_read(&kit) == ERR_STALE;
    assert_int_equal(kit_open(&kit), 0);
    assert_true(err || kit.found.clean);
    all_is_right(&kit);
    assert_int_equal(kit_put(&kit, "key0", slice_of_text(value_of(0))), 0);
    checkpoint_to_its_end(&kit);
    nothing_is_left(&kit);
    assert_false(store_suspects_strays(kit.store));
    kit_done(&kit);
    return is_spooled;
}

static void test_a_stop_leaves_its_objects_in_the_spool(void **state)
{
    (void)state;
    for (int turns = 0; turns < 8; turns += 3) {
        assert_true(stop_and_start(turns, 0, 0));
        for (uint32_t commit = 1; commit < 10; commit++) {
            (void)stop_and_start(turns, commit, ERR_IO);
            (void)stop_and_start(turns, commit, ERR_DISK_FULL);
        }
    }
}

// The given commit of the start fails. Returns how many spooled objects have stayed in memory.
static uint32_t start_with_less_memory(uint32_t commit, int failure)
{
    struct store_list list = {.seed = 7, .bucket = slice_of_text("b"), .items_max = KEYS};
    struct store_listed page = {0};
    struct kit kit;
    uint32_t loaded;
    int err;

    crash_behind_the_head(&kit);
    kit.settings.memtable_bytes = 4 << 10;
    kit.settings.indexed = true;
    tree_memory_fail(kit.tree, commit, failure, failure != ERR_MAP_FULL);
    err = kit_open(&kit);
    assert_int_equal(err, failure == ERR_IO ? ERR_IO : 0);
    tree_memory_fail(kit.tree, 0, 0, false);
    if (err)
        assert_int_equal(kit_open(&kit), 0);
    loaded = memtable_keys(kit.store->active);
    all_is_right(&kit);
    for (int i = 0; i < 100 || store_list(kit.store, &list, &kit.arena, &page); i++) {
        assert_true(i < 10000);
        kit_turn(&kit);
    }
    assert_int_equal(page.count, LEFT);
    nothing_is_left(&kit);
    assert_false(store_suspects_strays(kit.store));
    kit_done(&kit);
    return loaded;
}

static void test_a_spool_that_does_not_fit_is_placed_in_parts(void **state)
{
    (void)state;
    assert_in_range(start_with_less_memory(0, 0), 0, 80);
    for (uint32_t commit = 1; commit < 5; commit++) {
        assert_in_range(start_with_less_memory(commit, ERR_IO), 0, 80);
        assert_in_range(start_with_less_memory(commit, ERR_MAP_FULL), 0, 80);
        assert_in_range(start_with_less_memory(commit, ERR_DISK_FULL), 80, 280);
    }
}

static void test_a_start_loads_only_the_dots_that_fit(void **state)
{
    struct kit kit;

    (void)state;
    kit_changed(&kit);
    for (uint32_t shard = 0; shard < KIT_SHARDS; shard++)
        assert_int_equal(store_set_born(kit.store, shard, &(uint64_t){0}), 0);
    kit.store->dot_log.count_max = 2 * KEYS; // few of them then fit into the tail
    assert_int_equal(store_close(kit.store), 0);
    kit.settings.dot_log_bytes = 8 << 10;
    assert_int_equal(kit_open(&kit), 0);
    assert_in_range(kit.store->dot_log.used, 1, KEYS / 4);
    assert_int_equal(kit_put(&kit, "key0", slice_of_text(value_of(0))), 0);
    checkpoint_to_its_end(&kit);
    nothing_is_left(&kit);
    kit_done(&kit);
}

// ---- LMDB ---------------------------------------------------------------------------------------

static uint64_t site_checkpoint(struct site *site)
{
    enum { PATIENCE_MS = 60000 };
    uint64_t before = site->store->checkpoints;

    store_checkpoint(site->store);
    for (int ms = 0; site->store->checkpoints == before; ms++) {
        assert_true(ms < PATIENCE_MS);
        site_turn(site);
        usleep(1000);
    }
    return site->store->tree_bytes;
}

// A key on nearly each page is written: one transaction would double the file.
static void test_the_file_hardly_grows(void **state)
{
    enum { MANY = 20000, SOME = 1500 };
    struct site site;
    uint64_t before, position;

    (void)state;
    site_make(&site);
    site.settings.segment_bytes = 4 << 20;
    site.settings.memtable_bytes = 16 << 20;
    site.settings.step_bytes = 16 * (uint64_t)sysconf(_SC_PAGESIZE);
    site.settings.dot_log_bytes = 4 << 10;
    assert_int_equal(site_open(&site), 0);
    site_declare(&site);
    for (uint32_t shard = 0; shard < KIT_SHARDS; shard++) // or no dot would ever go
        assert_int_equal(store_set_born(site.store, shard, &position), 0);
    site_fill(&site, MANY, "value");
    before = site_checkpoint(&site);
    site_fill(&site, SOME, "newer");
    assert_in_range(site_checkpoint(&site), before, before * 5 / 4 + 4 * site.settings.step_bytes);
    assert_int_equal(store_close(site.store), 0);
    assert_int_equal(site_open(&site), 0);
    assert_true(site.found.clean);
    for (int i = 0; i < MANY; i++)
        assert_int_equal(site_value_is(&site, i, i < SOME ? "newer" : "value"), 1);
    assert_int_equal(store_close(site.store), 0);
    site_done(&site);
}

static int pauses, hurries; // steps with a pause before them, and without

static uint64_t pause_count(uint64_t since_us, uint32_t times)
{
    *(times ? &pauses : &hurries) += 1;
    return since_us + 1;
}

// One that nobody has asked for, over a tree whose steps take time.
static void kit_spreads(struct kit *kit)
{
    kit_changed(kit);
    kit->tree->pause = pause_count;
    kit->store->checkpoint.requested = false;
    checkpoint_freeze(kit->store);
    turn_until(kit, STEP_OBJECTS);
    pauses = hurries = 0;
}

static void turn_twice(struct kit *kit, int want_pauses, int want_hurries)
{
    kit_turn(kit); // the step that this begins may not know yet
    pauses = hurries = 0;
    kit_turn(kit);
    kit_turn(kit);
    assert_int_equal(pauses, want_pauses);
    assert_int_equal(hurries, want_hurries);
}

static void test_steps_pause_while_there_is_time(void **state)
{
    static uint8_t value[1000];
    struct kit kit;

    (void)state;
    kit_spreads(&kit);
    turn_twice(&kit, 2, 0);
    store_checkpoint(kit.store); // somebody waits for the next one
    turn_twice(&kit, 0, 2);
    turn_until(&kit, STEP_TIDY);
    all_is_right(&kit);
    kit_done(&kit);

    kit_spreads(&kit);
    assert_int_equal(kit_put(&kit, "more", slice_of(value, sizeof value)), 0);
    kit.store->settings.memtable_bytes = memtable_bytes(kit.store->active) * 5 / 3;
    turn_twice(&kit, 0, 2);
    kit_done(&kit);

    kit_spreads(&kit);
    assert_int_equal(store_close(kit.store), 0);
    kit.store = NULL;
    assert_true(pauses == 0 && hurries > 2);
    kit_done(&kit);
}

// Puts new keys until one is refused; `number` is that of the next one.
static void puts_until_refused(struct kit *kit, int *number)
{
    char name[16];
    int err;

    do {
        kit_key_number(*number, name);
        err = kit_put(kit, name, slice_of_text("third"));
        *number += !err;
    } while (!err);
    assert_int_equal(err, ERR_OVERLOADED);
}

static int refusal_reported(const struct kit *kit)
{
    struct store_totals totals;

    store_totals(kit->store, &totals);
    return totals.refusal;
}

// Else they would fill the next memtable at once, and then wait for all that is left.
static void test_writers_are_held_to_the_pace_of_the_steps(void **state)
{
    enum { ROOM = 1000 };
    struct kit kit;
    int number = KEYS;
    int steps = 0;

    (void)state;
    kit_changed(&kit);
    kit.store->settings.memtable_keys = ROOM;
    tree_memory_eager(kit.tree, false);
    turn_until(&kit, STEP_HEAD);
    puts_until_refused(&kit, &number);
    assert_int_equal(number - KEYS, 3 * ROOM / 10);
    assert_int_equal(kit_delete(&kit, "key2"), 0);
    assert_int_equal(refusal_reported(&kit), 0);
    kit.now_ms += 1000;
    kit_turn(&kit);
    assert_int_equal(refusal_reported(&kit), ERR_OVERLOADED); // it stands still
    for (; kit.store->checkpointer->checkpoint.step != STEP_TIDY; steps++) {
        int before = number;

        tree_memory_complete(kit.tree);
        kit_turn(&kit);
        assert_int_equal(refusal_reported(&kit), 0);
        puts_until_refused(&kit, &number);
        assert_in_range(number - before, 0, ROOM / 4);
    }
    assert_true(steps > 5);
    assert_in_range(number - KEYS, 9 * ROOM / 10, ROOM);
    tree_memory_eager(kit.tree, true);
    kit_done(&kit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_reads_between_steps),
        cmocka_unit_test(test_crash_at_each_commit),
        cmocka_unit_test(test_a_full_disk_holds_a_step_up),
        cmocka_unit_test(test_a_start_ends_what_was_begun),
        cmocka_unit_test(test_a_damaged_spool_stops_the_start),
        cmocka_unit_test(test_a_spool_that_does_not_fit_is_placed_in_parts),
        cmocka_unit_test(test_a_start_loads_only_the_dots_that_fit),
        cmocka_unit_test(test_a_new_index_has_spooled_names),
        cmocka_unit_test(test_a_stop_leaves_its_objects_in_the_spool),
        cmocka_unit_test(test_the_file_hardly_grows),
        cmocka_unit_test(test_steps_pause_while_there_is_time),
        cmocka_unit_test(test_writers_are_held_to_the_pace_of_the_steps),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
