// SPDX-License-Identifier: Apache-2.0
// The keys at a restore point. The lines of all its files are sorted by key, in bounded memory, and
// the last line of each key is its state. Every file is verified before the first key is returned.
#ifndef CLIENT_CLI_BACKUP_BACKUP_STATE_H
#define CLIENT_CLI_BACKUP_BACKUP_STATE_H

#include "client/cli/backup/backup_lines.h"
#include "client/cli/backup/backup_set.h"
#include "client/cli/transfer/cli_sorter.h"

struct backup_state {
    // Filled by the caller; the rest is zeroed.
    uint64_t seed; // keys are returned in the order of a cluster with this hash seed
    bool (*selects)(const struct record *record); // NULL: all keys
    const char *renamed;                          // the bucket of all keys; NULL: their own
    uint64_t expired_ms; // keys whose values have all expired by this time are left out
    bool shows_progress;
    bool records_damage; // a corrupt file gets a marker
    // private
    struct backup_label label; // of the file that is being read
    uint64_t lines;
    uint64_t *resets; // for each feed hash, the number of the line that last reset it
    struct backup_line line;
    struct sorter sorter;
    struct buffer held, taken;
    struct sort_key held_key;
};

// Reads the restore point set->files[index]. Returns 0, or the exit code of a reported failure.
int backup_state_read(struct backup_state *state, struct backup_set *set, size_t index);

// The line of the next key, valid until the next call. Returns false at the end, and after an error
// of state->sorter.
bool backup_state_take(struct backup_state *state, struct slice *out);

void backup_state_done(struct backup_state *state);

// Returns 0, or reports the error of the sorter and returns an exit code.
int backup_sorter_report(const struct sorter *sorter);

#endif
