// SPDX-License-Identifier: Apache-2.0
// The private state of key locks.
#ifndef NODE_CORE_LOCK_STATE_H
#define NODE_CORE_LOCK_STATE_H

#include "node/core/runtime/machine.h"

struct lock_state {
    struct table keys;        // group -> struct key_lock (claim.c)
    struct table claims;      // command and group -> struct claim
    uint64_t handover_end_us; // see locks_hand_over
};

#endif
