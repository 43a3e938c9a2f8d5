// SPDX-License-Identifier: Apache-2.0
// Atomic, durable replacement of files. A reader sees either the old or the new contents, even
// after a power failure. All functions return 0 or an errno value.
#ifndef BASE_FILE_H
#define BASE_FILE_H

#include "base/slice.h"

#include <sys/types.h>

// Writes PATH.tmp, syncs it, renames it to PATH and syncs the directory. A file must have only one
// writer at a time. If only the last step fails, the file already has its new contents.
int file_replace(const char *path, struct slice bytes, mode_t mode);

struct file_target {
    int directory; // as for openat
    const char *path;
    const char *suffix; // of the temporary file; concurrent writers need different ones
    mode_t mode;
    bool no_sync;
};

int file_replace_at(const struct file_target *target, struct slice bytes);

// The steps of file_replace, for contents that are written piece by piece. The caller creates and
// closes the temporary file, and removes it after a failure.
int file_write_all(int file, struct slice bytes);
int file_commit(int file, const char *temporary, const char *path);

// Makes the creation or removal of `path` durable.
int file_sync_parent(const char *path);

#endif
