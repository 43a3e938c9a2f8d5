// SPDX-License-Identifier: Apache-2.0
// The turn of repair, and its messages.
#ifndef NODE_CORE_REPAIR_REPAIR_H
#define NODE_CORE_REPAIR_REPAIR_H

#include "node/core/shard/repair_state.h"

// What anti-entropy needs from later subsystems. Deferring these calls would reorder messages.
struct repair_hooks {
    // For OFFER_TERMS and OFFER_OPEN, which offers carry on behalf of compare-and-set.
    uint64_t (*promised_term)(const struct node *node, uint32_t shard);
    bool (*has_open_write)(struct node *node, uint32_t shard);
    void (*offering)(struct node *node, struct own_copy *own); // before each round of offers
    int (*admit)(struct node *node, const struct key *key, const struct delta *delta, bool is_part);
    uint64_t (*found_corrupt)(struct node *node, const struct key *key);
    void (*passed_corrupt)(struct node *node,
                           uint32_t shard); // corrupt keys may have missed writes
    // Returns true if the page answers a request that was not a pull.
    bool (*takes_page)(struct node *node, uint64_t from, const struct message *message);
};

// See struct replica_listener.
void repair_added(struct own_copy *own);
void repair_dropped(struct node *node, uint32_t shard);
void repair_renewed(struct node *node);

void repair_urgent_turn(struct node *node); // continues urgent pulls between turns

// Sends offers and runs the pulls, or returns false if no turn is due.
bool repair_turn_begin(struct node *node);
void repair_turn_end(struct node *node, bool is_busy); // sets the timer

uint64_t repair_deadline(const struct node *node);
void repair_message(struct node *node, uint64_t from, const struct message *message);
void repair_link(struct node *node, uint64_t peer, bool up); // what we may reach has changed

void repair_new(struct node *node, struct repair_hooks hooks);
void repair_done(struct node *node);

#endif
