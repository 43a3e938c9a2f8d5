// SPDX-License-Identifier: Apache-2.0
// The location of a backup: a directory or s3://BUCKET/PREFIX. Its files appear atomically
// and never change. Functions that return an int return 0, or an ERR_* that `why` explains. Only
// ERR_DAMAGED means that a file's contents are lost.
#ifndef CLIENT_CLI_BACKUP_BACKUP_STORE_H
#define CLIENT_CLI_BACKUP_BACKUP_STORE_H

#include "base/arena.h"
#include "base/table.h"
#include "client/cli/backup/backup_rclone.h"

#include <signal.h>

struct backup_store {
    const char *location;
    bool is_remote;
    char why[600];
    // private
    bool is_waiting; // for the end of an outage
    int lock;        // 0: none
    struct buffer root, path, temporary;
    struct table cache; // slices in the arena, by the hash of the file's name
    struct arena arena;
};

// A `job` that writes ("backup", "prune") excludes other processes with the same job from a
// directory; other callers pass NULL. backup_store_close follows even after an error.
int backup_store_open(struct backup_store *store, const char *location, const char *job);
void backup_store_close(struct backup_store *store);

bool backup_location_is_url(const char *location);

// Whether the location looks like the NAME:PATH of rclone or rsync, and is no existing directory.
bool backup_location_is_foreign(const char *location);

// Tells a file that cannot be read from a store that has failed. `why` does not change.
bool backup_store_responds(struct backup_store *store);

// From now on, the stores of this process wait out outages of S3, until *stop is set.
void backup_store_wait_out_outages(const volatile sig_atomic_t *stop);

// Whether an operation that has returned `err` is to be repeated for that reason. It pauses first.
bool backup_store_retries(struct backup_store *store, int err);

// Sets `why` and returns `err`.
int backup_store_fail(struct backup_store *store, int err, const char *why);

// ERR_AGAIN: a file has vanished, so the listing may also lack the base that has replaced it.
typedef void backup_store_visit(void *data, const char *name, uint64_t size);
int backup_store_list(struct backup_store *store, backup_store_visit *visit, void *data);

// Downloads small files together, in place of the previous ones. Each name ends with a line feed.
// A file that fails is left out, so that only a reader of that file sees the error.
void backup_store_prefetch(struct backup_store *store, struct slice names);

// Reads a file sequentially.
struct backup_stream {
    const char *name;
    FILE *file;
    struct rclone rclone;
    bool has_failed;
    int error; // an errno; 0 if the file has ended early
};

void backup_stream_open(struct backup_stream *stream, struct backup_store *store, const char *name,
                        uint64_t offset);
// Returns false unless it has read all the bytes. backup_stream_close then returns the error.
bool backup_stream_read(struct backup_stream *stream, void *out, size_t size);
int backup_stream_close(struct backup_stream *stream, struct backup_store *store);

// Opens the job's temporary file, or returns -1 and sets errno. Committing stores it durably under
// a new name. It must be released in either case.
int backup_store_create(struct backup_store *store);
int backup_store_commit(struct backup_store *store, int file, const char *name);
void backup_store_release(struct backup_store *store, int file);

// Creates an empty file.
int backup_store_touch(struct backup_store *store, const char *name);

// Each name ends with a line feed. A directory's files are removed in that order.
int backup_store_remove(struct backup_store *store, struct slice names);

#endif
