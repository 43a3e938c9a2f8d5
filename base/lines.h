// SPDX-License-Identifier: Apache-2.0
// Streams the lines of a large file or a pipe, in bounded memory. It accepts gzip and zstd, CR LF,
// a UTF-8 byte order mark, and a last line without an end.
#ifndef BASE_LINES_H
#define BASE_LINES_H

#include "base/csv.h"

#define LINES_STANDARD_INPUT "standard input"

struct lines {
    const char *name;   // for messages
    uint64_t file_size; // 0: unknown
    uint64_t number;    // of the last line, from 1; a CSV row has the number of its first line
    bool lacks_feed;    // the last line ended with the file
    bool is_plain;      // set before the first read: nothing is decompressed
    char separator;     // of CSV, in which a quoted line feed ends no line; 0: not CSV
    char problem[96];   // after an error
    // private
    int file;
    size_t line_max;
    bool has_ended;
    bool is_preview; // of another reader, which owns the file
    uint64_t bytes_read;
    struct buffer bytes;
    size_t last, at;      // in `bytes`: where the last line and the next one begin
    uint64_t inner_feeds; // within the last line
    struct csv_scan scan;
    size_t searched;       // bytes from `at` on that have no line feed
    struct unpack *unpack; // NULL: the file is not compressed
    struct buffer packed;
    struct slice unread; // of `packed`
};

// "-" is standard input. `path` must outlive the reader. On ERR_IO, `why` gets a message.
int lines_open(const char *path, size_t line_max, struct lines *out, struct buffer *why);
void lines_close(struct lines *lines);

// Makes `out` a second reader of a plain file, and consumes nothing. Call it before the first read.
// Of a pipe, `out` sees the lines that arrive before it ends, pauses or has sent 4 MiB. Returns
// whether that is the whole input.
bool lines_preview(struct lines *lines, struct lines *out);

// Takes the next line without its end; it is valid until the next call. Returns 1, or 0 at the end
// of the file. ERR_AGAIN: a pipe has no line yet, and `may_wait` is false. ERR_IO, ERR_INVALID and
// ERR_TOO_LARGE set lines->problem.
int lines_read(struct lines *lines, bool may_wait, struct slice *out);

// The same, but it waits, refuses a file that is not text, and appends a message to `why`.
int lines_next(struct lines *lines, struct slice *out, struct buffer *why);

// As lines_next, but returns ERR_AGAIN instead of waiting. With `is_plain`, it never blocks.
int lines_next_ready(struct lines *lines, struct slice *out, struct buffer *why);

// As lines_next, for a file of records of `size` bytes.
int lines_take(struct lines *lines, size_t size, struct slice *out, struct buffer *why);

// As text_file_read, for a file that may be compressed. The message in `why` names the file.
int lines_read_all(const char *path, size_t size_max, struct buffer *out, struct buffer *why);

// Reads CSV from now on, beginning with the line that was just taken.
void lines_reread_as_csv(struct lines *lines, char separator);

// The beginning of the file. Valid only directly after the first line.
static inline struct slice lines_head(const struct lines *lines)
{
    return buffer_slice(&lines->bytes);
}

// The bytes of an uncompressed file that have been taken.
static inline uint64_t lines_offset(const struct lines *lines)
{
    return lines->bytes_read - (lines->bytes.size - lines->at);
}

#endif
