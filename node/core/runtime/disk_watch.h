// SPDX-License-Identifier: Apache-2.0
// Detects that this node's disk is stalled, which means hung or very slow, and tells the peers.
// shard/first.c decides what follows for routing.
#ifndef NODE_CORE_RUNTIME_DISK_WATCH_H
#define NODE_CORE_RUNTIME_DISK_WATCH_H

#include "node/core/runtime/machine.h"

void disk_watch_new(struct node *node);
void disk_watch_done(struct node *node);

// Both return whether a disk has stalled or recovered. The second handles MESSAGE_DISK.
bool disk_watch_upkeep(struct node *node);
bool disk_watch_message(struct node *node, uint64_t from, const struct message *message);

// Of a peer, as it last reported, or of this node.
bool disk_is_stalled(const struct node *node, uint64_t id);

// Whether a write to the log has waited for about half of the time that makes a stall.
bool disk_is_lagging(const struct node *node);

// Appends a record to the log, so that an idle disk can be measured.
void disk_watch_write(struct node *node);

// Whether the present stall has lasted for a second beyond the one that it takes to notice it. The
// probation after a stall does not count.
bool disk_is_hung(const struct node *node, uint64_t id);

#endif
