// SPDX-License-Identifier: Apache-2.0
// A cache of the cursors and lists of places that this node has recently exchanged. The next page
// refers to one by its handle, and is answered with a patch. A miss only makes the asking side send
// its places in full.
#ifndef NODE_CORE_FEED_BASES_H
#define NODE_CORE_FEED_BASES_H

#include "node/core/runtime/machine.h"
#include "node/data/feed/patch.h"

enum base_kind {
    BASE_CURSOR,   // was sent to a client
    BASE_SENT,     // a list that was sent to a coordinator
    BASE_RECEIVED, // a list that an owner has sent
    BASE_CLAIMED   // the same, while a question refers to it
};

struct base_name {
    enum base_kind kind;
    uint64_t peer;   // 0 for a cursor
    uint64_t handle; // issued by the sender; never 0
};

// Takes over the sections, and issues a handle if the name has none. Returns the handle, or 0 if
// they are too large to keep.
uint64_t bases_add(struct node *node, struct base_name name, struct sections *sections);

// The bytes, which are valid until the cache changes. Empty after a miss.
struct slice bases_find(const struct node *node, struct base_name name);

// Removes an entry and gives it to the caller. Empty after a miss.
struct sections bases_take(struct node *node, struct base_name name);

// Claims a list with these bytes that the owner has sent. Returns its handle, or 0.
uint64_t bases_claim(struct node *node, uint64_t owner, struct slice bytes);

#endif
