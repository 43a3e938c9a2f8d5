// SPDX-License-Identifier: Apache-2.0
// What other subsystems report for `quorate top`, `quorate slow` and /metrics.
#ifndef NODE_CORE_OBSERVE_API_H
#define NODE_CORE_OBSERVE_API_H

#include "node/core/runtime/machine.h"

void observe_new(struct node *node);
void observe_done(struct node *node);
void observe_upkeep(struct node *node);

// The link to the peer has come up or gone down.
void observe_peer(struct node *node, const struct peer *peer);

// Fills in the client requests, and the latencies of the last 5 to 10 seconds.
void observe_status(const struct node *node, struct status *status);

// Counts a request that a client has sent to this node. Requests for the same bucket can be counted
// together: observe_key for each, then observe_source with the numbers of reads and writes.
void observe_key(struct node *node, const struct key *key, bool writes);
void observe_source(struct node *node, const struct event *event, struct slice bucket,
                    const uint32_t counts[2]);

// A write was added beside other values, and the key now has this many.
void observe_siblings(struct node *node, uint32_t values);

void observe_request(struct node *node, const struct origin *origin,
                     const struct request *request); // top, slow

#endif
