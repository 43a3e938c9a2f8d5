// SPDX-License-Identifier: Apache-2.0
// The part of a diff that concerns one Redis key.
#ifndef NODE_CORE_OVERLAY_DIFF_H
#define NODE_CORE_OVERLAY_DIFF_H

#include "node/core/overlay/api.h"

enum diff_scope {
    DIFF_CHANGES, // the records that have a dot which the leader lacks; a key may have more lists
    DIFF_WHOLE,   // all records
    DIFF_UNKNOWN  // none: too many have changed, or the dot log cannot name those of a large key
};

struct diff_record {
    uint64_t high;
    struct slice name; // empty if the record has no versions
    struct object object;
};

struct diff_group {
    uint64_t low;
    enum diff_scope scope;
    struct diff_record *records; // sorted by `high`
    uint32_t count;
};

// Returns false at the end of diff.groups, or after failing the reader.
bool diff_group_next(struct reader *groups, struct arena *arena, struct diff_group *out);

const struct diff_record *diff_find(const struct diff_group *group, uint64_t high); // or NULL

// Reads a local record and its name, given only its hash. Both are empty if there is none.
int diff_read_local(struct node *node, const struct key *hash, struct store_item *out);

#endif
