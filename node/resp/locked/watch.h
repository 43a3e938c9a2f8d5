// SPDX-License-Identifier: Apache-2.0
// Jobs on watched keys.
#ifndef NODE_RESP_LOCKED_WATCH_H
#define NODE_RESP_LOCKED_WATCH_H

#include "node/resp/locked/atomic.h"

void watch_job_start(struct task *task, struct key_list list, atomic_run *run);

// Notes the fingerprints that a run has read. Returns false if a watched key has changed.
bool watch_compare(struct task *task, const struct draft *first);

#endif
