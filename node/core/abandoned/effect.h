// SPDX-License-Identifier: Apache-2.0
// What a client's write means for the abandoned puts of its key (abandoned.c).
#ifndef NODE_CORE_ABANDONED_EFFECT_H
#define NODE_CORE_ABANDONED_EFFECT_H

#include "node/core/runtime/machine.h"

// What a request does if it succeeds.
struct effect {
    bool to_record;       // it gives its own record this deadline
    uint64_t deadline_ms; // FATE_DELETED if it removes or replaces the value
    bool to_others;       // it leaves the key without its other records
};

struct effect effect_of(const struct node *node, const struct request *request);
bool has_taken_effect(const struct reply *reply);

#endif
