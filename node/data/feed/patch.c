// SPDX-License-Identifier: Apache-2.0
#include "node/data/feed/patch.h"

#include "base/err.h"

void sections_done(struct sections *sections)
{
    buffer_done(&sections->bytes);
    buffer_done(&sections->ends);
}

static size_t count_of(const struct sections *sections)
{
    return sections->ends.size / sizeof(uint32_t);
}

static uint32_t offset_of(const struct sections *sections, size_t index)
{
    return index ? bytes_u32(sections->ends.data + (index - 1) * sizeof(uint32_t)) : 0;
}

static struct slice span_of(const struct sections *sections, size_t from, size_t to)
{
    uint32_t offset = offset_of(sections, from);

    return slice_of(sections->bytes.data + offset, offset_of(sections, to) - offset);
}

static bool is_kept(const struct sections *base, const struct sections *target, size_t index)
{
    return index < count_of(base) &&
           slice_equal(span_of(base, index, index + 1), span_of(target, index, index + 1));
}

void patch_make(const struct sections *base, const struct sections *target, struct buffer *out)
{
    for (size_t at = 0, count = count_of(target); at < count;) {
        size_t kept = at, changed;

        while (at < count && is_kept(base, target, at))
            at++;
        changed = at;
        while (at < count && !is_kept(base, target, at))
            at++;
        buffer_add_u32(out, offset_of(base, kept));
        buffer_add_u32(out, (uint32_t)span_of(target, kept, changed).size);
        buffer_add_u32(out, (uint32_t)span_of(target, changed, at).size);
        buffer_add_slice(out, span_of(target, changed, at));
    }
}

int patch_apply(struct slice base, struct slice patch, struct buffer *out)
{
    struct reader reader = reader_of(patch);

    for (uint64_t reached = 0; reader_left(&reader);) {
        uint64_t offset = reader_u32(&reader);
        uint32_t size = reader_u32(&reader);
        struct slice added = reader_slice(&reader, reader_u32(&reader));

        if (reader.failed || offset < reached || offset + size > base.size)
            return ERR_PROTOCOL;
        if (size)
            buffer_add(out, base.data + offset, size);
        buffer_add_slice(out, added);
        reached = offset + size;
    }
    return 0;
}
