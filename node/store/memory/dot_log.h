// SPDX-License-Identifier: Apache-2.0
// The dot log: which key each recent dot of each shard belongs to, so that a sync can send exactly
// what another replica lacks. One for all shards of the node, under one budget: when it is spent
// the oldest dots go, and the shard's floor says so.
//
// In a healthy cluster nobody asks for a dot before it goes again. So new ones are only written
// down, by shard, and entered in the index when somebody asks or they stay.
#ifndef NODE_STORE_MEMORY_DOT_LOG_H
#define NODE_STORE_MEMORY_DOT_LOG_H

#include "base/buffer.h"
#include "node/data/clock.h"
#include "node/data/key.h"

struct dot_entry {
    struct dot dot;
    uint8_t tree_key[TREE_KEY_SIZE];
    uint32_t shard;
    uint32_t by_dot; // chains and the list by age: indices + 1, 0: none
    uint32_t by_key;
    uint32_t by_key_back; // a hot key has many dots: taking one out must not walk them
    uint32_t older;
    uint32_t newer;
    bool saved; // has a record of its own in the tree
    bool keyed; // is in the table by key
};

struct dot_log {
    struct buffer *notes; // by shard: its newest dots, which are not in the index
    uint32_t shards;      // that `notes` has room for
    uint32_t noted;       // dots in all of them
    // The index.
    struct dot_entry *entries;
    uint32_t used; // entries ever taken
    uint32_t free; // first of the list of free ones (by_dot)
    uint32_t capacity;
    uint32_t count;     // those that are noted included
    uint32_t count_max; // the budget
    uint32_t *dots;     // hash tables of `slots` chains
    uint32_t *keys;
    uint32_t slots;
    uint32_t oldest;
    uint32_t newest;
    uint32_t kept;    // the newest of those that eviction has passed by; 0: it begins anew
    uint32_t unsaved; // the oldest entry that is not saved; all newer ones are not either
    uint32_t saved;   // how many are
    uint32_t unkeyed; // the oldest entry that is not keyed; all newer ones are not either
    uint32_t unkeyed_count;
    struct buffer gone;   // of TREE_DOTS: keys of those saved that were removed since
    struct clock scratch; // of one call that takes dots out, kept for its memory
};

void dot_log_init(struct dot_log *log, uint64_t budget_bytes);
void dot_log_done(struct dot_log *log);

uint64_t dot_log_memory(const struct dot_log *log); // in bytes

// A dot of this shard may be added: what that touches comes into the processor's cache.
void dot_log_expect(const struct dot_log *log, uint32_t shard);

// Adds a dot, which is not in the log, as the newest. The caller empties dot_log_over.
void dot_log_add(struct dot_log *log, uint32_t shard, struct dot dot,
                 const uint8_t tree_key[TREE_KEY_SIZE]);

// The same for one that will probably go before anybody asks for it.
void dot_log_note(struct dot_log *log, uint32_t shard, struct dot dot,
                  const uint8_t tree_key[TREE_KEY_SIZE]);

// Enters what is noted of a shard in the index.
void dot_log_index(struct dot_log *log, uint32_t shard);

// The key of a dot, valid until the log changes; NULL when it is not in the log. Slow for a shard
// that is not indexed.
const uint8_t *dot_log_find(const struct dot_log *log, uint32_t shard, struct dot dot);

// The first dot of a key when `after` is NULL, else the next one; NULL at the end. Its shard has
// been indexed.
const struct dot_entry *dot_log_of_key(struct dot_log *log, const uint8_t tree_key[TREE_KEY_SIZE],
                                       const struct dot_entry *after);

// Removes a dot of the index. False when it is not in that.
bool dot_log_remove(struct dot_log *log, uint32_t shard, struct dot dot);

// Removes dots that are all in the log.
void dot_log_remove_all(struct dot_log *log, uint32_t shard, const struct clock *dots);

// The oldest entry while the budget is exceeded, else NULL: the caller removes it and moves the
// floor, or keeps it (dot_log_keep) and is given the next one. Kept ones are not offered again,
// until dot_log_keep_none.
const struct dot_entry *dot_log_over(const struct dot_log *log);
void dot_log_keep(struct dot_log *log, const struct dot_entry *entry);
void dot_log_keep_none(struct dot_log *log);

// For a checkpoint: all is indexed; then the entries without a record of their own in the tree,
// oldest first, from NULL on; and afterwards the `count` oldest of them count as saved.
void dot_log_index_all(struct dot_log *log);
const struct dot_entry *dot_log_unsaved(const struct dot_log *log, const struct dot_entry *after);
void dot_log_saved(struct dot_log *log, uint32_t count);

// The shards have doubled, to this many: each dot is one of both halves from now on, under its key
// in the one that has it, in the other one under a key that nothing is stored of.
void dot_log_double(struct dot_log *log, uint32_t shards);

// Whether it is such a key, or the first one of a shard, under which dots are noted whose key
// nobody knows. No name has a hash like these, so no value is ever stored there.
bool dot_log_is_void(const uint8_t tree_key[TREE_KEY_SIZE]);

// Keys of TREE_DOTS.
enum { DOT_KEY_SIZE = 20 };

void dot_key(uint32_t shard, struct dot dot, uint8_t out[DOT_KEY_SIZE]);

#endif
