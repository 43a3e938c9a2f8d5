// SPDX-License-Identifier: Apache-2.0
// The private state of repair: the transfers in progress.
#ifndef NODE_CORE_REPAIR_STATE_H
#define NODE_CORE_REPAIR_STATE_H

#include "node/core/runtime/budget.h"
#include "node/core/shard/repair_state.h"

enum {
    PULLS_PLAIN = 4,   // shards that are being pulled at one time,
    PULLS_WAN = 32,    // besides those from other regions,
    PULLS_MAX = 96,    // and with those for which requests wait
    DAMAGED_MIN = 16,  // damaged keys asked for at one time,
    DAMAGED_MAX = 192, // and while their rebuilds are quick and small
    BLOCKS_MAX = 64,   // broken blocks asked for at one time
};

enum pull_kind { PULL_NONE, PULL_SYNC, PULL_FILL, PULL_COMPARE };

// A shard that is being pulled: one question at a time.
struct pull {
    enum pull_kind kind;
    uint32_t shard;
    uint64_t node;
    uint64_t op;     // of the question under way; 0: the next one waits for the budget
    uint64_t due_us; // when the answer is late
    uint64_t asked_us;
    uint32_t queued;      // the requests in flight to that node then, including this one
    uint64_t bytes;       // of the pages that have arrived from it since
    struct clock skipped; // heap: the dots of keys that this sync could not apply
    int skipped_why;
    struct buffer kept; // a page that waits for room in the store, until due_us
    uint64_t resume_us; // when it is tried again
    uint32_t refusals;  // for want of budget, since the last page
    bool urgent;        // requests wait for the answer, so the question bypassed the budget
    bool has_after;     // compare
    uint8_t after[TREE_KEY_SIZE];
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

struct repair {
    uint64_t quiet_turns;  // since the last write, message of repair or change of a link
    uint64_t activity;     // at the last turn; see quiet_count
    uint32_t incomplete;   // shards that we own and cannot serve yet
    uint64_t there_us;     // since when all members have been there, guests or not; 0: they are not
    uint32_t cursor;       // next shard to look at for work
    uint32_t wan_cursor;   // the same for work across the WAN
    uint64_t caught_up_us; // when a local replica last supplied overdue writes of other regions
    struct budget wan;
    struct pull pulls[PULLS_MAX];
    struct damaged damaged[DAMAGED_MAX];
    uint32_t damaged_count;
    uint64_t damaged_us;    // when the next ones are asked for
    uint64_t lacking;       // shards of which it was reported that they had lost records
    uint32_t damaged_shard; // the last one asked for: the next ones come behind it
    bool has_damaged_after;
    uint8_t damaged_after[TREE_KEY_SIZE];
    struct blocks blocks;
    uint64_t alarm_us;          // of the last alarm about digests
    bool taking_due;            // at once: a page has come while places are taken over
    uint64_t rebuild_warned_us; // when a rebuild was last logged; 0: never
    uint64_t rebuild_lost_us;   // the same of a loss
    uint64_t fetch_reported_us; // see offers_report_fetch
    uint64_t progress_us;       // when a page last helped, or the topology changed
    uint64_t stall_warned_us, key_warned_us;
    // since start
    uint64_t pulled_items, pulled_bytes, alarms;
    uint32_t damaged_extra; // the window of corrupt keys, beyond DAMAGED_MIN
    bool has_more_damaged;  // than fitted into the window
    bool damaged_due;       // a rebuild has made room in the window
    uint64_t rebuilt_us;    // when one last succeeded
    uint32_t lost_named;    // lost keys that were logged since rebuild_lost_us
    uint32_t dictionaries_lost, dictionary_repairs; // as last logged
    struct table inquiries;                         // by shard
};

#endif
