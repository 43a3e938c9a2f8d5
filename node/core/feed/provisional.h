// SPDX-License-Identifier: Apache-2.0
// A provisional value (bucket_class.h) is shown as the value before it, although its writer may
// have committed. The cursor therefore lists such keys until their next event, and a mark waits for
// those whose provisional version belongs to its goal.
#ifndef NODE_CORE_FEED_PROVISIONAL_H
#define NODE_CORE_FEED_PROVISIONAL_H

#include "node/core/feed/giving.h"

// For an owner at which a feed starts without a snapshot: adds the shard's provisional keys to the
// answer. It adds none if one is unreadable, and returns that error.
int provisional_give(struct giving *giving, uint32_t shard);

// Updates the cursor's list from an owner's validated records. The new list is in `arena`.
void provisional_note(struct node *node, const struct request *request, struct slice records,
                      struct cursor *cursor, struct arena *arena);

// Whether the pending mark must wait. If that lasts, the front end is asked to resolve the values.
bool provisional_delays_mark(struct node *node, struct slice bucket, const struct cursor *cursor);

#endif
