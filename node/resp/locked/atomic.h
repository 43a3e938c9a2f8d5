// SPDX-License-Identifier: Apache-2.0
// Runs a script or block in isolation, on one key or on several with one hash tag.
//
//     lock and read ─▶ run on the draft ─▶ commit ─▶ answer
//           ▲                │               │
//           ├── a miss ──────┘               │
//           └── the key has changed ─────────┘
//
// A run has no effect outside its draft, so it can be repeated or abandoned at any point.
// Several keys are locked as a set, and are read and committed one after another.
#ifndef NODE_RESP_SCRIPT_ATOMIC_H
#define NODE_RESP_SCRIPT_ATOMIC_H

#include "node/resp/locked/draft.h"

// Runs once and writes the answer. Returns false if the draft must not be committed.
typedef bool atomic_run(struct task *task, struct draft *draft, struct resp_out out);

struct atomic_job {
    atomic_run *run;
    // Called instead of an answer if the job exceeds a limit or needs another key.
    void (*give_up)(struct task *task, const char *why);
    // Whether a key is watched. All of it is then read, and a string is always committed by
    // compare-and-set. May be NULL.
    bool (*is_watched)(const struct task *task, struct slice key);
    bool is_3;            // the commands reply in RESP3
    struct key_list list; // empty: the first command of the run names the only key, if any does
};

// The task keeps its arguments. Its state is taken over. Several keys must be fit for a lock set.
void atomic_start(struct task *task, const struct atomic_job *job);

#endif
