// SPDX-License-Identifier: Apache-2.0
// A conditional command reads and changes one record in its program's draft, which is the leader's
// overlay of uncommitted changes (node/core/overlay). The draft answers at once and nothing else
// writes to it, so the command needs no lock, callback or retry.
//
// The record is the string of the command's key or, as task->kind says, the field or member that
// the next argument names. A function that returns false has answered the command with an error.
#ifndef NODE_RESP_DRAFT_H
#define NODE_RESP_DRAFT_H

#include "node/resp/task.h"

// Valid until the command ends.
struct draft_value {
    bool exists;
    bool is_other_type; // the record does not exist, because its key has another type
    struct slice text;
    uint64_t expires_ms;
};

// Needs the permissions to read and to write the key, and fails for a key of another type.
bool draft_get(struct task *task, struct draft_value *out);

// For a command that does not reveal the value: it needs only the permission to write, and the key
// may have any type.
bool draft_probe(struct task *task, struct draft_value *out);

// These follow draft_get or draft_probe. If `kept` is a value that exists, the record keeps its
// deadline or its lack of one. Otherwise it gets the task's expiry, or that of a plain write.
bool draft_put(struct task *task, struct slice text, const struct draft_value *kept);
bool draft_delete(struct task *task);

#endif
