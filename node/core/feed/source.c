// SPDX-License-Identifier: Apache-2.0
// An owner answers from the cursor alone. The rule numbers are those of docs/internals/feed.md.
#include "node/core/feed/api.h"

#include "node/core/conditional/api.h"
#include "node/core/feed/exchange.h"
#include "node/core/feed/follow.h"
#include "node/core/feed/idle.h"
#include "node/core/feed/provisional.h"
#include "node/core/feed/whole.h"
#include "node/core/runtime/memory.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/send.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/ahead.h"
#include "node/core/shard/takeover.h"
#include "node/core/topology/api.h"
#include "node/data/expiry/lifetime.h"

enum {
    SCAN_RECORDS = 4096, // examined for one question
    SCAN_BYTES = 8 << 20,
    SCAN_PAGE = 256,
    SHARD_RECORDS = 8,  // what a page costs even if it is empty
    PLACE_BYTES = 4096, // for a shard's place, which source_fetch may have decoded as well
    SYNC_LOOK_US = 1000,
    SYNC_TIMEOUT_MS = 10000
};

// ---- who may answer -----------------------------------------------------------------------------

// Rule 3. Adoption or a fold can put the dot of a write that only a lost disk had into every clock,
// so a clock that covers `shown` proves nothing once that disk is lost.
static enum feed_outcome disk_outcome(struct node *node, const struct cursor_place *place)
{
    int index = topology_member(node->topology, place->member);
    const struct member *member = index < 0 ? NULL : &node->topology->members[index];

    if (!member)
        return member_has_left(node, place->member, place->disk) ? FED_CURRENT : FED_STRANGER;
    if (member->role == ROLE_DEAD || member->disk != place->disk)
        return FED_LOST;
    if (index == node->self &&
        (disk_is_new(node) || past_is_lost(node, (struct life){place->actor, place->position})))
        return FED_LOST;
    return FED_CURRENT;
}

// Rule 7. A fold covers every older dot, but counts only those that the owners really had.
static bool fold_contradicts(const struct clock *clock, const struct clock *shown)
{
    uint64_t fold = clock_folded(clock);
    struct clock older = clock_below(shown, fold);

    if (fold && fold == clock_folded(shown))
        return shown->runs[0].last != clock->runs[0].last;
    return fold && clock_size(&older) > clock->runs[0].last;
}

// A new disk is not yet named in the topology.
static bool may_serve(struct node *node, uint32_t shard)
{
    return !takeover_refusal(node, shard) && !replica_is_ahead(node, shard) && !disk_is_new(node);
}

static enum feed_outcome shard_admit(struct node *node, const struct feed_ask *ask,
                                     const struct feed_shard *shard)
{
    const struct cursor_place *place = &shard->place;
    enum feed_outcome outcome =
        place->state >= CURSOR_SCAN ? disk_outcome(node, place) : FED_CURRENT;

    if (outcome != FED_CURRENT)
        return outcome;
    if (!may_serve(node, shard->shard))
        return FED_REFUSED;
    if (fold_contradicts(store_clock(node->store, shard->shard), &place->shown))
        return FED_LOST;
    if (clock_covers(store_clock(node->store, shard->shard), &place->shown)) // rule 2
        return shard->outcome == FED_REFUSED ? FED_REFUSED : FED_CURRENT;
    // A replica that lacks what it has shown itself was restored from an older backup.
    return place->member == node->settings.self.id && owner_since(node, shard->shard) <= ask->epoch
               ? FED_LOST
               : FED_BEHIND;
}

// From now on the cursor depends on this disk.
static void place_claim(struct node *node, uint32_t shard, struct cursor_place *place)
{
    struct life life = past_now(node);

    place->actor = life.actor & ERA_LIFE_BITS;
    place->position = life.position;
    place->is_whole = false;
    if (place->member != node->settings.self.id)
        place->hint = place->due_end = 0;
    place->member = node->settings.self.id;
    place->disk = node->topology->members[node->self].disk;
    clock_copy(&place->shown, store_clock(node->store, shard));
}

static void place_start(struct node *node, struct feed_shard *shard, enum cursor_state state)
{
    place_claim(node, shard->shard, &shard->place);
    clock_copy(&shard->place.done, &shard->place.shown);
    shard->place.hint = store_end(node->store) + 1;
    shard->place.resent.count = 0;
    shard->place.state = state;
}

// ---- sending a shard in full --------------------------------------------------------------------

struct effort {
    uint32_t records;
    size_t bytes;
};

static void range_add(struct giving *giving, enum feed_event_kind kind,
                      const struct feed_shard *shard)
{
    struct feed_record record = {.event = {.kind = kind, .reason = shard->place.reason}};
    uint8_t tree_key[TREE_KEY_SIZE];

    key_shard_first(shard->shard, giving->ask.shards, tree_key);
    record.event.first = feed_hash(tree_key);
    key_shard_last(shard->shard, giving->ask.shards, tree_key);
    record.event.last = feed_hash(tree_key);
    feed_record_encode(&record, &giving->events);
}

static bool is_damaged(const struct node *node, uint32_t shard)
{
    struct store_shard state;

    store_shard(node->store, shard, &state);
    return state.unknown > 0;
}

// Returns false if the answer became full, or a read failed, before the end of the page.
static bool page_give(struct giving *giving, struct cursor_place *place,
                      const struct store_page *page, struct effort *effort)
{
    for (uint32_t i = 0; i < page->count; i++) {
        const struct store_item *item = &page->items[i];
        struct key key = key_locate_tree(giving->node, item->tree_key);

        key.bucket = item->bucket;
        key.key = item->key;
        effort->bytes += versions_size(item->object.versions, item->object.count);
        if (item->object.count && giving_wants(giving, key.bucket, key.key) &&
            !record_is_lifetime(key.bucket, key.key)) {
            if (!giving_has_room(giving, giving->ask.keys_max))
                return false;
            giving->is_quiet = true; // the sweep deletes it
            if (giving_add(giving, &key, &item->object))
                return false;
        }
        place->has_after = true;
        memcpy(place->after, item->tree_key, TREE_KEY_SIZE);
    }
    place->has_after = page->more;
    memcpy(place->after, page->reached, TREE_KEY_SIZE);
    return true;
}

// A sweep deletes what was not sent, so a page counts only if no record of the shard is corrupt or
// hidden. Returns false if one is.
static bool shard_scan(struct giving *giving, struct feed_shard *shard, struct effort *effort)
{
    struct node *node = giving->node;
    struct cursor_place *place = &shard->place;
    struct store_scan scan = {shard->shard, place->has_after ? place->after : NULL, SCAN_PAGE,
                              giving->ask.bytes_max};
    struct store_page page;

    if (store_scan(node->store, &scan, &node->arena, &page) || page.broken ||
        is_damaged(node, shard->shard))
        return false;
    effort->records += SHARD_RECORDS + page.count;
    if (place->state == CURSOR_NEW) {
        range_add(giving, FEED_RESET, shard);
        place_start(node, shard, CURSOR_SCAN);
    }
    if (page_give(giving, place, &page, effort) && !page.more) {
        range_add(giving, FEED_SWEEP, shard);
        place->state = CURSOR_LOG;
    }
    return true;
}

// Clients' reads would queue behind the pages of many uncached records.
static uint32_t scan_records_max(const struct giving *giving)
{
    return store_cache(giving->node->store)->is_partial ? 2 * SCAN_PAGE : SCAN_RECORDS;
}

static void shard_send(struct giving *giving, struct feed_shard *shard, struct effort *effort)
{
    struct cursor_place *place = &shard->place;

    shard->outcome = FED_MORE;
    for (bool is_first = true; place->state != CURSOR_LOG; is_first = false) {
        if (!giving_has_room(giving, giving->ask.keys_max) ||
            effort->records >= scan_records_max(giving) || effort->bytes >= SCAN_BYTES)
            return;
        if (!shard_scan(giving, shard, effort)) {
            shard->outcome = is_first ? FED_DAMAGED : FED_MORE;
            return;
        }
    }
    if (clock_covers(&place->done, &place->shown))
        shard->outcome = FED_CURRENT;
}

// Loads about as many records as shard_send will examine.
static void shard_fetch(struct giving *giving, struct feed_shard *shard, struct effort *effort)
{
    const struct feed_ask *ask = &giving->ask;
    uint32_t limit = scan_records_max(giving);
    uint32_t most = (ask->bucket.size || ask->keys_max > limit ? limit : ask->keys_max) + SCAN_PAGE;
    struct store_scan scan = {shard->shard, shard->place.has_after ? shard->place.after : NULL,
                              .bytes_max = ask->bucket.size ? SCAN_BYTES : ask->bytes_max};
    struct store_shard state;

    if (effort->records >= most)
        return;
    scan.items_max = most - effort->records;
    giving->ticket =
        ticket_join(giving->ticket, store_fetch_scan(giving->node->store, &scan, NULL));
    store_shard(giving->node->store, shard->shard, &state);
    if (state.keys >= most) // few of them may be left, and then the next shard is read as well
        state.keys = shard->place.has_after ? most / 2 : most;
    effort->records += SHARD_RECORDS + (uint32_t)state.keys;
}

// ---- the answer ---------------------------------------------------------------------------------

// A replica may begin a resync only if it covers the clocks of a majority. Rule 2 enforces that.
static int ask_read(struct node *node, uint64_t from, const struct message *message,
                    struct feed_ask *out)
{
    struct reader reader;
    int err = exchange_question_decode(node, from, message->payload, out);

    if (err || !out->events.size)
        return err;
    reader = reader_of(out->events);
    for (uint32_t i = 0; !err && i < out->count; i++) {
        if (out->list[i].place.state == CURSOR_NEW)
            err = clock_decode(&reader, &out->list[i].place.shown);
    }
    return err;
}

// Changes get half of the answer while shards are being sent in full, so that neither starves.
static void changes_give(struct giving *giving)
{
    struct node *node = giving->node;
    struct feed_ask *ask = &giving->ask;
    struct effort effort = {0};
    bool scans = false, wants_whole = false;

    for (struct feed_shard *shard = ask->list; shard < ask->list + ask->count; shard++) {
        wants_whole |= shard->outcome == FED_MORE;
        shard->outcome = shard->place.state ? shard_admit(node, ask, shard) : FED_REFUSED;
        if (shard->outcome == FED_CURRENT && shard->place.state == CURSOR_NOW &&
            provisional_give(giving, shard->shard))
            shard->outcome = FED_DAMAGED;
        if (shard->outcome != FED_CURRENT)
            continue;
        if (shard->place.state == CURSOR_NOW)
            place_start(node, shard, CURSOR_LOG);
        else if (shard->place.state != CURSOR_NEW)
            place_claim(node, shard->shard, &shard->place);
        scans |= shard->place.state != CURSOR_LOG;
    }
    follow_log(giving,
               scans ? (ask->keys_max + (uint32_t)rng_below(&node->rng, 2)) / 2 : ask->keys_max);
    for (struct feed_shard *shard = ask->list; shard < ask->list + ask->count; shard++) {
        if (shard->outcome == FED_CURRENT && shard->place.state != CURSOR_LOG)
            (giving->only_fetches ? shard_fetch : shard_send)(giving, shard, &effort);
        if (shard->outcome > FED_UNNAMED)
            shard->place.state = CURSOR_NONE;
    }
    if (wants_whole && !giving->only_fetches)
        whole_confirm(giving);
}

// For a mark: everything that a read of this replica can show.
static void clocks_give(struct node *node, struct feed_ask *ask)
{
    for (struct feed_shard *shard = ask->list; shard < ask->list + ask->count; shard++) {
        struct cursor_place *place = &shard->place;

        shard->outcome = takeover_refusal(node, shard->shard) ? FED_REFUSED : FED_CURRENT;
        *place = cursor_place_in(&node->arena, CURSOR_LOG);
        clock_copy(&place->done, store_clock(node->store, shard->shard));
        clock_copy(&place->shown, &place->done);
        ahead_join(node, shard->shard, &place->done);
    }
}

// An answer that waits for the write-ahead log. With --durability interval, that is longer than
// other answers wait.
struct unsynced {
    struct op op;
    uint64_t to, asking, position;
};

static void unsynced_look(struct node *node, struct op *op)
{
    const struct unsynced *unsynced = (struct unsynced *)op;
    struct message answer = {.kind = MESSAGE_FED, .op = unsynced->asking};

    if (store_synced(node->store) < unsynced->position) {
        store_sync_soon(node->store);
        op_look_at(node, op, node->now_us + SYNC_LOOK_US);
        return;
    }
    answer.payload = arena_copy(&node->arena, buffer_slice(&op->bytes));
    node_send(node, unsynced->to, &answer);
    op_end(node, op);
}

static const struct op_form unsynced_form = {
    .kind = OP_FED,
    .size = sizeof(struct unsynced),
    .durable = unsynced_look,
    .look = unsynced_look,
    .timed_out = op_end,
};

static void answer_send(struct node *node, uint64_t to, const struct message *question,
                        const struct feed_ask *ask)
{
    struct op *op = op_new(node, &unsynced_form, NULL, METHOD_CHANGES, SYNC_TIMEOUT_MS);
    struct unsynced *unsynced = (struct unsynced *)op;

    unsynced->to = to;
    unsynced->asking = question->op;
    unsynced->position = store_end(node->store);
    exchange_answer_encode(node, to, question->payload, ask, &op->bytes);
    op_account(node, op, op->bytes.size);
    if (wait_durable(node, unsynced->position))
        unsynced_look(node, op);
    else
        wait_new(node, WAIT_OP, unsynced->position)->op = op->id;
}

// With many shards, the decoded question alone can fill a step. A retry would fare no better.
static bool step_is_crowded(const struct node *node, const struct feed_ask *ask)
{
    return memory_step_is_full(node) && node->arena.total > (size_t)ask->shards * PLACE_BYTES;
}

static int ask_refusal(const struct node *node, const struct feed_ask *ask)
{
    const struct topology *topology = node->topology;

    if (!topology || node->self < 0 || topology->shards != ask->shards ||
        topology->epoch < ask->epoch || (ask->wants_clocks && topology->epoch != ask->epoch))
        return ERR_STALE;
    if (node->wait_count >= WAITS_MAX || node->memory >= node->settings.memory_max ||
        step_is_crowded(node, ask) ||
        ops_load(node) >= (size_t)node->settings.operations_max * OPS_PER_REQUEST)
        return ERR_OVERLOADED;
    return 0;
}

void source_asked(struct node *node, uint64_t from, const struct message *message)
{
    struct giving giving = {.node = node};
    int err = ask_read(node, from, message, &giving.ask);

    if (!err)
        err = ask_refusal(node, &giving.ask);
    if (err) {
        node_send(node, from,
                  &(struct message){.kind = MESSAGE_FED, .op = message->op, .err = err});
        return;
    }
    if (message->position) {
        idle_asked(node, from, message, &giving.ask);
        return;
    }
    if (giving.ask.wants_clocks)
        clocks_give(node, &giving.ask);
    else
        changes_give(&giving);
    giving.ask.epoch = node->topology->epoch;
    giving.ask.events = buffer_slice(&giving.events);
    answer_send(node, from, message, &giving.ask);
    buffer_done(&giving.events);
}

uint64_t source_fetch(struct node *node, uint64_t from, const struct message *message)
{
    struct giving giving = {.node = node, .only_fetches = true};

    if (!ask_read(node, from, message, &giving.ask) && !ask_refusal(node, &giving.ask) &&
        !giving.ask.wants_clocks)
        changes_give(&giving);
    return giving.ticket;
}
