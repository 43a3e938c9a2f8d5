// SPDX-License-Identifier: Apache-2.0
// Damaged keys are rebuilt without anybody asking for them. A record that fails its checksum cannot
// even be trusted with its name, so the other owners are asked for it by the key's hash:
//
//     store: unknown tree key ──▶ NAME ──▶ the other owners
//     one has it   ──▶ NAMED bucket, key ──▶ rebuild.c: a read by name of all who may know
//     one that knows all that we know holds nothing ──▶ the key is empty here too
//     none can read it, and a transfer waits ──▶ inquiry.c: SEARCH ──▶ all members
//
// The keys pass through a window, which each finished rebuild refills within the repair budget.
// Once a second the window is emptied, so that stuck keys do not block the others.
#include "node/core/corruption/damaged.h"

#include "node/core/corruption/api.h"
#include "node/core/corruption/broken.h"
#include "node/core/corruption/inquiry.h"
#include "node/core/corruption/rebuild.h"
#include "node/core/corruption/state.h"
#include "node/core/repair/api.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/reports.h"
#include "node/core/shard/table.h"

#include <inttypes.h>

enum { DAMAGED_US = 1000000 };

static bool nothing_judge(struct node *node, const struct damaged *damaged,
                          const struct clock *seen);
static void members_ask(struct node *node, struct damaged *damaged, bool owner_is_intact);

// ---- asking -------------------------------------------------------------------------------------

static struct damaged *damaged_find(struct corruption *corruption, struct slice tree_key)
{
    for (uint32_t i = 0; i < corruption->damaged_count && tree_key.size == TREE_KEY_SIZE; i++) {
        if (memcmp(corruption->damaged[i].tree_key, tree_key.data, TREE_KEY_SIZE) == 0)
            return &corruption->damaged[i];
    }
    return NULL;
}

static bool name_in_proposals(struct node *node, const struct key *hashed, struct key *out)
{
    uint64_t position;
    const struct acceptor *acceptor = store_acceptor(node->store, hashed->shard, &position);
    struct written written;

    for (uint32_t i = 0; i < acceptor->count; i++) {
        struct reader commit;

        if (!open_write_may_have(&acceptor->opens[i], hashed->low))
            continue;
        commit = reader_of(arena_copy(&node->arena, acceptor->opens[i].bytes));
        while (written_next(&commit, &node->arena, &written)) {
            if (!key_locate(node, written.bucket, written.key, out) && out->low == hashed->low &&
                out->high == hashed->high)
                return true;
        }
    }
    return false;
}

// No replica may be left to supply the name, but corruption usually spares it.
static bool name_recover(struct node *node, const uint8_t *tree_key, struct key *out)
{
    struct key names = store_unknown_names(node->store, tree_key);
    struct key hashed = key_locate_tree(node, tree_key);

    return (key_is_named(&names) && key_locate(node, names.bucket, names.key, out) == 0 &&
            out->low == hashed.low && out->high == hashed.high) ||
           name_in_proposals(node, &hashed, out);
}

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

static const char *corrupt_title(struct node *node, const uint8_t *tree_key)
{
    struct key key;

    return name_recover(node, tree_key, &key) ? key_title(node, &key)
                                              : "a key whose name is unreadable";
}

// While many keys are being rebuilt, a readable name saves a round trip. If a transfer waits, no
// other replica may be left to supply the name.
static void key_take(struct node *node, const struct damaged *damaged)
{
    struct corruption *corruption = node->corruption;
    bool is_alone = copy_is_alone(node, damaged->shard);
    struct damaged *entry = &corruption->damaged[corruption->damaged_count++];
    struct key key;

    *entry = *damaged;
    if (is_alone && stall_may_name_key(node))
        node_log(node, LOG_ALARM,
                 "shard %" PRIu32 ": %s is corrupt and has no other replica; check the disk, "
                 "delete the key, then restore it",
                 damaged->shard, corrupt_title(node, damaged->tree_key));
    if ((corruption->damaged_extra || rebuild_is_awaited(node, damaged->shard)) &&
        name_recover(node, damaged->tree_key, &key) && rebuild_start(node, &key) &&
        corruption->damaged_extra)
        return;
    name_ask(node, damaged);
    if (!nothing_judge(node, damaged, NULL)) // there may be no other owner to answer
        members_ask(node, entry, false);
}

static bool window_is_full(const struct corruption *corruption)
{
    return corruption->damaged_count >= DAMAGED_MIN + corruption->damaged_extra;
}

// The damaged keys of one shard behind the last one asked for, as many as there is room for.
static void shard_take(struct node *node, uint32_t shard)
{
    struct corruption *corruption = node->corruption;
    const uint8_t *after = corruption->has_damaged_after ? corruption->damaged_after : NULL;
    struct damaged damaged = {.shard = shard, .asked_us = node->now_us};
    struct store_shard replica;

    store_shard(node->store, shard, &replica);
    if (replica.unknown)
        store_recount(node->store, shard); // finds the keys that the store had no room to list
    while (!window_is_full(corruption) &&
           store_unknown_next(node->store, shard, after, damaged.tree_key)) {
        after = memcpy(corruption->damaged_after, damaged.tree_key, TREE_KEY_SIZE);
        corruption->has_damaged_after = true;
        if (!damaged_find(corruption, slice_of(after, TREE_KEY_SIZE)))
            key_take(node, &damaged);
    }
}

// Once round, and the shard that was begun last to its end.
static void window_fill(struct node *node)
{
    struct corruption *corruption = node->corruption;

    for (uint32_t i = 0; i <= node->replicas->shards; i++) {
        const struct own_copy *own = own_copy_find(node, corruption->damaged_shard);

        if (own && copy_is_rebuilt(node, own->shard))
            shard_take(node, corruption->damaged_shard);
        corruption->has_more_damaged = window_is_full(corruption);
        if (corruption->has_more_damaged)
            return;
        corruption->damaged_shard = (corruption->damaged_shard + 1) % node->replicas->shards;
        corruption->has_damaged_after = false;
    }
}

void damaged_continue(struct node *node)
{
    struct corruption *corruption = node->corruption;
    uint32_t left = 0;

    corruption->damaged_due = false;
    budget_fill(&node->replicas->budget, node->now_us);
    if (!corruption->has_more_damaged || !repair_ready(node) ||
        !budget_allows(&node->replicas->budget))
        return;
    for (uint32_t i = 0; i < corruption->damaged_count; i++) {
        if (key_is_corrupt(node, corruption->damaged[i].shard, corruption->damaged[i].tree_key))
            corruption->damaged[left++] = corruption->damaged[i];
    }
    corruption->damaged_count = left;
    window_fill(node);
}

static void nameless_take(struct node *node, const struct damaged *damaged)
{
    struct damaged *entry =
        damaged_find(node->corruption, slice_of(damaged->tree_key, TREE_KEY_SIZE));

    if (!entry && !window_is_full(node->corruption)) {
        key_take(node, damaged);
    } else if (entry && damaged->is_deleted && !entry->is_deleted) {
        entry->is_deleted = true;
        if (!nothing_judge(node, entry, NULL))
            members_ask(node, entry, false);
    }
}

void damaged_rebuild_group(struct node *node, uint64_t low, bool is_for_delete)
{
    struct key key = {.low = low};
    struct damaged damaged = {.shard = key_shard(&key, node->topology->shards),
                              .asked_us = node->now_us,
                              .is_deleted = is_for_delete};
    uint8_t after[TREE_KEY_SIZE];

    if (!repair_ready(node) || !own_copy_find(node, damaged.shard) ||
        !copy_is_rebuilt(node, damaged.shard))
        return;
    key_tree(&key, after);
    for (uint32_t i = 0; i < DAMAGED_MIN; i++) {
        if (!store_unknown_next(node->store, damaged.shard, after, damaged.tree_key) ||
            key_locate_tree(node, damaged.tree_key).low != low)
            return;
        memcpy(after, damaged.tree_key, TREE_KEY_SIZE);
        if (name_recover(node, after, &key))
            (is_for_delete ? rebuild_for_delete : rebuild_start)(node, &key);
        else
            nameless_take(node, &damaged);
    }
}

static void dictionaries_report(struct node *node, const struct store_totals *totals)
{
    struct corruption *corruption = node->corruption;

    for (uint32_t lost = totals->dictionaries_lost & ~corruption->dictionaries_lost; lost;
         lost &= lost - 1)
        node_log(node, LOG_ALARM,
                 "both copies of compression dictionary %d in the data file are corrupt, so its "
                 "records are unreadable; check the disk; %s",
                 __builtin_ctz(lost),
                 replicas_count(node) > 1 ? "the records are being rebuilt from the other replicas"
                                          : "there is no other replica, so restore a backup");
    if (totals->dictionary_repairs > corruption->dictionary_repairs)
        node_log(node, LOG_WARNING,
                 "a compression dictionary in the data file is corrupt and is being rewritten; no "
                 "data was lost; check the disk");
    corruption->dictionaries_lost = totals->dictionaries_lost;
    corruption->dictionary_repairs = totals->dictionary_repairs;
}

// An older program had kept no sums for the tree: what it had lost by then is met once.
static void lacking_report(struct node *node, uint64_t lacking)
{
    if (lacking > node->corruption->lacking)
        node_log(node, LOG_ALARM,
                 "%" PRIu64
                 " shards have lost records on this disk; comparing them with the other replicas",
                 lacking - node->corruption->lacking);
    node->corruption->lacking = lacking;
}

void damaged_turn(struct node *node)
{
    struct corruption *corruption = node->corruption;
    struct store_totals totals;

    if (node->now_us < corruption->damaged_us) {
        damaged_continue(node);
        return;
    }
    corruption->damaged_us = node->now_us + DAMAGED_US;
    corruption->damaged_count = 0;
    corruption->has_more_damaged = false;
    if (node->now_us > corruption->rebuilt_us + DAMAGED_US ||
        !budget_allows(&node->replicas->budget))
        corruption->damaged_extra = 0;
    store_totals(node->store, &totals);
    lacking_report(node, totals.lacking);
    dictionaries_report(node, &totals);
    if (totals.unknown == 0)
        return;
    repair_ask_all(node);
    window_fill(node);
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
    struct message answer = {
        .kind = MESSAGE_NAMED, .op = message->op, .name.tree_key = message->name.tree_key};
    struct store_item item;
    struct store_view view;
    struct key key, proposed;

    if (!repair_ready(node) || message->name.tree_key.size != TREE_KEY_SIZE)
        return;
    if (message->kind == MESSAGE_NAME && message->op) {
        inquiry_asked(node, from, message);
        return;
    }
    key = key_locate_tree(node, message->name.tree_key.data);
    if (message->kind == MESSAGE_NAME && !owner_is_self(node, key.shard))
        return; // (a copy that is not complete tells exactly what it has seen, little as it may be)
    answer.err = store_read(node->store, &key, &node->arena, &view); // damaged here as well?
    if (!answer.err)
        answer.err = name_find(node, &key, message->name.tree_key.data, &item);
    if (answer.err && name_in_proposals(node, &key, &proposed)) {
        item = (struct store_item){.bucket = proposed.bucket, .key = proposed.key};
        answer.err = 0;
    }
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

static bool owners_have_answered(const struct node *node, const struct damaged *damaged)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, damaged->shard, owners);

    for (uint32_t rank = 0; rank < count; rank++) {
        if (!(damaged->answered >> rank & 1) && owners[rank] != node->settings.self.id &&
            !member_is_lost(node, owners[rank]))
            return false;
    }
    return true;
}

// Whether all other owners lack the key or have a corrupt record too, and no other member can have
// its writes. For a key with a readable name, rebuild.c asks the members and their acceptors.
static bool nothing_is_final(struct node *node, const struct damaged *damaged,
                             const struct clock *seen)
{
    struct clock known = clock_in(&node->arena);
    uint32_t shard = damaged->shard;
    struct key key;

    if (!owners_have_answered(node, damaged) ||
        rebuild_claims_since(node, shard, damaged->asked_us) ||
        name_recover(node, damaged->tree_key, &key))
        return false;
    if (!damaged->nothing && !damaged->is_deleted && !rebuild_is_awaited(node, shard))
        return false;
    clock_copy(&known, seen);
    return rebuild_is_last(node, shard) ||
           (inquiry_join(node, shard, &known) && claims_known(node, shard, &known));
}

// Empties the key if its writes are lost, and returns whether they are. `seen` may be NULL.
static bool nothing_judge(struct node *node, const struct damaged *damaged,
                          const struct clock *seen)
{
    struct clock none = clock_in(&node->arena);

    if (!nothing_is_final(node, damaged, seen ? seen : &none))
        return false;
    rebuild_lost(node, &(struct key){.shard = damaged->shard});
    damaged_empty(node, damaged, seen ? seen : &none);
    return true;
}

static void corruption_warn(struct node *node, uint64_t from, const struct key *hashed,
                            const uint8_t *tree_key)
{
    if (!stall_may_name_key(node))
        return;
    node_log(node, LOG_WARNING, "shard %" PRIu32 ": %s is corrupt both on this node and on %s",
             hashed->shard, corrupt_title(node, tree_key), node_name_of(node, from));
}

static bool may_search(struct node *node, const struct damaged *damaged)
{
    struct key hashed = key_locate_tree(node, damaged->tree_key), named;

    return owners_have_answered(node, damaged) &&
           (damaged->is_deleted || rebuild_is_awaited(node, damaged->shard)) &&
           !rebuild_claims_since(node, damaged->shard, damaged->asked_us) &&
           !write_is_in_flight(node, &hashed) && !name_recover(node, damaged->tree_key, &named);
}

// Asking all members is quicker than waiting until none can have hinted writes.
static void members_ask(struct node *node, struct damaged *damaged, bool owner_is_intact)
{
    struct key key;

    if (owner_is_intact && name_recover(node, damaged->tree_key, &key))
        rebuild_start(node, &key);
    else if (may_search(node, damaged))
        search_begin(node, damaged);
}

// Nothing of the key (`seen`: by then), or nothing whole (NULL). That is enough from somebody who
// had seen all that our record may hold.
static void nothing_reported(struct node *node, uint64_t from, struct damaged *damaged,
                             const struct clock *seen)
{
    int rank = owner_rank(node, damaged->shard, from);

    if (rank < 0)
        return;
    damaged->answered |= UINT32_C(1) << rank;
    damaged->nothing |= seen && rebuild_counts(node, damaged->shard, from);
    if (seen && claims_known(node, damaged->shard, seen))
        damaged_empty(node, damaged, seen);
    else if (!nothing_judge(node, damaged, seen))
        members_ask(node, damaged, seen != NULL);
}

// Without corruption elsewhere, the inquiry decides: it can tell a lost write from a deleted one.
static void search_answered(struct node *node, uint64_t from, struct damaged *damaged, int err)
{
    struct clock none = clock_in(&node->arena);

    damaged->is_corrupt_elsewhere |= err == ERR_DAMAGED;
    if ((err != ERR_DAMAGED && err != ERR_NOT_FOUND) || !search_missed(node, damaged, from) ||
        !damaged->is_corrupt_elsewhere || !may_search(node, damaged))
        return;
    rebuild_lost(node, &(struct key){.shard = damaged->shard});
    damaged_empty(node, damaged, &none);
}

void damaged_named(struct node *node, uint64_t from, const struct message *message)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    struct store_view view;
    struct damaged *damaged;
    struct key key;

    if (!repair_ready(node) || message->name.tree_key.size != TREE_KEY_SIZE)
        return;
    damaged = damaged_find(node->corruption, message->name.tree_key);
    if (message->op && (!damaged || damaged->search.op != message->op)) {
        inquiry_answered(node, from, message);
        return;
    }
    // An inquiry also brings names that were not asked for. Reading a hidden key marks it corrupt.
    key = key_locate_tree(node, message->name.tree_key.data);
    if ((message->err && !damaged) ||
        store_read(node->store, &key, &node->arena, &view) != ERR_DAMAGED)
        return; // it has been rebuilt meanwhile
    if (message->err == ERR_DAMAGED)
        corruption_warn(node, from, &key, damaged->tree_key);
    if (message->op)
        search_answered(node, from, damaged, message->err);
    else if (message->err == ERR_NOT_FOUND || message->err == ERR_DAMAGED)
        nothing_reported(node, from, damaged,
                         message->err == ERR_NOT_FOUND ? &message->name.seen : NULL);
    if (message->err || key_locate(node, message->name.bucket, message->name.key, &key))
        return;
    key_tree(&key, tree_key);
    if (memcmp(tree_key, message->name.tree_key.data, TREE_KEY_SIZE) == 0)
        rebuild_start(node, &key);
}
