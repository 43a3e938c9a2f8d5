// SPDX-License-Identifier: Apache-2.0
#include "node/core/repair/seen.h"

enum {
    VALUE_BYTES_MIN = 128, // a smaller value costs less than naming it in each request
    RUNS_MAX = CLOCK_RUNS_MAX / 4
};

void seen_omit(const struct clock *seen, struct page *page)
{
    for (struct page_item *item = page->items; item < page->items + page->count; item++) {
        for (uint32_t i = 0; i < item->object.count; i++) {
            if (clock_contains(seen, item->object.versions[i].dot))
                item->object.versions[i].value.size = 0;
        }
    }
}

static const struct version *version_find(const struct object *object, struct dot dot)
{
    for (uint32_t i = 0; i < object->count; i++) {
        if (dot_compare(object->versions[i].dot, dot) == 0)
            return &object->versions[i];
    }
    return NULL;
}

// A rebuild of the record can have taken it back to an older state.
int seen_restore(struct node *node, const struct key *key, const struct clock *seen,
                 struct arena *arena, struct delta *delta)
{
    const struct version *sent = delta->versions;
    uint32_t count = delta->count;
    struct store_view stored;
    int err;

    if (!count || !seen->count)
        return 0;
    if ((err = store_read_trimmed(node->store, key, arena, &stored)))
        return err;
    delta->versions = arena_alloc(arena, count * sizeof *sent);
    delta->count = 0;
    for (const struct version *at = sent; at < sent + count; at++) {
        const struct version *version =
            clock_contains(seen, at->dot) ? version_find(&stored.object, at->dot) : at;

        if (version) {
            delta->versions[delta->count++] = *version;
        } else if (!clock_contains(&stored.object.rest, at->dot) &&
                   !clock_contains(store_clock(node->store, key->shard), at->dot)) {
            err = ERR_AGAIN;
        }
    }
    return err;
}

void seen_note(struct node *node, uint32_t shard, const struct delta *delta, struct clock *seen)
{
    for (uint32_t i = 0; i < delta->count && delta->defers && seen->count < RUNS_MAX; i++) {
        if (delta->versions[i].value.size >= store_runs_limit(node->store, VALUE_BYTES_MIN) &&
            !clock_contains(store_clock(node->store, shard), delta->versions[i].dot))
            clock_add(seen, delta->versions[i].dot);
    }
}
