// SPDX-License-Identifier: Apache-2.0
// The files of the change log: in a directory, or in memory for tests and the simulator. The
// checkpoint's thread writes and removes files while the loop's thread reads others.
#ifndef NODE_STORE_FEED_FEED_FILES_H
#define NODE_STORE_FEED_FEED_FILES_H

#include "base/buffer.h"

// A file is named after its number and the last log position in it.
struct feed_file {
    uint64_t number;
    uint64_t upto;
    uint64_t size;
};

struct feed_files;

struct feed_files_calls {
    // Appends a struct feed_file for each file, in any order.
    void (*list)(struct feed_files *files, struct buffer *out);
    // Reads exactly `size` bytes. ERR_IO; ERR_AGAIN if the process lacks a file descriptor.
    int (*read)(struct feed_files *files, const struct feed_file *file, uint64_t offset,
                size_t size, uint8_t *out);
    // Puts the file on stable storage. ERR_DISK_FULL, also if little space would be left; ERR_IO.
    int (*write)(struct feed_files *files, const struct feed_file *file, const uint8_t *bytes);
    void (*remove)(struct feed_files *files, const struct feed_file *file);
    void (*close)(struct feed_files *files);
};

struct feed_files {
    const struct feed_files_calls *calls;
};

// The folder "feed" of an open data directory. It is created when the first file is written.
struct feed_files *feed_files_open(int directory, bool no_sync);

// Files in memory: none if `from` is NULL, and otherwise copies of those of `from`.
struct feed_files *feed_files_memory(const struct feed_files *from);

// Corrupts one byte of a file in memory, chosen by a random number. False if there is no file.
bool feed_files_memory_flip(struct feed_files *files, uint64_t draw);

#endif
