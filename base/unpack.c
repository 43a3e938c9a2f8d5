// SPDX-License-Identifier: Apache-2.0
#include "base/unpack.h"

#include "base/check.h"
#include "base/err.h"
#include "base/foreign.h"

#include <stdlib.h>
#include <zlib.h>
#include <zstd.h>

enum {
    PIECE = 256 * 1024,
    GZIP_WINDOW = 15 + 16, // the largest; gzip's header wanted
    ZSTD_WINDOW = 31       // the largest, of zstd --long=31
};

struct unpack {
    z_stream gzip;
    ZSTD_DCtx *zstd; // NULL: it is gzip
    bool whole;
};

static bool begins(struct slice start, const char *bytes, size_t size)
{
    return start.size >= size && memcmp(start.data, bytes, size) == 0;
}

struct unpack *unpack_new(struct slice start)
{
    bool zstd = foreign_is_zstd(start);
    struct unpack *unpack;

    if (!zstd && !begins(start, "\x1f\x8b\x08", 3))
        return NULL;
    unpack = (struct unpack *)memory_new(sizeof *unpack);
    if (zstd) {
        unpack->zstd = ZSTD_createDCtx();
        check(unpack->zstd);
        check(
            !ZSTD_isError(ZSTD_DCtx_setParameter(unpack->zstd, ZSTD_d_windowLogMax, ZSTD_WINDOW)));
    } else {
        check(inflateInit2(&unpack->gzip, GZIP_WINDOW) == Z_OK);
    }
    return unpack;
}

void unpack_free(struct unpack *unpack)
{
    if (!unpack)
        return;
    if (unpack->zstd)
        (void)ZSTD_freeDCtx(unpack->zstd);
    else
        (void)inflateEnd(&unpack->gzip);
    free(unpack);
}

static int zstd_some(struct unpack *unpack, struct slice *in, struct buffer *out)
{
    ZSTD_inBuffer from = {in->data, in->size, 0};
    ZSTD_outBuffer to = {buffer_reserve(out, PIECE), PIECE, 0};
    size_t left = ZSTD_decompressStream(unpack->zstd, &to, &from);

    if (ZSTD_isError(left))
        return ERR_INVALID;
    // Called again behind an end, it only says how much it wants of the next file.
    unpack->whole = left == 0 || (unpack->whole && from.pos == 0 && to.pos == 0);
    *in = slice_of(in->data + from.pos, in->size - from.pos);
    out->size += to.pos;
    return 0;
}

static int gzip_some(struct unpack *unpack, struct slice *in, struct buffer *out)
{
    z_stream *gzip = &unpack->gzip;
    uInt given = in->size < PIECE ? (uInt)in->size : PIECE;
    int result;

    if (unpack->whole && given == 0)
        return 0;
    if (unpack->whole)
        check(inflateReset(gzip) == Z_OK);
    gzip->next_in = (Bytef *)in->data;
    gzip->avail_in = given;
    gzip->next_out = buffer_reserve(out, PIECE);
    gzip->avail_out = PIECE;
    result = inflate(gzip, Z_NO_FLUSH);
    unpack->whole = result == Z_STREAM_END;
    if (result != Z_OK && result != Z_STREAM_END && result != Z_BUF_ERROR)
        return ERR_INVALID;
    *in = slice_of(in->data + (given - gzip->avail_in), in->size - (given - gzip->avail_in));
    out->size += PIECE - gzip->avail_out;
    return 0;
}

int unpack_some(struct unpack *unpack, struct slice *in, struct buffer *out)
{
    return unpack->zstd ? zstd_some(unpack, in, out) : gzip_some(unpack, in, out);
}

bool unpack_whole(const struct unpack *unpack)
{
    return unpack->whole;
}
