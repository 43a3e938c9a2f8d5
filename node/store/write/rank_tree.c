// SPDX-License-Identifier: Apache-2.0
// A B+tree of the ranges' lower bounds, with the sum of each subtree. A search of a large binary
// tree would miss the processor's cache a dozen times. Nodes are allocated to fit, so they are
// removed when they are empty and never rebalanced.
#include "node/store/write/rank_tree.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/expect.h"

#include <stdlib.h>

enum { MALLOC_OVERHEAD = 16, SLOTS_MAX = 32 };

struct bound {
    uint32_t size;
    uint8_t data[];
};

// One range, or all ranges of a subtree.
struct slot {
    uint64_t prefix; // of `from`; it decides most comparisons
    uint64_t members;
    struct bound *from;      // belongs to the leaf
    struct rank_node *child; // NULL in a leaf
};

struct rank_node {
    size_t count;
    struct slot slots[];
};

static struct slice from_of(const struct slot *slot)
{
    return slice_of(slot->from->data, slot->from->size);
}

static uint64_t prefix_of(struct slice position)
{
    uint8_t padded[8] = {0};

    if (position.size >= sizeof padded)
        return bytes_u64_big(position.data);
    return bytes_u64_big(memcpy(padded, position.data, position.size));
}

// ---- nodes --------------------------------------------------------------------------------------

static size_t node_size(size_t count)
{
    return count ? MALLOC_OVERHEAD + sizeof(struct rank_node) + (count | 3) * sizeof(struct slot)
                 : 0;
}

// A node without slots is NULL.
static void node_resize(struct rank_tree *tree, struct rank_node **link, size_t count)
{
    size_t old_size = node_size(*link ? (*link)->count : 0);

    tree->bytes += node_size(count) - old_size;
    if (!count) {
        free(*link);
        *link = NULL;
        return;
    }
    if (node_size(count) != old_size)
        *link = memory_grow(*link, node_size(count) - MALLOC_OVERHEAD);
    (*link)->count = count;
}

static struct slot node_summary(struct rank_node *node)
{
    struct slot summary = {node->slots->prefix, 0, node->slots->from, node};

    for (size_t i = 0; i < node->count; i++)
        summary.members += node->slots[i].members;
    return summary;
}

// The index of the last slot that begins at or before the position.
static size_t node_find(const struct rank_node *node, struct slice position)
{
    uint64_t prefix = prefix_of(position);
    size_t at = 0;

    for (size_t count = node->count; count > 1; count -= count / 2) {
        const struct slot *slot = &node->slots[at + count / 2];

        if (slot->prefix != prefix ? slot->prefix < prefix
                                   : slice_compare(from_of(slot), position) <= 0)
            at += count / 2;
    }
    return at;
}

static void slot_insert(struct rank_tree *tree, struct rank_node **link, size_t at,
                        struct slot slot)
{
    size_t count = *link ? (*link)->count : 0;

    node_resize(tree, link, count + 1);
    memmove(&(*link)->slots[at + 1], &(*link)->slots[at], (count - at) * sizeof slot);
    (*link)->slots[at] = slot;
}

// Updates a slot after its child has changed, and splits or removes the child as necessary.
static void slot_update(struct rank_tree *tree, struct rank_node **link, size_t at)
{
    struct slot *slot = &(*link)->slots[at];
    struct rank_node *upper = NULL;

    if (!slot->child) {
        memmove(slot, slot + 1, ((*link)->count - at - 1) * sizeof *slot);
        node_resize(tree, link, (*link)->count - 1);
        return;
    }
    if (slot->child->count == SLOTS_MAX) {
        node_resize(tree, &upper, SLOTS_MAX / 2);
        memcpy(upper->slots, slot->child->slots + SLOTS_MAX / 2, SLOTS_MAX / 2 * sizeof *slot);
        node_resize(tree, &slot->child, SLOTS_MAX / 2);
    }
    *slot = node_summary(slot->child);
    if (upper)
        slot_insert(tree, link, at + 1, node_summary(upper));
}

static struct slot range_new(struct rank_tree *tree, struct slice from, uint64_t members)
{
    struct bound *bound = memory_grow(NULL, sizeof *bound + from.size);

    bound->size = (uint32_t)from.size;
    memcpy(bound->data, from.data, from.size);
    tree->bytes += MALLOC_OVERHEAD + sizeof *bound + from.size;
    return (struct slot){prefix_of(from), members, bound, NULL};
}

static void bound_free(struct rank_tree *tree, struct bound *bound)
{
    tree->bytes -= MALLOC_OVERHEAD + sizeof *bound + bound->size;
    free(bound);
}

// Inserts a range after the one that contains the position or, given NULL, removes that one.
static void subtree_change(struct rank_tree *tree, struct rank_node **link, struct slice position,
                           const struct slot *added)
{
    size_t at = node_find(*link, position);
    struct slot *slot = &(*link)->slots[at];

    if (!slot->child && added) {
        slot_insert(tree, link, at + 1, *added);
        return;
    }
    if (slot->child)
        subtree_change(tree, &slot->child, position, added);
    else
        bound_free(tree, slot->from);
    slot_update(tree, link, at);
}

static void range_insert(struct rank_tree *tree, struct slot range)
{
    if (tree->root)
        subtree_change(tree, &tree->root, from_of(&range), &range);
    else
        slot_insert(tree, &tree->root, 0, range);
    if (tree->root->count == SLOTS_MAX) {
        const struct slot whole = {.child = tree->root};

        tree->root = NULL;
        slot_insert(tree, &tree->root, 0, whole);
        slot_update(tree, &tree->root, 0);
    }
}

// ---- searching ----------------------------------------------------------------------------------

// Finds the last range that begins at or before a position or, without one, a rank.
static struct rank_range search(const struct rank_tree *tree, const struct slice *position,
                                uint64_t rank)
{
    const struct slot *slot, *next = NULL;
    const struct rank_node *node = tree->root;
    uint64_t before = 0;

    do {
        const struct slot *last;

        expect_bytes(node, SLOTS_MAX * sizeof *slot);
        last = &node->slots[position ? node_find(node, *position) : node->count - 1];
        for (slot = node->slots; slot < last && before + slot->members <= rank; slot++)
            before += slot->members;
        next = slot + 1 < node->slots + node->count ? slot + 1 : next;
    } while ((node = slot->child));
    return (struct rank_range){from_of(slot), next ? from_of(next) : (struct slice){0}, before,
                               slot->members};
}

uint64_t rank_tree_total(const struct rank_tree *tree)
{
    return node_summary(tree->root).members;
}

struct rank_range rank_tree_find(const struct rank_tree *tree, struct slice position)
{
    return search(tree, &position, UINT64_MAX);
}

struct rank_range rank_tree_select(const struct rank_tree *tree, uint64_t rank)
{
    check(rank < rank_tree_total(tree));
    return search(tree, NULL, rank);
}

// ---- changing -----------------------------------------------------------------------------------

void rank_tree_add(struct rank_tree *tree, struct slice position, int64_t amount)
{
    for (struct rank_node *node = tree->root; node;) {
        struct slot *slot = &node->slots[node_find(node, position)];

        check((int64_t)slot->members + amount >= 0);
        slot->members += (uint64_t)amount;
        node = slot->child;
    }
}

void rank_tree_split(struct rank_tree *tree, struct slice position, uint64_t kept)
{
    struct rank_range range = rank_tree_find(tree, position);

    check(kept <= range.count && !slice_equal(range.from, position));
    rank_tree_add(tree, position, -(int64_t)(range.count - kept));
    range_insert(tree, range_new(tree, position, range.count - kept));
}

void rank_tree_merge(struct rank_tree *tree, struct slice position)
{
    struct rank_range range = rank_tree_find(tree, position);

    if (!range.from.size)
        return;
    subtree_change(tree, &tree->root, position, NULL);
    rank_tree_add(tree, position, (int64_t)range.count);
}

bool rank_tree_set(struct rank_tree *tree, struct slice position, bool is_member)
{
    if (slice_equal(rank_tree_find(tree, position).from, position) == is_member)
        return false;
    if (is_member)
        range_insert(tree, range_new(tree, position, 1));
    else
        subtree_change(tree, &tree->root, position, NULL);
    return true;
}

// ---- whole trees --------------------------------------------------------------------------------

struct coarsening {
    struct rank_tree *tree;
    uint64_t factor, visited;
    struct slot kept; // the range that takes the next ones, and is not yet in the tree
};

// Moves the ranges of a detached subtree into the tree, and frees the subtree.
static void subtree_coarsen(struct coarsening *self, struct rank_node *node)
{
    for (struct slot *slot = node->slots; slot < node->slots + node->count; slot++) {
        if (slot->child) {
            subtree_coarsen(self, slot->child);
        } else if (self->visited++ % self->factor) {
            self->kept.members += slot->members;
            bound_free(self->tree, slot->from);
        } else {
            if (self->kept.from)
                range_insert(self->tree, self->kept);
            self->kept = *slot;
        }
    }
    node_resize(self->tree, &node, 0);
}

void rank_tree_coarsen(struct rank_tree *tree, uint64_t factor)
{
    struct coarsening self = {.tree = tree, .factor = factor};
    struct rank_node *old = tree->root;

    if (!old)
        return;
    tree->root = NULL;
    subtree_coarsen(&self, old);
    range_insert(tree, self.kept);
}

void rank_tree_init(struct rank_tree *tree)
{
    *tree = (struct rank_tree){0};
    range_insert(tree, range_new(tree, slice_of_text(""), 0));
}

void rank_tree_done(struct rank_tree *tree)
{
    rank_tree_coarsen(tree, UINT64_MAX);
    if (tree->root)
        subtree_change(tree, &tree->root, slice_of_text(""), NULL);
    check(tree->bytes == 0);
}
