// SPDX-License-Identifier: Apache-2.0
// A treap (Seidel and Aragon, 1996) of the ranges' lower bounds, with the sum of each subtree.
#include "node/store/write/rank_tree.h"

#include "base/check.h"

#include <stdlib.h>

enum { MALLOC_OVERHEAD = 16 };

struct rank_node {
    struct rank_node *children[2]; // the earlier and the later ranges
    uint64_t total;                // of the subtree
    uint32_t priority;
    uint32_t size;
    uint8_t from[];
};

static struct slice from_of(const struct rank_node *node)
{
    return slice_of(node->from, node->size);
}

static uint64_t total_of(const struct rank_node *node)
{
    return node ? node->total : 0;
}

static uint64_t count_of(const struct rank_node *node)
{
    return node->total - total_of(node->children[0]) - total_of(node->children[1]);
}

// ---- nodes --------------------------------------------------------------------------------------

// Makes one of its children the root of a subtree.
static void rotate(struct rank_node **link, bool side)
{
    struct rank_node *parent = *link, *child = parent->children[side];
    uint64_t total = parent->total;

    parent->total -= child->total - total_of(child->children[!side]);
    parent->children[side] = child->children[!side];
    child->children[!side] = parent;
    child->total = total;
    *link = child;
}

// The new range is empty.
static void node_insert(struct rank_tree *tree, struct rank_node **link, struct slice from)
{
    struct rank_node *node = *link;

    if (node) {
        bool side = slice_compare(from, from_of(node)) > 0;

        node_insert(tree, &node->children[side], from);
        if (node->children[side]->priority > node->priority)
            rotate(link, side);
        return;
    }
    node = *link = memory_new(sizeof *node + from.size);
    node->priority = (uint32_t)rng_u64(&tree->rng);
    node->size = (uint32_t)from.size;
    memcpy(node->from, from.data, from.size);
    tree->bytes += MALLOC_OVERHEAD + sizeof *node + from.size;
}

// The totals remain correct only if the range is empty.
static void node_remove(struct rank_tree *tree, struct rank_node **link)
{
    struct rank_node *node = *link;

    while (node->children[0] && node->children[1]) {
        bool side = node->children[1]->priority > node->children[0]->priority;

        rotate(link, side);
        link = &(*link)->children[!side];
    }
    *link = node->children[!node->children[0]];
    tree->bytes -= MALLOC_OVERHEAD + sizeof *node + node->size;
    free(node);
}

// Adds to the range with this lower bound, and returns the link to its node.
static struct rank_node **node_add(struct rank_tree *tree, struct slice from, int64_t amount)
{
    for (struct rank_node **link = &tree->root;;) {
        int order = slice_compare(from, from_of(*link));

        (*link)->total += (uint64_t)amount;
        if (order == 0)
            return link;
        link = &(*link)->children[order > 0];
    }
}

void rank_tree_init(struct rank_tree *tree, uint64_t seed)
{
    *tree = (struct rank_tree){0};
    rng_init(&tree->rng, seed);
    node_insert(tree, &tree->root, slice_of_text(""));
}

void rank_tree_done(struct rank_tree *tree)
{
    while (tree->root)
        node_remove(tree, &tree->root);
    check(tree->bytes == 0);
}

// ---- searching ----------------------------------------------------------------------------------

// Finds the last range that begins at or before a position or, without one, a rank.
static struct rank_range search(const struct rank_tree *tree, const struct slice *position,
                                uint64_t rank)
{
    struct rank_range range = {0};

    for (const struct rank_node *node = tree->root; node;) {
        uint64_t before = range.before + range.count + total_of(node->children[0]);
        bool has_begun = position ? slice_compare(from_of(node), *position) <= 0 : before <= rank;

        if (has_begun)
            range = (struct rank_range){from_of(node), range.to, before, count_of(node)};
        else
            range.to = from_of(node);
        node = node->children[has_begun];
    }
    return range;
}

uint64_t rank_tree_total(const struct rank_tree *tree)
{
    return tree->root->total;
}

struct rank_range rank_tree_find(const struct rank_tree *tree, struct slice position)
{
    return search(tree, &position, 0);
}

struct rank_range rank_tree_select(const struct rank_tree *tree, uint64_t rank)
{
    check(rank < rank_tree_total(tree));
    return search(tree, NULL, rank);
}

// ---- changing -----------------------------------------------------------------------------------

void rank_tree_add(struct rank_tree *tree, struct slice position, int64_t amount)
{
    struct rank_range range = rank_tree_find(tree, position);

    check((int64_t)range.count + amount >= 0);
    (void)node_add(tree, range.from, amount);
}

void rank_tree_split(struct rank_tree *tree, struct slice position, uint64_t kept)
{
    struct rank_range range = rank_tree_find(tree, position);
    int64_t moved = (int64_t)(range.count - kept);

    check(moved >= 0 && !slice_equal(range.from, position));
    node_insert(tree, &tree->root, position);
    (void)node_add(tree, range.from, -moved);
    (void)node_add(tree, position, moved);
}

void rank_tree_merge(struct rank_tree *tree, struct slice position)
{
    struct rank_range range = rank_tree_find(tree, position);
    struct slice previous = {0};

    if (!range.from.size)
        return;
    for (const struct rank_node *node = tree->root; node;) {
        bool is_earlier = slice_compare(from_of(node), range.from) < 0;

        previous = is_earlier ? from_of(node) : previous;
        node = node->children[is_earlier];
    }
    (void)node_add(tree, previous, (int64_t)range.count);
    node_remove(tree, node_add(tree, range.from, -(int64_t)range.count));
}

void rank_tree_halve(struct rank_tree *tree)
{
    struct slice kept = {0};

    do {
        rank_tree_merge(tree, rank_tree_find(tree, kept).to);
        kept = rank_tree_find(tree, kept).to;
    } while (kept.size);
}
