// SPDX-License-Identifier: Apache-2.0
// The generation to which `backup` appends, and the decision to start a new one. Functions that
// return an int return 0, or an exit code for a failure that they have reported.
#ifndef CLIENT_CLI_BACKUP_BACKUP_CHAIN_H
#define CLIENT_CLI_BACKUP_BACKUP_CHAIN_H

#include "client/cli/backup/backup_set.h"

struct backup_chain {
    struct backup_set set;
    struct backup_writer writer;
    // Describes the newest file, except that the cursor, the users and the record count advance.
    // Its id is 0 if the next file is a base.
    struct backup_label label;
    bool is_broken;
    bool is_unidentified; // no label was read, and the store refuses to serve some files
    bool has_point;
    uint64_t base_cost, changes_cost; // of restoring the first point, and the files after it
};

// Creates the directory if necessary, and checks the labels of the newest generation.
// backup_chain_close follows even after a failure.
int backup_chain_open(struct backup_chain *chain, const char *location, const struct keyring *keys);
void backup_chain_close(struct backup_chain *chain);

// Sets is_broken if a file of the generation has been removed, truncated or marked as damaged.
int backup_chain_check(struct backup_chain *chain);

// Whether a new base would make a restore about twice as fast.
bool backup_chain_is_long(const struct backup_chain *chain);

// Discards the unfinished file and the cursor, so that the next file begins a generation.
void backup_chain_restart(struct backup_chain *chain);

// Finishes the writer's file. from_ms is 0 unless the file is a restore point.
int backup_chain_append(struct backup_chain *chain, uint64_t from_ms, uint64_t until_ms);

#endif
