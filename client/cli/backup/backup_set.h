// SPDX-License-Identifier: Apache-2.0
// The numbered files of a backup:
//
//     0000000001.base.zst         needs no earlier file
//     0000000002.zst              the changes since the file before it
//     0000000002.zst.damaged      an empty marker: that file has failed a verification
//
// A restore point needs its own file and all earlier ones back to a base. A base and the files that
// need it are a generation. Encrypted files end in .zst.enc. With one exception, functions that
// return an int return 0, or an exit code for a failure that they have reported.
#ifndef CLIENT_CLI_BACKUP_BACKUP_SET_H
#define CLIENT_CLI_BACKUP_BACKUP_SET_H

#include "base/option.h"
#include "client/cli/backup/backup_file.h"
#include "gossip/query/key_file.h"

struct backup_entry {
    uint64_t number;
    uint64_t size;
    bool is_base;
    bool is_marked; // as damaged
    // The rest is set by backup_survey.
    bool is_corrupt;    // the fault is in the file itself
    bool is_unreadable; // the store refuses the file, whose contents may be intact
    bool is_intact;     // neither it nor a file that it needs has a fault
    bool is_point;      // an intact restore point that no base has replaced
    bool is_atomic, is_whole;
    const char *fault; // NULL: none
    uint64_t id, records, from_ms, until_ms;
};

struct backup_set {
    struct backup_store store;
    const struct keyring *keys;
    // Sorted by number. A base follows the file with the same number that it replaces.
    struct backup_entry *files;
    size_t count;
    uint64_t last_number; // of any file or marker
    uint64_t digest;      // of the listing, and of the files that this process has added since
    size_t batch;         // the first prefetched file, from 1; 0: none
    struct arena arena;   // for the faults
};

// The option of every command that opens a backup, for the member `keys` of its options.
#define BACKUP_KEY_OPTION(type)                                                                    \
    {                                                                                              \
        "key-file", "FILE", "The keys of an encrypted backup; the first one encrypts new files",   \
            option_key_file, OPTION_AT(type, keys), .repeat = OPTION_ONCE                          \
    }

// Lists the files. `job` is as in backup_store_open. backup_set_close follows even after a failure.
int backup_set_open(struct backup_set *set, const char *location, const char *job,
                    const struct keyring *keys);
void backup_set_close(struct backup_set *set);

// Lists the files again.
int backup_set_list(struct backup_set *set);

// A digest of the listed files up to this number.
uint64_t backup_set_digest(const struct backup_set *set, uint64_t last_number);

struct backup_name {
    char text[48];
};
struct backup_name backup_set_name(const struct backup_set *set, const struct backup_entry *file);

// Reads the label of files[index], and its lines unless `take` is NULL. Returns 0 or an ERR_*,
// as in backup_store.h, and reports nothing.
int backup_set_read(struct backup_set *set, size_t index, struct backup_label *label,
                    backup_line_take *take, void *data);

// Whether an error of backup_set_read concerns only that file, so that others can still be read.
bool backup_set_can_skip(struct backup_set *set, int err);

// Prints what is wrong with a file.
void backup_set_complain(const struct backup_set *set, const struct backup_entry *file,
                         const char *why);

// Finishes a file under the name that its label implies. `files` does not change.
int backup_set_add(struct backup_set *set, struct backup_writer *writer,
                   struct backup_label *label);

// Removes the selected files and their markers. `files` does not change.
int backup_set_remove(struct backup_set *set, const bool *selected);

// Creates or removes the marker of a file. A failure is only a warning.
void backup_set_mark(struct backup_set *set, struct backup_entry *file, bool is_damaged);

// The index of the last base up to files[index], or 0 if there is none.
size_t backup_set_base(const struct backup_set *set, size_t index);

// NULL, or why files[index] does not continue the file before it, whose id is 0 if it is unknown.
const char *backup_set_link_fault(const struct backup_set *set, size_t index,
                                  const struct backup_label *label, uint64_t previous_id);

// Finds the newest restore point that contains no write from after `time_ms`; UINT64_MAX selects
// the newest of all. *out is SIZE_MAX if there is none. Fails if a better one may be unreadable.
int backup_set_find(struct backup_set *set, uint64_t time_ms, bool only_atomic, size_t *out,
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
