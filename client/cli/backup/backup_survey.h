// SPDX-License-Identifier: Apache-2.0
// Finds out which files and restore points of a backup are intact.
#ifndef CLIENT_CLI_BACKUP_BACKUP_SURVEY_H
#define CLIENT_CLI_BACKUP_BACKUP_SURVEY_H

#include "client/cli/backup/backup_set.h"

enum backup_survey_scope {
    SURVEY_GENERATION, // the labels of the newest generation
    SURVEY_LABELS,     // all labels
    SURVEY_LINES       // every byte, whatever the markers say
};

// Completes the entries of set->files, and reports each fault. It begins again if a prune changes
// the files meanwhile. Returns 0, even with faults, or the exit code of a reported failure.
int backup_survey(struct backup_set *set, enum backup_survey_scope scope);

// Lists the files again, but keeps the survey unless one of its files has changed. The set must not
// be empty. Returns 0, or the exit code of a reported failure.
int backup_survey_refresh(struct backup_set *set, bool *out_has_changed);

// The newest intact restore point, or NULL.
const struct backup_entry *backup_survey_newest(const struct backup_set *set);

// Parses a line into the backup_line at `data`.
backup_line_take backup_survey_line;

#endif
