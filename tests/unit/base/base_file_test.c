// SPDX-License-Identifier: Apache-2.0
// Decoding small text files, and replacing files.
#include "base/err.h"
#include "base/file.h"
#include "base/text_file.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#define BYTES(literal) slice_of(literal, sizeof(literal) - 1)

static void decodes(struct slice raw, const char *text)
{
    struct buffer out = {0}, why = {0};

    assert_int_equal(text_file_decode(raw, &out, &why), 0);
    assert_string_equal((char *)out.data, text);
    assert_int_equal(out.size, strlen(text));
    buffer_done(&out);
}

static void refuses(struct slice raw, const char *cause)
{
    struct buffer out = {0}, why = {0};

    assert_int_equal(text_file_decode(raw, &out, &why), ERR_INVALID);
    assert_int_equal(out.size, 0);
    assert_non_null(memmem(why.data, why.size, cause, strlen(cause)));
    buffer_done(&out);
    buffer_done(&why);
}

static void test_encodings(void **state)
{
    (void)state;
    decodes((struct slice){0}, "");
    decodes(BYTES("\xef\xbb\xbfx\r\ny\r\r\nz\n\n"), "x\ny\n\nz\n\n");
    decodes(BYTES(" \xe9 "), " \xe9 ");
    decodes(BYTES("\xff\xfex\0\x0a\x4e\x3d\xd8\0\xde\r\0\n\0"), "x\u4e0a\U0001f600\n");
    decodes(BYTES("\xfe\xff\0x\x4e\x0a"), "x\u4e0a");
    refuses(BYTES("x\0y\0"), "not a text file");
    refuses(BYTES("\0x\0y"), "not a text file");
    refuses(BYTES("\xff\xfex\0y"), "malformed UTF-16");
    refuses(BYTES("\xff\xfe\x3d\xd8x\0"), "malformed UTF-16");
    refuses(BYTES("\xff\xfe\0\0x\0\0\0"), "UTF-32");
    refuses(BYTES("\x1f\x8b\x08\0"), "gzip");
    refuses(BYTES("xy\0z"), "NUL");
    refuses(BYTES("x\0yz"), "NUL");
}

// U+4E0A contains the byte of a line feed.
static void test_first_line_leaves_the_rest(void **state)
{
    struct buffer raw = {0};
    char rest[8];
    int ends[2];

    (void)state;
    assert_int_equal(pipe(ends), 0);
    assert_int_equal(file_write_all(ends[1], BYTES("\xff\xfe\x0a\x4ex\0\n\0y\0")), 0);
    assert_int_equal(text_file_first_line(ends[0], 100, &raw), 0);
    decodes(buffer_slice(&raw), "\u4e0ax\n");
    assert_int_equal(read(ends[0], rest, sizeof rest), 2);
    assert_int_equal(close(ends[0]) | close(ends[1]), 0);
    buffer_done(&raw);
}

static void test_replace_and_read(void **state)
{
    const char *parent = getenv("TMPDIR");
    char folder[] = "files.XXXXXX";
    struct buffer text = {0}, why = {0};
    struct stat status;

    (void)state;
    assert_true(chdir(parent ? parent : "/tmp") == 0 && mkdtemp(folder) && chdir(folder) == 0);
    assert_int_equal(text_file_read("file", 3, &text, &why), ERR_IO);
    assert_int_equal(errno, ENOENT);
    assert_int_equal(file_replace("file", BYTES("older"), 0644), 0);
    assert_int_equal(text_file_read("file", 3, &text, &why), ERR_IO);
    assert_int_equal(errno, EFBIG);

    assert_int_equal(symlink("other", "file.tmp"), 0); // a leftover is not followed
    assert_int_equal(file_replace("file", BYTES("new"), 0600), 0);
    assert_int_equal(text_file_read("file", 3, &text, &why), 0);
    assert_string_equal((char *)text.data, "new");
    assert_int_equal(lstat("file", &status), 0);
    assert_int_equal(status.st_mode, S_IFREG | 0600);

    assert_int_equal(mkdir("folder", 0700), 0);
    assert_int_equal(file_replace("folder", BYTES("x"), 0600), EISDIR);
    assert_false(unlink("file") || rmdir("folder") || chdir(".."));
    assert_int_equal(rmdir(folder), 0); // no temporary file is left
    buffer_done(&text);
    buffer_done(&why);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_encodings),
        cmocka_unit_test(test_first_line_leaves_the_rest),
        cmocka_unit_test(test_replace_and_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
