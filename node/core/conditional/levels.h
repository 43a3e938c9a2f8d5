// SPDX-License-Identifier: Apache-2.0
// What the consistency levels of a program add to the majority that every round waits for.
#ifndef NODE_CORE_CONDITIONAL_LEVELS_H
#define NODE_CORE_CONDITIONAL_LEVELS_H

#include "node/core/quorum/poll.h"

// All zero: a majority is enough.
struct program_levels {
    uint8_t owners;    // if more than a majority
    bool is_regional;  // a majority in the client's region, as far as its owners are up
    bool awaits_first; // the first owner in the client's region, if it is up
    bool needs_each;   // a majority in every region
    bool is_invalid;
};

struct program_levels program_levels(const struct node *node, const struct request *request,
                                     const struct bucket_properties *properties);

// Whether the answers to a round are enough to report success.
bool program_levels_met(const struct node *node, struct program_levels levels,
                        const struct poll *round);

// Whether the round should wait for an owner that may still answer.
bool program_levels_wait(const struct node *node, struct program_levels levels,
                         const struct poll *round, const struct origin *client);

#endif
