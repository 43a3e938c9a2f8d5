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

#endif
