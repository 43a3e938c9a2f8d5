// SPDX-License-Identifier: Apache-2.0
// Groups are counted once, and their changes followed from then on.
#include "base/err.h"
#include "base/rng.h"
#include "node/data/tally.h"
#include "node/data/typed.h"
#include "node/store/write/tallies.h"
#include "node/store/write/write_state.h"
#include "tests/lib/store_kit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { SEGMENT = 1 << 20, MEMBERS = 5000, LATER_MS = 1000 };

static struct key key_of(struct kit *kit, int group, char kind, int number)
{
    struct buffer bytes = {0};
    char name[16], rest[16];
    struct key key;

    snprintf(name, sizeof name, "group%d", group);
    snprintf(rest, sizeof rest, "%c%d", kind, number);
    group_encode(slice_of_text(name), slice_of_text(rest), &bytes);
    assert_int_equal(key_make(7, KIT_SHARDS, slice_of_text("$redis.0"),
                              arena_copy(&kit->arena, buffer_slice(&bytes)), &key),
                     0);
    buffer_done(&bytes);
    return key;
}

// A member comes, again perhaps, or (expires_ms 1) goes.
static void change(struct kit *kit, const struct key *key, uint64_t expires_ms)
{
    struct dot dot = store_mint(kit->store, key->shard);
    struct version version = {
        .dot = dot, .stamp = 1, .expires_ms = expires_ms, .value = slice_of("", 1)};
    struct delta delta = {.versions = &version,
                          .count = expires_ms != 1,
                          .context = clock_in(&kit->arena),
                          .dots = clock_in(&kit->arena)};
    uint64_t position;

    clock_copy(&delta.context, store_clock(kit->store, key->shard));
    clock_add(&delta.context, dot);
    clock_add(&delta.dots, dot);
    assert_int_equal(store_apply(kit->store, key, &delta, &kit->arena, &position), 0);
}

static void fill(struct kit *kit, int group, int count)
{
    for (int i = 0; i < count; i++) {
        struct key key = key_of(kit, group, 's', i);

        change(kit, &key, 0);
        if (i % 100 == 0)
            kit_turn(kit);
        if (i == count / 2)
            assert_int_equal(kit_checkpoint(kit), 0);
    }
}

static int count_on(struct kit *kit, int group, uint64_t wall_ms, struct tally *out)
{
    struct key key = key_of(kit, group, 's', 0);

    return store_tally(kit->store, &key, wall_ms, &kit->arena, out);
}

static struct tally count_all(struct kit *kit, int group, uint64_t wall_ms)
{
    struct tally tally = {0};
    int err;

    while ((err = count_on(kit, group, wall_ms, &tally)) == ERR_AGAIN)
        kit_turn(kit);
    assert_int_equal(err, 0);
    return tally;
}

// The same from the records, by somebody who has followed nothing.
static struct tally count_anew(struct kit *kit, int group, uint64_t wall_ms)
{
    tallies_done(&kit->store->writes->tallies);
    return count_all(kit, group, wall_ms);
}

static void test_changes_are_followed(void **state)
{
    struct tally followed, anew;
    struct rng rng;
    struct kit kit;

    (void)state;
    rng_init(&rng, 1);
    kit_init(&kit, SEGMENT);
    fill(&kit, 1, MEMBERS);
    fill(&kit, 2, 10);
    assert_int_equal(count_on(&kit, 1, 1, &followed), ERR_AGAIN);
    for (int i = 0; i < 2000; i++) { // in front of what is counted by now, and behind it
        struct key key = key_of(&kit, 1, 's', (int)rng_below(&rng, MEMBERS + 1000));

        change(&kit, &key, rng_below(&rng, 2));
        if (i % 400 == 0)
            (void)count_on(&kit, 1, 1, &followed);
        kit_turn(&kit);
    }
    followed = count_all(&kit, 1, 1);
    anew = count_anew(&kit, 1, 1);
    assert_true(followed.members > 1000 && followed.members < MEMBERS);
    assert_int_equal(followed.members, anew.members);
    assert_int_equal(followed.digest, anew.digest);
    assert_int_equal(count_all(&kit, 2, 1).members, 10);
    assert_int_equal(kit.store->writes->tallies.by_half.count, 1); // small ones are not kept
    kit_done(&kit);
}

static void test_expiry(void **state)
{
    struct tally before;
    struct kit kit;

    (void)state;
    kit_init(&kit, SEGMENT);
    fill(&kit, 1, 100);
    for (int i = 0; i < 40; i++) {
        struct key key = key_of(&kit, 1, 's', i);

        change(&kit, &key, LATER_MS + (uint64_t)i / 20 * LATER_MS);
    }
    before = count_all(&kit, 1, 1);
    assert_int_equal(before.members, 100);
    assert_int_equal(count_all(&kit, 1, LATER_MS - 1).members, 100);
    assert_int_equal(count_all(&kit, 1, LATER_MS).members, 80);
    assert_int_equal(store_sweep(kit.store, LATER_MS + 2000, 1000), 20); // Redis keys wait 2 s
    assert_int_equal(count_all(&kit, 1, LATER_MS).members, 80);
    assert_int_equal(count_all(&kit, 1, 2 * LATER_MS).members, 60);
    assert_true(count_all(&kit, 1, 2 * LATER_MS).digest != before.digest);
    kit_done(&kit);
}

static void test_erased(void **state)
{
    struct key key;
    uint64_t position;
    struct kit kit;

    (void)state;
    kit_init(&kit, SEGMENT);
    fill(&kit, 1, 100);
    assert_int_equal(count_all(&kit, 1, 1).members, 100);
    key = key_of(&kit, 1, 's', 0);
    assert_int_equal(store_erase(kit.store, key.shard, &position), 0);
    assert_int_equal(count_all(&kit, 1, 1).members, 0);
    kit_done(&kit);
}

// The budget alone limits the groups, and the least recently used ones make room.
static void test_many_groups(void **state)
{
    enum { GROUPS = 80 };
    const struct tallies *tallies;
    struct kit kit;

    (void)state;
    kit_init(&kit, SEGMENT);
    tallies = &kit.store->writes->tallies;
    for (int group = 0; group <= GROUPS; group++)
        fill(&kit, 100 + group, 70);
    for (int i = 0; i <= GROUPS; i++)
        assert_int_equal(count_all(&kit, 100 + i % GROUPS, 1).members, 70);
    kit.store->settings.tally_bytes = tallies->bytes;
    assert_int_equal(count_all(&kit, 100 + GROUPS, 1).members, 70);
    for (int group = 0; group <= GROUPS; group++) {
        struct key key = key_of(&kit, 100 + group, 's', 0);

        assert_int_equal(tallies_find(tallies, &key) == NULL, group == 1);
    }
    kit_done(&kit);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_changes_are_followed),
        cmocka_unit_test(test_expiry),
        cmocka_unit_test(test_erased),
        cmocka_unit_test(test_many_groups),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
