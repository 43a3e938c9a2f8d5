// SPDX-License-Identifier: Apache-2.0
// The private state of conditional writes.
#ifndef NODE_CORE_CONDITIONAL_STATE_H
#define NODE_CORE_CONDITIONAL_STATE_H

#include "node/core/runtime/machine.h"

struct conditional_state {
    struct table terms;        // shard -> struct leading: those that this node leads (term.c)
    struct table lines;        // key -> struct wait_queue of tasks; never empty
    uint64_t term_number;      // the highest that was seen or chosen
    uint64_t leftover_due_us;  // when it is looked for what leaders left open
    bool terms_changed;        // in this step: tasks may go on, or begin anew
    struct buffer turns;       // ids of those whose turn has come in this step
    struct buffer provisional; // for node_take_provisional
};

#endif
