// SPDX-License-Identifier: Apache-2.0
// The reader for small text files, such as settings, keys, passwords, cursors and scripts. It gives
// the same text whichever editor saved the file: UTF-16 with a byte order mark becomes UTF-8, the
// mark is dropped, and CR LF and CR become LF. Other bytes are not changed.
#ifndef BASE_TEXT_FILE_H
#define BASE_TEXT_FILE_H

#include "base/buffer.h"

// Appends the text of a file of at most `size_max` bytes to `out`, followed by a NUL that its size
// does not count. A NULL path is standard input. No other copy of a UTF-8 file below 64 KiB stays
// in memory, so it may contain secrets.
//
// On failure, `why` gets the cause without the path. ERR_IO: errno is set. ERR_INVALID: the file is
// not text.
int text_file_read(const char *path, size_t size_max, struct buffer *out, struct buffer *why);

// Reads the undecoded bytes of the first line and its end into `raw`, and consumes nothing after
// them. Stops after `size_max` bytes. Returns 0 or an errno value.
int text_file_first_line(int file, size_t size_max, struct buffer *raw);

// The conversion of text_file_read, for bytes that have already been read.
int text_file_decode(struct slice raw, struct buffer *out, struct buffer *why);

#endif
