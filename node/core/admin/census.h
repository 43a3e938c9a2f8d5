// SPDX-License-Identifier: Apache-2.0
// Counts the keys and bytes of each bucket in the shards that this node serves.
#ifndef NODE_CORE_ADMIN_CENSUS_H
#define NODE_CORE_ADMIN_CENSUS_H

#include "node/core/runtime/machine.h"

// Sizes, added up by bucket. A zeroed struct is empty.
struct totals {
    struct table buckets; // hash of the name -> struct bucket_size
    struct arena arena;
    uint32_t share; // as in struct reply
    bool is_estimate;
};

void totals_add(struct totals *totals, const struct bucket_size *size);
void totals_done(struct totals *totals);

// Fills in the page of buckets that the request asks for, with each number multiplied by `factor`.
void totals_list(const struct totals *totals, const struct request *request, double factor,
                 struct arena *arena, struct reply *out);

// Fills in this node's own sizes, and starts a new count if one is due. Needs a topology.
void census_list(struct node *node, const struct request *request, struct reply *out);

// The current bytes of a bucket's keys and values in the shards that this node serves, including
// expired values that are still stored, except for Redis strings while the node may retain them.
// The first call starts a count. Until that ends, the result is too low and the share of the key
// space that it covers is 0.
uint64_t census_stored(struct node *node, struct slice bucket);

// The same figure, for a caller outside a step: it starts no count.
uint64_t census_stored_peek(const struct node *node, struct slice bucket);
uint32_t census_stored_share(const struct node *node);

void census_tick(struct node *node);
uint64_t census_deadline(const struct node *node); // UINT64_MAX: no count is running
void census_done(struct node *node);

#endif
