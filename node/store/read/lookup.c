// SPDX-License-Identifier: Apache-2.0
// A read looks in three places, newest first: active memtable, frozen memtable, tree.
//
// An object is trimmed by the current shard clock, and stripped if it leaves the store. Its record
// may still hold more (strip.c): the full context, clock + rest, is the same.
#include "node/store/read/lookup.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/read/absence.h"
#include "node/store/read/dictionaries.h"
#include "node/store/read/read_state.h"

#include <stdlib.h>

void read_state_init(struct store *store)
{
    store->reads = memory_new(sizeof *store->reads);
    store->dictionaries = memory_new(sizeof *store->dictionaries);
}

void read_state_done(struct store *store)
{
    dictionaries_free(store->dictionaries);
    sums_free(store->sums);
    absence_drop_deferred(store);
    buffer_done(&store->reads->recount.blocks);
    key_set_done(&store->reads->removed);
    free(store->reads);
}

void damage_note(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE])
{
    store->damaged += 1;
    if (key_set_add(&store->damaged_keys, tree_key) || key_set_has(&store->damaged_keys, tree_key))
        return;
    replica_of(store, tree_key)->unlisted = true;
    if (key_tree_shard(tree_key, store->shards) == store->reads->count.shard)
        store->reads->count.has_overflowed = true;
}

struct memtable_entry *entry_find(const struct store *store, const struct memtable *table,
                                  const uint8_t tree_key[TREE_KEY_SIZE])
{
    struct memtable_entry *entry = memtable_find(table, tree_key);

    return entry && entry->erasures == replica_of(store, tree_key)->erasures ? entry : NULL;
}

bool tree_has(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE])
{
    struct slice key = slice_of(tree_key, TREE_KEY_SIZE);
    struct slice record;

    return !replica_of(store, tree_key)->tree_void &&
           store->tree->calls->get(store->tree, TREE_OBJECTS, key, &record) == 0;
}

static int tree_find(struct store *store, const uint8_t *tree_key, struct lookup *out)
{
    struct slice key = slice_of(tree_key, TREE_KEY_SIZE);
    struct slice record;
    int err;

    *out = (struct lookup){0};
    if (replica_of(store, tree_key)->tree_void || absence_is_known(store, tree_key))
        return 0;
    err = store->tree->calls->get(store->tree, TREE_OBJECTS, key, &record);
    store->reads->has_missed = err == ERR_NOT_FOUND;
    if (!err)
        err = record_open(TREE_OBJECTS, key, record, &out->body);
    else if (err == ERR_NOT_FOUND)
        err = absence_check(store, tree_key);
    if (err == ERR_DAMAGED)
        damage_note(store, tree_key);
    return err;
}

static int object_search(struct store *store, const uint8_t *tree_key,
                         struct memtable_entry *const *entries, struct lookup *out)
{
    struct memtable *const tables[] = {store->active, store->frozen};

    for (int i = 0; i < 2 && tables[i]; i++) {
        struct memtable_entry *entry =
            entries ? entries[i] : entry_find(store, tables[i], tree_key);

        if (!entry)
            continue;
        *out = (struct lookup){.position = entry->position, .entry = i ? NULL : entry};
        if (entry->record)
            out->body = slice_of(entry->record + TREE_RECORD_HEADER_SIZE,
                                 entry->size - TREE_RECORD_HEADER_SIZE);
        return 0;
    }
    return tree_find(store, tree_key, out);
}

static int dictionary_check(struct store *store, const uint8_t *tree_key, struct slice body)
{
    uint32_t id = dictionary_needed(body);

    if (!id || dictionaries_find(store->dictionaries, id) >= 0)
        return 0;
    damage_note(store, tree_key);
    return ERR_DAMAGED;
}

int object_find_in(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE],
                   struct memtable_entry *const *entries, struct lookup *out)
{
    int err;

    if (key_set_has(&store->damaged_keys, tree_key))
        return ERR_DAMAGED;
    if (store->reads->last_valid && memcmp(tree_key, store->reads->last_key, TREE_KEY_SIZE) == 0) {
        *out = store->reads->last;
        return 0;
    }
    err = object_search(store, tree_key, entries, out);
    if (!err && object_record_is_compressed(out->body))
        err = dictionary_check(store, tree_key, out->body);
    if (err)
        lookup_forget(store);
    else
        lookup_remember(store, tree_key, out);
    return err;
}

int object_find(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE], struct lookup *out)
{
    return object_find_in(store, tree_key, NULL, out);
}

bool record_beneath(struct store *store, const uint8_t *tree_key)
{
    struct memtable_entry *entry;

    if (store->reads->last_valid && memcmp(tree_key, store->reads->last_key, TREE_KEY_SIZE) == 0)
        return store->reads->last.entry ? store->reads->last.entry->beneath
                                        : store->reads->last.body.size > 0;
    entry = entry_find(store, store->active, tree_key);
    if (entry)
        return entry->beneath;
    if (store->frozen)
        entry = entry_find(store, store->frozen, tree_key);
    return entry ? entry->record != NULL : tree_has(store, tree_key);
}

void lookup_remember(struct store *store, const uint8_t *tree_key, const struct lookup *found)
{
    store->reads->last = *found;
    memcpy(store->reads->last_key, tree_key, TREE_KEY_SIZE);
    store->reads->last_valid = true;
}

void lookup_forget(struct store *store)
{
    store->reads->last_valid = false;
}

void views_end(struct store *store)
{
    store->reads->last_valid = false;
    store->reads->has_proven = false;
    memtable_turn_end(store->active);
    store->tree->calls->turn_end(store->tree);
}

int object_read(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE], struct lookup *found,
                struct arena *arena, struct store_item *out)
{
    struct key name;
    int err =
        object_record_is_compressed(found->body)
            ? dictionaries_decode(store->dictionaries, found->body, arena, &name, &out->object)
            : object_record_read(found->body, arena, &name, &out->object);

    if (err) {
        damage_note(store, tree_key);
        return ERR_DAMAGED;
    }
    found->rest = out->object.rest.count > 0;
    found->stripped = found->rest && object_trim(&out->object, &replica_of(store, tree_key)->clock);
    out->bucket = name.bucket;
    out->key = name.key;
    out->position = found->position;
    memcpy(out->tree_key, tree_key, TREE_KEY_SIZE);
    return 0;
}

// Another key of the same hash. What remembers nothing stands in nobody's way, and what has no name
// is of any.
static bool is_collision(const struct key *key, const struct store_item *item)
{
    return key_is_named(key) && item->bucket.size && !object_is_empty(&item->object) &&
           (!slice_equal(item->bucket, key->bucket) || !slice_equal(item->key, key->key));
}

// The item gets its tree key even after an error. Every read and write comes through here.
__attribute__((flatten)) int object_of_key(struct store *store, const struct key *key,
                                           struct lookup *found, struct arena *arena,
                                           struct store_item *out)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    int err;

    key_tree(key, tree_key);
    memcpy(out->tree_key, tree_key, TREE_KEY_SIZE);
    err = object_find(store, tree_key, found);
    if (err)
        return err;
    if (!found->body.size) {
        out->object = (struct object){.rest = clock_in(arena)};
        return 0;
    }
    err = object_read(store, tree_key, found, arena, out);
    return !err && is_collision(key, out) ? ERR_COLLISION : err;
}

int lifetime_load(struct store *store, const struct key *record, struct arena *arena,
                  struct lifetime *out)
{
    struct key key = lifetime_key(arena, record);
    struct store_item item;
    struct lookup found;
    int err = object_of_key(store, &key, &found, arena, &item);

    if (!err)
        *out = lifetime_decode(arena, &item.object);
    return err;
}

void object_widen(const struct store *store, const uint8_t tree_key[TREE_KEY_SIZE],
                  struct object *object)
{
    const struct replica *replica = replica_of(store, tree_key);

    replica_join_passed(replica, tree_key, &object->rest);
    object_strip(object, &replica->clock);
}
