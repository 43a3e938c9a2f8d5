// SPDX-License-Identifier: Apache-2.0
// Keeps reads and walks from showing a state that a key's lock is meant to hide.
#include "node/core/lock/lock.h"

#include "node/core/lock/claim.h"
#include "node/core/lock/state.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/data/repair.h"
#include "node/data/tally.h"

static struct clock answer_context(struct node *node, const struct poll *poll, uint32_t rank)
{
    struct reader reader = reader_of(buffer_slice(&poll->answers[rank].object));
    struct tallied tallied;
    struct object object;
    struct page page;

    if (poll->counts) {
        check(tallied_decode(&reader, &node->arena, &tallied) == 0);
        return tallied.clock;
    }
    if (poll->range.items_max) {
        check(page_decode(&reader, &node->arena, &page) == 0);
        return page.context;
    }
    check(object_decode(&reader, &node->arena, &object) == 0);
    return object.rest;
}

// Only the local replica certainly has the previous holder's writes, and its answer counts once
// they are durable. A quorum that has all writes of this node need not wait for a stalled disk,
// or for the remaining parts of an ordered read without an index.
bool lock_awaits_local(struct node *node, const struct poll *poll)
{
    int own = poll->op.origin.claim ? poll_rank(poll, node->settings.self.id) : -1;
    struct clock unseen;

    if (own < 0 || poll->answers[own].state != ANSWER_WAITING)
        return false;
    if (poll->answers[own].busy && !(poll->range.question.size && poll->answers[own].object.size))
        return false;
    unseen = answer_context(node, poll, (uint32_t)own);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (poll->answers[rank].state == ANSWER_OK) {
            struct clock seen = answer_context(node, poll, rank);

            clock_subtract(&unseen, &seen);
        }
    }
    return clock_last(&unseen, store_mint(node->store, poll->key.shard).actor) > 0;
}

// Plain writes do not wait for a shared lock, and a replica can apply them out of order, such as
// while it fetches a record from disk. A new read finds them all in the local replica.
bool lock_read_has_gap(struct node *node, const struct poll *poll)
{
    enum { REPEAT_SHARE = 4 }; // of the read's time, after which it accepts a gap
    int own = poll->op.origin.claim ? poll_rank(poll, node->settings.self.id) : -1;
    struct clock seen, later = clock_in(&node->arena);
    struct run run;

    if (own < 0 || !poll->key.key.size || poll->range.lists_gone ||
        !poll->answers[own].object.size || poll->answers[own].err ||
        op_age_us(node, &poll->op) >= op_time_us(&poll->op) / REPEAT_SHARE)
        return false;
    seen = answer_context(node, poll, (uint32_t)own);
    run.actor = store_mint(node->store, poll->key.shard).actor;
    run.first = clock_last(&seen, run.actor) + 1;
    if (clock_last(store_clock(node->store, poll->key.shard), run.actor) <= run.first)
        return false; // a gap needs two later writes
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (rank != (uint32_t)own && poll->answers[rank].state == ANSWER_OK) {
            struct clock other = answer_context(node, poll, rank);

            clock_join(&seen, &other);
        }
    }
    run.last = clock_last(&seen, run.actor);
    if (run.last > run.first)
        clock_add_run(&later, run);
    return !clock_covers(&seen, &later);
}

// ---- walks --------------------------------------------------------------------------------------

static void item_place(const struct node *node, const struct page_item *item,
                       uint8_t out[TREE_KEY_SIZE])
{
    struct key key;

    check(key_locate(node, item->bucket, item->key, &key) == 0);
    key_tree(&key, out);
}

// `page->items` has room for one more item. A full page loses its last item and ends earlier.
static void page_insert(const struct node *node, struct page *page, const struct key *key,
                        const uint8_t place[TREE_KEY_SIZE])
{
    uint32_t low = 0, high = page->count;
    uint8_t other[TREE_KEY_SIZE];

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;

        item_place(node, &page->items[middle], other);
        if (memcmp(other, place, TREE_KEY_SIZE) == 0)
            return;
        if (memcmp(other, place, TREE_KEY_SIZE) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    memmove(&page->items[low + 1], &page->items[low], (page->count - low) * sizeof *page->items);
    page->items[low] = (struct page_item){.bucket = key->bucket, .key = key->key};
    if (page->count < PAGE_ITEMS_MAX) {
        page->count += 1;
        return;
    }
    page->more = page->has_upto = true;
    item_place(node, &page->items[page->count - 1], page->upto);
}

void locks_list_deleted(struct node *node, const struct poll *poll, struct buffer *encoded)
{
    struct reader reader = reader_of(arena_copy(&node->arena, buffer_slice(encoded)));
    struct page_item *items;
    const struct claim *claim;
    struct page page;
    size_t at = 0;

    check(page_decode(&reader, &node->arena, &page) == 0);
    items = arena_alloc(&node->arena, (page.count + node->locks->claims.count + 1) * sizeof *items);
    for (uint32_t i = 0; i < page.count; i++)
        items[i] = page.items[i];
    page.items = items;
    while ((claim = table_next(&node->locks->claims, &at))) {
        const struct key *key = &claim->deleted;
        uint8_t place[TREE_KEY_SIZE];

        if (!slice_equal(key->bucket, poll->key.bucket) ||
            key_shard(key, node->topology->shards) != poll->key.shard)
            continue;
        key_tree(key, place);
        if ((!poll->range.has_after || memcmp(place, poll->range.after, TREE_KEY_SIZE) > 0) &&
            (!page.has_upto || memcmp(place, page.upto, TREE_KEY_SIZE) <= 0))
            page_insert(node, &page, key, place);
    }
    encoded->size = 0;
    page_encode(&page, encoded);
}
