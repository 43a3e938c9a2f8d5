// SPDX-License-Identifier: Apache-2.0
// What the consistency levels of a program add to the majority that every round waits for.
#ifndef NODE_CORE_CONDITIONAL_LEVELS_H
#define NODE_CORE_CONDITIONAL_LEVELS_H

#include "node/core/quorum/poll.h"

// All zero: a majority of the owners is enough.
struct level_need {
    uint8_t replicas;
    bool is_each; // a majority in every region
};

struct program_levels {
    struct level_need read, write;
    bool is_regional;  // a majority in the client's region, as far as its owners are up
    bool awaits_first; // the first owner in the client's region, if it is up
    bool is_invalid;
    bool is_weak; // plain commands may use only that first owner
};

struct program_levels program_levels(const struct node *node, const struct request *request,
                                     const struct bucket_properties *properties);

// Whether the owners that have answered the round are enough for the program to read, and to write.
bool program_may_run(const struct node *node, const struct program_levels *levels,
                     const struct poll *round);
bool program_may_write(const struct node *node, const struct program_levels *levels,
                       const struct poll *round);

// Whether a round that has its majority should wait for more answers on behalf of this task.
bool program_read_waits(const struct node *node, const struct program_levels *levels,
                        const struct poll *round, const struct op *task);
bool program_apply_waits(const struct node *node, const struct program_levels *levels,
                         const struct poll *round, const struct op *task);

// The ranks of the owners in the client's region that have not answered, if they could have a
// write that the others lack, or serve a read without them.
uint32_t program_lacks_in_region(const struct node *node, const struct program_levels *levels,
                                 const struct poll *round, const struct origin *client);

#endif
