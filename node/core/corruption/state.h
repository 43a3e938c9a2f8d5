// SPDX-License-Identifier: Apache-2.0
// The private state of recovery from corruption.
#ifndef NODE_CORE_CORRUPTION_STATE_H
#define NODE_CORE_CORRUPTION_STATE_H

#include "node/core/shard/repair_state.h"

enum {
    DAMAGED_MIN = 16,  // damaged keys asked for at one time,
    DAMAGED_MAX = 192, // and while their rebuilds are quick and small
    BLOCKS_MAX = 64,   // broken blocks asked for at one time
};

// The question to all members whether they have a key (inquiry.c).
struct search {
    uint64_t op;     // of the current round; 0: not begun
    uint32_t rounds; // completed
    uint32_t waiting;
    uint8_t awaits[MEMBERS_MAX / 8];
};

// A damaged key whose name is being asked for.
struct damaged {
    uint32_t shard;
    uint8_t tree_key[TREE_KEY_SIZE];
    uint64_t asked_us;
    uint32_t answered; // by rank: owners that hold nothing of it, or nothing whole
    bool nothing;      // one of them holds nothing, and its copy is complete
    bool is_deleted;   // a client is deleting its Redis key
    bool is_corrupt_elsewhere;
    struct search search;
};

// Broken blocks of one shard, and how far the other owners have been asked what they have there.
struct blocks {
    struct store_broken items[BLOCKS_MAX]; // in the order of the tree
    uint32_t count;                        // 0: none are asked for
    uint32_t shard;
    bool has_cursor; // the next ones come behind it
    uint8_t cursor[TREE_KEY_SIZE];
    uint64_t next_us; // when these are looked for
    uint32_t asked;   // of local->others, the one being asked included
    uint64_t node;    // the one being asked
    uint64_t op;      // of the question under way; 0: it waits for the budget, and for ask_us
    uint64_t due_us;
    uint64_t ask_us;
    uint64_t ask_wait_us;
    bool has_after;
    uint8_t after[TREE_KEY_SIZE]; // where the page begins
    uint32_t pages;               // that it has given
    struct clock part;            // what it had seen in all of them
    struct clock seen;            // those before it, together
    bool all;                     // all so far have sent what they can
    bool no_room;                 // some damaged keys could not be noted
    bool settling;                // keys are being rebuilt, until due_us
    uint64_t unknown;             // the least damaged keys of the shard meanwhile
    bool some_whole;
    bool found;          // the log has named some
    struct buffer named; // the tree keys that the owners have in these blocks
};

struct corruption {
    uint64_t there_us; // since when all members have been there, guests or not; 0: they are not
    struct damaged damaged[DAMAGED_MAX];
    uint32_t damaged_count;
    uint64_t damaged_us;    // when the next ones are asked for
    uint64_t lacking;       // shards of which it was reported that they had lost records
    uint32_t damaged_shard; // the last one asked for: the next ones come behind it
    bool has_damaged_after;
    uint8_t damaged_after[TREE_KEY_SIZE];
    struct blocks blocks;
    uint64_t rebuild_warned_us; // when a rebuild was last logged; 0: never
    uint64_t rebuild_lost_us;   // the same of a loss
    uint32_t damaged_extra;     // the window of corrupt keys, beyond DAMAGED_MIN
    bool has_more_damaged;      // than fitted into the window
    bool damaged_due;           // a rebuild has made room in the window
    uint64_t rebuilt_us;        // when one last succeeded
    uint32_t lost_named;        // lost keys that were logged since rebuild_lost_us
    uint32_t dictionaries_lost, dictionary_repairs; // as last logged
    struct table inquiries;                         // by shard
};

struct replica_corruption {
    uint64_t stuck_us;  // since when no owner knows all that the data file may hide; 0: one does
    bool owes_gap;      // hidden records are lost, and the change feed does not know yet
    bool was_last;      // rebuild_is_last held when the others were last asked
    bool lost_said;     // the alarm that followed from it
    uint64_t blocks_us; // others are not asked for its broken blocks before; see broken.c
    uint64_t blocks_wait_us;
    uint64_t claimed_us; // when a fill last brought writes that our damaged records may have held
};

static inline struct replica_corruption *corruption_of(struct own_copy *own)
{
    if (!own->corruption)
        own->corruption = memory_new(sizeof *own->corruption);
    return own->corruption;
}

#endif
