// SPDX-License-Identifier: Apache-2.0
// The coordinator of anti-entropy (DeCandia et al., "Dynamo", SOSP 2007, section 4.7).
//
// Each write has a unique ID, its dot, and a replica's shard clock is the set of dots that it has
// applied. A replica offers its durable clock to the shard's other replicas, including fallback
// nodes, when the clock has changed, when a link comes up, and then repeatedly while they differ
// (offer.c). The difference of two clocks names the missing writes, so there are no Merkle trees. A
// replica's dot log maps its recent dots to their keys.
//
// Nothing is pushed. The replica that is behind pulls pages of records from one source at a time:
// another owner, or a fallback node (handoff/handoff.c). So a node that returns after an outage
// receives offers, and pulls until its clocks cover them all. There are three methods (choice.c):
//
//   sync      fetches the keys of the missing dots, which the source looks up in its dot log
//   transfer  copies the whole shard, for an empty disk or when dot logs no longer have those dots
//   compare   checks key by key, if equal clocks come with different digests of the data
//
//                      ┌─────────────── more pages ───────────────┐
//      an offer shows  ▼    the budget            a page          │       last page
//   FREE ──────────▶ WAITING ────────▶ ASKING ─────────────▶ APPLYING ───────────────▶ FREE
//      a difference    ▲      allows     │                     │  ▲
//                      └─────────────────┘   the store is busy ▼  │ timer
//                 a transfer's source is busy                 DEFERRED
//
// A pull can fail in any state, and that is harmless. The source keeps no session, and a dot enters
// the local clock only together with its write. The clocks therefore still differ, and a new pull
// begins. No page is acknowledged either: the source learns of the progress from the next offer.
#include "node/core/repair/anti_entropy.h"

#include "node/core/repair/api.h"
#include "node/core/repair/compare.h"
#include "node/core/repair/fill.h"
#include "node/core/repair/held_page.h"
#include "node/core/repair/offer.h"
#include "node/core/repair/schedule.h"
#include "node/core/repair/stall.h"
#include "node/core/repair/state.h"
#include "node/core/repair/sync.h"
#include "node/core/repair/wan.h"
#include "node/core/repair/window.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/ahead.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/table.h"

enum { REFUSALS_MAX = 10 }; // of one transfer page, by a busy source

static void pull_ask(struct node *node, struct pull *pull);
static void pull_apply(struct node *node, struct pull *pull, struct page page);
static void pull_end(struct node *node, struct pull *pull, int err);

// ---- 1. begin a pull for each replica that is behind --------------------------------------------

// The scan yields a shard, source and method for each free slot. A shard has one pull at most.
static void pulls_begin(struct node *node, struct pull_scan scan)
{
    for (struct pull *pull; (pull = schedule_next(node, &scan));) {
        check(pull->state == PULL_WAITING && pull_source(node, pull));
        if (pull->method == PULL_COMPARE)
            compare_begin(node, pull);
        pull_ask(node, pull);
    }
}

// During rebalancing, client requests wait until a new owner has the previous owner's last writes.
// The pulls for those writes are urgent: they have their own slots, and ignore the budget.
void anti_entropy_begin_urgent(struct node *node)
{
    pulls_begin(node, schedule_all(node, LANE_URGENT));
}

// The repair timer calls this twice a second, and ten times a second while a replica is behind.
void anti_entropy_begin(struct node *node)
{
    if (node->topology->handover_count)
        anti_entropy_begin_urgent(node);
    pulls_begin(node, schedule_all(node, LANE_LOCAL));
    if (cluster_has_regions(node))
        pulls_begin(node, schedule_all(node, LANE_REMOTE));
}

// ---- 2. ask the source for a page ---------------------------------------------------------------

// A budget is a rate limit that leaves the disk and the links to clients.
static bool budgets_allow(struct node *node, const struct pull *pull)
{
    return budget_allows(&node->replicas->budget) &&
           (!member_is_remote(node, pull->source) || budget_allows(wan_budget(node)));
}

// Between its own pages, a transfer syncs the writes that clients have made since it began.
static void transfer_choose_page(struct node *node, struct pull *pull)
{
    struct replica_repair *repair = own_copy_find(node, pull->shard)->repair;

    pull->method = sync_is_due(node, pull) ? PULL_SYNC : PULL_TRANSFER;
    repair->sync_pages = pull->method == PULL_SYNC ? repair->sync_pages + 1 : 0;
}

static void pull_ask(struct node *node, struct pull *pull)
{
    struct peer_copy *source = pull_source(node, pull);

    check(pull->state == PULL_WAITING);
    if (!source || !node_reachable(node, pull->source)) {
        pull_end(node, pull, ERR_CLOSED);
        return;
    }
    pull->is_urgent = pull->method != PULL_COMPARE && shard_is_urgent(node, pull->shard);
    if (!pull->is_urgent && !budgets_allow(node, pull))
        return; // the timer tries again
    if (pull->is_transfer)
        transfer_choose_page(node, pull);
    pull->state = PULL_ASKING;
    pull->op = node->next_op++;
    pull->due_us =
        node->now_us + (source->backoff_us > AGAIN_US_MIN ? source->backoff_us : AGAIN_US_MIN);
    source->pulled_us = node->now_us;
    window_asked(node, pull);
    if (pull->method == PULL_SYNC)
        sync_ask(node, pull);
    else if (pull->method == PULL_TRANSFER)
        fill_ask(node, pull); // sends a cursor, which is stored and so survives a restart
    else
        compare_ask(node, pull);
}

// ---- 3. receive the answer ----------------------------------------------------------------------

// Returns NULL for an answer that is late, repeated or does not match its request.
static struct pull *pull_find(struct node *node, uint64_t from, const struct message *answer)
{
    for (each_pull(node, pull)) {
        if (pull->state == PULL_ASKING && pull->op == answer->op && pull->source == from &&
            (answer->kind == MESSAGE_SYNCED) == (pull->method == PULL_SYNC) &&
            (answer->err || answer->page->shard == pull->shard))
            return pull;
    }
    return NULL;
}

// Repeating the request would not help, so this records a fact that changes the next choice.
static void pull_rule_out(struct node *node, struct pull *pull)
{
    struct peer_copy *source = pull_source(node, pull);
    // Only a complete replica can send a whole shard. A pending one (`heir`) says when it is.
    bool can_transfer =
        source && ((source->owner && !source->heir) || source->offer.flags & OFFER_SERVES);

    check(pull->state == PULL_ASKING || pull->state == PULL_APPLYING);
    if (pull->method == PULL_SYNC && can_transfer) {
        source->cannot_sync = true; // try another source, or else a transfer
        pull_end(node, pull, 0);
    } else if (pull->method == PULL_TRANSFER && source) {
        source->cannot_resume = true; // try another source, or else begin the transfer again
        stall_note(node, own_copy_find(node, pull->shard), pull->source, ERR_AGAIN);
        pull_end(node, pull, 0);
    } else {
        pull_end(node, pull, ERR_STALE);
    }
}

static void pull_refused(struct node *node, struct pull *pull, int err)
{
    check(pull->state == PULL_ASKING && err);
    if (err == ERR_OVERLOADED && pull->is_transfer && ++pull->refusals < REFUSALS_MAX) {
        pull->state = PULL_WAITING; // moving on would begin every shard's transfer and finish none
    } else if (err != ERR_OVERLOADED && pull->is_transfer && pull->method == PULL_SYNC) {
        pull->cannot_sync = true; // the transfer itself does not need that sync
        pull->state = PULL_WAITING;
    } else if (err == ERR_STALE) { // the source's dot log or clock lacks what this method needs
        pull_rule_out(node, pull);
    } else {
        pull_end(node, pull, err);
    }
}

// Urgent pages are unlimited, so they must not run up a debt that would suspend all other repair.
static void page_charge(struct budget *budget, const struct pull *pull, size_t bytes, uint32_t keys)
{
    if (!pull->is_urgent || budget_allows(budget))
        budget_spend(budget, bytes, keys);
}

void anti_entropy_answered(struct node *node, uint64_t from, const struct message *answer)
{
    struct pull *pull = pull_find(node, from, answer);

    if (!pull)
        return;
    if (answer->err) {
        pull_refused(node, pull, answer->err);
        return;
    }
    pull->refusals = 0;
    pull->held.arrived_us = node->now_us;
    window_answered(node, pull, answer->payload.size); // a slow source gets fewer pulls at a time
    page_charge(&node->replicas->budget, pull, answer->payload.size, answer->page->count);
    if (member_is_remote(node, from))
        page_charge(wan_budget(node), pull, answer->payload.size, 0);
    node->repair->pulled_bytes += answer->payload.size;
    node->repair->pulled_items += answer->page->count;
    pull_apply(node, pull, *answer->page);
}

// ---- 4. apply the page --------------------------------------------------------------------------

// A sync or transfer merges each record like a replicated write, so newer local versions survive.
static struct page_result page_merge(struct node *node, struct pull *pull, struct page *page)
{
    int err = ahead_inherit(node, page->shard, &page->ahead);

    check(pull->state == PULL_APPLYING && page->shard == pull->shard);
    if (err)
        return (struct page_result){NEXT_END, err};
    if (pull->method == PULL_COMPARE)
        return compare_taken(node, pull, page);
    if (pull->method == PULL_SYNC || page->is_part) // a part of one large key moves no cursor
        return sync_taken(node, pull, page);
    return fill_taken(node, pull, page);
}

// A pull gives way if its source has too many, provided that a later pull can resume its work.
static bool pull_should_yield(const struct node *node, const struct pull *pull)
{
    bool can_resume = pull->is_transfer ||
                      (pull->method == PULL_SYNC && !pull->is_urgent && !pull->skipped.count);

    return can_resume && window_room(node, pull->source) < 0;
}

static void pull_apply(struct node *node, struct pull *pull, struct page page)
{
    enum pull_lane lane = member_is_remote(node, pull->source) ? LANE_REMOTE : LANE_LOCAL;
    uint64_t backlog = lane == LANE_LOCAL ? wan_backlog(node, page.shard) : 0;
    struct page_result result;

    check(pull->state == PULL_ASKING || pull->state == PULL_DEFERRED);
    pull->state = PULL_APPLYING;
    result = page_merge(node, pull, &page);
    if (pull->is_transfer && pull->method == PULL_SYNC && result.next != NEXT_RETRY) {
        pull->cannot_sync =
            (result.err && result.err != ERR_AGAIN) || result.next == NEXT_OTHER_METHOD;
        result = (struct page_result){NEXT_PAGE, 0};
    }
    // While this region supplies the writes of other regions, they need not cross the WAN again.
    if (backlog && (pull->is_transfer || wan_backlog(node, page.shard) < backlog))
        node->repair->caught_up_us = node->now_us;

    if (result.next == NEXT_PAGE && !pull_should_yield(node, pull)) {
        pull->state = PULL_WAITING;
        pull_ask(node, pull);
        return;
    }
    if (result.next == NEXT_RETRY && held_page_keep(node, &pull->held, &page)) {
        pull->state = PULL_DEFERRED; // cheaper than fetching a large page again
        return;
    }
    if (result.next == NEXT_OTHER_METHOD)
        pull_rule_out(node, pull);
    else
        pull_end(node, pull, result.err);
    // Most pulls take one page, so the next shard does not wait for the timer.
    pulls_begin(node, schedule_after(node, lane, page.shard));
}

// ---- 5. end the pull ----------------------------------------------------------------------------

void pull_release(struct node *node, struct pull *pull)
{
    check((pull->state == PULL_DEFERRED) == (pull->held.bytes.size > 0));
    held_page_done(node, &pull->held);
    clock_done(&pull->skipped);
    clock_done(&pull->window);
    clock_done(&pull->seen);
    *pull = (struct pull){.state = PULL_FREE};
}

// Each failure doubles the source's backoff. Other sources can be asked meanwhile.
static void backoff_update(const struct node *node, struct peer_copy *source, int err)
{
    if (!err) {
        source->backoff_us = 0;
    } else if (err == ERR_TIMEOUT) { // ask again at once, but wait longer for the answer
        source->backoff_us = wait_longer(source->backoff_us, AGAIN_US_MIN);
        source->retry_us = node->now_us;
    } else {
        source->backoff_us = wait_longer(source->backoff_us, REFUSED_US_MIN);
        source->retry_us = node->now_us + source->backoff_us;
    }
}

// Even after a success, another source may have more writes, so step 1 examines the shard again.
static void pull_end(struct node *node, struct pull *pull, int err)
{
    struct own_copy *replica = own_copy_find(node, pull->shard);
    struct peer_copy *source = pull_source(node, pull);

    check(pull->state != PULL_FREE && replica); // dropping a replica releases its pull
    if (source)
        backoff_update(node, source, err);
    if (err && pull->method != PULL_COMPARE)
        stall_note(node, replica, pull->source, err); // warns if the shard keeps failing
    pull_release(node, pull);
    replica->repair->may_be_behind = true;
    if (node->replicas->next_us > node->now_us + BUSY_US)
        node->replicas->next_us = node->now_us + BUSY_US;
}

// ---- at any time: a lost link, and the timer ----------------------------------------------------

void anti_entropy_link_down(struct node *node, uint64_t peer)
{
    for (each_pull(node, pull)) {
        if (pull->state != PULL_FREE && pull->source == peer)
            pull_end(node, pull, ERR_CLOSED);
    }
}

// A late answer may only be queued on a slow link, so answer_is_lost probes the source first.
// There is no time for that if the shard has become urgent since the request.
static void pull_check_timeout(struct node *node, struct pull *pull)
{
    bool is_in_the_way =
        pull->method == PULL_SYNC && !pull->is_urgent && shard_is_urgent(node, pull->shard);

    check(pull->state == PULL_ASKING);
    if (is_in_the_way ? node->now_us >= pull->due_us
                      : answer_is_lost(node, pull->source, pull->due_us))
        pull_end(node, pull, ERR_TIMEOUT);
    else if (member_is_remote(node, pull->source) &&
             peer_is_sending(node, pull->source, AGAIN_US_MIN))
        offers_report_fetch(node); // so that no other node of this region fetches the same writes
}

void anti_entropy_continue(struct node *node)
{
    for (each_pull(node, pull)) {
        if (pull->state == PULL_WAITING)
            pull_ask(node, pull);
        else if (pull->state == PULL_ASKING)
            pull_check_timeout(node, pull);
        else if (pull->state == PULL_DEFERRED && node->now_us >= pull->held.retry_us)
            pull_apply(node, pull, held_page_take(node, &pull->held));
        check(pull->state != PULL_APPLYING);
    }
}
