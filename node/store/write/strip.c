// SPDX-License-Identifier: Apache-2.0
// Takes off rests what the shard's clock has meanwhile, a few records each turn. Nothing is
// logged: a record and its stripped form mean the same under the same clock, and replay strips
// again. What is found clean no longer counts as having a rest; what is found empty is erased.
// All this can wait, and clients cannot: while a checkpoint has one memtable, half of the other one
// is left to them. And a record in the tree is written anew only when nothing of its rest is left:
// else each dot that a clock gains would write all rests that name it, and what they wait for,
// which other replicas send, would find no room beside them.
//
// Two lists are gone through: the records with a rest in the active memtable (a queue), and
// TREE_RESTS (a cursor, which moves only while clocks change).
#include "node/store/write/strip.h"

#include "base/err.h"
#include "node/store/read/lookup.h"
#include "node/store/write/change.h"
#include "node/store/write/write_state.h"

enum { STRIP_MEMORY = 32, STRIP_TREE = 8 };

static void key_strip(struct store *store, const uint8_t *tree_key)
{
    struct store_item item;
    struct lookup found;
    bool clean;

    arena_reset(&store->arena);
    if (object_find(store, tree_key, &found) || found.body.size == 0 ||
        object_read(store, tree_key, &found, &store->arena, &item))
        return;
    clean = item.object.rest.count == 0;
    if (found.stripped && (clean || found.entry) &&
        !object_keeps_name(store, tree_key, &item.object))
        object_replace(store, &(struct key){.bucket = item.bucket, .key = item.key}, tree_key,
                       &item.object, &found); // in place: the turn is over
    else if (found.entry && found.entry->has_rest)
        memtable_rest_push(store->active, found.entry);
}

// A fallback node misses the conditional writes, and each of those leaves a gap in its clock. Its
// records store all these gaps, so examining them costs much and gains nothing. Such a replica is
// erased as a whole, or else a later change of its clock or state has the records examined again.
static bool is_fragmented(struct store *store, const uint8_t *tree_key)
{
    const struct replica *replica = replica_of(store, tree_key);

    return !replica->born && !replica->filling &&
           replica->clock.count > store->settings.strip_runs_max;
}

static void memory_strip(struct store *store)
{
    for (int i = 0; i < STRIP_MEMORY; i++) {
        struct memtable_entry *entry = memtable_rest_pop(store->active);
        uint64_t changes;

        if (!entry)
            return;
        if (!entry->has_rest || entry_find(store, store->active, entry->tree_key) != entry)
            continue;
        changes = replica_of(store, entry->tree_key)->changes;
        if (entry->tried == changes || is_fragmented(store, entry->tree_key)) {
            memtable_rest_push(store->active, entry);
            continue;
        }
        entry->tried = changes;
        key_strip(store, entry->tree_key);
    }
}

void strip_again(struct store *store)
{
    store->writes->rests_empty = false;
    store->writes->strip_again = true;
}

static void pass_end(struct store *store, bool empty)
{
    store->writes->rests_empty = empty;
    store->writes->strip_under_way = false;
    memset(store->writes->strip_at, 0, TREE_KEY_SIZE);
}

static void tree_strip(struct store *store)
{
    const struct tree_calls *calls = store->tree->calls;

    if (store->writes->rests_empty)
        return;
    if (!store->writes->strip_under_way) {
        if (store->writes->strip_changes == store->clock_changes && !store->writes->strip_again)
            return;
        store->writes->strip_again = false;
        store->writes->strip_changes = store->clock_changes;
        store->writes->strip_under_way = true;
    }
    for (int i = 0; i < STRIP_TREE && room_is_spare(store); i++) {
        struct slice after = slice_of(store->writes->strip_at, TREE_KEY_SIZE);
        bool first =
            memcmp(store->writes->strip_at, (uint8_t[TREE_KEY_SIZE]){0}, TREE_KEY_SIZE) == 0;
        struct slice record[2];

        if (calls->next(store->tree, TREE_RESTS, first ? (struct slice){0} : after, record) ||
            record[0].size != TREE_KEY_SIZE) {
            pass_end(store, first);
            return;
        }
        memcpy(store->writes->strip_at, record[0].data, TREE_KEY_SIZE);
        if (!is_fragmented(store, store->writes->strip_at) &&
            !memtable_find(store->active, store->writes->strip_at))
            key_strip(store, store->writes->strip_at);
    }
}

void strip_some(struct store *store)
{
    if (store->shards == 0 || store_admit(store, LOG_USE_RESERVE))
        return;
    memory_strip(store);
    tree_strip(store);
    arena_reset(&store->arena);
}
