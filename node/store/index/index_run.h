// SPDX-License-Identifier: Apache-2.0
// A run of the index: names in their order, in a file that is written once and then only read. Its
// blocks have 4 KiB each:
//
//      0  u64  XXH3-64 of the rest, mixed with the index, the run and the block's place
//      8  u16  bytes in use; the top bit: this is the last block
//     10  names. Of each: varint: how many bytes are those of the name before (the first: 0);
//         varint: how many follow, twice, and 1 more when the key is gone; these bytes
//     then zeros
//
// Runs are numbered as they come, and one that was made of several has the numbers of all: its file
// is called FIRST-LAST, in hexadecimal digits.
#ifndef NODE_STORE_INDEX_INDEX_RUN_H
#define NODE_STORE_INDEX_INDEX_RUN_H

#include "base/buffer.h"
#include "node/store/index/index_name.h"

enum { INDEX_BLOCK = 4096 };

// Where the runs of an index are.
struct index_folder {
    int fd; // -1: they have no names, and go with the process
    bool no_sync;
    uint64_t id; // of the index: another one's runs are damaged
};

struct index_run {
    uint64_t first, last;
    uint32_t blocks;
    int fd;
    uint64_t seed; // of its blocks' sums
};

// ERR_NOT_FOUND, ERR_DAMAGED: it is of another index, or not whole; ERR_IO.
int index_run_open(const struct index_folder *folder, uint64_t first, uint64_t last,
                   struct index_run *out);
void index_run_close(struct index_run *run);
void index_run_remove(const struct index_folder *folder, struct index_run *run); // closes it, too

// ---- writing

struct index_writer {
    const struct index_folder *folder;
    struct index_run run;
    struct buffer blocks;   // not written yet; the last one is being filled
    uint32_t written;       // blocks
    struct index_name name; // the last one
    int err;                // of the first call that failed; the others do nothing
};

void index_writer_begin(struct index_writer *writer, const struct index_folder *folder,
                        uint64_t first, uint64_t last);
// In their order, each once.
void index_writer_add(struct index_writer *writer, struct slice name, bool gone);
// The run, on stable storage. ERR_DISK_FULL: also when little would be left for the rest of the
// store; ERR_IO. Then nothing is left of it.
int index_writer_end(struct index_writer *writer, struct index_run *out);

// ---- reading

// The first names of the blocks that binary searches of one run have probed, as far as they fit.
struct index_probes {
    uint64_t seed; // of the run
    uint32_t used; // bytes
    struct {
        uint16_t at, size; // size 0: not known
    } names[2048];         // the search goes from probe i to 2 i + 1 or 2 i + 2
    uint8_t bytes[UINT16_MAX];
};

// Zeroed before its first use. A seek within the block that it has loaded reads nothing.
struct index_cursor {
    const struct index_run *run;
    struct slice name; // here; empty: at the end
    bool gone;
    uint64_t seed;        // of the run from which it has loaded a block
    uint32_t block;       // that is here
    struct reader behind; // names of the block
    struct index_name last;
    uint32_t count;                   // names of the block up to `last`; 0: no block is loaded
    uint16_t starts[INDEX_BLOCK / 2]; // where they begin
    uint8_t bytes[INDEX_BLOCK];
    struct index_probes probes;
};

// To the first name greater than `after`, and to the next one. ERR_DAMAGED, also when it cannot be
// read.
int index_cursor_seek(struct index_cursor *cursor, const struct index_run *run, struct slice after);
int index_cursor_next(struct index_cursor *cursor);

// To the last name less than `before` (empty: of all), and to the previous one. The same errors.
int index_cursor_seek_back(struct index_cursor *cursor, const struct index_run *run,
                           struct slice before);
int index_cursor_previous(struct index_cursor *cursor);

#endif
