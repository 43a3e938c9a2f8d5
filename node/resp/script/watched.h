// SPDX-License-Identifier: Apache-2.0
// The keys that a session watches. The commands are in api.h.
#ifndef NODE_RESP_SCRIPT_WATCHED_H
#define NODE_RESP_SCRIPT_WATCHED_H

#include "node/resp/script/submit.h"

// The fingerprint of a key is the sum of this over its records.
uint64_t watched_fingerprint(const struct scan_item *item);

// Adds the watched keys to the submission of a block, or answers if the block cannot run.
void watched_block_admit(struct task *task, struct submission *submission);

#endif
