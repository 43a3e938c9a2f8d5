// SPDX-License-Identifier: Apache-2.0
// Broken blocks: the tree hides records that it has, and the store knows of it because the keys of
// a small block of neighbours no longer add up (store.h, absence). Which keys are hidden cannot be
// told from what is left. So the other owners are asked what they have between such blocks' ends:
//
//     store: broken blocks ──▶ FILL (compare), from the first on ──▶ the other owners in turn
//     a key that is not here ──▶ damaged ──▶ rebuild.c: a read by name of all who may know
//     they have seen all that we claim, no key of a block is damaged ──▶ the block is whole
//
// What we claim to have seen is more than what our tree shows. So a key of which they hold nothing
// may be taken for gone only when they know every write that it may have had here: all of our
// clock, but for dots of keys that are here. A new write that only we and a guest have is not known
// to them yet. The block waits until the guest's copy has been synced to them; who asks for the key
// by name meanwhile has it rebuilt by rebuild.c, which asks guests as well. When all are there,
// have been for a while, and still do not know enough, the write is lost, and an alarm says so.
//
// The opposite happens too: a record that was hidden while it was deleted may be shown again. Here
// it is merged with what the others hold, as an item of a sync is. Else it would count from then
// on, and a comparison of the copies (compare.c) would bring it back everywhere.
#include "node/core/corruption/broken.h"

#include "node/core/corruption/api.h"
#include "node/core/corruption/inquiry.h"
#include "node/core/corruption/rebuild.h"
#include "node/core/corruption/state.h"
#include "node/core/quorum/minted.h"
#include "node/core/repair/api.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/reports.h"
#include "node/core/shard/table.h"

#include <inttypes.h>

enum { SETTLE_US = 3000000, RECORDS_PAGE = 64 };

// ---- what they know -----------------------------------------------------------------------------

bool claims_known(struct node *node, uint32_t shard, const struct clock *seen)
{
    struct clock missing = clock_in(&node->arena);
    struct store_ask ask = {
        .shard = shard, .clock = &missing, .items_max = RECORDS_PAGE, .bytes_max = PAGE_BYTES};
    struct store_effects effects;

    rebuild_claims(node, shard, &missing);
    clock_subtract(&missing, seen);
    if (missing.count == 0)
        return true;
    if (!clock_covers(store_clock(node->store, shard), &missing))
        return false; // the clock of a fill has it, of whatever key
    return !store_missing(node->store, &ask, &node->arena, &effects) && !effects.unknown &&
           !effects.below_floor && !effects.more;
}

// All have been there for a while, all other owners have reported what they have, and it was not
// enough all that time. The last round must have begun after the hinted writes reached the owners.
// No wait is needed for writes that an inquiry has found on no other member.
static bool hidden_is_lost(struct node *node, struct own_copy *own)
{
    struct clock *seen = &node->corruption->blocks.seen;
    struct replica_corruption *state = corruption_of(own);
    bool was_last = state->was_last, has_waited;

    state->was_last = rebuild_is_last(node, own->shard);
    if (!node->corruption->blocks.all) {
        state->stuck_us = 0;
        return false;
    }
    if (!state->stuck_us) {
        state->stuck_us = node->now_us;
        state->lost_said = false;
    }
    has_waited = was_last && state->was_last &&
                 node->now_us >= state->stuck_us + node->settings.repair_cool_down_us;
    if (!has_waited &&
        !(inquiry_join(node, own->shard, seen) && claims_known(node, own->shard, seen)))
        return false;
    if (!state->lost_said)
        node_log(node, LOG_ALARM,
                 "shard %" PRIu32 ": data loss: a write is unreadable in the corrupt data file and "
                 "no other replica has it",
                 own->shard);
    state->lost_said = state->owes_gap = true;
    return true;
}

// The lost keys are unknown, so the feed cannot deliver their deletion. A dot under the shard's
// last hash makes consumers resync, as in adopt.c. That hash is writable only in a whole block.
static void gap_announce(struct node *node, struct own_copy *own)
{
    struct store_broken broken;
    uint8_t hash[TREE_KEY_SIZE];
    struct key key;

    if (store_broken_next(node->store, own->shard, NULL, &broken))
        return;
    key_shard_last(own->shard, node->topology->shards, hash);
    key = key_locate_tree(node, hash);
    corruption_of(own)->owes_gap = minted_state(node, &key) != 0;
}

// ---- when a block is whole ----------------------------------------------------------------------

// A whole block no longer shows that it has lost a write, and owes_gap does not survive a restart.
// So a dot without a name is logged in the same step, before a checkpoint can store its sum.
static int block_make_whole(struct node *node, const struct store_broken *block)
{
    struct own_copy *own = own_copy_find(node, block->shard);
    struct key key = key_locate_tree(node, block->last);
    int err = store_broken_whole(node->store, block);

    if (err || !corruption_of(own)->owes_gap)
        return err;
    gap_announce(node, own);
    if (corruption_of(own)->owes_gap) // other blocks of the shard are still broken
        (void)minted_state(node, &key);
    return 0;
}

// Other shards need not wait for one that cannot be helped yet.
static void blocks_over(struct node *node, bool some_whole)
{
    struct blocks *blocks = &node->corruption->blocks;
    struct own_copy *own = own_copy_find(node, blocks->shard);

    corruption_of(own)->blocks_wait_us =
        some_whole ? 0 : wait_longer(corruption_of(own)->blocks_wait_us, AGAIN_US_MIN);
    corruption_of(own)->blocks_us = node->now_us + corruption_of(own)->blocks_wait_us;
    blocks->next_us = node->now_us;
    blocks->count = 0;
}

// As long as keys are rebuilt, however many there are: to ask again meanwhile would only spend the
// repair budget.
static void settle_longer(struct node *node)
{
    struct blocks *blocks = &node->corruption->blocks;
    struct store_shard shard;

    store_shard(node->store, blocks->shard, &shard);
    if (shard.unknown >= blocks->unknown)
        return;
    blocks->unknown = shard.unknown;
    blocks->due_us = node->now_us + SETTLE_US;
}

// Those whose keys are all known again leave the list, and those that hide more by now, which are
// asked for anew; rebuilds of the others are under way.
static void blocks_settle(struct node *node)
{
    struct blocks *blocks = &node->corruption->blocks;
    uint32_t left = 0;

    settle_longer(node);
    // A record that was visible only while the owners answered leaves the checksum unchanged.
    for (size_t at = 0; at < blocks->named.size; at += TREE_KEY_SIZE)
        (void)store_broken_key(node->store, blocks->named.data + at);
    for (uint32_t i = 0; i < blocks->count; i++) {
        int err = block_make_whole(node, &blocks->items[i]);

        if (err && err != ERR_STALE)
            blocks->items[left++] = blocks->items[i];
        blocks->some_whole |= !err;
    }
    blocks->count = left;
    if (left == 0 || node->now_us >= blocks->due_us)
        blocks_over(node, blocks->some_whole);
}

static void blocks_judge(struct node *node)
{
    struct blocks *blocks = &node->corruption->blocks;
    struct own_copy *own = own_copy_find(node, blocks->shard);

    if (blocks->no_room) {
        blocks_over(node, false); // what could not be noted has to be named again
        return;
    }
    if (claims_known(node, blocks->shard, &blocks->seen)) {
        corruption_of(own)->stuck_us = 0;
    } else if (!hidden_is_lost(node, own)) {
        blocks_over(node, false);
        return;
    }
    blocks->due_us = node->now_us + SETTLE_US;
    blocks->unknown = UINT64_MAX;
    blocks->settling = true;
    blocks_settle(node);
}

// ---- asking -------------------------------------------------------------------------------------

const uint8_t *key_before(const uint8_t *tree_key, uint8_t room[TREE_KEY_SIZE])
{
    int at = TREE_KEY_SIZE;

    memcpy(room, tree_key, TREE_KEY_SIZE);
    while (at > 0 && room[at - 1]-- == 0)
        at -= 1;
    return at > 0 ? room : NULL;
}

static void owner_ask(struct node *node)
{
    struct blocks *blocks = &node->corruption->blocks;

    blocks->op = 0;
    if (!budget_allows(&node->replicas->budget) || node->now_us < blocks->ask_us)
        return;
    blocks->op = node->next_op++;
    blocks->due_us = node->now_us + AGAIN_US_MIN + blocks->ask_wait_us;
    keys_ask(node, blocks->node, blocks->op, blocks->shard,
             blocks->has_after ? blocks->after : NULL);
}

// The next other owner that can be reached, from the first block on; or all have been asked.
static void owner_next(struct node *node)
{
    struct blocks *blocks = &node->corruption->blocks;
    const struct own_copy *own = own_copy_find(node, blocks->shard);

    while (blocks->asked < own->other_count) {
        const struct peer_copy *other = own->others[blocks->asked++];

        if (!other->owner || member_is_lost(node, other->node))
            continue;
        if (!node_reachable(node, other->node)) {
            blocks->all = false;
            continue;
        }
        blocks->node = other->node;
        blocks->pages = 0;
        blocks->ask_us = blocks->ask_wait_us = 0;
        blocks->has_after = key_before(blocks->items[0].first, blocks->after);
        owner_ask(node);
        return;
    }
    blocks_judge(node);
}

// Damage in the other copy, or that it is not complete, is an answer too: it can tell no more. An
// owner that is busy is asked for the same page again: its budget may allow just one in a while.
static void owner_failed(struct node *node, int err)
{
    struct blocks *blocks = &node->corruption->blocks;
    bool answered = err == ERR_DAMAGED || err == ERR_NOT_SERVING;

    if (!answered && blocks->ask_wait_us < AGAIN_US_MAX && node_reachable(node, blocks->node)) {
        blocks->ask_wait_us = wait_longer(blocks->ask_wait_us, REFUSED_US_MIN);
        blocks->ask_us = node->now_us + blocks->ask_wait_us;
        blocks->op = 0;
        return;
    }
    blocks->all &= answered;
    owner_next(node);
}

// What it had seen counts when it has sent all, and no damaged key of its own was left out.
static void owner_done(struct node *node)
{
    struct blocks *blocks = &node->corruption->blocks;
    const struct peer_copy *other =
        peer_copy_find(own_copy_find(node, blocks->shard), blocks->node);

    if (other && !other->offer.unknown)
        clock_join(&blocks->seen, &blocks->part);
    owner_next(node);
}

// ---- their keys and ours ------------------------------------------------------------------------

static bool in_blocks(const struct blocks *blocks, const uint8_t *tree_key)
{
    for (uint32_t i = 0; i < blocks->count; i++) {
        if (memcmp(tree_key, blocks->items[i].first, TREE_KEY_SIZE) >= 0 &&
            memcmp(tree_key, blocks->items[i].last, TREE_KEY_SIZE) <= 0)
            return true;
    }
    return false;
}

bool key_is_corrupt(const struct node *node, uint32_t shard, const uint8_t *tree_key)
{
    uint8_t room[TREE_KEY_SIZE];
    uint8_t next[TREE_KEY_SIZE];

    return store_unknown_next(node->store, shard, key_before(tree_key, room), next) &&
           memcmp(next, tree_key, TREE_KEY_SIZE) == 0;
}

// The page names the key, so that it is asked for by name at once.
static void item_note(struct node *node, const struct page *page, struct page_item *item)
{
    struct blocks *blocks = &node->corruption->blocks;
    struct key key;

    if (page_item_key(node, page->shard, item, &key) || !in_blocks(blocks, item->tree_key))
        return;
    buffer_add(&blocks->named, item->tree_key, TREE_KEY_SIZE);
    if (!store_broken_key(node->store, item->tree_key))
        return;
    blocks->no_room |= !key_is_corrupt(node, page->shard, item->tree_key);
    if (key_is_named(&key))
        rebuild_start(node, &key);
}

// An expired version does not count: the other replica has removed it, and this one will.
static bool ends_some(const struct node *node, const struct key *key, const struct delta *delta,
                      const struct object *object)
{
    for (uint32_t i = 0; i < object->count; i++) {
        struct dot dot = object->versions[i].dot;
        bool there = false;

        for (uint32_t j = 0; j < delta->count; j++)
            there |= dot_compare(delta->versions[j].dot, dot) == 0;
        if (!there && clock_contains(&delta->context, dot) &&
            !version_over(node, key, object, &object->versions[i]))
            return true;
    }
    return false;
}

// A record that is here, and what the page says of its key, be it nothing.
static void record_merge(struct node *node, const struct page *page, const struct store_item *ours)
{
    struct page_item nothing = {.object = {.rest = clock_in(&node->arena)},
                                .dots = clock_in(&node->arena)};
    const struct page_item *theirs = &nothing;
    struct key key = key_locate_tree(node, ours->tree_key);
    struct delta delta;

    for (uint32_t i = 0; i < page->count; i++) {
        if (memcmp(page->items[i].tree_key, ours->tree_key, TREE_KEY_SIZE) == 0)
            theirs = &page->items[i];
    }
    page_item_delta(page, theirs, &node->arena, &delta);
    key.bucket = ours->bucket;
    key.key = ours->key;
    if (!ends_some(node, &key, &delta, &ours->object))
        return;
    if (minted_repair(node, &key, &delta) == 0)
        node->counts.rebuilt += 1;
    else
        node->corruption->blocks.no_room = true; // a whole block would make the record valid
}

// Our records of a block, as far as the page reaches.
static void block_merge(struct node *node, const struct page *page,
                        const struct store_broken *block)
{
    const struct blocks *blocks = &node->corruption->blocks;
    uint8_t after[TREE_KEY_SIZE];
    struct store_scan scan = {.shard = page->shard,
                              .after = key_before(block->first, after),
                              .items_max = RECORDS_PAGE,
                              .bytes_max = PAGE_BYTES};
    struct store_page ours = {.more = true};

    if (blocks->has_after && memcmp(blocks->after, block->first, TREE_KEY_SIZE) > 0)
        scan.after = blocks->after;
    while (ours.more && !store_scan(node->store, &scan, &node->arena, &ours)) {
        for (uint32_t i = 0; i < ours.count; i++) {
            const uint8_t *tree_key = ours.items[i].tree_key;

            if (memcmp(tree_key, block->last, TREE_KEY_SIZE) > 0 ||
                (page->has_upto && memcmp(tree_key, page->upto, TREE_KEY_SIZE) > 0))
                return;
            record_merge(node, page, &ours.items[i]);
        }
        scan.after = ours.reached;
    }
}

// ---- pages --------------------------------------------------------------------------------------

// Goes on with the first block that the page does not reach to the end of. False: there is none.
static bool blocks_advance(struct blocks *blocks, const struct page *page)
{
    for (uint32_t i = 0; i < blocks->count && page->has_upto; i++) {
        const struct store_broken *block = &blocks->items[i];

        if (memcmp(block->last, page->upto, TREE_KEY_SIZE) <= 0)
            continue;
        blocks->has_after = true; // the first block has nothing before it, but it has this
        if (memcmp(block->first, page->upto, TREE_KEY_SIZE) > 0)
            (void)key_before(block->first, blocks->after);
        else
            memcpy(blocks->after, page->upto, TREE_KEY_SIZE);
        return true;
    }
    return false;
}

static void page_taken(struct node *node, const struct page *page)
{
    struct blocks *blocks = &node->corruption->blocks;
    bool stands = page->has_upto && blocks->has_after &&
                  memcmp(page->upto, blocks->after, TREE_KEY_SIZE) <= 0;

    if (page->shard != blocks->shard || stands) {
        owner_failed(node, ERR_PROTOCOL);
        return;
    }
    if (blocks->pages++ == 0)
        clock_copy(&blocks->part, &page->context);
    else
        clock_intersect(&blocks->part, &page->context);
    blocks->ask_wait_us = 0;
    for (uint32_t i = 0; i < page->count; i++)
        item_note(node, page, &page->items[i]);
    for (uint32_t i = 0; i < blocks->count; i++)
        block_merge(node, page, &blocks->items[i]);
    if (blocks_advance(blocks, page))
        owner_ask(node);
    else
        owner_done(node);
}

bool broken_answered(struct node *node, uint64_t from, const struct message *message)
{
    struct blocks *blocks = &node->corruption->blocks;

    if (!blocks->count || !blocks->op || message->kind != MESSAGE_FILLED ||
        blocks->op != message->op || blocks->node != from)
        return false;
    if (message->err) {
        owner_failed(node, message->err);
        return true;
    }
    budget_spend(&node->replicas->budget, message->payload.size, message->page->count);
    page_taken(node, message->page);
    return true;
}

// ---- the turn -----------------------------------------------------------------------------------

// The next blocks of the shard, behind those that were asked for last.
static bool shard_gather(struct node *node, uint32_t shard)
{
    struct blocks *blocks = &node->corruption->blocks;
    const uint8_t *after = blocks->has_cursor ? blocks->cursor : NULL;

    while (blocks->count < BLOCKS_MAX &&
           store_broken_next(node->store, shard, after, &blocks->items[blocks->count]))
        after = blocks->items[blocks->count++].last;
    if (blocks->count) {
        memcpy(blocks->cursor, after, TREE_KEY_SIZE);
        blocks->has_cursor = true;
    }
    return blocks->count > 0;
}

// Once round, and the shard that was begun last to its end. True when there is any, be it one that
// waits.
static bool blocks_gather(struct node *node)
{
    struct corruption *corruption = node->corruption;
    struct replica_table *table = node->replicas;
    struct blocks *blocks = &corruption->blocks;
    bool waits = false;

    for (uint32_t i = 0; i <= table->shards; i++) {
        struct own_copy *own = own_copy_find(node, blocks->shard);
        const struct replica_corruption *state = own ? own->corruption : NULL;
        bool due = own && (!state || node->now_us >= state->blocks_us);

        if (state && state->owes_gap)
            gap_announce(node, own);
        if (due && copy_is_rebuilt(node, own->shard) && shard_gather(node, blocks->shard))
            return true;
        if (state && !due) {
            waits = true;
            blocks->next_us =
                state->blocks_us < blocks->next_us ? state->blocks_us : blocks->next_us;
        }
        blocks->shard = (blocks->shard + 1) % table->shards;
        blocks->has_cursor = false;
    }
    return waits;
}

static void found_log(struct node *node, bool found)
{
    struct blocks *blocks = &node->corruption->blocks;

    if (found && !blocks->found)
        node_log(
            node, LOG_WARNING,
            "the data file is corrupt: records in shard %" PRIu32
            ", and possibly in other shards, are unreadable; fetching them from other replicas",
            blocks->shard);
    else if (!found && blocks->found)
        node_log(node, LOG_INFO, "the unreadable records in the data file have been rebuilt");
    blocks->found = found;
}

// Nobody else owns the shard: what is hidden is lost, and what is there is all there is.
static void block_alone(struct node *node, const struct store_broken *block)
{
    struct object nothing = {.rest = clock_in(&node->arena)};
    uint8_t room[TREE_KEY_SIZE];
    uint8_t tree_key[TREE_KEY_SIZE];

    while (
        store_unknown_next(node->store, block->shard, key_before(block->first, room), tree_key) &&
        memcmp(tree_key, block->last, TREE_KEY_SIZE) <= 0) {
        struct key key = key_locate_tree(node, tree_key);

        if (rebuild_mend(node, &key, &nothing))
            return;
    }
    (void)block_make_whole(node, block);
}

static void blocks_alone(struct node *node)
{
    struct blocks *blocks = &node->corruption->blocks;

    node_log(node, LOG_ALARM,
             "shard %" PRIu32 ": data loss: records are unreadable in the corrupt data file and "
             "the shard has no other replica",
             blocks->shard);
    corruption_of(own_copy_find(node, blocks->shard))->owes_gap = true;
    for (uint32_t i = 0; i < blocks->count; i++)
        block_alone(node, &blocks->items[i]);
    blocks_over(node, false);
}

static void blocks_begin(struct node *node)
{
    struct blocks *blocks = &node->corruption->blocks;

    blocks->asked = 0;
    blocks->all = true;
    blocks->settling = blocks->some_whole = blocks->no_room = false;
    blocks->seen.count = 0;
    blocks->named.size = 0;
    repair_ask_all(node);
    if (copy_is_alone(node, blocks->shard))
        blocks_alone(node);
    else
        owner_next(node);
}

void broken_turn(struct node *node)
{
    struct blocks *blocks = &node->corruption->blocks;

    if (blocks->count && blocks->settling) {
        blocks_settle(node);
    } else if (blocks->count && !blocks->op) {
        owner_ask(node);
    } else if (blocks->count && answer_is_lost(node, blocks->node, blocks->due_us)) {
        owner_failed(node, ERR_TIMEOUT);
    } else if (!blocks->count && node->now_us >= blocks->next_us) {
        blocks->next_us = node->now_us + AGAIN_US_MIN;
        found_log(node, blocks_gather(node));
        if (blocks->count)
            blocks_begin(node);
    }
}
