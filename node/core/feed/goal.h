// SPDX-License-Identifier: Apache-2.0
// A mark's goal joins the clocks of a quorum. The mark is emitted when the cursor covers it.
#ifndef NODE_CORE_FEED_GOAL_H
#define NODE_CORE_FEED_GOAL_H

#include "node/core/feed/changes.h"

// Whether this poll should fetch a new goal.
bool mark_is_due(const struct node *node, const struct changes *changes);

// Adds an owner's clocks to the goal.
void goal_take(const struct node *node, struct changes *changes, uint64_t from,
               const struct feed_ask *answer);

// Whether the goal is complete for every shard.
bool goal_has_quorum(const struct node *node, const struct changes *changes);

// Whether a mark is pending that must not divide a commit.
static inline bool goal_needs_whole(const struct changes *changes)
{
    return changes->request.feed.whole && changes->cursor.goal_ms;
}

// Whether the pending mark may be emitted.
bool goal_is_met(struct node *node, const struct changes *changes);

void goal_drop(struct cursor *cursor);

// Drops a goal that the present owners do not reach, and has other owners preferred.
void goal_review(const struct node *node, struct changes *changes);

#endif
