// SPDX-License-Identifier: Apache-2.0
// One file of a backup. It is a valid zstd file, so `zstd -dc` prints its lines.
//
//     zstd frame         lines; see backup_lines.h
//     skippable frame    the label as JSON in a zstd frame, u32 size of that frame,
//                        u64 XXH3 of all preceding bytes of the file
//
// Functions that return an int return 0, or an exit code for a failure that they have reported.
#ifndef CLIENT_CLI_BACKUP_BACKUP_FILE_H
#define CLIENT_CLI_BACKUP_BACKUP_FILE_H

#include "base/buffer.h"

// Zeroed at first.
struct backup_label {
    uint64_t number;
    uint64_t id;     // random; a file that replaces others inherits the id of the last one
    uint64_t parent; // the id of the file before it; 0: this is a base, which needs no other file
    uint64_t cluster;
    uint64_t seed;    // of the cluster's key hash
    uint64_t records; // puts and deletes
    // The files up to this one contain every write that was acknowledged before from_ms, and none
    // that began after until_ms. If from_ms is 0, the file is not a restore point.
    uint64_t from_ms, until_ms;
    bool is_atomic;      // the DynamoDB tables are known to contain only whole transactions
    struct buffer users; // see node/data/access.h
    struct buffer cursor;
    uint64_t size; // of the file; not stored
};

void backup_label_done(struct backup_label *label);

// Zeroed at first. Errors are reported by backup_writer_finish.
struct backup_writer {
    const char *path; // of the temporary file; NULL: it has not been started
    int file;
    int error;      // the first errno
    uint64_t bytes; // before compression
    uint64_t size;
    struct ZSTD_CCtx_s *zstd;
    struct XXH3_state_s *checksum;
};

void backup_writer_start(struct backup_writer *writer, const char *temporary_path);
void backup_writer_add(struct backup_writer *writer, struct slice lines);

// Appends the label, syncs the file and renames it to `path`. Sets label->size.
int backup_writer_finish(struct backup_writer *writer, struct backup_label *label,
                         const char *path);

// Removes an unfinished file. The writer can then be started again.
void backup_writer_done(struct backup_writer *writer);

// Reads only the label. Returns NULL, or what is wrong with the file.
const char *backup_label_read(const char *path, struct backup_label *out);

// Passes each line, without its line feed, to `take`, and verifies the checksum at the end.
// `take` returns 0, an exit code, or BACKUP_LINE_BAD.
enum { BACKUP_LINE_BAD = -1 };
int backup_file_read(const char *path, int (*take)(void *data, struct slice line), void *data);

// Syncs the directory that contains `path`. Returns 0 or an errno.
int backup_sync_parent(const char *path);

#endif
