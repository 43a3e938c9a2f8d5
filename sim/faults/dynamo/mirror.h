// SPDX-License-Identifier: Apache-2.0
// A consumer of the feed of the table that is never deleted. At each mark, its copy counts as
// a read of every item, which began after the previous mark.
#ifndef SIM_FAULTS_DYNAMO_MIRROR_H
#define SIM_FAULTS_DYNAMO_MIRROR_H

#include "sim/faults/dynamo/caller.h"

struct mirror {
    struct caller *caller;
    struct buffer cursor;
    struct {
        uint64_t name; // a hash
        uint32_t writer;
    } items[MODEL_KEYS];
    uint64_t polls;    // only the answer to the last one counts
    uint64_t due_us;   // of the next poll
    uint64_t began_us; // of the first poll since the last mark; 0: there was none
    uint32_t node;
};

// Polls the next node, unless an answer is still expected.
void mirror_step(struct mirror *mirror);

#endif
