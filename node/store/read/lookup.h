// SPDX-License-Identifier: Apache-2.0
// The newest record of a key, wherever it is.
#ifndef NODE_STORE_READ_LOOKUP_H
#define NODE_STORE_READ_LOOKUP_H

#include "node/data/expiry/lifetime.h"
#include "node/store/memory/state.h"

// A page of results without a limit in bytes ends after it has decompressed this much.
enum { PAGE_MEMORY_MAX = 8 << 20 };

enum { MANY_RUNS = 256 }; // far more than the clock of a healthy replica has

struct lookup {
    struct slice body; // of the object record; empty: there is none
    uint64_t position;
    struct memtable_entry *entry; // when it is in the active memtable
    bool rest;                    // as stored it has one (object_read sets this)
    bool stripped;                // and the clock has some of it (the same)
};

// Creates and frees the state of this subsystem, including the sums.
void read_state_init(struct store *store);
void read_state_done(struct store *store);

// The entry of a key, unless its shard was erased since.
struct memtable_entry *entry_find(const struct store *store, const struct memtable *table,
                                  const uint8_t tree_key[TREE_KEY_SIZE]);

// Whether the tree shows a record of this key, be it a damaged one.
bool tree_has(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE]);

// The newest record of a tree key. ERR_DAMAGED (and the key is damaged from now on), ERR_IO.
int object_find(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE], struct lookup *out);

// The same, given the key's entry in the active and in the frozen memtable. Each may be NULL.
int object_find_in(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE],
                   struct memtable_entry *const *entries, struct lookup *out);

// Decodes what was found, and applies object_trim. ERR_DAMAGED (and the key is damaged from now
// on).
int object_read(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE], struct lookup *found,
                struct arena *arena, struct store_item *out);

// Both of these for a key that somebody names: where it has no record the item has a tree key,
// an empty object and nothing else. ERR_COLLISION: the record is another key's.
int object_of_key(struct store *store, const struct key *key, struct lookup *found,
                  struct arena *arena, struct store_item *out);

// For an object that leaves the store: its rest becomes exactly what the key has seen beyond the
// shard clock.
void object_widen(const struct store *store, const uint8_t tree_key[TREE_KEY_SIZE],
                  struct object *object);

// What such an object counts towards the byte limit of a page. A long rest counts with about its
// encoded size, because each item can have a run for every gap of the shard clock.
static inline uint64_t object_page_bytes(const struct object *object)
{
    return object_bytes(object) + (object->rest.count > MANY_RUNS ? 2 * object->rest.count : 0);
}

// A record cannot be read: its key is damaged from now on.
void damage_note(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE]);

// Whether there is a record below the active memtable. Mostly the key was looked up just now.
bool record_beneath(struct store *store, const uint8_t *tree_key);

// Makes the result of an earlier lookup in this turn the last one. Its record must be unchanged.
void lookup_remember(struct store *store, const uint8_t *tree_key, const struct lookup *found);

// A record has changed, so the last lookup may not be used again.
void lookup_forget(struct store *store);

// What was found in this turn may go.
void views_end(struct store *store);

// Reads and decodes the expiry register of a record's group.
int lifetime_load(struct store *store, const struct key *record, struct arena *arena,
                  struct lifetime *out);

#endif
