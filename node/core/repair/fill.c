// SPDX-License-Identifier: Apache-2.0
// Fill: a whole shard, page by page in the order of the tree, for an owner whose copy is not
// complete or who lacks dots that nobody's dot log has any more.
//
//     B: FILL {start, after}                    ──▶ A, which serves
//     B: begin(start), item, ..., pass(upto)    ◀── FILLED {start, context, items, upto, more}
//     B: ... until no more: end, which joins the start clock and makes the copy complete
//
// All that matters is in B's store, so a fill goes on after a restart, and with another source that
// covers the start clock. Where none of them can name all that is gone it asks with an empty start,
// and its end joins nothing (gaps.h).
//
// An empty copy neither serves nor feeds before its first fill has ended. A complete one goes on
// doing both while it fills: what it says of a key is exact at any moment, since the fill's clock
// counts for just the keys that the fill has passed. So owners that are below each other's floors
// fill from each other, and a copy whose sources are lost is not locked out.
#include "node/core/repair/fill.h"

#include "node/core/repair/api.h"
#include "node/core/repair/gaps.h"
#include "node/core/repair/stall.h"
#include "node/core/repair/state.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/table.h"

enum {
    STEPS_MAX = 64, // steps of STORE_FILL_STEP keys for one page
    // Each item is logged with the page's context: a page takes about so much of the log.
    PAGE_LOG_BYTES = 1 << 20,
    RUN_BYTES = 12,
    ITEMS_MIN = 16
};

// Whether this one has seen all that our fill began with.
static bool can_go_on(const struct peer_copy *other, const struct store_fill *fill)
{
    return fill->cursor && clock_covers(&other->offer.clock, fill->start);
}

// It gives no page while it has damage, and that may not be rebuilt before we have what third ones
// hold (rebuild_is_last): each would wait for the other.
static bool stays_damaged(const struct peer_copy *other)
{
    return other->offer.unknown && other->backoff_us >= AGAIN_US_MAX;
}

// Everybody who could be asked has refused to go on with our fill. Whoever has its start clock only
// cannot name all that is gone: the fill goes on without that. Else all are older than it: a new
// one begins, and what the old one has passed keeps its clock.
void fill_renew_sources(const struct node *node, struct own_copy *own)
{
    struct store_fill fill = {0};
    bool too_old = false;
    bool gaps = false;

    (void)store_fill(node->store, own->shard, &fill);
    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];
        bool can = (other->offer.flags & OFFER_SERVES) && other->actor &&
                   node_reachable(node, other->node) && !stays_damaged(other);

        if (can && !other->cannot_resume)
            return;
        too_old |= other->cannot_resume;
        gaps |= can && can_go_on(other, &fill);
    }
    if (!too_old)
        return;
    own->repair->renew = own->repair->gaps || !gaps;
    own->repair->gaps = !own->repair->renew;
    for (uint32_t i = 0; i < own->other_count; i++)
        own->others[i]->cannot_resume = false;
}

void fill_ask(struct node *node, struct pull *pull)
{
    const struct own_copy *own = own_copy_find(node, pull->shard);
    struct need *need = arena_new(&node->arena, sizeof *need);
    struct message message = {.kind = MESSAGE_FILL, .op = pull->op, .need = need};
    struct store_fill fill;

    need->shard = shard_name(node, pull->shard);
    need->mode = FILL_WHOLE;
    need->start = clock_in(&node->arena);
    if (!own->repair->renew && store_fill(node->store, pull->shard, &fill)) {
        if (!own->repair->gaps)
            clock_copy(&need->start, fill.start);
        need->has_after = fill.cursor;
        if (fill.cursor)
            memcpy(need->after, fill.cursor, TREE_KEY_SIZE);
    }
    // The source will rely on this clock, so it must not be that of a replica which can be erased.
    need->takes_parts = own->owned;
    need->have = clock_in(&node->arena);
    if (need->takes_parts)
        clock_copy(&need->have, store_clock(node->store, pull->shard));
    pull->has_after = need->has_after;
    memcpy(pull->after, need->after, TREE_KEY_SIZE);
    node_send(node, pull->source, &message);
}

// ---- giving -------------------------------------------------------------------------------------

uint32_t fill_items_max(const struct node *node, uint64_t to, const struct clock *context)
{
    uint32_t fit = PAGE_LOG_BYTES / ((context->count + 1) * RUN_BYTES);
    uint32_t shared = node->settings.fill_page_items_shared;

    // Requests wait while a page is read, and while it is taken. Across the WAN, the round trips
    // of small pages cost more. Uncached pages also delay the reads of checkpoints.
    if (shared && fit > shared && budget_is_shared(&node->replicas->budget) &&
        !member_is_remote(node, to))
        fit = store_cache(node->store)->is_partial ? ITEMS_MIN : shared;
    if (fit > node->settings.repair_page_items)
        return node->settings.repair_page_items;
    return fit > ITEMS_MIN ? fit : ITEMS_MIN;
}

static bool is_behind(const uint8_t *cursor, const struct need *need)
{
    return cursor && (!need->has_after || memcmp(cursor, need->after, TREE_KEY_SIZE) > 0);
}

// Ends the page at this key.
static void page_end_at(struct page *page, const uint8_t *key)
{
    if (page->has_upto && memcmp(page->upto, key, TREE_KEY_SIZE) <= 0)
        return;
    while (page->count && memcmp(page->items[page->count - 1].tree_key, key, TREE_KEY_SIZE) > 0)
        page->count -= 1;
    page->has_upto = true;
    memcpy(page->upto, key, TREE_KEY_SIZE);
}

// A giver that is filled itself, or once was in part, knows more of the keys that its fill has
// passed: what is not there may be gone by the fill's clock. That clock belongs to the context, and
// so no page reaches beyond a cursor.
static void page_add_fills(struct node *node, const struct need *need, struct page *page)
{
    struct store_fill fill;

    for (uint32_t i = 0; store_fill_at(node->store, need->shard, i, &fill); i++) {
        if (is_behind(fill.cursor, need))
            page_end_at(page, fill.cursor);
    }
    for (uint32_t i = 0; store_fill_at(node->store, need->shard, i, &fill); i++) {
        if (is_behind(fill.cursor, need) && page->has_upto &&
            memcmp(fill.cursor, page->upto, TREE_KEY_SIZE) >= 0)
            clock_join(&page->context, fill.start);
    }
    for (uint32_t i = 0; i < page->count; i++)
        clock_subtract(&page->items[i].object.rest, &page->context);
}

// A page says nothing of a key that is gone, unless the dot log names it for a dot beyond the start
// clock. The start clock may have the delete and lack what was deleted: then the asker would know
// the one and take the other for new, from whoever still has it. So what it may lack beyond the
// start clock must all be in the dot log.
static bool gone_are_named(struct node *node, uint64_t from, const struct need *need,
                           const struct clock *start)
{
    const struct own_copy *own = own_copy_find(node, need->shard);
    const struct peer_copy *asker = own ? peer_copy_find(own, from) : NULL;
    struct clock unnamed = clock_in(&node->arena);

    clock_copy(&unnamed, store_floor(node->store, need->shard));
    clock_subtract(&unnamed, start);
    if (asker)
        clock_subtract(&unnamed, &asker->offer.clock);
    return unnamed.count == 0;
}

static int page_read(struct node *node, uint64_t from, const struct need *need, struct page *page)
{
    const struct clock *ours = store_clock(node->store, need->shard);
    struct store_effects effects;
    struct clock known = clock_in(&node->arena);
    struct store_ask ask = {.shard = need->shard,
                            .clock = &known,
                            .after = need->has_after ? need->after : NULL,
                            .items_max = fill_items_max(node, from, ours),
                            .bytes_max = PAGE_BYTES};
    bool is_oversized;
    int err;

    page->shard = need->shard;
    page->start = clock_in(&node->arena);
    clock_copy(&page->start, need->start.count && need->mode == FILL_WHOLE ? &need->start : ours);
    if (!clock_covers(ours, &page->start) || !gone_are_named(node, from, need, &page->start))
        return ERR_STALE;
    clock_copy(&known, &page->start);
    ask.unwanted = page_unwanted(node, need, &known);
    if (ask.unwanted) // otherwise each page would look up all writes since the transfer began
        clock_join(&known, &need->have);
    err = store_fill_page(node->store, &ask, &node->arena, &effects);
    if (err)
        return err;
    if (effects.below_floor)
        return ERR_STALE;
    if (effects.unknown && need->mode == FILL_WHOLE)
        return ERR_DAMAGED;
    is_oversized = effects_isolate_oversized(node, &effects);
    if (is_oversized && (!need->takes_parts || need->mode != FILL_WHOLE))
        return ERR_TOO_LARGE;
    page_of_effects(node, &effects, page);
    page->has_upto = effects.more;
    if (effects.more)
        memcpy(page->upto, effects.reached, TREE_KEY_SIZE);
    page_add_fills(node, need, page);
    // The cursor may pass a large key only with its last part.
    if (is_oversized && page->count && page_shrink(node, need, false, page))
        page->is_part = page->more = true;
    // Damaged keys are left out: such a page tells what is here, and of nothing that it is not.
    if (effects.unknown)
        page->context = clock_in(&node->arena);
    return 0;
}

void fill_asked(struct node *node, uint64_t from, const struct message *message)
{
    const struct need *need = message->need;
    struct message answer = {.kind = MESSAGE_FILLED, .op = message->op};
    struct page *page = arena_new(&node->arena, sizeof *page);
    struct store_shard shard;

    answer.err = giver_allows(node, from, need->shard, true);
    if (!answer.err && need->mode == FILL_WHOLE) {
        store_shard(node->store, need->shard, &shard);
        answer.err = shard.unknown ? ERR_DAMAGED : 0;
    }
    if (!answer.err)
        answer.err = page_read(node, from, need, page);
    if (answer.err) {
        node_send(node, from, &answer);
        return;
    }
    page_answer(node, from, &answer, page, store_end(node->store));
}

// ---- taking -------------------------------------------------------------------------------------

struct taking {
    struct node *node;
    const struct page *page;
    uint64_t position;
    uint32_t steps; // still allowed in this turn
    bool defers;
};

static bool step_again(struct taking *taking, int err)
{
    return err == ERR_AGAIN && taking->steps > 0 && taking->steps-- > 0;
}

static int item_take(struct taking *taking, struct page_item *item)
{
    struct node *node = taking->node;
    struct store_item stored = {.bucket = item->bucket, .key = item->key, .object = item->object};
    struct store_filled filled = {.shard = taking->page->shard,
                                  .context = &taking->page->context,
                                  .item = &stored,
                                  .dots = &item->dots,
                                  .defers = taking->defers};
    struct key key;
    struct delta delta;
    int err = page_item_key(node, taking->page->shard, item, &key);

    if (err)
        return err;
    memcpy(stored.tree_key, item->tree_key, TREE_KEY_SIZE);
    for (uint32_t i = 0; i < stored.object.count; i++)
        node_see_stamp(node, stored.object.versions[i].stamp);
    if (node_holds(node, key.shard)) {
        page_item_delta(taking->page, item, page_item_arena(node), &delta);
        err = node->repair->hooks.admit(node, &key, &delta, false);
    }
    if (err)
        return err;
    do {
        err = store_fill_item(node->store, &filled, &taking->position);
    } while (step_again(taking, err));
    return err == ERR_COLLISION ? 0 : err;
}

// Passes what the page says nothing of.
static int page_pass(struct taking *taking)
{
    const struct page *page = taking->page;
    struct store *store = taking->node->store;
    struct store_fill fill;

    if (page->has_upto)
        return store_fill_pass(store, page->shard, page->upto, &page->context, &taking->position);
    if (store_fill(store, page->shard, &fill) && gaps_known(taking->node, fill.start))
        return store_fill_leave(store, page->shard, &page->context, &taking->position);
    return store_fill_end(store, page->shard, &page->context, &taking->position);
}

static int page_end(struct taking *taking)
{
    int err;

    do {
        err = page_pass(taking);
    } while (step_again(taking, err));
    return err;
}

// The page is of the fill that goes on, or begins one.
static int page_begin(struct taking *taking, const struct own_copy *own)
{
    struct node *node = taking->node;
    uint32_t shard = taking->page->shard;
    struct store_fill fill;
    bool goes_on = !own->repair->renew && store_fill(node->store, shard, &fill);
    int err;

    if (goes_on && own->repair->gaps)
        return gaps_note(node, fill.start);
    err = goes_on ? 0 : gaps_forget(node);
    return err ? err
               : store_fill_begin(node->store, shard, &taking->page->start, &taking->position);
}

// Removes the items that it takes from the page.
// ERR_AGAIN: more than is good for one turn; where the cursor is now it is asked for again.
static int page_take(struct node *node, const struct own_copy *own, struct pull *pull,
                     struct page *page)
{
    struct taking taking = {.node = node, .page = page, .steps = STEPS_MAX};
    struct store_fill fill;
    int err = page_begin(&taking, own);

    if (!err && store_fill(node->store, page->shard, &fill))
        err = page_decide_deferral(node, page, fill.start, &taking.defers);
    while (!err && page->count && !(err = item_take(&taking, page->items))) {
        pull->has_after = true; // the rest is valid only while the cursor is here (page_fits)
        memcpy(pull->after, page->items->tree_key, TREE_KEY_SIZE);
        page->items += 1;
        page->count -= 1;
    }
    return err ? err : page_end(&taking);
}

// The answer must begin the fill that we asked for, behind where we are; where it may have gaps its
// giver must know as much.
static bool page_fits(const struct node *node, const struct own_copy *own, const struct pull *pull,
                      const struct page *page)
{
    struct store_fill fill;

    // Our copy may have been erased since, or its fill begin anew: then this is a middle without a
    // beginning.
    if (own->repair->renew || !store_fill(node->store, own->shard, &fill))
        return !pull->has_after;
    if (pull->has_after && (!fill.cursor || memcmp(fill.cursor, pull->after, TREE_KEY_SIZE) < 0))
        return false;
    return own->repair->gaps ? clock_covers(&page->context, fill.start)
                             : clock_equal(fill.start, &page->start);
}

// It was begun by a source that had seen nothing, and an empty clock names no fill: whoever has
// seen something begins one of its own.
static bool start_is_empty(const struct node *node, uint32_t shard)
{
    struct store_fill fill;

    return store_fill(node->store, shard, &fill) && fill.start->count == 0;
}

static void fill_ended(struct node *node, struct own_copy *own)
{
    own->repair->gaps = false;
    own->repair->stall = (struct stall){0};
    for (uint32_t i = 0; i < own->other_count; i++)
        own->others[i]->cannot_sync = own->others[i]->cannot_resume = false;
    node->replicas->offers_due = true;
}

// A transfer that always fails at the same key, and begins again, makes no progress.
static bool cursor_is_further(const struct node *node, struct own_copy *own)
{
    struct store_fill fill;

    if (!store_fill(node->store, own->shard, &fill) || !fill.cursor ||
        memcmp(fill.cursor, own->repair->stall.reached, TREE_KEY_SIZE) <= 0)
        return false;
    memcpy(own->repair->stall.reached, fill.cursor, TREE_KEY_SIZE);
    return true;
}

struct page_result fill_taken(struct node *node, struct pull *pull, struct page *page)
{
    struct own_copy *own = own_copy_find(node, pull->shard);
    struct peer_copy *other = peer_copy_find(own, pull->source);
    uint32_t count = page->count;
    int err;

    if (!page_fits(node, own, pull, page)) {
        own->repair->renew = start_is_empty(node, pull->shard);
        if (own->repair->gaps && other)
            other->cannot_resume = true;
        return (struct page_result){NEXT_END, ERR_AGAIN};
    }
    own->repair->gaps &= !own->repair->renew; // a new fill has none yet
    err = page_take(node, own, pull, page);
    node->repair->hooks.passed_corrupt(node, pull->shard);
    if (!err)
        node->repair->progress_us = node->now_us;
    if (cursor_is_further(node, own))
        stall_note(node, own, pull->source, 0);
    // The giver has seen too much since our fill began: with its clock of now a new one has it all.
    own->repair->renew = err == ERR_TOO_LARGE;
    if (err && err != ERR_AGAIN) {
        // The store was full in the middle: the rest follows as soon as it has room again.
        if (page->count < count && other)
            other->backoff_us = 0;
        return (struct page_result){err == ERR_OVERLOADED ? NEXT_RETRY : NEXT_END, err};
    } else if (!err && !page->has_upto) {
        fill_ended(node, own);
        return (struct page_result){NEXT_END, 0};
    }
    return (struct page_result){NEXT_PAGE, 0};
}
