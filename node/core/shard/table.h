// SPDX-License-Identifier: Apache-2.0
// The replica table. shard/ keeps it in step with the topology, and repair/ enters what the other
// members offer. Only convergence.c and the subsystems that it drives may also include this header.
// The others use copies.h and reports.h.
#ifndef NODE_CORE_SHARD_TABLE_H
#define NODE_CORE_SHARD_TABLE_H

#include "node/core/runtime/budget.h"
#include "node/core/shard/repair_state.h"

// Lets those subsystems set up their state, and cancel work that has become obsolete.
struct replica_listener {
    void (*added)(struct own_copy *own);
    void (*dropped)(struct node *node, uint32_t shard);  // the table has forgotten this replica
    void (*renewed)(struct node *node, bool is_resized); // the table follows a new topology
};

struct replica_table {
    struct budget budget;
    uint64_t digest;          // of the topology that all this is for; 0: none
    struct own_copy **copies; // by shard; NULL: not ours
    uint32_t shards;
    struct member_report *reports; // by member index
    uint32_t report_count;
    uint64_t next_us;          // when convergence_tick looks again
    uint64_t next_offer_us;    // when changes are offered again
    uint64_t next_position;    // 0: nothing waits to become durable
    uint64_t settled_position; // what is offered is durable up to here
    uint64_t turn;             // counts the looks at what there is to offer
    uint64_t entered;          // the last turn before the present record was ours
    uint32_t taking;           // complete ones that need but the word of who had them before
    uint32_t guests;           // shards that we are a guest of
    uint32_t doubting;         // copies with `doubts`
    uint64_t asked_us;         // when all members were last asked for actor and guests
    uint64_t waits_warn_us;    // when owners whose word is lacking may be reported again
    uint64_t refused_us;       // when a peer last got no page for lack of budget
    uint64_t lost_fill_us;     // until when this node reports a lost fill
    uint64_t unsettled_us;     // when it was last unclear which members can receive writes
    bool offers_due;           // at once: a link came up, somebody asks
    const struct replica_listener *listener;

    // Of expired Redis strings (prune/horizon.c).
    struct retention {
        struct retention_waiver waiver;
        uint64_t waived_until_us;
        uint64_t active_until_us; // until when the store may hold retained strings
        uint64_t releasable_ms;   // the last time at which no shard was stalled
        uint64_t began_us;        // since when strings have been retained; 0: none are
        uint64_t looked_up_us, warned_us, reported_us;
    } retention;
};

#endif
