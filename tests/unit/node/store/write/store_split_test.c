// SPDX-License-Identifier: Apache-2.0
// Shards that double, case by case. That all else goes on is in store_history_test.
#include "base/err.h"
#include "node/store/read/absence.h"
#include "node/store/read/count.h"
#include "node/store/read/read_state.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>

#include <cmocka.h>

enum { SEGMENT = 64 << 10, DOUBLE = 2 * KIT_SHARDS, SHARD = 1, OTHER = SHARD + KIT_SHARDS };

static void shards_to(struct kit *kit, uint32_t shards)
{
    uint64_t position;

    assert_int_equal(store_set_shards(kit->store, shards, &position), 0);
    assert_int_equal(store_shards(kit->store), shards);
}

static void reopen(struct kit *kit)
{
    assert_int_equal(store_flush(kit->store), 0);
    kit_crash(kit, DISK_CRASH_LOSE);
    assert_int_equal(kit_open(kit), 0);
}

static struct store_shard shard_of(const struct kit *kit, uint32_t shard)
{
    struct store_shard is;

    store_shard(kit->store, shard, &is);
    return is;
}

static void tree_key_of(const char *name, uint8_t out[TREE_KEY_SIZE])
{
    struct key key = kit_key(name);

    key_tree(&key, out);
}

// Names in one of twice as many shards; each call goes on behind the last one's.
static void names_make(char (*names)[16], uint32_t count, uint32_t shard, int *number)
{
    for (uint32_t i = 0; i < count; *number += 1) {
        struct key key = kit_key_number(*number, names[i]);

        i += key_shard(&key, DOUBLE) == shard;
    }
}

// ---------------------------------------------------------------- a tree that hides

enum { HALF_KEYS = 4 };

// One block has all keys of SHARD, in the tree.
static void kit_with_a_block(struct kit *kit, char names[2 * HALF_KEYS][16])
{
    int number = 0;

    kit_init(kit, SEGMENT);
    kit->settings.sum_pieces = 1;
    reopen(kit);
    names_make(names, HALF_KEYS, SHARD, &number);
    names_make(names + HALF_KEYS, HALF_KEYS, OTHER, &number);
    for (int i = 0; i < 2 * HALF_KEYS; i++)
        assert_int_equal(kit_put(kit, names[i], slice_of_text(names[i])), 0);
    assert_int_equal(kit_checkpoint(kit), 0);
}

static void hide(struct kit *kit, const char *name)
{
    uint8_t key[TREE_KEY_SIZE];
    struct slice at = slice_of(key, TREE_KEY_SIZE);

    tree_key_of(name, key);
    assert_int_equal(tree_memory_hide(kit->tree, at, at), 1);
    kit_turn(kit);
}

// A turn cuts at one border.
static void double_and_cut(struct kit *kit)
{
    shards_to(kit, DOUBLE);
    for (int border = 0; border < DOUBLE; border++)
        kit_turn(kit);
}

// All that others have of the shard's one broken block is the key, or nothing.
static void block_heal(struct kit *kit, uint32_t shard, const char *name)
{
    struct store_broken broken;
    uint64_t position;

    assert_true(store_broken_next(kit->store, shard, NULL, &broken));
    assert_int_equal(broken.shard, shard);
    if (name) {
        struct key key = kit_key(name);
        struct version version = {{7, 1}, 1, 0, .value = slice_of_text("fixed")};
        struct object object = {&version, 1, clock_in(&kit->arena)};
        uint8_t tree_key[TREE_KEY_SIZE];

        key_tree(&key, tree_key);
        key.shard = shard;
        assert_true(store_broken_key(kit->store, tree_key));
        assert_int_equal(store_rebuild(kit->store, &key, &object, &position), 0);
    }
    assert_int_equal(store_broken_whole(kit->store, &broken), 0);
    assert_int_equal(shard_of(kit, shard).unknown, 0);
}

// A border cuts a block that hides a key, of which nobody can say in which half it was: nothing is
// believed in either until others were asked. The same whether somebody met it before.
static void test_both_halves_of_a_block_that_hides_are_broken(void **state)
{
    char names[2 * HALF_KEYS][16];
    uint32_t broken;
    struct kit kit;

    (void)state;
    for (int round = 0; round < 4; round++) {
        const char *hidden = names[round % 2 * HALF_KEYS];
        bool met = round / 2;

        kit_with_a_block(&kit, names);
        hide(&kit, hidden);
        if (met)
            assert_null(kit_get(&kit, hidden));
        double_and_cut(&kit);
        assert_int_equal(shard_of(&kit, SHARD).unknown, 1 + (met && round % 2 == 0));
        assert_int_equal(shard_of(&kit, OTHER).unknown, 1 + (met && round % 2 == 1));
        assert_null(kit_get(&kit, hidden));
        block_heal(&kit, SHARD, round % 2 ? NULL : hidden);
        block_heal(&kit, OTHER, round % 2 ? hidden : NULL);
        assert_int_equal(kit_checkpoint(&kit), 0);
        for (int i = 0; i < 2 * HALF_KEYS; i++)
            assert_string_equal(kit_get(&kit, names[i]), names[i] == hidden ? "fixed" : names[i]);
        for (uint32_t shard = 0; shard < DOUBLE; shard++) {
            struct key_range range = shard_range(shard, DOUBLE);

            assert_int_equal(absence_check_range(kit.store, &range, &broken), 0);
            assert_int_equal(broken, 0);
        }
        kit_done(&kit);
    }
}

// They stand under keys of which nothing is stored, so nothing that is hidden can be theirs.
static void test_dots_of_the_other_half_can_be_given_while_a_block_hides(void **state)
{
    char names[2 * HALF_KEYS][16];
    struct clock theirs;
    struct store_effects effects;
    struct store_ask ask = {
        .shard = OTHER, .clock = &theirs, .items_max = 2 * HALF_KEYS, .bytes_max = SEGMENT};
    struct kit kit;

    (void)state;
    kit_with_a_block(&kit, names);
    hide(&kit, names[0]);
    double_and_cut(&kit);
    theirs = clock_in(&kit.arena);
    clock_copy(&theirs, store_clock(kit.store, OTHER));
    assert_int_equal(theirs.count, 1);
    theirs.runs[0].last = theirs.runs[0].first + HALF_KEYS - 1; // those of SHARD were put first
    assert_true(shard_of(&kit, OTHER).unknown > 0);
    assert_int_equal(store_missing(kit.store, &ask, &kit.arena, &effects), 0);
    assert_int_equal(effects.unknown, 0);
    assert_true(effects.count > 0);
    kit_done(&kit);
}

// ---------------------------------------------------------------- fills

static const struct dot filled = {90, 1};

static bool has_seen(struct kit *kit, const char *name)
{
    struct key key = kit_key(name);
    struct store_view view;

    assert_int_equal(store_read(kit->store, &key, &kit->arena, &view), 0);
    return clock_contains(&view.object.rest, filled) ||
           clock_contains(store_clock(kit->store, key_shard(&key, store_shards(kit->store))),
                          filled);
}

static void half_is_filled(const struct kit *kit, uint32_t shard, const uint8_t *cursor)
{
    struct key_range half = shard_range(shard, DOUBLE);
    struct store_fill fill;

    assert_true(store_fill(kit->store, shard, &fill));
    if (!cursor || memcmp(cursor, half.first, TREE_KEY_SIZE) < 0)
        assert_null(fill.cursor);
    else if (range_has(&half, cursor))
        assert_memory_equal(fill.cursor, cursor, TREE_KEY_SIZE);
    else
        assert_memory_equal(fill.cursor, half.last, TREE_KEY_SIZE);
}

// Begins a fill, stands at this key when the shards double, and goes on in both halves.
static void fill_doubled(char names[2 * HALF_KEYS][16], const uint8_t *cursor)
{
    struct clock start = {0};
    uint64_t position;
    struct kit kit;

    clock_add(&start, filled);
    kit_init(&kit, SEGMENT);
    for (int i = 0; i < 2 * HALF_KEYS; i++)
        assert_int_equal(kit_put(&kit, names[i], slice_of_text("value")), 0);
    assert_int_equal(store_fill_begin(kit.store, SHARD, &start, &position), 0);
    if (cursor)
        assert_int_equal(store_fill_pass(kit.store, SHARD, cursor, &start, &position), 0);
    shards_to(&kit, DOUBLE);
    for (int restarted = 0; restarted < 2; restarted++) {
        half_is_filled(&kit, SHARD, cursor);
        half_is_filled(&kit, OTHER, cursor);
        for (int i = 0; i < 2 * HALF_KEYS; i++) {
            uint8_t key[TREE_KEY_SIZE];

            tree_key_of(names[i], key);
            assert_int_equal(has_seen(&kit, names[i]),
                             cursor && memcmp(key, cursor, TREE_KEY_SIZE) <= 0);
        }
        reopen(&kit);
    }
    assert_int_equal(store_fill_end(kit.store, OTHER, &start, &position), 0);
    assert_true(shard_of(&kit, OTHER).born);
    assert_false(shard_of(&kit, SHARD).born);
    assert_int_equal(store_fill_end(kit.store, SHARD, &start, &position), 0);
    for (int i = 0; i < 2 * HALF_KEYS; i++)
        assert_true(has_seen(&kit, names[i]));
    kit_done(&kit);
    clock_done(&start);
}

// In front of a half, at its first key, inside, at its last key, behind it.
static void test_a_fill_goes_on_in_both_halves(void **state)
{
    struct key_range halves[2] = {shard_range(SHARD, DOUBLE), shard_range(OTHER, DOUBLE)};
    char names[2 * HALF_KEYS][16];
    uint8_t key[TREE_KEY_SIZE];
    int number = 0;

    (void)state;
    names_make(names, HALF_KEYS, SHARD, &number);
    names_make(names + HALF_KEYS, HALF_KEYS, OTHER, &number);
    fill_doubled(names, NULL);
    for (int half = 0; half < 2; half++) {
        fill_doubled(names, halves[half].first);
        tree_key_of(names[half * HALF_KEYS], key);
        fill_doubled(names, key);
        fill_doubled(names, halves[half].last);
    }
}

// ---------------------------------------------------------------- dots

enum { KEYS = 300, DOTS_MAX = 10 * KEYS };

static void numbers_put(struct kit *kit, int first, int count)
{
    char name[16];

    for (int i = first; i < first + count; i++) {
        kit_key_number(i, name);
        assert_int_equal(kit_put(kit, name, slice_of_text(name)), 0);
        kit_turn(kit);
    }
}

static void numbers_are_there(struct kit *kit, int count)
{
    char name[16];

    for (int i = 0; i < count; i++) {
        kit_key_number(i, name);
        assert_string_equal(kit_get(kit, name), name);
    }
}

// Some dots have records of their own in the tree.
static void kit_with_saved_dots(struct kit *kit)
{
    kit_init(kit, SEGMENT);
    kit->settings.dot_log_bytes = DOTS_MAX * (sizeof(struct dot_entry) + 2 * sizeof(uint32_t));
    reopen(kit);
    numbers_put(kit, 0, KEYS);
    assert_int_equal(kit_checkpoint(kit), 0);
    assert_true(kit->store->dot_log.saved > 0);
}

struct known {
    struct clock clock;
    uint64_t dots;
};

static void known_take(const struct kit *kit, struct known known[4 * KIT_SHARDS])
{
    for (uint32_t shard = 0; shard < store_shards(kit->store); shard++) {
        clock_copy(&known[shard].clock, store_clock(kit->store, shard));
        known[shard].dots = shard_of(kit, shard).dots;
        assert_true(replica_valid(&kit->store->replicas[shard], &kit->store->dot_log, shard));
    }
}

// Whatever is found at a start is what was known before it.
static void test_two_doublings_before_a_checkpoint_survive_a_crash(void **state)
{
    struct known before[4 * KIT_SHARDS] = {0};
    struct known after[4 * KIT_SHARDS] = {0};
    struct kit kit;

    (void)state;
    kit_with_saved_dots(&kit);
    shards_to(&kit, DOUBLE);
    numbers_put(&kit, KEYS, 10);
    shards_to(&kit, 2 * DOUBLE);
    numbers_put(&kit, KEYS + 10, 10);
    known_take(&kit, before);
    for (int checkpointed = 0; checkpointed < 2; checkpointed++) {
        if (checkpointed)
            assert_int_equal(kit_checkpoint(&kit), 0);
        reopen(&kit);
        assert_int_equal(store_shards(kit.store), 2 * DOUBLE);
        known_take(&kit, after);
        for (int shard = 0; shard < 2 * DOUBLE; shard++) {
            assert_true(clock_equal(&before[shard].clock, &after[shard].clock));
            assert_int_equal(before[shard].dots, after[shard].dots);
        }
        numbers_are_there(&kit, KEYS + 20);
    }
    for (int shard = 0; shard < 2 * DOUBLE; shard++) {
        clock_done(&before[shard].clock);
        clock_done(&after[shard].clock);
    }
    kit_done(&kit);
}

// What the tree has of dots is of the shards as they were. It goes when the dots of both halves do.
static void test_no_dots_of_the_whole_are_left(void **state)
{
    struct kit kit;

    (void)state;
    kit_with_saved_dots(&kit);
    shards_to(&kit, DOUBLE);
    for (uint32_t shard = 0; shard < DOUBLE; shard++)
        assert_false(store_prune(kit.store, shard, store_clock(kit.store, shard), UINT32_MAX));
    assert_int_equal(kit_checkpoint(&kit), 0);
    reopen(&kit);
    assert_int_equal(kit.store->dot_log.count, 0);
    kit_done(&kit);
}

// Deletes that others did, each of which stands for so many dots.
static void dots_enter_many(struct kit *kit, uint64_t each)
{
    uint64_t last[KIT_SHARDS] = {0};
    char name[16];

    for (int i = 0; kit->store->dot_log.count < kit->store->dot_log.count_max; i++) {
        struct key key = kit_key_number(i, name);
        struct clock dots = clock_in(&kit->arena);
        struct delta delta = {.context = dots, .dots = dots};
        uint64_t position;

        clock_add_run(&dots, (struct run){90, last[key.shard] + 1, last[key.shard] + each});
        last[key.shard] += each;
        delta.context = delta.dots = dots;
        assert_int_equal(store_apply(kit->store, &key, &delta, &kit->arena, &position), 0);
        kit_turn(kit);
    }
}

static double milliseconds(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

// A full dot log is full afterwards, and needs no more memory: the older half goes first. Says how
// long that takes.
static void test_a_full_dot_log_makes_room_for_both_halves(void **state)
{
    const struct dot_log *log;
    uint64_t position;
    struct kit kit;
    double began_ms;

    (void)state;
    kit_init(&kit, SEGMENT);
    log = &kit.store->dot_log;
    for (uint32_t shard = 0; shard < KIT_SHARDS; shard++)
        assert_int_equal(store_set_born(kit.store, shard, &position), 0);
    dots_enter_many(&kit, 1000);
    began_ms = milliseconds();
    shards_to(&kit, DOUBLE);
    print_message("%u dots, doubled in %.0f ms\n", log->count_max, milliseconds() - began_ms);
    assert_in_range(log->count, log->count_max - 1, log->count_max);
    assert_in_range(log->used, log->count, log->count_max);
    for (uint32_t shard = 0; shard < DOUBLE; shard++) {
        const struct replica *replica = &kit.store->replicas[shard];

        assert_true(replica->dots > 0 && replica->floor.count > 0);
        assert_true(replica_valid(replica, log, shard));
    }
    kit_done(&kit);
}

// ---------------------------------------------------------------- counts

// Of each half: it says that it has rests, so that nobody compares it, or was counted right. True
// when all were.
static bool halves_are_counted(const struct kit *kit, const uint64_t keys[DOUBLE])
{
    bool all = true;

    for (uint32_t shard = 0; shard < DOUBLE; shard++) {
        struct store_shard half = shard_of(kit, shard);

        if (!half.rests)
            assert_int_equal(half.keys, keys[shard]);
        all &= !half.rests;
    }
    return all;
}

// Also of keys that come and go while they are counted.
static void test_halves_are_counted_within_some_turns(void **state)
{
    enum { MANY = 3000 };
    uint64_t keys[DOUBLE] = {0};
    char name[16];
    struct kit kit;
    int turns = 0;

    (void)state;
    kit_init(&kit, SEGMENT);
    numbers_put(&kit, 0, MANY);
    for (int i = 0; i < MANY; i++) {
        struct key key = kit_key_number(i, name);

        keys[key_shard(&key, DOUBLE)] += 1;
    }
    for (uint32_t shard = 0; shard < KIT_SHARDS; shard++)
        assert_false(shard_of(&kit, shard).rests);
    shards_to(&kit, DOUBLE);
    for (uint32_t shard = 0; shard < DOUBLE; shard++)
        assert_true(shard_of(&kit, shard).rests);
    for (; !halves_are_counted(&kit, keys) && turns < MANY; turns++) {
        struct key gone = kit_key_number(turns, name);
        struct key new = kit_key_number(MANY + turns, name);

        numbers_put(&kit, MANY + turns, 1);
        kit_key_number(turns, name);
        assert_int_equal(kit_delete(&kit, name), 0);
        keys[key_shard(&new, DOUBLE)] += 1;
        keys[key_shard(&gone, DOUBLE)] -= 1;
    }
    assert_in_range(turns, DOUBLE, MANY - 1);
    for (uint32_t shard = 0; shard < DOUBLE; shard++) {
        struct store_shard counted = shard_of(&kit, shard);
        struct store_shard anew;

        shard_recount(kit.store, shard);
        anew = shard_of(&kit, shard);
        assert_int_equal(counted.keys, anew.keys);
        assert_int_equal(counted.bytes, anew.bytes);
        assert_true(counted.digest == anew.digest);
    }
    kit_done(&kit);
}

// Takes a step that lasts so long. Returns the pause behind it.
static uint64_t count_step(struct kit *kit, uint64_t lasts_ms)
{
    kit->now_ms = count_due(kit->store);
    store_turn_end(kit->store, kit->now_ms);
    store_turn_end(kit->store, kit->now_ms); // one turn may end several times
    assert_true(kit->store->reads->count.stepped);
    kit->now_ms += lasts_ms;
    store_turn_end(kit->store, kit->now_ms);
    return count_due(kit->store) - kit->now_ms;
}

static void test_counting_gives_way_after_a_long_step(void **state)
{
    struct kit kit;
    uint32_t more;

    (void)state;
    kit_init(&kit, SEGMENT);
    numbers_put(&kit, 0, 3000);
    shards_to(&kit, DOUBLE);
    kit.store->reads->count = (struct count){.due_ms = kit.now_ms};
    for (int i = 0; i < 4; i++)
        assert_int_equal(count_step(&kit, 1), 1);
    more = kit.store->reads->count.more;
    assert_true(more > 0);
    assert_int_equal(count_step(&kit, 5), 25);
    assert_int_equal(kit.store->reads->count.more, more / 2);
    assert_int_equal(count_step(&kit, 60000), 50);
    kit_done(&kit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_both_halves_of_a_block_that_hides_are_broken),
        cmocka_unit_test(test_dots_of_the_other_half_can_be_given_while_a_block_hides),
        cmocka_unit_test(test_a_fill_goes_on_in_both_halves),
        cmocka_unit_test(test_two_doublings_before_a_checkpoint_survive_a_crash),
        cmocka_unit_test(test_no_dots_of_the_whole_are_left),
        cmocka_unit_test(test_a_full_dot_log_makes_room_for_both_halves),
        cmocka_unit_test(test_halves_are_counted_within_some_turns),
        cmocka_unit_test(test_counting_gives_way_after_a_long_step),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
