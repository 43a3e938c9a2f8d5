// SPDX-License-Identifier: Apache-2.0
// One question to another replica: how it ends, and when the next one may follow.
#include "node/core/repair/pull.h"

#include "base/backoff.h"
#include "node/core/repair/api.h"
#include "node/core/repair/stall.h"
#include "node/core/repair/state.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/table.h"

enum {
    KEPT_BYTES_MIN = 32 << 10, // a smaller page is cheap to fetch again
    KEPT_BYTES_PER_US = 32,    // each attempt copies the page, so a large one pauses longer
    KEPT_SHARE = 8             // of the memory for requests; writes wait for the same room
};

uint64_t wait_longer(uint64_t wait_us, uint64_t least_us)
{
    return backoff_double(wait_us, least_us, AGAIN_US_MAX);
}

struct peer_copy *pull_source(const struct node *node, const struct pull *pull)
{
    const struct own_copy *own = own_copy_find(node, pull->shard);

    return own ? peer_copy_find(own, pull->node) : NULL;
}

static void kept_free(struct node *node, struct pull *pull)
{
    node->memory -= pull->kept.size;
    buffer_done(&pull->kept);
}

void pull_clear(struct node *node, struct pull *pull)
{
    kept_free(node, pull);
    clock_done(&pull->skipped);
    *pull = (struct pull){.kind = PULL_NONE};
}

void pull_over(struct node *node, struct pull *pull, int err)
{
    struct peer_copy *other = pull_source(node, pull);
    struct own_copy *own = own_copy_find(node, pull->shard);

    check(pull->kind && pull->shard < node->replicas->shards);
    if (other && err == ERR_TIMEOUT) {
        other->pull_wait_us = wait_longer(other->pull_wait_us, AGAIN_US_MIN);
        other->pull_us = node->now_us;
    } else if (other && err) {
        other->pull_wait_us = wait_longer(other->pull_wait_us, REFUSED_US_MIN);
        other->pull_us = node->now_us + other->pull_wait_us;
    } else if (other) {
        other->pull_wait_us = 0;
    }
    if (own)
        own->work = true;
    if (own && err && pull->kind != PULL_COMPARE)
        stall_note(node, own, pull->node, err);
    pull_clear(node, pull);
    if (node->replicas->next_us > node->now_us + BUSY_US)
        node->replicas->next_us = node->now_us + BUSY_US;
}

static bool page_is_worth_keeping(const struct node *node, const struct page *page)
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < page->count; i++) {
        const struct page_item *item = &page->items[i];

        bytes += item->key.size + versions_size(item->object.versions, item->object.count);
    }
    return bytes >= KEPT_BYTES_MIN &&
           node->memory + bytes <= node->settings.memory_max / KEPT_SHARE;
}

// Applying the page later is safe, because the network could also have delayed it.
void pull_page_refused(struct node *node, struct pull *pull, const struct page *page, int err)
{
    if (pull->op) // it has just arrived
        pull->due_us = node->now_us + AGAIN_US_MAX;
    pull->op = 0;
    if (err != ERR_OVERLOADED || node->now_us >= pull->due_us ||
        !page_is_worth_keeping(node, page)) {
        pull_over(node, pull, err);
        return;
    }
    page_encode(page, &pull->kept);
    node->memory += pull->kept.size;
    pull->resume_us = node->now_us + pull->kept.size / KEPT_BYTES_PER_US;
}

const struct page *pull_page_resume(struct node *node, struct pull *pull)
{
    struct reader reader = reader_of(arena_copy(&node->arena, buffer_slice(&pull->kept)));
    struct page *page = arena_new(&node->arena, sizeof *page);

    check(page_decode(&reader, &node->arena, page) == 0);
    kept_free(node, pull);
    return page;
}

size_t repair_memory(const struct node *node)
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < PULLS_MAX; i++)
        bytes += node->repair->pulls[i].kept.size;
    return bytes;
}

// ERR_STALE asks for another way instead of another time.
void pull_refused(struct node *node, struct pull *pull, int err)
{
    struct peer_copy *other = pull_source(node, pull);
    bool may_feed = other && ((other->owner && !other->heir) || other->offer.flags & OFFER_SERVES);
    bool below = may_feed && err == ERR_STALE && pull->kind == PULL_SYNC;
    bool too_old = other && err == ERR_STALE && pull->kind == PULL_FILL;

    if (below)
        other->below = true;
    if (too_old) {
        other->too_old = true;
        stall_note(node, own_copy_find(node, pull->shard), pull->node, ERR_AGAIN);
    }
    pull_over(node, pull, below || too_old ? 0 : err);
}
