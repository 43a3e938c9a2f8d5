// SPDX-License-Identifier: Apache-2.0
// The private state of topology agreement.
#ifndef NODE_CORE_TOPOLOGY_STATE_H
#define NODE_CORE_TOPOLOGY_STATE_H

#include "node/core/runtime/machine.h"
#include "node/data/group.h"

enum { LIVES_MAX = 64 };

// The part of a disk's ID that a restored image keeps.
#define DISK_LINEAGE_BITS (UINT64_MAX << 32)

// What the disk knows of the lives that it has had, and where each had ended (past.c).
struct past {
    struct life lives[LIVES_MAX]; // the oldest first; the last one is the present
    uint32_t count;
    uint64_t floor;  // those that are not listed had ended by then
    uint64_t base;   // a position is told as that of the log behind this
    uint64_t stored; // position of the log, where this is durable; 0: there was no room
    bool set_back;   // in this life that was found out
};

// What this node has promised and accepted about the record that follows the one of `epoch`
// (register.c).
struct vote {
    uint64_t epoch;
    uint64_t promised; // ballot
    uint64_t accepted; // ballot; 0: nothing
    struct buffer record;
    uint64_t since_us;  // when it was accepted
    uint64_t active_us; // when the latest ballot began either phase here
    bool known;         // what this node has promised is remembered
};

// The steps that members have reported under the topology of `epoch` (proposer.c).
struct proposer {
    uint64_t epoch;
    struct ready_report *reports; // by member
    uint32_t report_count;
    uint64_t gathered_us; // when they are to be proposed; 0: there are none
    // This node's own report.
    uint64_t waited_upkeeps; // in which it had steps
    uint64_t sent_us;
    uint64_t sent_sum; // of the last steps and their receiver
    uint64_t repeats;  // how often these were sent again
};

// The timers of clock compaction (fold.c).
struct fold {
    uint64_t count_us; // when the lives in the clocks are counted
    uint64_t warn_us;  // when it is said who holds folding up; 0: nobody does
};

struct cluster_state {
    struct buffer proposal; // accepted but undecided record (cluster.c)
    uint64_t ballot;        // under which it was accepted; 0: none
    uint64_t *accepted;     // digests of all records ever accepted on this disk; heap
    uint32_t accepted_count;
    uint64_t bootstrap_tried_us, bootstrap_reported_us, bootstrap_warned_us;
    uint64_t asks_us;    // since when `asks` counts
    uint32_t asks;       // requests for a newer topology
    bool labels_checked; // zone, host and weight were compared with the topology

    struct vote vote;       // about the next record (register.c)
    uint64_t moves_due_us;  // when we may ask for the next record again
    uint64_t settle_due_us; // when places that have taken over are to say so; 0: there are none
    struct proposer proposer;
    struct past past;
    uint64_t first_disk; // the disk's ID at this start
    // What is left to do after this node has accepted a loss: the u64 ID of each member to remove a
    // second time, and 0 for a clock compaction.
    struct buffer given_up;
    uint32_t given_up_era; // with which that compaction begins; 0: it is not due yet
    struct fold fold;
    uint32_t finalize_upkeeps; // for which finalization has been possible
    struct life early_life;    // the latest lost one that was reported too early (past_heard_early)
    uint64_t early_from;
    uint8_t recovered[SLOTS / 8]; // a bit for each slot that has no divided commit left (moves.c)
};

#endif
