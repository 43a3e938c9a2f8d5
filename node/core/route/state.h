// SPDX-License-Identifier: Apache-2.0
// The private state of graceful restarts and changes of leader.
#ifndef NODE_CORE_ROUTE_STATE_H
#define NODE_CORE_ROUTE_STATE_H

#include "node/core/runtime/machine.h"

struct route_state {
    uint64_t unlinked_until_us; // until when a member without a link counts as running
    bool knows_phase;           // its peers have had the time to say that they avoid it
    bool has_resumed;           // this process has told its peers to forward requests again
    uint64_t needed_until_us;   // see returning_insist

    uint64_t ticket;            // the highest that succession.c has seen
    uint64_t succession_due_us; // 0: no node waits for a grant
    uint64_t
        lag_sent_us; // when returning.c last told the peers in which shards this node is behind
};

#endif
