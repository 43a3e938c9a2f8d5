// SPDX-License-Identifier: Apache-2.0
// L10: a replica catches up while a client keeps writing. The cluster has one shard and lowered
// limits on runs, and repairs faster than the client writes. No write may fail or return a wrong
// value, and the runs of the receiver's clock must stay within a bound.
#ifndef SIM_FAULTS_CHECK_TRANSFER_H
#define SIM_FAULTS_CHECK_TRANSFER_H

#include "sim/faults/check/trial.h"

// The values of the knob `transfer`.
enum transfer_event {
    TRANSFER_MOVE = 1, // a new node replaces an owner
    TRANSFER_REMOVE,   // an owner dies, and its fallback node later takes its place
    TRANSFER_REPLACE,  // an owner returns with an empty disk
    TRANSFER_OVERFLOW, // an owner returns after the dot logs have overflowed
    TRANSFER_BACKLOG,  // an owner returns, and syncs keys that were each written many times
    TRANSFER_ORPHANS   // the source of a transfer loses its disk, and with it some deferred dots
};

// Adds its findings to `verdict`, and its probes to those of `parent`.
void transfer_check(const struct trial *trial, enum transfer_event event, struct sim *parent,
                    struct verdict *verdict);

#endif
