// SPDX-License-Identifier: Apache-2.0
// The keys that several nodes tell, put together.
#include "node/data/key.h"
#include "node/data/listed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { NODES = 4, SHARDS = 2 };

// Three copies of each shard: n0 n1 n2 own the first, n1 n2 n3 the second.
static uint16_t owners[SHARDS * 3] = {0, 1, 2, 1, 2, 3};
static struct member members[NODES];
static const struct topology topology = {.epoch = 1,
                                         .seed = 7,
                                         .shards = SHARDS,
                                         .replicas = 3,
                                         .members = members,
                                         .member_count = NODES,
                                         .owners = owners};

static uint32_t shard_of(const char *key)
{
    struct key placed;

    assert_int_equal(key_make(7, SHARDS, slice_of_text("b"), slice_of_text(key), &placed), 0);
    return placed.shard;
}

// What a node tells: letters, each followed by the number of the write that it comes from.
static void tell(struct teller *teller, const char *words, size_t most)
{
    teller->names.most = most;
    for (; *words; words += 2)
        listed_add(&teller->names, slice_of(words, 1), (uint64_t)(words[1] - '0'));
    listed_end(&teller->names);
    teller->told = true;
}

// The keys in their order; "?" behind those about which owners differ, "+" where there may be more.
static void expect(struct teller *tellers, const char *wanted)
{
    size_t at[NODES] = {0};
    struct roll roll = {&topology, tellers, slice_of_text("b"), at};
    struct roll_name name;
    char seen[100] = "";
    size_t size = 0;

    while (roll_next(&roll, &name))
        size += (size_t)snprintf(seen + size, sizeof seen - size, "%.*s%s", (int)name.key.size,
                                 (const char *)name.key.data, name.agreed ? "" : "?");
    snprintf(seen + size, sizeof seen - size, "%s", roll_more(&roll) ? "+" : "");
    assert_string_equal(seen, wanted);
    for (int i = 0; i < NODES; i++)
        listed_done(&tellers[i].names);
}

// A key of each shard.
static char in_shard(uint32_t shard)
{
    char key[2] = "a";

    while (shard_of(key) != shard)
        key[0]++;
    return key[0];
}

static void what_all_owners_have_is_there(void **state)
{
    struct teller tellers[NODES] = {0};
    char words[3] = {in_shard(0), '1', 0};
    char wanted[3] = {in_shard(0), 0, 0};

    (void)state;
    for (int i = 0; i < 3; i++)
        tell(&tellers[i], words, 10);
    tell(&tellers[3], "", 10);
    expect(tellers, wanted);
    // Another write, one that is not known, none at all; what is not an owner's does not count.
    for (int wrong = 0; wrong < 4; wrong++) {
        const char other[3] = {in_shard(0), wrong == 0 ? '2' : '0', 0};

        memset(tellers, 0, sizeof tellers);
        tell(&tellers[0], words, 10);
        tell(&tellers[1], wrong == 3 ? words : wrong == 2 ? "" : other, 10);
        tell(&tellers[2], words, 10);
        tell(&tellers[3], wrong == 3 ? other : "", 10);
        wanted[1] = wrong == 3 ? 0 : '?';
        expect(tellers, wanted);
    }
}

static void who_has_not_told_does_not_count(void **state)
{
    struct teller tellers[NODES] = {0};
    bool lacks[SHARDS] = {true, false};
    char words[3] = {in_shard(0), '1', 0};
    char wanted[2] = {in_shard(0), 0};

    (void)state;
    assert_int_equal(tellers_short(&topology, tellers, 1), 2);
    tell(&tellers[0], words, 10);
    assert_int_equal(tellers_short(&topology, tellers, 1), 1);
    tell(&tellers[1], words, 10);
    assert_int_equal(tellers_short(&topology, tellers, 1), 0);
    assert_int_equal(tellers_short(&topology, tellers, 2), 1);
    tell(&tellers[2], "", 10);
    assert_int_equal(tellers_short(&topology, tellers, 2), 0);
    assert_int_equal(tellers_short(&topology, tellers, 3), 1);
    tellers[2].lacks = lacks;
    assert_int_equal(tellers_short(&topology, tellers, 3), 2);
    expect(tellers, wanted);
}

// Behind the last key of one that has more nothing is known.
static void a_page_ends_where_one_was_cut(void **state)
{
    struct teller tellers[NODES] = {0};

    (void)state;
    for (int i = 0; i < NODES; i++)
        tell(&tellers[i], "e1b1d1a1c1", i == 2 ? 3 : 10);
    expect(tellers, "abc+");
}

// Many more than are stored come in no order; the first ones stay.
static void the_first_ones_stay(void **state)
{
    struct listed names = {.most = 100};
    char key[8];

    (void)state;
    for (uint32_t i = 0; i < 10000; i++) {
        snprintf(key, sizeof key, "%05u", i * 7919 % 10000);
        listed_add(&names, slice_of_text(key), 1);
        assert_true(names.room <= 256);
    }
    listed_end(&names);
    assert_true(names.cut);
    assert_int_equal(names.count, 100);
    for (uint32_t i = 0; i < 100; i++) {
        snprintf(key, sizeof key, "%05u", i);
        assert_true(slice_is(listed_key(&names, i), key));
    }
    listed_done(&names);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_all_owners_have_is_there),
        cmocka_unit_test(who_has_not_told_does_not_count),
        cmocka_unit_test(a_page_ends_where_one_was_cut),
        cmocka_unit_test(the_first_ones_stay),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
