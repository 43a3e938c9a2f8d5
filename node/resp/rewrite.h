// SPDX-License-Identifier: Apache-2.0
// Deletes the records of a key, or gives them another expiry, one page at a time. The command
// holds the key's lock and keeps its arguments.
#ifndef NODE_RESP_REWRITE_H
#define NODE_RESP_REWRITE_H

#include "node/resp/gather.h"

struct rewrite {
    uint32_t arg;      // the key
    bool expires;      // the records get the task's expiry; otherwise they are deleted
    bool is_last;      // the command makes no request afterwards
    bool precedes_put; // the size quota must refuse the command before it deletes anything
    bool keeps_string; // the command overwrites it next
    // Sees the first record. Returns false if it has answered, and nothing is written. May be NULL.
    bool (*approve)(struct task *task, const struct record *first);
    // Whether a record stays as it is. May be NULL.
    bool (*spares)(struct task *task, const struct record *record);
    void (*then)(struct task *task); // task->number is 1 if a record was changed, otherwise 0
};

void rewrite_start(struct task *task, const struct rewrite *wish);

// Deletes only the records of the first key that are gone, as the last step of a removal.
void rewrite_purge(struct task *task, void (*then)(struct task *task));

#endif
