// SPDX-License-Identifier: Apache-2.0
// A memtable: the newest object records by tree key, until a checkpoint has put them into the
// tree. A record read in a turn stays where it is although a later apply of the turn replaces it.
// After the turn its memory serves another one of about its size, so keys that are written again
// and again do not fill the table. Large ones count in the budget until the whole table goes.
#ifndef NODE_STORE_MEMORY_MEMTABLE_H
#define NODE_STORE_MEMORY_MEMTABLE_H

#include "base/arena.h"
#include "node/store/common/keys.h"
#include "node/store/memory/extents.h"

#include <sys/queue.h>

struct memtable_entry {
    uint8_t tree_key[TREE_KEY_SIZE];
    uint8_t *record;                        // a tree record, not yet sealed; NULL: erased
    uint32_t size;                          // bytes of the record
    uint32_t erasures;                      // of its shard when it was written (struct replica)
    uint64_t position;                      // newest log position that it depends on
    uint64_t tried;                         // when it was last looked at (replica changes)
    STAILQ_ENTRY(memtable_entry) rest_next; // see memtable_rest_pop
    uint32_t grains;                        // of memory that the record lies in
    bool in_rest;                           // is in the list of records with a rest
    bool has_rest;
    uint8_t noted;       // enum index_noted
    bool beneath : 1;    // there was a record of this key below (tree or frozen table) when it came
    bool is_spooled : 1; // `beneath` is only assumed; the checkpoint finds out as it writes the key
};

struct memtable;

// Most of its memory comes from the pool, and goes back there.
struct memtable *memtable_new(struct extent_pool *pool);
void memtable_free(struct memtable *table); // accepts NULL

// NULL when there is none.
struct memtable_entry *memtable_find(const struct memtable *table,
                                     const uint8_t tree_key[TREE_KEY_SIZE]);

// These keys will be looked up: what there is of them comes into the processor's cache at one time,
// where one search after the other would wait for each. At most STORE_EXPECT_MAX. Leaves those that
// are not here, and returns how many.
size_t memtable_expect(const struct memtable *table, uint8_t (*tree_keys)[TREE_KEY_SIZE],
                       size_t count);

// Prefetches only the key's place in the hash table, and does not wait for it.
void memtable_expect_slot(const struct memtable *table, const uint8_t tree_key[TREE_KEY_SIZE]);

// Adds or replaces; the record is copied (an empty slice: erased). `erasures` is the shard's number
// of now. The entry's position never falls.
struct memtable_entry *memtable_set(struct memtable *table, const uint8_t tree_key[TREE_KEY_SIZE],
                                    uint32_t erasures, struct slice record, uint64_t position);

// Nobody looks at the records that were replaced until now any more.
void memtable_turn_end(struct memtable *table);

// A shard is erased, whose number has been another one until now: what is here of it is void, and
// no longer among the entries in order. memtable_find still gives it.
void memtable_void(struct memtable *table, const struct key_range *shard);

// Puts the entry at the end of the list of those with a rest, unless it is in it.
void memtable_rest_push(struct memtable *table, struct memtable_entry *entry);

// Takes the first of that list; NULL when it is empty.
struct memtable_entry *memtable_rest_pop(struct memtable *table);

// Void ones included.
uint32_t memtable_keys(const struct memtable *table);

// Bytes of memory, with what replaced records have left.
uint64_t memtable_bytes(const struct memtable *table);

// Of those the bytes of the newest records, roughly.
uint64_t memtable_record_bytes(const struct memtable *table);

// Of those the bytes of records of more than 2 KiB, be they replaced or not.
uint64_t memtable_large_bytes(const struct memtable *table);

// The entry with the smallest tree key of a range. Sorts what was added since the last call. NULL
// when there is none.
struct memtable_entry *memtable_next(struct memtable *table, const struct key_range *range);

struct memtable_order {
    uint64_t front; // the first 8 bytes of the tree key, so that most comparisons stay in the array
    struct memtable_entry *entry;
};

// All entries that are not void, in no order, to `out` (room for memtable_keys); returns how many.
// And sorting them.
size_t memtable_list(const struct memtable *table, struct memtable_order *out);
void memtable_sort(struct memtable_order *order, size_t count);

// In the order of their keys entries lie far apart. For who is at the first of these: some that
// come next are fetched into the processor's cache, and the records of the nearer ones.
void memtable_expect_next(const struct memtable_order *order, size_t count);

#endif
