// SPDX-License-Identifier: Apache-2.0
// Runs a program without keys at the client's node, so it needs no leader and no majority.
//
// Runs share the event loop with all other clients. A short run can always start, but a session
// yields once its runs have used a short run's time. After a long run, the next long run of any
// client waits for as long as that one took, so long runs get at most half of the loop.
#ifndef NODE_RESP_SCRIPT_LOCAL_H
#define NODE_RESP_SCRIPT_LOCAL_H

#include "node/resp/script/submit.h"

// As `submit`, but the submission is not copied. The program is declined with the first key that
// it tries to use.
void local_start(struct task *task, const struct submission *submission);

bool local_may_run_long(const struct sessions *all);

// For task.is_ready. The task has waited for a long run since `since_ms`, unless that is 0.
bool local_is_ready(struct session *session, uint64_t since_ms);

// Ends that wait. Returns false if it was too long, and the task has answered.
bool local_wait_end(struct task *task, uint64_t since_ms);

// Accounts for a run. Returns whether it delays the next long run.
bool local_charge(struct session *session, uint64_t us, bool may_be_long);

#endif
