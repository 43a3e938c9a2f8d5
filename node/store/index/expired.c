// SPDX-License-Identifier: Apache-2.0
// Reads a group without its expired members, which stay stored while an owner is unreachable.
#include "node/core/store.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/sorted/score.h"

// When a member of this group has expired; 0 for any other item.
static uint64_t item_end(const struct store_omit *omit, const struct store_item *item)
{
    uint64_t end_ms = lifetime_end(omit->lifetime, &item->object);
    struct slice group, other, rest;

    if (!end_ms || end_ms > omit->wall_ms || !slice_equal(item->bucket, omit->key->bucket) ||
        group_decode(omit->key->key, &group, &rest) || group_decode(item->key, &other, &rest) ||
        !slice_equal(group, other))
        return 0;
    return record_is_member(item->bucket, item->key) || record_is_alias(item->bucket, item->key)
               ? end_ms
               : 0;
}

static void page_filter(struct store_page *page, struct store_omit *omit, bool keeps_last)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < page->count; i++) {
        uint64_t end_ms = keeps_last && i + 1 == page->count ? 0 : item_end(omit, &page->items[i]);

        omit->ended_ms = end_ms > omit->ended_ms ? end_ms : omit->ended_ms;
        if (!end_ms)
            page->items[kept++] = page->items[i];
    }
    omit->passed = page->count - kept;
    page->count = kept;
}

int store_scan_live(struct store *store, const struct store_scan *scan, struct store_omit *omit,
                    struct arena *arena, struct store_page *out)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    int err;

    key_tree(omit->key, tree_key);
    err = store_scan_group(store, scan, tree_key, arena, out);
    if (!err)
        page_filter(out, omit, false);
    return err;
}

int store_range_live(struct store *store, const struct store_range *range, struct store_omit *omit,
                     struct arena *arena, struct store_page *out)
{
    int err = store_range(store, range, arena, out);

    if (!err)
        page_filter(out, omit, out->more); // such a page ends with its last item
    return err;
}
