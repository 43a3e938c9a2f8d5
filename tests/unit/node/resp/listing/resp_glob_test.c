// SPDX-License-Identifier: Apache-2.0
// Glob patterns: fixed examples, and random ones against the C library's fnmatch.
#include "node/resp/listing/glob.h"

#include "base/rng.h"
#include "node/data/key.h"

#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static bool matches(const char *pattern, const char *text)
{
    struct arena arena = {0};
    bool result = glob_matches(glob_compile(&arena, slice_of_text(pattern)), slice_of_text(text));

    arena_done(&arena);
    return result;
}

// The cases in which Redis differs from fnmatch, and the ends of the byte range.
static void test_examples(void **state)
{
    static const char *const rows[][3] = {
        {"", "", "a"},       {"[c-a]", "b", "d"},  {"[ab", "b", "["},
        {"a\\", "a\\", "a"}, {"[\\]]", "]", "\\"}, {"[\xfe-\xff]", "\xff", "\xfd"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        assert_true(matches(rows[i][0], rows[i][1]));
        assert_false(matches(rows[i][0], rows[i][2]));
    }
}

static void test_longest_text(void **state)
{
    char text[KEY_SIZE_MAX + 1] = "", pattern[2 * KEY_SIZE_MAX] = "";

    (void)state;
    memset(text, 'a', KEY_SIZE_MAX);
    memset(pattern, '?', KEY_SIZE_MAX);
    assert_true(matches(pattern, text));
    memset(pattern, '?', sizeof pattern - 1);
    assert_false(matches(pattern, text));
    memset(pattern, '*', sizeof pattern - 2);
    assert_true(matches(pattern, text));
}

// Each text is derived from its pattern, so that long ones match often enough.
static void test_random(void **state)
{
    static const char *const tokens[][2] = {{"a", "a"},    {"b", "b"},    {"?", "c"},
                                            {"\\*", "*"},  {"[^a]", "b"}, {"[a-b]", "a"},
                                            {"[ac]", "c"}, {"*", "ab"},   {"*", ""}};
    uint32_t hits = 0, rounds = 5000;
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (uint32_t round = 0; round < rounds; round++) {
        char pattern[1024] = "", text[512] = "";
        uint64_t count = rng_below(&rng, round % 2 ? 8 : 200);

        for (uint64_t i = 0; i < count; i++) {
            uint64_t token = rng_below(&rng, sizeof tokens / sizeof tokens[0]);

            strcat(pattern, tokens[token][0]);
            strcat(text, rng_below(&rng, count) ? tokens[token][1] : "c");
        }
        if (matches(pattern, text) != (fnmatch(pattern, text, 0) == 0))
            fail_msg("%s on %s", pattern, text);
        hits += matches(pattern, text);
    }
    assert_in_range(hits, rounds / 10, rounds - rounds / 10);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_examples),
        cmocka_unit_test(test_longest_text),
        cmocka_unit_test(test_random),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
