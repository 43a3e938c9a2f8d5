// SPDX-License-Identifier: Apache-2.0
// What becomes of a shard that no owner can continue: a wait, an error or a resync. A gap or a
// resync first needs the clocks of a majority of the shard's owners.
#ifndef NODE_CORE_FEED_GAP_H
#define NODE_CORE_FEED_GAP_H

#include "node/core/feed/changes.h"

// The shards that cannot continue in this round.
struct feed_trouble {
    enum steer_verdict verdict; // of the first shard
    enum feed_reason reason;
    uint32_t count;
    const char *shards;
};

// Whether any shard awaits a majority.
bool majority_is_wanted(const struct changes *changes);

// Has the next round for clocks include this shard.
void majority_want(struct steer *steer);

// Takes an owner's clocks.
void majority_take(const struct node *node, struct changes *changes, uint64_t from,
                   const struct feed_ask *answer);

// Whether this node cannot reach a majority of the members.
bool changes_is_cut_off(const struct node *node, const struct changes *changes);

// Returns the request's error and its text, and counts a gap.
int trouble_error(struct node *node, const struct feed_trouble *trouble, const char **out_text);

// Sets `steer->asked`, unless the shard is settled, awaits a majority or is added to `trouble`.
void shard_assign_owner(struct node *node, struct changes *changes, struct steer *steer,
                        struct feed_trouble *trouble);

#endif
