// SPDX-License-Identifier: Apache-2.0
// Writes what a run has changed in its draft. The task holds the key's lock.
#ifndef NODE_RESP_SCRIPT_COMMIT_H
#define NODE_RESP_SCRIPT_COMMIT_H

#include "node/resp/locked/draft.h"

struct commit {
    struct draft *draft;
    bool is_retry;   // an earlier commit of this task met a conflict
    bool is_watched; // every change of a string is a compare-and-set
    bool is_later;   // the run has written another key already
    bool run_stores; // it stores a value under some key
    // Called when everything is written, or with `has_conflict` when the key has changed since it
    // was read and nothing was written. Any other failure answers the task.
    void (*then)(struct task *task, bool has_conflict);
    // Private.
    int phase;
    int last_phase;
    struct draft_record **records;      // of this phase
    struct slice stores_in;             // the bucket, if any phase stores a value
    const struct draft_record *renewed; // the member that stands for all in PHASE_EXPIRY
    bool had_expiry;
    bool changes_kind;
    bool has_written;
    bool has_conflict;
};

// task->state points to the commit until it ends.
void commit_start(struct task *task);

#endif
