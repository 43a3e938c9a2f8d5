// SPDX-License-Identifier: Apache-2.0
// Sends a command, script or block to its shard's leader as a program (node/data/program.h), and
// answers with the result.
#ifndef NODE_RESP_SCRIPT_SUBMIT_H
#define NODE_RESP_SCRIPT_SUBMIT_H

#include "node/resp/lock.h"
#include "node/resp/script/code.h"

struct submission {
    enum code_kind kind;
    struct slice commands; // of a block; otherwise the task's arguments are the only command
    enum program_need need;
    bool writes;
    struct key_list list; // one key, or several that are fit for a lock set
    struct key_list watched;
    const uint64_t *fingerprints;        // by that list
    void (*declined)(struct task *task); // runs the commands under the keys' locks instead
};

// The task keeps its arguments, and its state is taken over. Returns false, having done nothing,
// before the cluster is finalized, or if the user may use none of the keys.
bool submit(struct task *task, const struct submission *submission);

#endif
