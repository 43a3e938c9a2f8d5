// SPDX-License-Identifier: Apache-2.0
// The shoppers' history and the final carts, from which all outcomes are counted. The ledger does
// not know the strategy. An update's ID is its index, and an item has the ID of its addition.
#ifndef SIM_CLUSTER_CONFLICTS_LEDGER_H
#define SIM_CLUSTER_CONFLICTS_LEDGER_H

#include "sim/study/question/trial.h"

enum update_outcome { UPDATE_UNKNOWN, UPDATE_ACKNOWLEDGED, UPDATE_REFUSED, UPDATE_OUTCOMES };

struct ledger_update {
    enum update_outcome outcome;
    uint32_t item, retries;
    bool is_measured, is_removal, is_minority;
    bool writes_cart;      // it replaces whole versions, and not just one member
    bool is_final;         // the final cart has the version that it wrote, or descends from that
    bool is_item_claimed;  // a removal of its item has begun, and has not been refused
    bool is_item_final;    // the final cart has its item
    struct buffer parents; // the u32 IDs of the versions that it read
    double ms;
};

// It starts zeroed.
struct ledger {
    struct ledger_update *updates;
    uint32_t count, capacity;
    uint64_t reads[3];      // that returned one, two or more versions
    uint64_t context_bytes; // of those reads
    bool is_incomplete;     // the final carts are not known
};

uint32_t ledger_add(struct ledger *ledger, struct ledger_update update); // returns its ID
void ledger_read(struct ledger *ledger, size_t versions, size_t context_bytes);

// Records a final cart: the u32 IDs of its versions and of its items.
void ledger_final(struct ledger *ledger, struct slice versions, struct slice items);

// The manual page lists the findings.
void ledger_find(const struct ledger *ledger, struct findings *out);
void ledger_done(struct ledger *ledger);

#endif
