// SPDX-License-Identifier: Apache-2.0
// Gaps are intervals of the index in which a read has found only deleted names. Pops and score
// changes leave many such names until runs are merged, and later reads seek past them.
#ifndef NODE_STORE_INDEX_INDEX_GAPS_H
#define NODE_STORE_INDEX_INDEX_GAPS_H

#include "base/buffer.h"

// The names that are greater than `low` and at most `high`.
struct index_gap {
    struct slice low, high;
    uint64_t used; // when it was last found
    uint8_t bytes[];
};

// Enough for the gaps between all fields that one commit can delete.
enum { INDEX_GAPS_BYTES = 2 << 20 };

// A zeroed one is empty and ready.
struct index_gaps {
    struct index_gap **items; // sorted; no two overlap or touch
    uint32_t count, capacity;
    size_t bytes;
    uint64_t uses;
};

void index_gaps_clear(struct index_gaps *gaps);

// Returns the gap with low <= bound <= high, or NULL. It is valid until the gaps change.
const struct index_gap *index_gaps_find(struct index_gaps *gaps, struct slice bound);

// Merges the new gap with those that it touches. It may evict the least recently used ones.
void index_gaps_add(struct index_gaps *gaps, struct slice low, struct slice high);

// Must be called for every name of a sorted set that comes into use.
void index_gaps_split(struct index_gaps *gaps, struct slice name);

#endif
