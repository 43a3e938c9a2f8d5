// SPDX-License-Identifier: Apache-2.0
// Files that are no text in UTF-8, known by how they begin.
#ifndef BASE_FOREIGN_H
#define BASE_FOREIGN_H

#include "base/slice.h"

struct foreign {
    const char *start;
    size_t size;
    const char *what;    // "this is packed with gzip"
    const char *program; // makes lines of it: "gzip -dc"; NULL: none does
};

// A byte order mark. Its size is that of a code unit, except in UTF-8.
struct mark {
    const char *bytes;
    size_t size;
    const char *encoding; // as iconv calls it
};

// The mark with which a file begins. Without one, the size is 0 and the encoding is UTF-8.
const struct mark *foreign_mark(struct slice start);

// A zstd file begins with a frame of data, or with a skippable frame as pzstd writes it (RFC 8878,
// section 3.1.2).
bool foreign_is_zstd(struct slice start);

// NULL when the start of a file, its first 64 bytes or all, does not look like any of them.
const struct foreign *foreign_find(struct slice start);

#endif
