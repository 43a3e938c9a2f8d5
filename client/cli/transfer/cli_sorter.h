// SPDX-License-Identifier: Apache-2.0
// An external merge sort. Entries are collected in memory, spilled as sorted runs to an unlinked
// file in TMPDIR, and merged when they are read. Memory holds one chunk, plus a small buffer for
// each run. Entries with equal keys keep their order.
#ifndef CLIENT_CLI_TRANSFER_CLI_SORTER_H
#define CLIENT_CLI_TRANSFER_CLI_SORTER_H

#include "base/buffer.h"

#include <stdio.h>

enum { SORTER_CHUNK = 32 << 20 };

struct sort_key {
    uint64_t first, second;
};

static inline bool sort_key_equal(struct sort_key a, struct sort_key b)
{
    return a.first == b.first && a.second == b.second;
}

// Zeroed at first.
struct sorter {
    size_t chunk_size; // bytes; 0: SORTER_CHUNK
    uint64_t count;    // entries added
    uint64_t taken;
    int error; // the errno of the first failure of the temporary file
    // private
    struct buffer entries, payloads; // of the chunk
    FILE *file;
    uint64_t file_size;
    struct sorted_run *runs; // a binary heap during the merge
    size_t run_count;
    bool is_reading;
};

// Copies the payload. Returns false after an error.
bool sorter_add(struct sorter *sorter, struct sort_key key, struct slice payload);

// Takes the smallest entry; the payload is valid until the next call. No entry may be added
// afterwards. Returns false at the end, and after an error.
bool sorter_take(struct sorter *sorter, struct sort_key *out_key, struct slice *out_payload);

// Describes sorter->error and its remedy.
void sorter_explain(const struct sorter *sorter, char *out, size_t size);

void sorter_done(struct sorter *sorter);

// TMPDIR, or its default.
const char *temporary_directory(void);

// Opens an unlinked file there, or returns NULL and sets errno.
FILE *temporary_open(void);

#endif
