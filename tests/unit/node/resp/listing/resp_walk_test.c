// SPDX-License-Identifier: Apache-2.0
// Listings of two keys with the same 64-bit hash, whose records are interleaved across pages.
#include "tests/lib/typed_store.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

// They collide under the seed of the typed store.
#define SET    "{t}xc44ngvfiv"
#define STRING "{t}veywietglh"

static int occurrences(const char *text, const char *key)
{
    int count = 0;

    for (; (text = strstr(text, key)); text++)
        count++;
    return count;
}

static void assert_lists_both(struct typed_store *store, const char *command)
{
    const char *reply = typed_store_say(store, command);

    assert_int_equal(occurrences(reply, SET), 1);
    assert_int_equal(occurrences(reply, STRING), 1);
}

static void colliding_keys_are_listed_once(void **state)
{
    struct typed_store store;
    char command[64];

    (void)state;
    typed_store_init(&store);
    typed_store_say(&store, "SET " STRING " 1\r\n");
    for (int members = 1; members <= 100; members++) {
        snprintf(command, sizeof command, "SADD " SET " m%d\r\n", members);
        assert_string_equal(typed_store_say(&store, command), ":1\r\n");
        assert_memory_equal(store.records[0].tree_key, store.records[members].tree_key, 8);
        assert_string_equal(typed_store_say(&store, "DBSIZE\r\n"), ":2\r\n");
        assert_lists_both(&store, "KEYS *\r\n");
        assert_lists_both(&store, "SCAN 0\r\n");
    }
    store.all.may_flush = true;
    assert_string_equal(typed_store_say(&store, "FLUSHDB\r\n"), "+OK\r\n");
    assert_int_equal(store.count, 0);
    typed_store_done(&store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(colliding_keys_are_listed_once)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
