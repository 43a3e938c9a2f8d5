// SPDX-License-Identifier: Apache-2.0
// A patch turns one encoded list of places into another, so that a feed page carries only the
// places that it changes. It is a series of steps, each with a u32 offset, a u32 size of bytes to
// copy from that offset of the base, a u32 size of new bytes, and those bytes.
#ifndef NODE_DATA_FEED_PATCH_H
#define NODE_DATA_FEED_PATCH_H

#include "base/buffer.h"

// Bytes that are divided into sections, which a patch keeps or replaces whole. Zeroed, it is empty.
struct sections {
    struct buffer bytes;
    struct buffer ends; // a u32 for each section
};

// Makes a section of the bytes that were added since the previous one.
static inline void sections_end(struct sections *sections)
{
    buffer_add_u32(&sections->ends, (uint32_t)sections->bytes.size);
}

void sections_done(struct sections *sections);

// Appends a patch. It compares each section with the base's section of the same number.
void patch_make(const struct sections *base, const struct sections *target, struct buffer *out);

// Appends the target. ERR_PROTOCOL unless the copies lie in the base, in order and without overlap.
int patch_apply(struct slice base, struct slice patch, struct buffer *out);

#endif
