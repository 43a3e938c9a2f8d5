// SPDX-License-Identifier: Apache-2.0
// An index is a treap in which each entry counts the records of its subtree. When a record leaves
// a position, the entry remains with a count of zero.
#include "node/core/overlay/index.h"

#include "base/rng.h"
#include "node/data/sorted/score.h"

enum { SEARCH_STEPS = 2 };

// Empty if this value gives the record no place in the order.
static struct slice position_of(struct overlay *overlay, const struct record *record,
                                struct value *value, enum order order)
{
    struct slice name = record->key.key, bytes = value->bytes;
    size_t prefix = record->group->key.key.size;

    if (!bytes.size || (order != ORDER_HASH && record->kind != GROUP_SORTED))
        return (struct slice){0};
    if (order == ORDER_HASH)
        return slice_of(record->tree_key, TREE_KEY_SIZE);
    if (order == ORDER_NAME)
        return slice_of(name.data + prefix, name.size - prefix);
    if (!value->position.size)
        value->position =
            member_position(&overlay->node->arena, name, slice_of(bytes.data + 1, bytes.size - 1));
    return value->position;
}

static struct index_count sum(struct index_count a, struct index_count b)
{
    return (struct index_count){a.present + b.present, a.local + b.local};
}

static struct index_count count_of(const struct index_entry *root)
{
    return root ? root->subtree : (struct index_count){0};
}

static struct index_entry *recount(struct index_entry *root)
{
    root->subtree = sum(root->own, sum(count_of(root->children[0]), count_of(root->children[1])));
    return root;
}

// Returns the new root.
static struct index_entry *insert(struct overlay *overlay, struct index_entry *root,
                                  const struct index_entry *entry)
{
    int comparison = root ? slice_compare(entry->position, root->position) : 0;
    bool side = comparison > 0;

    if (!root) {
        root = arena_alloc(&overlay->node->arena, sizeof *root);
        *root = *entry;
        root->priority = rng_mix(overlay->stamp + overlay->index_entries++);
    } else if (!comparison) {
        root->own = sum(root->own, entry->own);
    } else {
        struct index_entry *child = insert(overlay, root->children[side], entry);

        root->children[side] = child;
        if (child->priority > root->priority) {
            root->children[side] = child->children[!side];
            child->children[!side] = recount(root);
            root = child;
        }
    }
    return recount(root);
}

static void order_update(struct overlay *overlay, struct record *record, enum order order,
                         struct index_count change)
{
    struct value *value = change.local ? &record->local : &record->is;
    const struct index_entry entry = {
        .position = position_of(overlay, record, value, order), .record = record, .own = change};

    if (!entry.position.size)
        return;
    overlay->run.steps += SEARCH_STEPS;
    record->group->indexes[order] = insert(overlay, record->group->indexes[order], &entry);
}

void index_update(struct overlay *overlay, struct record *record, struct index_count change)
{
    check(!change.present || !change.local);
    for (enum order order = ORDER_HASH; order < ORDERS; order++) {
        if (record->group->is_indexed[order])
            order_update(overlay, record, order, change);
    }
}

static const struct index_entry *search_begin(struct overlay *overlay, struct group *group,
                                              enum order order)
{
    if (!group->is_indexed[order]) {
        for (struct record *record = group->records; record; record = record->next) {
            order_update(overlay, record, order, (struct index_count){.present = 1});
            order_update(overlay, record, order, (struct index_count){.local = 1});
        }
        group->is_indexed[order] = true;
    }
    overlay->run.steps += SEARCH_STEPS;
    return group->indexes[order];
}

struct index_count index_below(struct overlay *overlay, struct group *group, enum order order,
                               struct slice position)
{
    struct index_count count = {0};

    for (const struct index_entry *at = search_begin(overlay, group, order); at;) {
        bool is_below = slice_compare(at->position, position) < 0;

        if (is_below)
            count = sum(count, sum(at->own, count_of(at->children[0])));
        at = at->children[is_below];
    }
    return count;
}

struct index_count index_span(struct overlay *overlay, struct group *group, enum order order,
                              const struct key_span *span)
{
    struct index_count from, to;

    if (slice_compare(span->from, span->to) >= 0)
        return (struct index_count){0};
    from = index_below(overlay, group, order, span->from);
    to = index_below(overlay, group, order, span->to);
    return (struct index_count){to.present - from.present, to.local - from.local};
}

const struct index_entry *index_at(struct overlay *overlay, struct group *group, enum order order,
                                   uint64_t rank)
{
    const struct index_entry *at = search_begin(overlay, group, order);

    for (;;) {
        uint64_t below;

        check(at);
        below = count_of(at->children[0]).present;
        if (rank == below && at->own.present)
            return at;
        if (rank < below) {
            at = at->children[0];
        } else {
            rank -= below + at->own.present;
            at = at->children[1];
        }
    }
}
