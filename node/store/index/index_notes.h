// SPDX-License-Identifier: Apache-2.0
// Names that the index has to gain or to lose, until they are written as a run: those of a memtable
// that came or went. They are sorted in stretches as they come, so that a listing finds the new
// ones among them in their order. Listings need no removed names, so those stay unsorted.
#ifndef NODE_STORE_INDEX_INDEX_NOTES_H
#define NODE_STORE_INDEX_INDEX_NOTES_H

#include "node/store/index/index_run.h"
#include "node/store/memory/memtable.h"

// What the notes of a memtable have about one of its entries.
enum index_noted { NOTED_NOTHING, NOTED_REMOVAL, NOTED_NAME };

struct index_note {
    struct slice name; // lives as long as the notes
    uint64_t front;    // while they are sorted: 8 bytes of it, behind what all have in common
    union {
        // What became of the key when all is over; NULL: the index has it, and the store has not.
        struct memtable_entry *entry;
        // For an alias: twice the note's number, plus 1 if it came into use; 0 is like NULL.
        uintptr_t change;
    };
};

// A zeroed one is empty and ready.
struct index_notes {
    struct arena arena;
    struct index_note *items; // heap
    size_t count;
    size_t room;
    size_t sorted;                 // notes that are in order within their stretch
    size_t joined;                 // notes in stretches that index_notes_join has taken
    uint32_t hints[256];           // by stretch: where the last search ended
    struct removed_names *removed; // the newest chunk
    size_t removed_count;
    struct arena scratch;
    size_t churn_bytes; // of aliases that came and went, which the memtable's size does not reflect
};

void index_notes_done(struct index_notes *notes);

void index_notes_add(struct index_notes *notes, const struct key *key, const uint8_t *tree_key,
                     struct memtable_entry *entry);

// Notes that a key has lost its record. A note from index_notes_add overrides this.
void index_notes_add_removal(struct index_notes *notes, const struct key *key,
                             const uint8_t *tree_key);

static inline size_t index_notes_total(const struct index_notes *notes)
{
    return notes->count + notes->removed_count;
}

// Notes that an alias has come into use or gone out of use. Returns its name.
struct slice index_notes_add_alias(struct index_notes *notes, struct slice bucket,
                                   struct slice alias, bool is_used);

// Of one that was found in a run.
void index_notes_add_stale(struct index_notes *notes, struct slice name);

// A part of the notes that is in order.
struct index_stretch {
    const struct index_note *at;
    const struct index_note *end;
};

// Sorts what was noted since the last stretch was full.
void index_notes_settle(struct index_notes *notes);

// Merges one more full stretch with its neighbours, so that frequent readers search few.
void index_notes_join(struct index_notes *notes);

size_t index_notes_stretches(const struct index_notes *notes); // at most

// The parts of the stretches that lie strictly between two names (an empty `before` is no bound),
// and how many are not empty. The notes must be settled. Only a `reverse` reader needs the exact
// end of a part, so otherwise it may extend beyond `before`.
size_t index_notes_between(struct index_notes *notes, struct slice after, struct slice before,
                           bool reverse, struct index_stretch *out);

// Adds them to a run, as the entries are now: what came and went again is nothing.
void index_notes_write(const struct index_notes *notes, struct index_writer *writer);

#endif
