// SPDX-License-Identifier: Apache-2.0
// Commits the commands of each hash tag of a locked block as one program, all tags in parallel.
#ifndef NODE_RESP_LOCKED_TAGS_H
#define NODE_RESP_LOCKED_TAGS_H

#include "node/resp/lock_sets.h"

// How the replies of a command's pieces become its reply.
enum merge { MERGE_NONE, MERGE_OK, MERGE_SUM, MERGE_LIST };

// A command of the block, or the part of one such as MSET that concerns one key.
struct piece {
    struct slice command; // in RESP
    struct slice reply;   // empty: it has not run
    enum merge merge;
    uint32_t count;     // of its command's pieces, in the first of them
    struct piece *next; // in the block
    struct piece *next_of_tag;
};

// The task holds the block's locks. `then` gets all pieces, and runs those without a reply under
// the locks that remain. A failure ends the task instead.
void tags_commit(struct task *task, void (*then)(struct task *task, const struct piece *first));

#endif
