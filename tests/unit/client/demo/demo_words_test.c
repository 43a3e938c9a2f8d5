// SPDX-License-Identifier: Apache-2.0
// What is typed in a demo, and whose connections are whose.
#include "base/err.h"
#include "client/demo/names.h"
#include "client/demo/speaker.h"
#include "client/shell/events.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define UNTERMINATED "unterminated quote: close it; for a value of several lines, use put KEY @FILE"

// "kind: word|word|", or the sentence about what is wrong.
static void split_is(const char *line, const char *wanted)
{
    struct buffer text = {0};
    struct words words;

    if (words_split(line, &words, &text) == 0) {
        buffer_add_format(&text, "%s%s:", words.refused ? "!" : "", words.own ? "own" : "");
        for (int i = 0; i < words.count; i++)
            buffer_add_format(&text, " %s|", words.items[i]);
        assert_null(words.items[words.count]);
    }
    buffer_add_u8(&text, 0);
    assert_string_equal((const char *)text.data, wanted);
    words_done(&words);
    buffer_done(&text);
}

static void lines_become_words(void **state)
{
    (void)state;
    split_is("", ":");
    split_is("  # nothing", ":");
    split_is("put colour red", ": put| colour| red|");
    split_is("  put\tcolour   'dark  red' # why", ": put| colour| dark  red|");
    split_is("put k \"it's\" 'say \"no\"'", ": put| k| it's| say \"no\"|");
    split_is("put k a\\ b\\\\ \"\\\"\" '\\' \"\"", ": put| k| a b\\| \"| \\| |");
    split_is("get a#b", ": get| a#b|");
    split_is("\\kill n2", "own: kill| n2|");
    split_is("  \\", "own:");
    split_is("! put k v", "!: put| k| v|");
    split_is("! \\kill n9", "!own: kill| n9|");
    split_is("!put", "!: put|");
    split_is("put k \"C:\\dir\\1\\$\"", ": put| k| C:\\dir\\1$|");
    split_is("put {\\\"a\\\":1} \"{\\\"a\\\"}\" --o=\"a b\" \"[]\"",
             ": put| {\"a\":1}| {\"a\"}| --o=a b| []|");
    split_is("put {user1}:\"a b\" \"[INFO] \"'x'", ": put| {user1}:a b| [INFO] x|");
    split_is("put \"a\"\"b\" 'a'\\''b'", ": put| ab| a'b|");
    split_is("put \\€ \"\\€\\Ü\\\xdc\"", ": put| €| €\\Ü\\\xdc|");
    split_is("put 'k", UNTERMINATED);
    split_is("put \"k'", UNTERMINATED);
}

static void words_have_a_bound(void **state)
{
    char line[2 * WORDS_MAX + 3];

    (void)state;
    for (size_t i = 0; i < sizeof line; i++)
        line[i] = i % 2 ? ' ' : 'x';
    line[2 * WORDS_MAX] = 0;
    assert_true(strlen(line) == 2 * WORDS_MAX);
    {
        struct buffer why = {0};
        struct words words;

        assert_int_equal(words_split(line, &words, &why), 0);
        assert_int_equal(words.count, WORDS_MAX);
        words_done(&words);
    }
    line[2 * WORDS_MAX] = 'x';
    line[2 * WORDS_MAX + 1] = 0;
    split_is(line, "more than 64 words");
}

// The side of each of five nodes, as a digit; or what is wrong.
static void sides_are(const char *line, const char *wanted)
{
    uint32_t sides[NODES_MAX];
    struct buffer text = {0};
    struct words words;

    assert_int_equal(words_split(line, &words, &text), 0);
    if (words_read_sides(&words, 5, sides, &text) == 0) {
        for (int i = 0; i < 5; i++)
            buffer_add_format(&text, "%u", sides[i]);
    }
    buffer_add_u8(&text, 0);
    assert_string_equal((const char *)text.data, wanted);
    words_done(&words);
    buffer_done(&text);
}

static void cuts_have_sides(void **state)
{
    (void)state;
    sides_are("\\cut n1,n2 | n3,n4,n5", "11222");
    sides_are("\\cut n1 n2|n3 ,n4,n5", "11222");
    sides_are("\\cut n2", "01000");
    sides_are("\\cut n1 | n3", "10200");
    sides_are("\\cut n1 | n2 | n3 | n4 | n5", "12345");
    sides_are("\\cut n1,n2 | n2", "n2 is named twice");
    sides_are("\\cut n1,n6", "there is no node n6: name one of n1 to n5");
    sides_are("\\cut n1,n2,n3,n4,n5", "name the sides of the partition, as in \\cut n1,n2 | n3");
    sides_are("\\cut |", "name the sides of the partition, as in \\cut n1,n2 | n3");
}

static void nodes_have_names(void **state)
{
    static const char *const wrong[] = {"", "n", "n0", "n4", "n11", "2", "m1"};
    struct buffer why = {0};
    uint32_t node = 7;

    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(words_read_node(wrong[i], 3, &node, &why), ERR_INVALID);
    assert_int_equal(node, 7);
    assert_int_equal(words_read_node("n3", 3, &node, &why), 0);
    assert_int_equal(node, 2);
    buffer_done(&why);
}

static void connections_have_owners(void **state)
{
    struct sockaddr_in to = {.sin_family = AF_INET}, from;
    int listener = socket(AF_INET, SOCK_STREAM, 0), near = socket(AF_INET, SOCK_STREAM, 0), far;
    pid_t with[] = {0, getppid(), getpid()};
    socklen_t size = sizeof to;

    (void)state;
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(bind(listener, (struct sockaddr *)&to, size), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&to, &size), 0);
    assert_int_equal(connect(near, (struct sockaddr *)&to, size), 0);
    far = accept(listener, (struct sockaddr *)&from, &size);
    assert_true(far >= 0);
    assert_int_equal(speaker_find(with, 3, &from, &to), 2);
    assert_int_equal(speaker_find(with, 2, &from, &to), SPEAKER_CLIENT);
    close(near);
    assert_int_equal(speaker_find(with, 3, &from, &to), SPEAKER_GONE);
    close(far);
    close(listener);
}

// Takes longer than the polling interval, as any check can on a busy machine.
static bool true_at_third_call(void *data)
{
    int *calls = data;

    usleep(50000);
    return ++*calls == 3;
}

static void a_slow_check_is_repeated(void **state)
{
    static struct events events;
    int calls = 0;

    (void)state;
    events_init(&events);
    assert_true(events_until(&events, true_at_third_call, &calls, UINT32_MAX));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_become_words),      cmocka_unit_test(words_have_a_bound),
        cmocka_unit_test(cuts_have_sides),         cmocka_unit_test(nodes_have_names),
        cmocka_unit_test(connections_have_owners), cmocka_unit_test(a_slow_check_is_repeated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
