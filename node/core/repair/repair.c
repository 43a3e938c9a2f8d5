// SPDX-License-Identifier: Apache-2.0
// The timer and the messages of anti-entropy. Replicas find their differences by offers (offer.c)
// and pull what they lack (anti_entropy.c).
#include "node/core/repair/repair.h"

#include "node/core/repair/anti_entropy.h"
#include "node/core/repair/api.h"
#include "node/core/repair/fill.h"
#include "node/core/repair/lost.h"
#include "node/core/repair/offer.h"
#include "node/core/repair/state.h"
#include "node/core/repair/sync.h"
#include "node/core/repair/unfound.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/table.h"
#include "node/core/shard/takeover.h"
#include "node/core/topology/api.h"

#include <stdlib.h>

enum { QUIET_TURNS = 20, SHARDS_PER_TURN = 512, REST_TURNS_MAX = 8 };

// ---- the states ---------------------------------------------------------------------------------

void repair_added(struct own_copy *own)
{
    own->repair = memory_new(sizeof *own->repair);
}

void repair_dropped(struct node *node, uint32_t shard)
{
    for (each_pull(node, pull)) {
        if (pull->state != PULL_FREE && pull->shard == shard)
            pull_release(node, pull);
    }
}

void repair_renewed(struct node *node)
{
    node->repair->progress_us = node->now_us;
}

size_t repair_memory(const struct node *node)
{
    size_t bytes = 0;

    for (each_pull(node, pull))
        bytes += pull->held.bytes.size;
    return bytes;
}

void repair_link(struct node *node, uint64_t peer, bool up)
{
    struct repair *repair = node->repair;
    struct replica_table *table = node->replicas;

    repair->quiet_turns = 0;
    if (!repair_ready(node))
        return;
    if (!up)
        anti_entropy_link_down(node, peer);
    for (uint32_t shard = 0; shard < table->shards && up; shard++) {
        struct peer_copy *other =
            table->copies[shard] ? peer_copy_find(table->copies[shard], peer) : NULL;

        if (!other)
            continue;
        other->offered_version = 0;
        other->settled = false;
        other->retry_us = 0;
        other->backoff_us = 0;
        table->copies[shard]->repair->may_be_behind = true;
    }
    table->offers_due |= up;
    if (up)
        table->next_us = node->now_us;
}

// ---- driving ------------------------------------------------------------------------------------

static bool anything_waits(const struct node *node)
{
    const struct repair *repair = node->repair;
    const struct replica_table *table = node->replicas;

    for (uint32_t shard = 0; shard < table->shards; shard++) {
        const struct own_copy *own = table->copies[shard];

        if (own && own->owned && own->repair->may_be_behind)
            return true;
    }
    for (uint32_t i = 0; i < PULLS_MAX; i++) {
        if (repair->pulls[i].state != PULL_FREE)
            return true;
    }
    return false;
}

static void budget_follow(struct node *node)
{
    struct budget *budget = &node->replicas->budget;
    struct histogram both;

    if (!budget_window_over(budget, node->now_us)) {
        budget_fill(budget, node->now_us);
        return;
    }
    if (node->get_us.count + node->put_us.count == budget->before.count) { // no new requests
        budget_turn(budget, node->now_us, &budget->before);
        return;
    }
    both = node->get_us;
    histogram_join(&both, &node->put_us);
    budget_turn(budget, node->now_us, &both);
}

// Each of many shards that change hands gets a page of its own. A whole turn compares the clocks of
// all shards; this one passes over those that do not wait. The others hear of it when the last is
// ours, or with the next whole turn.
void repair_urgent_turn(struct node *node)
{
    struct repair *repair = node->repair;
    struct replica_table *table = node->replicas;

    if (!repair->taking_due)
        return;
    repair->taking_due = false;
    if (node->now_us >= table->next_us || !repair_ready(node))
        return;
    anti_entropy_begin_urgent(node);
    takeover_turn(node);
    if (!table->taking)
        table->next_us = node->now_us;
}

bool repair_is_resting(const struct node *node)
{
    const struct repair *repair = node->repair;
    uint32_t cycle = node->replicas->shards / SHARDS_PER_TURN;

    return cycle && repair->quiet_turns > QUIET_TURNS &&
           repair->quiet_turns % (cycle < REST_TURNS_MAX ? cycle : REST_TURNS_MAX);
}

// The end of the log is no sign of activity, because an idle node logs the time.
static void quiet_count(struct node *node)
{
    struct repair *repair = node->repair;
    uint64_t activity = node->put_us.count + node->counts.replica_writes +
                        node->replicas->settled_position + node->topology_position;
    bool is_quiet = activity == repair->activity && !node->replicas->offers_due;

    repair->quiet_turns = is_quiet ? repair->quiet_turns + 1 : 0;
    repair->activity = activity;
}

bool repair_turn_begin(struct node *node)
{
    struct replica_table *table = node->replicas;

    if (node->now_us < table->next_us)
        return false;
    table->next_us = node->now_us + OFFER_US;
    budget_follow(node);
    quiet_count(node);
    if (!repair_ready(node) || repair_is_resting(node))
        return false;
    if (table->offers_due || node->now_us >= table->next_offer_us)
        offers_turn(node);
    lost_turn(node);
    unfound_turn(node);
    anti_entropy_continue(node);
    anti_entropy_begin(node);
    return true;
}

void repair_turn_end(struct node *node, bool is_busy)
{
    struct replica_table *table = node->replicas;

    if (is_busy || anything_waits(node)) {
        table->next_us = node->now_us + BUSY_US;
        node->repair->quiet_turns = 0;
    }
    if (table->next_offer_us > node->now_us && table->next_us > table->next_offer_us)
        table->next_us = table->next_offer_us;
}

uint64_t repair_deadline(const struct node *node)
{
    return node->repair->taking_due ? node->now_us : node->replicas->next_us;
}

// The same with the number that the shard has here.
static struct message shard_found(struct node *node, const struct message *message)
{
    struct message found = *message;

    if (message_has(message, BODY_NEED)) {
        struct need *need = arena_new(&node->arena, sizeof *need);

        *need = *message->need;
        need->shard = shard_named(node, need->shard);
        found.need = need;
    }
    if (message_has(message, BODY_PAGE) && message->page) {
        struct page *page = arena_new(&node->arena, sizeof *page);

        *page = *message->page;
        page->shard = shard_named(node, page->shard);
        found.page = page;
    }
    return found;
}

void repair_message(struct node *node, uint64_t from, const struct message *received)
{
    struct message found = shard_found(node, received);
    const struct message *message = &found;

    node->repair->quiet_turns = 0;
    budget_follow(node);
    if (message->kind == MESSAGE_OFFER && !repair_ready(node)) {
        past_heard_early(node, from, message->offers->met);
        past_heard_early(node, from, message->offers->before);
    }
    if (message->kind == MESSAGE_SYNC)
        sync_asked(node, from, message);
    else if (message->kind == MESSAGE_FILL)
        fill_asked(node, from, message);
    else if (!repair_ready(node) || !member_is(node, from))
        return;
    else if (message->kind == MESSAGE_OFFER)
        offers_taken(node, from, message->offers);
    else if (!node->repair->hooks.takes_page(node, from, message))
        anti_entropy_answered(node, from, message);
    // Requests wait for a place that is changing hands: what has come may be all that was lacking.
    if (node->replicas->taking && message->kind == MESSAGE_OFFER)
        node->replicas->next_us = node->now_us;
    else if (node->replicas->taking && message->kind == MESSAGE_SYNCED)
        node->repair->taking_due = true;
}

void repair_new(struct node *node, struct repair_hooks hooks)
{
    node->repair = memory_new(sizeof *node->repair);
    node->repair->progress_us = node->now_us;
    node->repair->hooks = hooks;
    budget_init(&node->repair->wan, node->settings.wan_bytes_per_s, UINT64_MAX, node->now_us);
}

void repair_done(struct node *node)
{
    for (each_pull(node, pull))
        check(pull->state == PULL_FREE); // the replica table has dropped every replica
    arena_done(&node->repair->item_arena);
    free(node->repair);
}
