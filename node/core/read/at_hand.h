// SPDX-License-Identifier: Apache-2.0
// Reads that our own copy answers alone, with nobody asked and nothing waited for.
#ifndef NODE_CORE_READ_AT_HAND_H
#define NODE_CORE_READ_AT_HAND_H

#include "node/core/runtime/machine.h"

struct at_hand {
    struct object object;        // without what the shard's clock says
    const struct clock *context; // the full one; good for the step
    struct object lifetime;      // the expiry register, which has been applied to `object`
};

// False when our copy cannot tell now: it does not count, it is damaged, or what it holds is not
// durable yet.
bool at_hand_view(struct node *node, const struct key *key, struct store_view *out,
                  struct object *out_lifetime);
bool at_hand_read(struct node *node, const struct key *key, struct at_hand *out);

// The full context of a stored object, which is valid for the step.
const struct clock *at_hand_context(struct node *node, uint32_t shard, const struct object *stored);

// context_token and clock_sum. Most contexts are the shard clock, so its results are cached.
struct slice at_hand_token(struct node *node, const struct key *key, const struct clock *context);
uint64_t at_hand_sum(struct node *node, uint32_t shard, const struct clock *context);

// Records the latency of a get that was answered without a poll.
static inline void at_hand_measure(struct node *node, uint64_t age_us)
{
    histogram_add(&node->get_us, age_us);
    latencies_add(&node->latencies, METHOD_GET, age_us);
}

#endif
