// SPDX-License-Identifier: Apache-2.0
// Pulls: which shard is asked for next, from whom, in which way; when an answer is late; and to
// whom it goes. At most one question a shard and PULLS_PLAIN in all, within the budget. Pulls
// from other regions have slots and a budget of their own (wan.c). Each source has a window.
//
// Where we have just got a place, requests wait until we have what its last owner had. That is
// little (moves.c), and must not stand behind the fills of other shards: it is asked for at once,
// whatever the budget says, even if it takes a full transfer.
#include "node/core/repair/catch_up.h"

#include "node/core/repair/compare.h"
#include "node/core/repair/fill.h"
#include "node/core/repair/offer.h"
#include "node/core/repair/pull.h"
#include "node/core/repair/state.h"
#include "node/core/repair/sync.h"
#include "node/core/repair/wan.h"
#include "node/core/repair/window.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/ahead.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/table.h"
#include "node/core/shard/words.h"

// As soon as a shard is done, so many are looked at for the next one. With more the many shards of
// which nobody has anything new would cost each of the few that are pulled.
enum { LOOKS_MAX = 256 };

// A giver that has used up its budget has more in a moment, and is asked again in so many turns.
// Going on to the next shard at once would begin all fills and end none, with ever longer pauses.
enum { REFUSALS_MAX = 10 };

static bool requests_wait(const struct node *node, uint32_t shard)
{
    return takeover_waits(node, shard) && owner_takes_over(node, shard, node->settings.self.id) &&
           replica_born(node, shard);
}

static bool budgets_allow(struct node *node, const struct pull *pull)
{
    return budget_allows(&node->replicas->budget) &&
           (!member_is_remote(node, pull->node) || budget_allows(wan_budget(node)));
}

// The question goes out, or waits for the budget (repair_tick asks then).
static void pull_ask(struct node *node, struct pull *pull)
{
    struct peer_copy *other = pull_source(node, pull);
    uint64_t wait_us;

    pull->op = 0;
    if (!other || !node_reachable(node, pull->node)) {
        pull_over(node, pull, ERR_CLOSED);
        return;
    }
    pull->urgent = pull->kind != PULL_COMPARE && requests_wait(node, pull->shard);
    if (!pull->urgent && !budgets_allow(node, pull))
        return;
    wait_us = other->pull_wait_us > AGAIN_US_MIN ? other->pull_wait_us : AGAIN_US_MIN;
    pull->op = node->next_op++;
    pull->due_us = node->now_us + wait_us;
    other->pulled_us = node->now_us;
    window_asked(node, pull);
    if (pull->kind == PULL_SYNC)
        sync_ask(node, pull, other);
    else if (pull->kind == PULL_FILL)
        fill_ask(node, pull);
    else
        compare_ask(node, pull);
}

static bool pull_of_shard(const struct repair *repair, uint32_t shard)
{
    for (uint32_t i = 0; i < PULLS_MAX; i++) {
        if (repair->pulls[i].kind && repair->pulls[i].shard == shard)
            return true;
    }
    return false;
}

static bool may_pull(const struct node *node, const struct peer_copy *other)
{
    return other->actor && node->now_us >= other->pull_us && node_reachable(node, other->node);
}

typedef bool source_fits(const struct node *node, const struct own_copy *own,
                         const struct peer_copy *other);

// A local source is worth waiting for, until it has failed so often that its backoff is maximal.
static bool has_local_source(const struct node *node, const struct own_copy *own, source_fits *fits)
{
    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];

        if (other->actor && other->pull_wait_us < AGAIN_US_MAX &&
            node_reachable(node, other->node) && !member_is_remote(node, other->node) &&
            fits(node, own, other))
            return true;
    }
    return false;
}

static bool may_cross(const struct node *node, const struct own_copy *own,
                      const struct peer_copy *other, source_fits *fits)
{
    return wan_is_open(node, own, other) &&
           (requests_wait(node, own->shard) || !has_local_source(node, own, fits));
}

static bool is_preferred(const struct node *node, const struct peer_copy *one,
                         const struct peer_copy *other)
{
    bool has_room = window_room(node, one->node) > 0;

    return has_room != (window_room(node, other->node) > 0) ? has_room
                                                            : one->pulled_us < other->pulled_us;
}

// Prefers a source whose window has room, and then the one asked least recently. NULL: none fits.
static struct peer_copy *source_of(const struct node *node, const struct own_copy *own,
                                   source_fits *fits)
{
    struct peer_copy *best = NULL;

    for (uint32_t i = 0; i < own->other_count; i++) {
        struct peer_copy *other = own->others[i];

        if (!may_pull(node, other) || !fits(node, own, other) ||
            (member_is_remote(node, other->node) && !may_cross(node, own, other, fits)))
            continue;
        if (!best || is_preferred(node, other, best))
            best = other;
    }
    return best;
}

// An heir gives what it has as a guest does, before its fill has ended: it may have stood in for an
// owner, and the fill may wait for a damaged record that only these writes can replace (rebuild.c).
static bool has_more(const struct node *node, const struct own_copy *own,
                     const struct peer_copy *other)
{
    const struct clock *ours = store_clock(node->store, own->shard);
    bool gives = other->heir || (other->offer.flags & (OFFER_SERVES | OFFER_GUEST));

    return gives && !other->below && !clock_covers(ours, &other->offer.clock);
}

static bool word_has_more(const struct node *node, const struct own_copy *own,
                          const struct peer_copy *other)
{
    const struct word *word = word_find(own, other->node);

    return word && word->said && !word->covered && has_more(node, own, other);
}

static bool can_feed(const struct node *node, const struct own_copy *own,
                     const struct peer_copy *other)
{
    (void)node;
    (void)own;
    return (other->offer.flags & OFFER_SERVES) && !other->too_old;
}

static bool only_feeds(const struct node *node, const struct own_copy *own,
                       const struct peer_copy *other)
{
    return can_feed(node, own, other) && other->below &&
           !clock_covers(store_clock(node->store, own->shard), &other->offer.clock);
}

static bool digest_differs(const struct node *node, const struct own_copy *own,
                           const struct peer_copy *other)
{
    (void)node;
    return other->owner && offers_settled(&other->offer, &own->ours) &&
           other->offer.digest != own->ours.digest;
}

// Whether this one has seen all that our fill began with.
static bool can_go_on(const struct peer_copy *other, const struct store_fill *fill)
{
    return fill->cursor && clock_covers(&other->offer.clock, fill->start);
}

// It gives no page while it has damage, and that may not be rebuilt before we have what third ones
// hold (rebuild_is_last): each would wait for the other.
static bool stays_damaged(const struct peer_copy *other)
{
    return other->offer.unknown && other->pull_wait_us >= AGAIN_US_MAX;
}

// Everybody who could be asked has refused to go on with our fill. Whoever has its start clock only
// cannot name all that is gone: the fill goes on without that. Else all are older than it: a new
// one begins, and what the old one has passed keeps its clock.
static void sources_renew(const struct node *node, struct own_copy *own)
{
    struct store_fill fill = {0};
    bool too_old = false;
    bool gaps = false;

    (void)store_fill(node->store, own->shard, &fill);
    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];
        bool can = (other->offer.flags & OFFER_SERVES) && other->actor &&
                   node_reachable(node, other->node) && !stays_damaged(other);

        if (can && !other->too_old)
            return;
        too_old |= other->too_old;
        gaps |= can && can_go_on(other, &fill);
    }
    if (!too_old)
        return;
    own->renew = own->gaps || !gaps;
    own->gaps = !own->renew;
    for (uint32_t i = 0; i < own->other_count; i++)
        own->others[i]->too_old = false;
}

static enum pull_kind work_of(struct node *node, struct own_copy *own, struct peer_copy **out)
{
    struct store_shard shard;

    store_shard(node->store, own->shard, &shard);
    if (!shard.born || shard.filling) {
        *out = source_of(node, own, can_feed);
        if (*out || !shard.born)
            return PULL_FILL;
    }
    *out = source_of(node, own, has_more);
    if (*out)
        return PULL_SYNC;
    *out = source_of(node, own, only_feeds);
    if (*out)
        return PULL_FILL;
    if (node->now_us < own->compared_us + AGAIN_US_MAX)
        return PULL_COMPARE;
    *out = source_of(node, own, digest_differs);
    return PULL_COMPARE;
}

// Whether anything is left to wait for: a shard without work is not looked at until something
// changes.
static bool work_left(struct node *node, const struct own_copy *own)
{
    struct store_shard shard;

    store_shard(node->store, own->shard, &shard);
    if (!shard.born || shard.filling || own->differs)
        return true;
    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];

        if (has_more(node, own, other) || (other->actor && other->below))
            return true;
    }
    return false;
}

// Returns false if the shard must wait for the window of its source.
static bool work_begin(struct node *node, struct own_copy *own, struct pull *pull, bool remote)
{
    struct peer_copy *other = NULL;
    enum pull_kind kind = work_of(node, own, &other);

    if (!other) {
        own->work = work_left(node, own);
        if (!own->work)
            own->stall = (struct stall){0};
        return true;
    }
    if (member_is_remote(node, other->node) != remote)
        return true;
    if (window_room(node, other->node) <= 0)
        return false;
    if (kind == PULL_COMPARE) {
        own->compared_us = node->now_us;
        store_recount(node->store, own->shard); // it may be we who are wrong
    }
    *pull = (struct pull){.kind = kind, .shard = own->shard, .node = other->node};
    pull_ask(node, pull);
    return true;
}

static struct pull *pull_free(struct repair *repair, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++) {
        if (!repair->pulls[i].kind)
            return &repair->pulls[i];
    }
    return NULL;
}

// A guest wants nothing. But where it was an heir until a plan was given up, only a copy that is
// complete can be given to the owners whole, and they may lack some of it.
static bool may_want(const struct node *node, const struct own_copy *own)
{
    struct store_shard shard;

    if (own->owned)
        return true;
    store_shard(node->store, own->shard, &shard);
    return shard.filling && !shard.born;
}

// Fills the free slots for local sources, or those for remote ones.
static void work_look(struct node *node, uint32_t shards_max, uint32_t but, bool remote)
{
    struct repair *repair = node->repair;
    struct replica_table *table = node->replicas;
    uint32_t *cursor = remote ? &repair->wan_cursor : &repair->cursor;
    uint32_t first = remote ? PULLS_PLAIN : 0;
    uint32_t end = first + (remote ? wan_slots(node) : PULLS_PLAIN);
    struct pull *pull = pull_free(repair, first, end);
    uint32_t waiting = UINT32_MAX; // the first shard that waits for a window keeps its turn

    for (uint32_t i = 0; i < table->shards && i < shards_max && pull; i++) {
        struct own_copy *own = table->copies[*cursor];

        *cursor = (*cursor + 1) % table->shards;
        if (!own || !own->work || own->shard == but || !may_want(node, own) ||
            pull_of_shard(repair, own->shard))
            continue;
        sources_renew(node, own);
        if (!work_begin(node, own, pull, remote) && waiting == UINT32_MAX)
            waiting = own->shard;
        pull = pull_free(repair, first, end);
    }
    if (pull && waiting != UINT32_MAX)
        *cursor = waiting;
}

// The source of the writes that a handoff awaits; NULL if there is none now.
static struct peer_copy *word_source(struct node *node, struct own_copy *own, enum pull_kind *out)
{
    struct peer_copy *other = source_of(node, own, word_has_more);

    *out = PULL_SYNC;
    if (other)
        return other;
    sources_renew(node, own);
    *out = work_of(node, own, &other);
    return *out == PULL_FILL ? other : NULL;
}

void words_pull(struct node *node)
{
    struct repair *repair = node->repair;
    struct replica_table *table = node->replicas;

    for (uint32_t shard = 0; shard < table->shards; shard++) {
        struct own_copy *own = table->copies[shard];
        const struct peer_copy *other;
        enum pull_kind kind;
        struct pull *pull;

        if (!own || !requests_wait(node, shard) || pull_of_shard(repair, shard) ||
            !(other = word_source(node, own, &kind)))
            continue;
        pull = pull_free(repair, PULLS_PLAIN + PULLS_WAN, PULLS_MAX);
        if (!pull)
            return;
        *pull = (struct pull){.kind = kind, .shard = shard, .node = other->node};
        pull_ask(node, pull);
    }
}

void work_turn(struct node *node)
{
    if (node->topology->handover_count)
        words_pull(node);
    work_look(node, node->replicas->shards, UINT32_MAX, false);
    if (cluster_has_regions(node))
        work_look(node, node->replicas->shards, UINT32_MAX, true);
}

// Nothing limits the number of urgent pages, so an exhausted budget is not charged for them. The
// debt would stop all other repair for as long as those pages would have taken at its rate.
static void page_charge(struct budget *budget, const struct pull *pull, size_t bytes, uint32_t keys)
{
    if (!pull->urgent || budget_allows(budget))
        budget_spend(budget, bytes, keys);
}

// Whether the store has all that is needed to continue later.
static bool pull_can_pause(const struct pull *pull)
{
    return pull->kind == PULL_FILL ||
           (pull->kind == PULL_SYNC && !pull->urgent && !pull->skipped.count);
}

static void page_use(struct node *node, struct pull *pull, const struct page *page)
{
    bool remote = member_is_remote(node, pull->node);
    bool fills = pull->kind == PULL_FILL;
    uint64_t backlog = remote ? 0 : wan_backlog(node, page->shard);
    int err = ahead_inherit(node, page->shard, &page->ahead);

    if (err)
        pull_over(node, pull, err);
    else if (pull->kind == PULL_SYNC || (fills && page->is_part))
        sync_taken(node, pull, page);
    else if (fills)
        fill_taken(node, pull, page);
    else
        compare_taken(node, pull, page);
    if (backlog && (fills || wan_backlog(node, page->shard) < backlog))
        node->repair->caught_up_us = node->now_us;
    if (pull->kept.size)
        return;
    if (pull_can_pause(pull) && window_room(node, pull->node) < 0)
        pull_over(node, pull, 0);
    if (pull->kind) // it goes on
        pull_ask(node, pull);
    else // another shard need not wait for the turn: most are small
        work_look(node, LOOKS_MAX, page->shard, remote);
}

static void page_arrived(struct node *node, struct pull *pull, const struct message *message)
{
    struct repair *repair = node->repair;
    const struct page *page = message->page;

    pull->refusals = 0;
    window_answered(node, pull, message->payload.size);
    page_charge(&node->replicas->budget, pull, message->payload.size, page->count);
    if (member_is_remote(node, pull->node))
        page_charge(wan_budget(node), pull, message->payload.size, 0);
    repair->pulled_bytes += message->payload.size;
    repair->pulled_items += page->count;
    page_use(node, pull, page);
}

void pull_answered(struct node *node, uint64_t from, const struct message *message)
{
    struct repair *repair = node->repair;
    struct pull *pull = NULL;

    for (uint32_t i = 0; i < PULLS_MAX; i++) {
        struct pull *at = &repair->pulls[i];

        if (at->kind && at->op && at->op == message->op && at->node == from)
            pull = at;
    }
    if (!pull || (message->kind == MESSAGE_SYNCED) != (pull->kind == PULL_SYNC))
        return;
    if (!message->err && message->page->shard != pull->shard)
        return;
    if (message->err == ERR_OVERLOADED && pull->kind == PULL_FILL &&
        ++pull->refusals < REFUSALS_MAX) {
        pull->op = 0;
        return;
    }
    if (message->err)
        pull_refused(node, pull, message->err);
    else
        page_arrived(node, pull, message);
}

static bool pull_is_lost(struct node *node, const struct pull *pull)
{
    // An urgent sync is waiting to take its place.
    if (pull->kind == PULL_SYNC && !pull->urgent && requests_wait(node, pull->shard))
        return node->now_us >= pull->due_us;
    return answer_is_lost(node, pull->node, pull->due_us);
}

void pulls_turn(struct node *node)
{
    struct repair *repair = node->repair;

    for (uint32_t i = 0; i < PULLS_MAX; i++) {
        struct pull *pull = &repair->pulls[i];

        if (node->now_us < pull->resume_us)
            continue;
        if (pull->kept.size)
            page_use(node, pull, pull_page_resume(node, pull));
        else if (pull->kind && !pull->op)
            pull_ask(node, pull);
        else if (pull->kind && pull_is_lost(node, pull))
            pull_over(node, pull, ERR_TIMEOUT);
        else if (pull->kind && member_is_remote(node, pull->node) &&
                 peer_is_sending(node, pull->node, AGAIN_US_MIN))
            offers_report_fetch(node);
    }
}
