// SPDX-License-Identifier: Apache-2.0
// Damaged keys are rebuilt without anybody asking for them. A record that fails its checksum cannot
// even be trusted with its name, so the other owners are asked for it by the key's hash:
//
//     store: unknown tree key ──▶ NAME ──▶ the other owners
//     one has it   ──▶ NAMED bucket, key ──▶ rebuild.c: a read by name of all who may know
//     one that knows all that we know holds nothing ──▶ the key is empty here too
#include "node/core/repair/damaged.h"

#include "node/core/repair/api.h"
#include "node/core/repair/broken.h"
#include "node/core/repair/rebuild.h"
#include "node/core/repair/state.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/reports.h"
#include "node/core/shard/table.h"

#include <inttypes.h>

enum { DAMAGED_US = 1000000 };

// ---- asking -------------------------------------------------------------------------------------

static void name_ask(struct node *node, const struct damaged *damaged)
{
    const struct own_copy *own = own_copy_find(node, damaged->shard);
    struct message message = {
        .kind = MESSAGE_NAME,
        .name.tree_key = arena_copy(&node->arena, slice_of(damaged->tree_key, TREE_KEY_SIZE))};

    for (uint32_t i = 0; i < own->other_count; i++) {
        const struct peer_copy *other = own->others[i];

        if (other->owner && node_reachable(node, other->node))
            node_send(node, other->node, &message);
    }
}

// The damaged keys of one shard behind the last one asked for, as many as there is room for.
static void shard_take(struct node *node, uint32_t shard)
{
    struct repair *repair = node->repair;
    const uint8_t *after = repair->has_damaged_after ? repair->damaged_after : NULL;
    struct damaged damaged = {.shard = shard, .asked_us = node->now_us};

    while (repair->damaged_count < DAMAGED_MAX &&
           store_unknown_next(node->store, shard, after, damaged.tree_key)) {
        repair->damaged[repair->damaged_count++] = damaged;
        memcpy(repair->damaged_after, damaged.tree_key, TREE_KEY_SIZE);
        repair->has_damaged_after = true;
        after = repair->damaged_after;
        name_ask(node, &damaged);
    }
}

// An older program had kept no sums for the tree: what it had lost by then is met once.
static void lacking_report(struct node *node, uint64_t lacking)
{
    if (lacking > node->repair->lacking)
        node_log(node, LOG_ALARM,
                 "%" PRIu64
                 " shards have lost records on this disk; comparing them with the other replicas",
                 lacking - node->repair->lacking);
    node->repair->lacking = lacking;
}

void damaged_turn(struct node *node)
{
    struct repair *repair = node->repair;
    struct replica_table *table = node->replicas;
    struct store_totals totals;

    if (node->now_us < repair->damaged_us)
        return;
    repair->damaged_us = node->now_us + DAMAGED_US;
    repair->damaged_count = 0;
    store_totals(node->store, &totals);
    lacking_report(node, totals.lacking);
    if (totals.unknown == 0)
        return;
    repair_ask_all(node);
    // Once round, and the shard that was begun last to its end.
    for (uint32_t i = 0; i <= table->shards; i++) {
        const struct own_copy *own = own_copy_find(node, repair->damaged_shard);

        if (own && copy_is_rebuilt(node, own->shard))
            shard_take(node, repair->damaged_shard);
        if (repair->damaged_count == DAMAGED_MAX)
            return;
        repair->damaged_shard = (repair->damaged_shard + 1) % table->shards;
        repair->has_damaged_after = false;
    }
}

// ---- answering ----------------------------------------------------------------------------------

// The first key behind the one before this hash: this one, if it is there.
static int name_find(struct node *node, const struct key *key, const uint8_t *tree_key,
                     struct store_item *out)
{
    uint8_t before[TREE_KEY_SIZE];
    struct store_scan scan = {
        .shard = key->shard, .after = key_before(tree_key, before), .items_max = 1, .bytes_max = 1};
    struct store_page page;
    int err = store_scan(node->store, &scan, &node->arena, &page);

    if (err)
        return err;
    if (page.count == 0 || memcmp(page.items[0].tree_key, tree_key, TREE_KEY_SIZE) != 0)
        return ERR_NOT_FOUND;
    *out = page.items[0];
    return out->bucket.size ? 0 : ERR_NOT_FOUND;
}

void damaged_asked(struct node *node, uint64_t from, const struct message *message)
{
    struct message answer = {.kind = MESSAGE_NAMED, .name.tree_key = message->name.tree_key};
    struct store_item item;
    struct store_view view;
    struct key key;

    if (!repair_ready(node) || message->name.tree_key.size != TREE_KEY_SIZE)
        return;
    key = key_locate_tree(node, message->name.tree_key.data);
    if (!owner_is_self(node, key.shard))
        return; // (a copy that is not complete tells exactly what it has seen, little as it may be)
    answer.err = store_read(node->store, &key, &node->arena, &view); // damaged here as well?
    if (!answer.err)
        answer.err = name_find(node, &key, message->name.tree_key.data, &item);
    if (answer.err == ERR_NOT_FOUND) {
        answer.name.seen = clock_in(&node->arena);
        clock_copy(&answer.name.seen, store_clock(node->store, key.shard));
    }
    if (!answer.err) {
        answer.name.bucket = item.bucket;
        answer.name.key = item.key;
    }
    node_send(node, from, &answer);
}

// ---- rebuilding ---------------------------------------------------------------------------------

static struct damaged *damaged_find(struct repair *repair, struct slice tree_key)
{
    for (uint32_t i = 0; i < repair->damaged_count && tree_key.size == TREE_KEY_SIZE; i++) {
        if (memcmp(repair->damaged[i].tree_key, tree_key.data, TREE_KEY_SIZE) == 0)
            return &repair->damaged[i];
    }
    return NULL;
}

// What was offered of the key is not here any more. What they had seen beyond our clock stays
// in the rest: it may be what ended the versions.
static void damaged_empty(struct node *node, const struct damaged *damaged,
                          const struct clock *seen)
{
    struct key key = key_locate_tree(node, damaged->tree_key);
    struct object nothing = {.rest = *seen};

    if (rebuild_mend(node, &key, &nothing) == 0)
        node->counts.rebuilt += 1;
}

// Whether all other owners have said that they hold nothing of the key, or nothing whole, and
// nobody else can have anything. (A key that is damaged in all complete copies stays so: that is no
// rot, and for a person to look at.)
static bool nothing_is_final(struct node *node, const struct damaged *damaged)
{
    int own = owner_rank(node, damaged->shard, node->settings.self.id); // an heir has none
    uint32_t others =
        ((UINT32_C(1) << replicas_count(node)) - 1) & ~(own < 0 ? 0 : UINT32_C(1) << own);

    if (!damaged->nothing || (damaged->answered & others) != others ||
        rebuild_claims_since(node, damaged->shard, damaged->asked_us) ||
        !rebuild_is_last(node, damaged->shard))
        return false;
    rebuild_lost(node, &(struct key){.shard = damaged->shard});
    return true;
}

// No replica may be left to supply the name, but corruption usually spares it.
static bool name_recover(struct node *node, const uint8_t *tree_key, struct key *out)
{
    struct key names = store_unknown_names(node->store, tree_key);
    struct key hashed = key_locate_tree(node, tree_key);

    return key_is_named(&names) && key_locate(node, names.bucket, names.key, out) == 0 &&
           out->low == hashed.low && out->high == hashed.high;
}

static void corruption_warn(struct node *node, uint64_t from, const struct key *hashed,
                            const uint8_t *tree_key)
{
    struct key key;

    if (!node_once_in(node, &node->repair->key_warned_us, ALARM_US))
        return;
    node_log(node, LOG_WARNING, "shard %" PRIu32 ": %s is corrupt both on this node and on %s",
             hashed->shard,
             name_recover(node, tree_key, &key) ? key_title(node, &key)
                                                : "a key whose name is unreadable",
             node_name_of(node, from));
}

// Nothing of the key (`seen`: by then), or nothing whole (NULL). That is enough from somebody who
// had seen all that our record may hold.
static void nothing_reported(struct node *node, uint64_t from, struct damaged *damaged,
                             const struct clock *seen)
{
    int rank = owner_rank(node, damaged->shard, from);
    struct clock none = clock_in(&node->arena);
    struct key key;

    if (rank < 0)
        return;
    damaged->answered |= UINT32_C(1) << rank;
    damaged->nothing |= seen && rebuild_counts(node, damaged->shard, from);
    if ((seen && claims_known(node, damaged->shard, seen)) || nothing_is_final(node, damaged))
        damaged_empty(node, damaged, seen ? seen : &none);
    else if (seen && name_recover(node, damaged->tree_key, &key))
        rebuild_start(node, &key); // which can ask all members instead of waiting
}

void damaged_named(struct node *node, uint64_t from, const struct message *message)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    struct store_view view;
    struct damaged *damaged;
    struct key key;

    if (!repair_ready(node) || !(damaged = damaged_find(node->repair, message->name.tree_key)))
        return;
    key = key_locate_tree(node, damaged->tree_key);
    if (store_read(node->store, &key, &node->arena, &view) != ERR_DAMAGED)
        return; // it has been rebuilt meanwhile
    if (message->err == ERR_DAMAGED)
        corruption_warn(node, from, &key, damaged->tree_key);
    if (message->err == ERR_NOT_FOUND || message->err == ERR_DAMAGED)
        nothing_reported(node, from, damaged,
                         message->err == ERR_NOT_FOUND ? &message->name.seen : NULL);
    if (message->err || key_locate(node, message->name.bucket, message->name.key, &key))
        return;
    key_tree(&key, tree_key);
    if (memcmp(tree_key, damaged->tree_key, TREE_KEY_SIZE) == 0)
        rebuild_start(node, &key);
}
