// SPDX-License-Identifier: Apache-2.0
// The private state of administrative requests.
#ifndef NODE_CORE_ADMIN_STATE_H
#define NODE_CORE_ADMIN_STATE_H

#include "node/core/runtime/machine.h"

// The plan that people are staging, as it was last read (plan.c).
struct staged {
    uint64_t id;        // the record names the one that was committed last; 0: nothing is staged
    struct buffer text; // steps
    struct buffer token;
    uint32_t versions; // more than one: two people have staged at once
    bool is_draft;     // changed for a write, which may wait or fail; requests must read again
    uint64_t fetching; // operation that reads it; 0: none
};

struct admin_state {
    struct staged staged;
    uint64_t requests; // served until the last upkeep (background.c)
    uint64_t lag_warned_us;
    struct census *census; // admin/census.c; NULL: sizes were never asked for
    struct table meters;   // hash of a bucket's name -> struct meter (quota.c)
    uint64_t metered_us;   // their last upkeep
    struct table sizings;  // line_of a key -> struct wait_queue of puts to a full bucket (quota.c)
};

#endif
