// SPDX-License-Identifier: Apache-2.0
// What stands beside a record in its group. All records of a group in "$redis." are of one kind:
// one text, the fields of a hash, or the members of a set.
#ifndef NODE_CORE_TYPES_KIND_H
#define NODE_CORE_TYPES_KIND_H

#include "node/core/runtime/machine.h"

// As far as our own replica shows it at a glance: a hint, good enough to tell a client that it
// means something else, and not to rest a promise on.
struct neighbour {
    bool found;
    enum group_kind kind;
    uint64_t expires_ms; // for a new member (lifetime_prefers); 0: never
};
// A thorough look, which a write needs, continues past any number of expired records.
struct neighbour neighbour_look(struct node *node, const struct key *key, bool is_thorough);

// What the versions of a record amount to, those apart that have expired.
void record_view(struct node *node, const struct object *object, struct typed_view *out);

const char *kind_text(struct node *node, enum group_kind kind); // the sentence behind ERR_KIND

// Makes the next neighbour_look begin with the key's first record.
void kin_forget(struct node *node, const struct key *key);

// A write gives this record a deadline of its own. neighbour_look then remembers it or the record
// that it has remembered so far, whichever has the deadline that new members should get.
void kin_compare(struct node *node, const struct key *key, uint64_t deadline_ms);

#endif
