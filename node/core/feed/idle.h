// SPDX-License-Identifier: Apache-2.0
// A feed that has caught up does not poll with its cursor. It sends each owner a log position, and
// the owner answers when a poll is worthwhile. No guarantee depends on that answer.
#ifndef NODE_CORE_FEED_IDLE_H
#define NODE_CORE_FEED_IDLE_H

#include "node/core/runtime/machine.h"
#include "node/data/feed/feed_ask.h"

// An owner forgets the question after this time, so the coordinator repeats it.
enum { IDLE_HOLD_MS = 3000 };

// Whether every shard has all that its last owner had, those owners are reachable, the topology is
// the same, and no mark is pending.
bool idle_is_possible(const struct node *node, const struct cursor *cursor);

// The coordinator's side: sends the question to the last owner of each shard.
void idle_ask(struct node *node, uint64_t asking, const struct request *request,
              const struct cursor *cursor);

// The owner's side.
void idle_asked(struct node *node, uint64_t from, const struct message *message,
                const struct feed_ask *ask);

#endif
