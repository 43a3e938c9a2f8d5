// SPDX-License-Identifier: Apache-2.0
// Turns the records that owners have sent into the events that a client sees.
#ifndef NODE_CORE_FEED_EVENTS_H
#define NODE_CORE_FEED_EVENTS_H

#include "node/core/runtime/machine.h"

// Encoded feed_records that have been validated.
struct events {
    struct buffer bytes;
    uint32_t count;
    uint32_t keys; // of those, puts and deletes
};

// Appends what an owner has sent. ERR_PROTOCOL, and no change, if it is malformed or has more than
// `keys_max` keys.
int events_append(struct node *node, struct events *events, struct slice bytes, uint32_t keys_max);

// The page is in the step's arena, and has room for one more event.
struct feed_page events_show(struct node *node, const struct events *events,
                             const struct request *request, enum conflict_rule rule);

#endif
