// SPDX-License-Identifier: Apache-2.0
// The loaded records of a group in one order. The first query builds the index. After that, each
// query and update takes logarithmic time.
#ifndef NODE_CORE_OVERLAY_INDEX_H
#define NODE_CORE_OVERLAY_INDEX_H

#include "node/core/overlay/records.h"

struct index_count {
    uint32_t present; // records, at the positions that they have now
    uint32_t local;   // records, at the positions that they have in the local replica
};

struct index_entry {
    struct slice position;
    struct record *record;
    struct index_count own, subtree;
    uint64_t priority;
    struct index_entry *children[2];
};

// Adds 1 or -1u to one of the two counts at the position of the record, in each index that exists.
void index_update(struct overlay *overlay, struct record *record, struct index_count change);

// Count the records before a position, and within a span. A span with an empty `to` has none.
struct index_count index_below(struct overlay *overlay, struct group *group, enum order order,
                               struct slice position);
struct index_count index_span(struct overlay *overlay, struct group *group, enum order order,
                              const struct key_span *span);

// The present record that follows `rank` others. It must exist.
const struct index_entry *index_at(struct overlay *overlay, struct group *group, enum order order,
                                   uint64_t rank);

#endif
