// SPDX-License-Identifier: Apache-2.0
#include "base/foreign.h"

static const struct foreign foreigns[] = {
    {"\x1f\x8b\x08", 3, "this is compressed with gzip", "gzip -dc"},
    {"\xfd"
     "7zXZ\0",
     6, "this is compressed with xz", "xz -dc"},
    {"BZh91AY&SY", 10, "this is compressed with bzip2", "bzip2 -dc"},
    {"\x04\x22\x4d\x18", 4, "this is compressed with lz4", "lz4 -dc"},
    {"PK\3\4", 4, "this is a zip file (if it is a spreadsheet, save it as CSV)", "unzip -p"},
    {"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", 8, "this is a spreadsheet: save it as CSV", NULL},
    {"SQLite format 3\0", 16, "this is an SQLite database: export a table as CSV", NULL},
    {"PAR1\x15", 5, "this is a Parquet file: export it as CSV or JSON lines", NULL},
    {"Obj\x01", 4, "this is an Avro file: export it as CSV or JSON lines", NULL},
};

// The longer mark comes first, because it begins like another.
static const struct mark marks[] = {{"\xef\xbb\xbf", 3, "UTF-8"},
                                    {"\xff\xfe\0\0", 4, "UTF-32LE"},
                                    {"\xff\xfe", 2, "UTF-16LE"},
                                    {"\xfe\xff", 2, "UTF-16BE"},
                                    {"", 0, "UTF-8"}};

const struct mark *foreign_mark(struct slice start)
{
    const struct mark *mark = marks;

    while (mark->size &&
           (start.size < mark->size || memcmp(start.data, mark->bytes, mark->size) != 0))
        mark++;
    return mark;
}

// "REDIS0011" or "VALKEY080", then an opcode.
static bool is_rdb(struct slice start)
{
    return start.size > 9 && start.data[8] >= '0' && start.data[8] <= '9' &&
           start.data[9] >= 0xf5 &&
           (memcmp(start.data, "REDIS0", 6) == 0 || memcmp(start.data, "VALKEY", 6) == 0);
}

bool foreign_is_zstd(struct slice start)
{
    return start.size >= 4 &&
           (memcmp(start.data, "\x28\xb5\x2f\xfd", 4) == 0 ||
            ((start.data[0] & 0xf0) == 0x50 && memcmp(start.data + 1, "\x2a\x4d\x18", 3) == 0));
}

const struct foreign *foreign_find(struct slice start)
{
    static const struct foreign zstd = {NULL, 0, "this is compressed with zstd", "zstd -dc"};
    static const struct foreign rdb = {
        NULL, 0,
        "this is a Redis RDB file, which quorate cannot read: start redis-server on it, and use "
        "quorate load --from-redis HOST:PORT",
        NULL};
    static const struct foreign utf16 = {NULL, 0, "this is text in UTF-16",
                                         "iconv -f UTF-16 -t UTF-8"};
    static const struct foreign utf32 = {NULL, 0, "this is text in UTF-32",
                                         "iconv -f UTF-32 -t UTF-8"};
    size_t mark_size = foreign_mark(start)->size;

    if (mark_size == 2 || mark_size == 4)
        return mark_size == 2 ? &utf16 : &utf32;
    if (is_rdb(start))
        return &rdb;
    if (foreign_is_zstd(start))
        return &zstd;
    for (size_t i = 0; i < sizeof foreigns / sizeof foreigns[0]; i++) {
        if (start.size >= foreigns[i].size &&
            memcmp(start.data, foreigns[i].start, foreigns[i].size) == 0)
            return &foreigns[i];
    }
    return NULL;
}
