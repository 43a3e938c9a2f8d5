// SPDX-License-Identifier: Apache-2.0
// Repairs as writes. The change feed sees only dots, so a repair that changes a key gets a dot of
// its own and is replicated like a write.
#ifndef NODE_CORE_QUORUM_MINTED_H
#define NODE_CORE_QUORUM_MINTED_H

#include "node/core/runtime/machine.h"

// Applies a read repair, which has no dots, or drops it if it changes no version. Errors are those
// of store_apply.
int minted_repair(struct node *node, const struct key *key, const struct delta *repair);

// The same for a read repair on which nothing relies. Without a new dot, each can add a run to the
// shard clock, so a long clock leaves them to anti-entropy (ERR_AGAIN).
int minted_repair_optional(struct node *node, const struct key *key, const struct delta *repair);

// Gives a dot to the present state of a key that has just been replaced without one.
// Errors are those of store_read and store_apply.
int minted_state(struct node *node, const struct key *key);

// Merges an object with its full context into the key, and gives the result a dot. This node must
// be an owner with a complete replica.
int minted_merge(struct node *node, const struct key *key, const struct object *other);

// store_rebuild, followed by minted_state if the object may differ from the corrupt record.
int minted_rebuild(struct node *node, const struct key *key, const struct object *object);

// Replaces what this replica stores by a version, which gets a new dot. No answer is awaited.
int minted_put(struct node *node, const struct key *key, const struct object *stored,
               struct version version);

// The same, but it replaces only the versions that a context has seen.
int minted_replace(struct node *node, const struct key *key, const struct object *stored,
                   const struct clock *seen, struct version version);

// Deletes the versions that a context has seen, with a new dot, if this replica stores any of them.
int minted_delete(struct node *node, const struct key *key, const struct clock *seen);

#endif
