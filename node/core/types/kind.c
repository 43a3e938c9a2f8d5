// SPDX-License-Identifier: Apache-2.0
#include "node/core/types/kind.h"

#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/read_repair.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/first.h"
#include "node/core/types/api.h"
#include "node/core/types/state.h"

void record_view(struct node *node, const struct object *object, struct typed_view *out)
{
    struct object left = object_unexpired(node, object);

    typed_view(left.versions, left.count, out);
}

static bool is_beside(const struct key *key, const struct store_item *item)
{
    struct slice group, other, rest;

    return slice_equal(item->bucket, key->bucket) && !slice_equal(item->key, key->key) &&
           group_decode(key->key, &group, &rest) == 0 &&
           group_decode(item->key, &other, &rest) == 0 && slice_equal(group, other);
}

// Whether the example that was seen last is still there, and is not the record itself.
static bool kin_look(struct node *node, const struct key *key, const struct kin *kin,
                     struct neighbour *out)
{
    struct key seen = {.low = kin->low, .high = kin->high, .shard = key->shard};
    struct store_view stored, lifetime;
    struct typed_view view;

    if (kin->low != key->low || kin->high == key->high || kin->kind == GROUP_TEXT ||
        store_read(node->store, &seen, &node->arena, &stored) ||
        deadlines_read(node, key, &lifetime))
        return false;
    stored.object = deadlines_apply(node, &lifetime.object, &stored.object);
    record_view(node, &stored.object, &view);
    *out = (struct neighbour){true, kin->kind, view.expires_ms};
    return view.kind != TYPED_NOTHING;
}

static struct kin *kin_of(struct node *node, const struct key *key)
{
    return &node->types->kin[(key->low ^ key->low >> 32) % KIN_MAX];
}

void kin_forget(struct node *node, const struct key *key)
{
    *kin_of(node, key) = (struct kin){.kind = GROUP_TEXT};
}

void kin_compare(struct node *node, const struct key *key, uint64_t deadline_ms)
{
    struct kin *kin = kin_of(node, key);
    struct neighbour remembered;
    struct store_view stored;
    struct lifetime lifetime;

    if (!kin_look(node, key, kin, &remembered) || deadlines_read(node, key, &stored)) {
        if (kin->low == key->low)
            kin_forget(node, key);
        return;
    }
    lifetime = lifetime_decode(&node->arena, &stored.object);
    if (lifetime_prefers(&lifetime, deadline_ms, remembered.expires_ms))
        *kin = (struct kin){key->low, key->high, group_kind_of(key->key)};
}

// The first live record shows the type. The deadline is chosen among as many as a glance reads.
static struct neighbour page_look(struct node *node, const struct key *key,
                                  const struct lifetime *lifetime, const struct store_page *page)
{
    struct neighbour best = {0};

    for (uint32_t i = 0, live = 0; i < page->count && live < STORE_GLANCE_ITEMS; i++) {
        const struct store_item *item = &page->items[i];
        struct object object = item->object;
        struct typed_view view;

        if (record_is_member(item->bucket, item->key))
            object = lifetime_apply(&node->arena, lifetime, &object);
        record_view(node, &object, &view);
        live += view.kind != TYPED_NOTHING;
        if (view.kind == TYPED_NOTHING ||
            (best.found && (!lifetime_prefers(lifetime, view.expires_ms, best.expires_ms) ||
                            group_kind_of(item->key) != best.kind)) ||
            !is_beside(key, item))
            continue;
        *kin_of(node, key) = (struct kin){
            key->low, bytes_u64_big(item->tree_key + TREE_KEY_SIZE / 2), group_kind_of(item->key)};
        best = (struct neighbour){true, group_kind_of(item->key), view.expires_ms};
        if (best.expires_ms == lifetime_latest(lifetime))
            break;
    }
    return best;
}

// Records in their order cost more than a put where a large group is being written to. So one is
// remembered, and looked at again by itself.
struct neighbour neighbour_look(struct node *node, const struct key *key, bool is_thorough)
{
    enum { PAGE_ITEMS = 256, PAGE_BYTES = 256 << 10 };
    uint8_t tree_key[TREE_KEY_SIZE], after[TREE_KEY_SIZE];
    const struct store_scan scan = {key->shard, after, PAGE_ITEMS, PAGE_BYTES};
    struct neighbour neighbour;
    struct store_page page;
    struct lifetime lifetime = {0};
    struct store_view stored;

    if (kin_look(node, key, kin_of(node, key), &neighbour))
        return neighbour;
    key_tree(key, tree_key);
    if (!bucket_class_of(key->bucket)->has_kinds ||
        store_glance(node->store, tree_key, &node->arena, &page))
        return (struct neighbour){0};
    if ((page.count > 1 || page.more) && !deadlines_read(node, key, &stored))
        lifetime = lifetime_decode(&node->arena, &stored.object);
    // Expired records and resets may precede the live ones until the sweep removes them.
    for (bool is_glance = true;; is_glance = false) {
        struct store_omit omit = {.key = key, .lifetime = &lifetime, .wall_ms = node->expiry_ms};

        neighbour = page_look(node, key, &lifetime, &page);
        if (neighbour.found || !page.more || !(is_thorough || is_glance))
            return neighbour;
        memcpy(after, page.reached, sizeof after);
        if (store_scan_live(node->store, &scan, &omit, &node->arena, &page))
            return neighbour;
    }
}

const char *kind_text(struct node *node, enum group_kind kind)
{
    return arena_text(&node->arena, "the key holds %s: nothing was done",
                      kind == GROUP_HASH     ? "a hash"
                      : kind == GROUP_SET    ? "a set"
                      : kind == GROUP_SORTED ? "a sorted set"
                                             : "a string or a counter");
}

void kind_tell(struct node *node, const struct key *key, const struct object *merged,
               struct reply *reply)
{
    struct neighbour neighbour = neighbour_look(node, key, false);

    if (bucket_class_of(key->bucket)->has_kinds &&
        !clock_covers(store_clock(node->store, key->shard), &merged->rest) &&
        leader_is_another(node, key->shard, RANKS_ALL))
        reply->kv.doubted_key = arena_copy(&node->arena, key->key);
    if (!neighbour.found || neighbour.kind == group_kind_of(key->key))
        return;
    reply->err = ERR_KIND;
    reply->text = slice_of_text(kind_text(node, neighbour.kind));
}
