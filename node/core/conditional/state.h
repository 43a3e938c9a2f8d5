// SPDX-License-Identifier: Apache-2.0
// The private state of conditional writes.
#ifndef NODE_CORE_CONDITIONAL_STATE_H
#define NODE_CORE_CONDITIONAL_STATE_H

#include "node/core/runtime/machine.h"

enum { VERIFIED_SLOTS = 4096 };

// See premise.c.
struct verified {
    uint64_t id;
    uint64_t epoch;
};

struct conditional_state {
    uint64_t premise_epoch;
    struct verified verified[VERIFIED_SLOTS]; // by ID; a collision costs another check

    struct table terms;         // shard -> struct leading: those that this node leads (term.c)
    struct table lines;         // key -> struct wait_queue of batches; never empty
    uint64_t term_number;       // the highest that was seen or chosen
    uint64_t leftover_due_us;   // when it is looked for what leaders left open
    uint64_t rest_until_us;     // no long program starts before this time
    uint32_t guarded_sets;      // see ops_load
    bool terms_changed;         // in this step: batches may have to start again
    struct buffer elections;    // ids of the terms that have begun or failed in this step
    struct buffer turns;        // ids of the batches that continue at the end of this step
    struct buffer clock_checks; // for clock_check_take
    struct buffer corrupt;      // for leader_take_corrupt
    struct buffer provisional;  // for node_take_provisional
    bool awaits_forwarder;      // some batch may wait in forwarder_confirms
};

#endif
