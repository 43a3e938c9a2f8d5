// SPDX-License-Identifier: Apache-2.0
// Two owners with equal clocks and unequal digests: one has lost or gained something behind the
// store's back (a fault of the disk, of memory or of ours). Both go through the other's copy key by
// key; presence wins, because absence may be damage and a copy more is what a person can delete.
//
// Which versions a key must have follows from the clock, so a page is compared only while its
// context equals our clock; otherwise the comparison ends and is tried again in a quieter moment.
#include "node/core/repair/compare.h"

#include "node/core/quorum/minted.h"
#include "node/core/repair/api.h"
#include "node/core/repair/state.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/expiry/renewal.h"

#include <inttypes.h>

void keys_ask(struct node *node, uint64_t to, uint64_t op, uint32_t shard, const uint8_t *after)
{
    struct need *need = arena_new(&node->arena, sizeof *need);
    struct message message = {.kind = MESSAGE_FILL, .op = op, .need = need};

    need->shard = shard_name(node, shard);
    need->mode = FILL_COMPARE;
    need->start = clock_in(&node->arena);
    need->has_after = after;
    if (after)
        memcpy(need->after, after, TREE_KEY_SIZE);
    node_send(node, to, &message);
}

void compare_begin(struct node *node, const struct pull *pull)
{
    own_copy_find(node, pull->shard)->repair->compared_us = node->now_us;
    store_recount(node->store, pull->shard); // the local digest may be the wrong one
}

void compare_ask(struct node *node, struct pull *pull)
{
    keys_ask(node, pull->source, pull->op, pull->shard, pull->has_after ? pull->after : NULL);
}

static bool holds(const struct object *object, struct dot dot)
{
    for (uint32_t i = 0; i < object->count; i++) {
        if (dot_compare(object->versions[i].dot, dot) == 0)
            return true;
    }
    return false;
}

bool version_over(const struct node *node, const struct key *key, const struct object *object,
                  const struct version *version)
{
    uint64_t deadline_ms = version_deadline(object, version);

    if (record_is_member(key->bucket, key->key))
        return false; // only a delete removes it (expiry/reap.c)
    return deadline_ms && deadline_ms <= node->expiry_ms;
}

// The versions of both, by dot; false when ours has all of theirs already.
static bool versions_unite(struct node *node, const struct key *key, const struct object *ours,
                           const struct object *theirs, struct object *out)
{
    uint32_t at = 0;
    bool more = false;

    out->versions =
        arena_alloc(&node->arena, (ours->count + theirs->count) * sizeof *out->versions);
    out->count = 0;
    for (uint32_t i = 0; i < theirs->count; i++) {
        const struct version *version = &theirs->versions[i];

        if (holds(ours, version->dot) || version_over(node, key, theirs, version))
            continue;
        while (at < ours->count && dot_compare(ours->versions[at].dot, version->dot) < 0)
            out->versions[out->count++] = ours->versions[at++];
        out->versions[out->count++] = *version;
        more = true;
    }
    while (at < ours->count)
        out->versions[out->count++] = ours->versions[at++];
    out->rest = ours->rest;
    return more;
}

static bool still_equal(const struct node *node, const struct page *page)
{
    return clock_equal(&page->context, store_clock(node->store, page->shard));
}

// Appends the key to `changed` if it gains a version.
static int item_compare(struct node *node, const struct page *page, struct page_item *item,
                        struct buffer *changed)
{
    struct object united;
    struct store_view view;
    struct key key;
    uint64_t position;
    int err = page_item_key(node, page->shard, item, &key);

    if (err || !item->object.count)
        return 0;
    err = store_read(node->store, &key, &node->arena, &view);
    if (err == ERR_DAMAGED || err == ERR_COLLISION)
        return 0;
    if (!still_equal(node, page))
        return err;
    if (err || !versions_unite(node, &key, &view.object, &item->object, &united))
        return err;
    node->counts.rebuilt += 1;
    err = store_rebuild(node->store, &key, &united, &position);
    if (!err)
        buffer_add(changed, &key, sizeof key);
    return err;
}

// New dots make the clocks differ, so they are issued after the whole page.
static int page_compare(struct node *node, const struct page *page)
{
    struct buffer changed = {0};
    int err = 0;

    for (uint32_t i = 0; i < page->count && !err; i++)
        err = item_compare(node, page, &page->items[i], &changed);
    for (size_t at = 0; at < changed.size; at += sizeof(struct key))
        minted_state(node, (const void *)(changed.data + at));
    buffer_done(&changed);
    return err;
}

struct page_result compare_taken(struct node *node, struct pull *pull, const struct page *page)
{
    int err;

    if (!still_equal(node, page)) {
        return (struct page_result){NEXT_END, 0};
    }
    err = page_compare(node, page);
    if (err || !page->has_upto) {
        if (!err)
            node_log(node, LOG_WARNING, "shard %" PRIu32 ": compared with %s key by key",
                     pull->shard, node_name_of(node, pull->source));
        return (struct page_result){NEXT_END, err};
    }
    pull->has_after = true;
    memcpy(pull->after, page->upto, TREE_KEY_SIZE);
    return (struct page_result){NEXT_PAGE, 0};
}
