// SPDX-License-Identifier: Apache-2.0
// Bytes packed with gzip or zstd, unpacked piece by piece: bytes in, bytes out, no file. Several
// files packed one behind the other are one.
#ifndef BASE_UNPACK_H
#define BASE_UNPACK_H

#include "base/buffer.h"

struct unpack;

// NULL when bytes that begin so are not packed, or in a way that is not known here.
struct unpack *unpack_new(struct slice start);
void unpack_free(struct unpack *unpack);

// Takes from `in` what it can use and appends a bounded piece to `out`; nothing when it wants more
// bytes. ERR_INVALID: they are damaged.
int unpack_some(struct unpack *unpack, struct slice *in, struct buffer *out);

// True when it has all of a file: the bytes may end here.
bool unpack_whole(const struct unpack *unpack);

#endif
