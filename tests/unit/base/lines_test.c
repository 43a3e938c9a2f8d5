// SPDX-License-Identifier: Apache-2.0
// Files of lines as they come: packed, in several parts, cut off, damaged, with a mark in front, in
// another encoding.
#include "base/err.h"
#include "base/lines.h"
#include "tests/lib/files.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <zlib.h>
#include <zstd.h>

#include <cmocka.h>

enum { LINES = 100000 }; // more than is unpacked at once

static void add_gzip(struct buffer *out, struct slice bytes)
{
    z_stream gzip = {0};
    size_t room = bytes.size + 1000;

    assert_int_equal(deflateInit2(&gzip, 1, Z_DEFLATED, 15 + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
    gzip.next_in = (Bytef *)bytes.data;
    gzip.avail_in = (uInt)bytes.size;
    gzip.next_out = buffer_reserve(out, room);
    gzip.avail_out = (uInt)room;
    assert_int_equal(deflate(&gzip, Z_FINISH), Z_STREAM_END);
    out->size += gzip.total_out;
    assert_int_equal(deflateEnd(&gzip), Z_OK);
}

static void add_zstd(struct buffer *out, struct slice bytes)
{
    size_t room = ZSTD_compressBound(bytes.size);
    size_t size = ZSTD_compress(buffer_reserve(out, room), room, bytes.data, bytes.size, 1);

    assert_false(ZSTD_isError(size));
    out->size += size;
}

// Reads a file with these bytes to its end or to an error; returns how many lines it has. Lines
// that are numbers must be their own.
static uint64_t lines_of(struct slice bytes, int expected, const char *sentence)
{
    char folder[FILES_PATH_SIZE];
    char path[FILES_PATH_SIZE + 8];
    struct buffer why = {0};
    struct lines lines;
    struct slice line;
    uint64_t count = 0;
    int got;

    files_make_folder(folder);
    snprintf(path, sizeof path, "%s/log", folder);
    assert_true(files_write(path, bytes));
    assert_int_equal(lines_open(path, 100, &lines, &why), 0);
    for (; (got = lines_next(&lines, &line, &why)) > 0; count++) {
        char number[32];

        snprintf(number, sizeof number, "%llu", (unsigned long long)count % LINES);
        assert_true(slice_is(line, number));
    }
    assert_int_equal(got, expected);
    lines_close(&lines);
    files_remove_folder(folder);
    buffer_add_u8(&why, 0);
    if (got)
        assert_string_equal(strstr((const char *)why.data, "/log: ") + 6, sentence);
    buffer_done(&why);
    return count;
}

static struct buffer numbers(void)
{
    struct buffer text = {0};

    for (int i = 0; i < LINES; i++)
        buffer_add_format(&text, "%d\n", i);
    return text;
}

static void packed_files(void **state)
{
    void (*const add[])(struct buffer *, struct slice) = {add_gzip, add_zstd};
    struct buffer text = numbers();

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        struct buffer packed = {0};
        size_t one;

        add[i](&packed, buffer_slice(&text));
        one = packed.size;
        assert_int_equal(lines_of(buffer_slice(&packed), 0, ""), LINES);
        add[i](&packed, buffer_slice(&text)); // one behind the other, as by cat
        assert_int_equal(lines_of(buffer_slice(&packed), 0, ""), 2 * LINES);
        lines_of(slice_of(packed.data, one - 5), ERR_INVALID, "the compressed file is truncated");
        lines_of(slice_of(packed.data, one + 5), ERR_INVALID, "the compressed file is truncated");
        memset(packed.data + one, 0xff, 8);
        lines_of(buffer_slice(&packed), ERR_INVALID, "the compressed file is corrupt");
        buffer_done(&packed);
    }
    buffer_done(&text);
}

static void zstd_may_begin_with_a_skippable_frame(void **state)
{
    struct buffer text = numbers(), packed = {0}, twice = {0};

    (void)state;
    buffer_add(&packed, "\x50\x2a\x4d\x18\4\0\0\0size", 12);
    add_zstd(&packed, buffer_slice(&text));
    assert_int_equal(lines_of(buffer_slice(&packed), 0, ""), LINES);
    packed.data[0] = 0x5f;
    assert_int_equal(lines_of(buffer_slice(&packed), 0, ""), LINES);
    add_gzip(&twice, buffer_slice(&packed));
    lines_of(buffer_slice(&twice), ERR_INVALID,
             "this is compressed with zstd; convert it to text with zstd -dc");
    buffer_done(&text);
    buffer_done(&packed);
    buffer_done(&twice);
}

static void text_in_other_forms(void **state)
{
    static const struct {
        const char *bytes;
        size_t size;
        int err;
        const char *sentence;
    } cases[] = {
        {"\xef\xbb\xbf"
         "0\n1\r\n2",
         9, 0, ""},
        {"\xff\xfe"
         "0\0\n\0",
         6, ERR_INVALID,
         "this is text in UTF-16; convert it to text with iconv -f UTF-16 -t UTF-8"},
        {"BZh91AY&SY....", 14, ERR_INVALID,
         "this is compressed with bzip2; convert it to text with bzip2 -dc"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        assert_int_equal(
            lines_of(slice_of(cases[i].bytes, cases[i].size), cases[i].err, cases[i].sentence),
            i == 0 ? 3 : 0);
}

// The text in a packed file is looked at like any other.
static void packed_in_another_form(void **state)
{
    struct buffer packed = {0}, twice = {0};

    (void)state;
    add_gzip(&packed, slice_of("\xef\xbb\xbf"
                               "0\n1\n",
                               7));
    assert_int_equal(lines_of(buffer_slice(&packed), 0, ""), 2);
    add_gzip(&twice, buffer_slice(&packed));
    lines_of(buffer_slice(&twice), ERR_INVALID,
             "this is compressed with gzip; convert it to text with gzip -dc");
    buffer_done(&packed);
    buffer_done(&twice);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(packed_files),
        cmocka_unit_test(zstd_may_begin_with_a_skippable_frame),
        cmocka_unit_test(text_in_other_forms),
        cmocka_unit_test(packed_in_another_form),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
