// SPDX-License-Identifier: Apache-2.0
// Tells the expiry sweep which keys of a shard to examine. While the budget allows, each deadline
// of a plain record or a Redis string is in a queue with its key.
//
// All other deadlines go into cells. These divide the shard's key range into equal parts of a few
// keys, and each has a lower bound for its deadlines:
//
//     cells   | never | 12:05 | never | 12:01 | 12:00 | never |
//     at 12:01, the sweep reads only  ^^^^^^^^^^^^^^^^^
//
// Writes only lower a bound, and the sweep computes it again from the records that it keeps. Unlike
// the queues, the cells have a fixed size, however often keys are renewed. The timetable is only a
// hint, and is not stored: a survey, which reads the whole shard, rebuilds it.
#ifndef NODE_STORE_MEMORY_TIMETABLE_H
#define NODE_STORE_MEMORY_TIMETABLE_H

#include "node/core/store.h"
#include "node/store/common/keys.h"
#include "node/store/memory/expiry_queue.h"

// A zeroed timetable has one cell, and needs a survey.
struct timetable {
    struct expiry_queue queues[EXPIRY_KINDS];
    uint64_t *cells[EXPIRY_KINDS];      // NULL: all are empty
    uint64_t earliest_ms[EXPIRY_KINDS]; // at most the lowest bound; 0: there is none
    uint64_t latest_ms[EXPIRY_KINDS];   // no later deadline has been added to a cell
    uint32_t *retained_by_cell;         // counts of retained strings; NULL: all are 0
    uint64_t retained;                  // their sum
    uint64_t survey_ms;                 // when the next survey is due; 0: at once
    uint8_t bits;                       // there are 2^bits cells
    uint8_t prefix_bits;                // that the keys of one cell have in common
    bool is_incomplete;                 // the sweep has skipped records after a read error
};

// Leaves it zeroed.
void timetable_done(struct timetable *timetable);

// Empties the queues, and replaces the cells with 2^bits empty ones.
void timetable_reset(struct timetable *timetable, uint32_t shards, uint8_t bits);

// Adds a deadline to the key's cell.
void timetable_add(struct timetable *timetable, const uint8_t tree_key[TREE_KEY_SIZE],
                   enum expiry_kind kind, uint64_t deadline_ms);

// Counts a string of EXPIRY_RETAINED, until it is overwritten or its cell is cleared.
void timetable_count_retained(struct timetable *timetable, const uint8_t tree_key[TREE_KEY_SIZE]);

// Adds the deadlines of a record, whose previous state `old` may be NULL. Returns whether the sweep
// may have to remove the record.
bool timetable_add_object(struct timetable *timetable, const struct key *key,
                          const struct object *old, const struct object *object,
                          struct expiry_budget *budget);

// Returns the deadlines of an examined record to its cell, except for those that are certainly
// still queued. The queues may have lost the deadlines up to `due_ms`.
void timetable_keep_object(struct timetable *timetable, const struct key *key,
                           const struct object *object, uint64_t due_ms);

uint64_t timetable_queue_bytes(const struct timetable *timetable);

// A lower bound for the deadlines in the queue and the cells; 0: there are none.
uint64_t timetable_earliest_ms(const struct timetable *timetable, enum expiry_kind kind);

// Returns a kind whose queue has a due entry, or EXPIRY_KINDS.
enum expiry_kind timetable_due_queue(const struct timetable *timetable,
                                     const uint64_t due_ms[EXPIRY_KINDS]);

// Whether any cell may be due, which means that a bound is at most the `due_ms` of its kind.
bool timetable_is_due(const struct timetable *timetable, const uint64_t due_ms[EXPIRY_KINDS]);

// Finds the next run of adjacent due cells, from the cell of a key on. Returns false if there is
// none.
bool timetable_next(const struct timetable *timetable, const uint8_t from[TREE_KEY_SIZE],
                    const uint64_t due_ms[EXPIRY_KINDS], struct key_range *out);

// Empties the cells of such a run.
void timetable_clear(struct timetable *timetable, const struct key_range *run);

// Makes `earliest_ms` exact.
void timetable_refresh(struct timetable *timetable);

#endif
