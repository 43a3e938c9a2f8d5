// SPDX-License-Identifier: Apache-2.0
// The keys that a session watches. The commands are in api.h.
#ifndef NODE_RESP_SCRIPT_WATCHED_H
#define NODE_RESP_SCRIPT_WATCHED_H

#include "node/resp/script/submit.h"

// The fingerprint of a key is the sum of this over its records.
uint64_t watched_fingerprint(const struct scan_item *item);

bool watched_key_is(const struct session *session, struct slice key);

// Watches the key, or compares the fingerprint if it is watched already. Returns false if any
// watched key has changed.
bool watched_key_note(struct session *session, struct slice key, uint64_t fingerprint);

// Adds the watched keys to the submission of a block, or answers if the block cannot run.
void watched_block_admit(struct task *task, struct submission *submission);

#endif
