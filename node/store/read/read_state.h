// SPDX-License-Identifier: Apache-2.0
// The private state of this subsystem.
#ifndef NODE_STORE_READ_READ_STATE_H
#define NODE_STORE_READ_READ_STATE_H

#include "base/table.h"
#include "node/store/read/absence.h"
#include "node/store/read/lookup.h"
#include "node/store/read/piece.h"

struct sums {
    struct sum_piece *pieces;
    uint32_t count;  // of pieces, a power of two
    uint64_t serial; // of the checkpoint that made the tree's
    bool ahead;      // another one is under way; nobody changes blocks until sums_adopt
    bool is_exact;   // see sums.h; belongs to the job while `ahead`
    bool was_exact;  // when the job began

    atomic_uint_fast64_t finished; // the last serial whose sums a job has finished with
    uint64_t generation;           // of the stored filters (filters.h)
};

// See count.h.
struct count {
    uint64_t due_ms;
    uint32_t more; // records in a step, beyond the least
    bool stepped;  // a millisecond before that; the next turn shows how long it took
    bool over;     // no replica is uncounted
    bool running;  // this one:
    uint32_t shard;
    struct key_range left;
    struct replica so_far; // its counts alone
    bool is_outdated;      // a repair has changed records that it may have counted
    bool has_overflowed;   // it has met a corrupt key for which the list had no room
};

// See recount.h.
struct recount {
    uint64_t due_ms;        // of the next step; 0: of the first one
    struct key_range round; // what is left of it
    bool counting;          // the sums of a part are taken anew:
    struct key_range part;
    uint64_t serial; // of the sums when it began: a checkpoint since then spoils it
    uint64_t records;
    struct cutting cutting;
    struct buffer blocks;
    uint64_t lacking;             // see struct store_totals
    uint8_t saved[TREE_KEY_SIZE]; // where the scrub would resume after a restart
    uint64_t saved_ms;            // when a checkpoint last took that position
    bool began_suspecting;        // this round began while the store suspected strays
    bool has_searched;            // such a round has ended, and the suspicion remains
};

struct read_state {
    // A write reads its key and then applies to it: the second search is spared.
    struct lookup last;
    uint8_t last_key[TREE_KEY_SIZE];
    bool last_valid; // until something is written, and to the end of the turn
    bool has_missed; // the last search of the tree has found nothing

    // The last block that was verified in this turn. Only presence_check relies on it.
    struct key_range proven;
    bool has_proven;

    struct table deferred; // the sum of a block's first key -> struct deferred_cut (absence.c)

    // Keys of broken blocks whose last change removed the record (see absence_follow).
    struct key_set removed;

    uint64_t skipped;       // deleted records that walks have passed
    uint64_t skipped_since; // the number of checkpoints when that count began

    struct count count;
    struct recount recount;
};

#endif
