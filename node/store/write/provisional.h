// SPDX-License-Identifier: Apache-2.0
// What the change feed needs to know about provisional values (bucket_class.h): which keys have
// one, and which changes involve only placeholders. Checkpoints and replay preserve this state.
#ifndef NODE_STORE_WRITE_PROVISIONAL_H
#define NODE_STORE_WRITE_PROVISIONAL_H

#include "node/store/write/change.h"

// The record in TREE_META: u8 has_placeholders, then the tree keys.
#define PROVISIONAL_NAME "provisional"

// Appends the record's body. Returns false if it is unchanged since the last call.
bool provisional_gather(struct store *store, struct buffer *out);
void provisional_load(struct store *store, struct slice body);

// The key's object becomes `next`.
void provisional_follow(struct store *store, const struct change *change,
                        const struct object *next);

// Sets the kind of the change's entry in the change log, before its dots enter the clock.
void provisional_classify(struct store *store, struct change *change, const struct object *next);

#endif
