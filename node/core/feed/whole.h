// SPDX-License-Identifier: Apache-2.0
// The owner's side of a mark that must not divide a commit (docs/internals/feed.md).
#ifndef NODE_CORE_FEED_WHOLE_H
#define NODE_CORE_FEED_WHOLE_H

#include "node/core/feed/giving.h"

// Sets `is_whole` in each place of a finished answer that has reached its goal, if the consumer now
// has exactly this replica's records and the replica has no partial commit.
void whole_confirm(struct giving *giving);

#endif
