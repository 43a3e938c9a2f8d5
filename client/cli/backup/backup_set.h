// SPDX-License-Identifier: Apache-2.0
// The directory of a backup. Its files are numbered consecutively:
//
//     0000000001.base.zst    needs no earlier file
//     0000000002.zst         the changes since the file before it
//
// A restore point needs its own file and all earlier ones back to a base. Functions that return an
// int return 0, or an exit code for a failure that they have reported.
#ifndef CLIENT_CLI_BACKUP_BACKUP_SET_H
#define CLIENT_CLI_BACKUP_BACKUP_SET_H

#include "base/option.h"
#include "client/cli/backup/backup_file.h"

struct backup_name {
    uint64_t number;
    bool is_base;
};

struct backup_set {
    const char *directory;
    // Sorted by number. A base follows the file with the same number that it replaces.
    struct backup_name *names;
    size_t count;
    int lock; // 0: none
    struct buffer path, temporary;
};

// Lists the files. A `job` that writes ("backup", "prune") excludes other processes with the same
// job, and gets a temporary path; other callers pass NULL. backup_set_close follows in either case.
int backup_set_open(struct backup_set *set, const char *directory, const char *job);
void backup_set_close(struct backup_set *set);

// Valid until the next call.
const char *backup_set_path(struct backup_set *set, struct backup_name name);

// Reads the label of names[index] and checks it against the name. Returns NULL, or what is wrong.
const char *backup_set_label(struct backup_set *set, size_t index, struct backup_label *out);

// Finds the base that names[index] needs, and checks that no file between them is missing.
int backup_set_base(struct backup_set *set, size_t index, size_t *out);

// Finds the newest restore point that contains no write from after `time_ms`; UINT64_MAX selects
// the newest of all. *out is SIZE_MAX if there is none. Fails if a better one may be unreadable.
int backup_set_find(struct backup_set *set, uint64_t time_ms, size_t *out,
                    struct backup_label *label);

// Reads a time, such as 2027-01-05T10:00:00Z, or an age, such as 10m, into a uint64_t as
// milliseconds since 1970.
option_reader backup_time_read;

// A time in UTC as text.
struct backup_time {
    char text[32];
};
struct backup_time backup_time_of(uint64_t ms);

#endif
