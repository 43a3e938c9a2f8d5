// SPDX-License-Identifier: Apache-2.0
// The index: which keys there are, in the order of their names. Listings and ordered reads use
// it; nothing else depends on it, and it can be made anew from the objects at any time.
//
//     a key gets its first value, or loses its record ─▶ noted with the memtable
//     the checkpoint that puts this into the tree ─▶ a run: a file with the notes in their order
//     a thread, later ─▶ one run of several
//
// The tree says up to which run the index belongs to it. Where that is not what there is, or a
// program without an index has written to the tree, the index is made anew while nobody asks: some
// objects at a time. What is in it and not there (of erased shards) goes when a listing has met it.
//
//     away ─▶ made ─▶ whole
//      ▲       │        │   damaged; no room on the disk
//      └───────┴────────┘
#ifndef NODE_STORE_INDEX_INDEX_H
#define NODE_STORE_INDEX_INDEX_H

#include "node/store/index/index_notes.h"

struct object;
struct store;

// What a checkpoint writes. Nobody changes the frozen notes meanwhile.
struct index_load {
    const struct index_notes *notes; // NULL: nothing
    struct index_folder folder;
    bool told;            // the tree tells of the index
    uint64_t number;      // of the run
    struct index_run run; // its file, once it is written
    bool written;
    bool failed;
};

// Creates and frees the state of this subsystem.
void index_state_init(struct store *store);
void index_state_done(struct store *store);

// After what the tree says of its position.
void index_open(struct store *store);

// The key's first value came, or its record went.
void index_note(struct store *store, const struct key *key, struct memtable_entry *entry);

// The versions of a member of a sorted set change. This is needed in addition to index_note.
void index_note_scores(struct store *store, const struct key *key, const struct object *old,
                       const struct object *next, struct arena *arena);

// Any record changes. Reads that skip expired members must not skip it.
void index_expired_note(struct store *store, const struct key *key, const uint8_t *tree_key,
                        const struct object *next, struct arena *arena);

// Notes the names of all objects in a range. An index that was built while the tree hid some of
// them lacks their names.
void index_note_range(struct store *store, const struct key_range *range);

// Forgets the names of spooled objects that a start has placed. An index that is whole has them
// already, and a rebuild finds them in the data file.
void index_drop_notes(struct store *store);

// At the freezing of a checkpoint; in its job; when the tree has it.
void index_gather(struct store *store, struct index_load *load);
void index_write(struct index_load *load);
void index_written(struct store *store, struct index_load *load);
void index_load_done(struct index_load *load);

// What the tree says of it after a checkpoint at a position, under this name of TREE_META. Empty:
// there is none. Release 0.2 uses another name, because its runs lack the second names of records.
#define INDEX_HEAD_NAME "index2"
enum { INDEX_HEAD_SIZE = 24 };
struct slice index_head(const struct store *store, uint64_t position, uint8_t out[INDEX_HEAD_SIZE]);

// Whether a checkpoint has something to say of it.
bool index_is_behind(const struct store *store);

// It is damaged, and will be made anew.
void index_give_up(struct store *store);
// The disk is full: the index goes first, and is made again some time later.
void index_yield(struct store *store);

// There is no object of this name.
void index_stale(struct store *store, struct slice name);

// Deleted names have slowed a page down.
void index_purge(struct store *store);

struct store_range;

// Whether the group or shard of an ordered read may have a corrupt or hidden record.
bool index_range_is_damaged(const struct store *store, const struct store_range *ask);

// An ordered read has used the index.
void index_relied_on(struct store *store);

// Does a part of what is to be done, if it is time; within the turn.
void index_turn(struct store *store);
uint64_t index_due(const struct store *store); // UINT64_MAX: nothing is

// The same for the check that the index lacks no name.
void index_check_turn(struct store *store);
uint64_t index_check_due(const struct store *store);

#endif
