// SPDX-License-Identifier: Apache-2.0
// Is there an order in which all calls to a register happened, each at one moment between its begin
// and its end, so that every answer is right? That is linearizability (Herlihy and Wing, 1990).
// This is the model of a register for the search in linear.h.
// Pure; which call suits which state the caller knows.
//
// The register is empty, 0, or has what one call wrote, that call's number and 1. Nothing is
// written twice, and that keeps the search short: before something is replaced, all must have
// happened that have seen it. What nobody has seen matters only where it fills an empty register.
#ifndef SIM_FAULTS_CHECKER_ORDER_H
#define SIM_FAULTS_CHECKER_ORDER_H

#include <stdbool.h>
#include <stdint.h>

enum order_effect { ORDER_KEEPS, ORDER_WRITES, ORDER_EMPTIES };

#define ORDER_EMPTY 0
#define ORDER_ANY   UINT32_MAX

struct order_call {
    uint64_t began;
    uint64_t ended; // UINT64_MAX: it may happen at any later time
    enum order_effect effect;
    uint32_t saw;    // what the register had; ORDER_ANY: `suits` tells
    bool optional;   // its answer is unknown: it happened, or never did
    uint32_t before; // optional: it happened before this call, or never did; ORDER_ANY: at any time
};

struct order_calls {
    const struct order_call *list;
    uint32_t count;
    // Whether a call with ORDER_ANY may happen in this state. Of what no call saw it may know
    // nothing but that there is something.
    bool (*suits)(const void *data, uint32_t call, uint32_t state);
    const void *data;
};

enum order_result {
    ORDER_FOUND,
    ORDER_NONE,
    ORDER_UNDECIDED // after too many steps
};

// How far the search came, for a sentence: the call that had to be next, after so many others.
struct order_stuck {
    uint32_t call;
    uint32_t placed;
    uint32_t state;
    uint32_t
        seer; // it would suit, but this one began later and still sees the state; ORDER_ANY: none
};

enum order_result order_search(const struct order_calls *calls, struct order_stuck *out);

#endif
