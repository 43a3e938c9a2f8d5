// SPDX-License-Identifier: Apache-2.0
// The private state of typed buckets.
#ifndef NODE_CORE_TYPES_STATE_H
#define NODE_CORE_TYPES_STATE_H

#include "node/core/runtime/machine.h"

// A field or member that was seen, as an example of its group (kind.c).
struct kin {
    uint64_t low, high; // its hash; both 0: none
    enum group_kind kind;
};
enum { KIN_MAX = 1024 };

struct types_state {
    struct kin kin[KIN_MAX]; // by the last bits of `low`
};

#endif
