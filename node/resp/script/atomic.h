// SPDX-License-Identifier: Apache-2.0
// Runs a script or block atomically on one key.
//
//     lock and read ─▶ run on the draft ─▶ commit ─▶ answer
//           ▲                │               │
//           ├── a miss ──────┘               │
//           └── the key has changed ─────────┘
//
// A run has no effect outside its draft, so it can be repeated or abandoned at any point.
#ifndef NODE_RESP_SCRIPT_ATOMIC_H
#define NODE_RESP_SCRIPT_ATOMIC_H

#include "node/resp/script/draft.h"

// Runs once and writes the answer. Returns false if the draft must not be committed.
typedef bool atomic_run(struct task *task, struct draft *draft, struct resp_out out);

struct atomic_job {
    atomic_run *run;
    // Called instead of an answer if the job exceeds a limit or needs a second key.
    void (*give_up)(struct task *task, const char *why);
    // Sees the draft's key before it is read. Returns false if it has answered. May be NULL.
    bool (*approve)(struct task *task, struct slice key);
    // Called instead of the commit, for a job without commands. May be NULL.
    void (*then)(struct task *task);
    bool is_3;        // the commands reply in RESP3
    bool is_watched;  // the whole key is read, and a string is always committed by compare-and-set
    struct slice key; // without data: the first command of the run names it, if any does
};

// A first owner of release 0.2 has no locks. Returns false if it has answered.
bool atomic_is_enabled(struct task *task);

// The task keeps its arguments. Its state is taken over.
void atomic_start(struct task *task, const struct atomic_job *job);

#endif
