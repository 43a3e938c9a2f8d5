// SPDX-License-Identifier: Apache-2.0
// The private state of abandoned writes.
#ifndef NODE_CORE_ABANDONED_STATE_H
#define NODE_CORE_ABANDONED_STATE_H

#include "node/core/runtime/machine.h"

struct abandoned_state {
    struct made_ring *made;      // retract.c; NULL until the first forwarded put
    struct abandoned_list *list; // list.c; NULL until the first one
    struct buffer doubtful;      // the entries that retract.c has yet to save
    uint64_t doubtful_position;  // of the log, at which its last save is durable
};

#endif
