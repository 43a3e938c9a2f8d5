// SPDX-License-Identifier: Apache-2.0
// Who starts lets the others speak first.
#ifndef NODE_CORE_SHARD_GREETED_H
#define NODE_CORE_SHARD_GREETED_H

#include "node/core/runtime/machine.h"

void greeted_begin(struct node *node);                   // with the record that the disk has
void greeted_link(struct node *node, struct peer *peer); // it is asked for its record
void greeted_record(struct node *node, uint64_t from);   // it has told us
void greeted_epoch(struct node *node, uint64_t from, uint64_t epoch); // it follows this one
void greeted_upkeep(struct node *node);                               // time has passed

// Stops serving until the node that announced this epoch has gone down.
void greeted_suspend(struct node *node, uint64_t from, uint64_t epoch);

// Whether this node still waits for the other members to report their topologies.
bool greeted_listens(const struct node *node);

// Whether the member's link came up with a topology that this node has yet to see. That topology
// may write this disk off, so the two exchange no keys until then.
bool greeted_lags_behind(const struct node *node, uint64_t member);

#endif
