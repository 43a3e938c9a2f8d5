// SPDX-License-Identifier: Apache-2.0
// The shoppers' history and the final carts, from which all outcomes are counted. This file does
// not know the strategy. An update's ID is its index, and an item has the ID of its addition.
#ifndef SIM_CLUSTER_CONFLICTS_HISTORY_H
#define SIM_CLUSTER_CONFLICTS_HISTORY_H

#include "sim/study/question/trial.h"

enum update_outcome { UPDATE_UNKNOWN, UPDATE_ACKNOWLEDGED, UPDATE_REFUSED, UPDATE_OUTCOMES };

struct cart_update {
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
struct cart_history {
    struct cart_update *updates;
    uint32_t count, capacity;
    uint64_t reads[3];      // that returned one, two or more versions
    uint64_t context_bytes; // of those reads
    bool is_incomplete;     // the final carts are not known
};

uint32_t cart_history_add(struct cart_history *history,
                          struct cart_update update); // returns its ID
void cart_history_read(struct cart_history *history, size_t versions, size_t context_bytes);

// Records a final cart: the u32 IDs of its versions and of its items.
void cart_history_final(struct cart_history *history, struct slice versions, struct slice items);

// The manual page lists the findings.
void cart_history_find(const struct cart_history *history, struct findings *out);
void cart_history_done(struct cart_history *history);

#endif
