// SPDX-License-Identifier: Apache-2.0
// A sync fetches a key once for each window that has one of its dots. So that large values cross
// the network only once, each request names the versions that the pull has stored already, and the
// source leaves their values out.
#ifndef NODE_CORE_REPAIR_SEEN_H
#define NODE_CORE_REPAIR_SEEN_H

#include "node/core/repair/page.h"

// At the source: empties the values of these versions.
void seen_omit(const struct clock *seen, struct page *page);

// At the receiver: puts the stored values back into a delta, and removes the versions that were
// replaced meanwhile. ERR_AGAIN: the key has lost one, so the delta is unusable, and
// `seen` must be emptied before the next request. Other errors are those of store_read.
int seen_restore(struct node *node, const struct key *key, const struct clock *seen,
                 struct arena *arena, struct delta *delta);

// Notes the large versions of a delta that was applied, if their dots were deferred.
void seen_note(struct node *node, uint32_t shard, const struct delta *delta, struct clock *seen);

#endif
