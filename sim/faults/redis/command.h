// SPDX-License-Identifier: Apache-2.0
// One command of the workload: a row of the table becomes words and actions, and the reply becomes
// the results of those actions.
#ifndef SIM_FAULTS_REDIS_COMMAND_H
#define SIM_FAULTS_REDIS_COMMAND_H

#include "base/rng.h"
#include "sim/faults/redis/reply.h"
#include "sim/faults/redis/table.h"

// A key that clients use. Keys come in pairs of the same role, for commands that name two.
struct redis_target {
    struct redis_key key;
    uint32_t writes;      // sent so far
    uint32_t writes_max;  // then the pair is retired
    uint32_t bulk_writes; // that may still name the bulk element
    unsigned verbs;       // that it receives, a bit for each
    bool is_common;       // it receives only the most common commands
    bool only_counts;     // it receives only reads and increments, so no increment may ever be lost
    bool is_volatile;     // it receives short times to live
};

struct redis_command {
    const struct redis_row *row;
    struct redis_target *pair; // NULL for a command on all keys
    uint64_t epoch_ms;         // the wall clock at the start of the run
    struct redis_op ops[2];
    uint32_t count;
};

// Chooses the arguments for `row` and `pair`, fills in the operations, and appends the words.
void redis_command_make(struct redis_command *command, struct rng *rng, struct buffer *out);

// Fills in the results from a reply that is not an error. False: the reply has the wrong form.
bool redis_command_read(struct redis_command *command, const struct redis_reply *reply);

#endif
