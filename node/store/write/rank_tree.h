// SPDX-License-Identifier: Apache-2.0
// Divides all positions into consecutive ranges, and stores the number of members in each. A tree
// is *exact* if each member begins a range, and only the first range is empty. Operations on one
// range take logarithmic time.
#ifndef NODE_STORE_WRITE_RANK_TREE_H
#define NODE_STORE_WRITE_RANK_TREE_H

#include "base/slice.h"

struct rank_tree {
    struct rank_node *root; // NULL before rank_tree_init
    size_t bytes;
};

// Its bounds are valid until ranges are merged.
struct rank_range {
    struct slice from; // inclusive; empty for the first range
    struct slice to;   // exclusive; empty for the last range
    uint64_t before;   // members in all earlier ranges
    uint64_t count;
};

void rank_tree_init(struct rank_tree *tree); // with one empty range
void rank_tree_done(struct rank_tree *tree);

uint64_t rank_tree_total(const struct rank_tree *tree);
struct rank_range rank_tree_find(const struct rank_tree *tree, struct slice position);
struct rank_range rank_tree_select(const struct rank_tree *tree, uint64_t rank); // below the total

// Changes the count of the range that contains the position.
void rank_tree_add(struct rank_tree *tree, struct slice position, int64_t amount);

// Begins a new range strictly inside an existing one, which keeps `kept` of its members.
void rank_tree_split(struct rank_tree *tree, struct slice position, uint64_t kept);

// Merges the range that contains the position into the previous one, if there is one.
void rank_tree_merge(struct rank_tree *tree, struct slice position);

// Adds or removes a member of an exact tree. Returns false if it was already present or absent.
bool rank_tree_set(struct rank_tree *tree, struct slice position, bool is_member);

// Merges every `factor` ranges into one. Accepts a zeroed tree.
void rank_tree_coarsen(struct rank_tree *tree, uint64_t factor);

#endif
