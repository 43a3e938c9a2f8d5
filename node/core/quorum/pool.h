// SPDX-License-Identifier: Apache-2.0
// Allocates the operations that query replicas.
#ifndef NODE_CORE_QUORUM_POOL_H
#define NODE_CORE_QUORUM_POOL_H

#include "node/core/quorum/poll.h"

void pool_new(struct node *node);
void pool_done(struct node *node); // before ops_done

// Frees what an overload has left in the pool.
void pool_upkeep(struct node *node);

// The equivalents of op_new and op_end for a kind whose struct begins with a struct poll.
struct poll *poll_new(struct node *node, const struct op_form *form, const struct origin *origin,
                      enum method method, uint32_t timeout_ms);
void poll_end(struct node *node, struct poll *poll);

// Prefetches the operation that began after this one, because answers arrive in that order.
void poll_expect_next(const struct node *node, const struct op *op);

#endif
