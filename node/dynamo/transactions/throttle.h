// SPDX-License-Identifier: Apache-2.0
// Limits the bytes that one transaction is writing at a time. A shard's leader sends all its open
// writes again for each one that is slow, so megabytes at once can keep it busy until they time
// out. Different partitions mostly have different shards, so they are spread over a few lanes, each
// with its own limit.
#ifndef NODE_DYNAMO_TRANSACTIONS_THROTTLE_H
#define NODE_DYNAMO_TRANSACTIONS_THROTTLE_H

#include "node/dynamo/operations/marks.h"

enum { THROTTLE_LANES = 4 };

struct throttle_lane {
    size_t size; // of the values in flight
    struct throttled *waiting;
};

// Zeroed, it is ready for use.
struct throttle {
    struct throttle_lane lanes[THROTTLE_LANES];
};

// operation_ask, now or when earlier writes have ended. The record's name must stay valid.
void throttle_ask(struct operation *op, struct throttle *throttle,
                  const struct dynamo_question *question, operation_then *then, void *what);

#endif
