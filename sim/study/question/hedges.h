// SPDX-License-Identifier: Apache-2.0
// Reads that will be sent to one more copy when their delay is over. The delay is the same for all,
// so they fall due in the order in which they were added.
#ifndef SIM_STUDY_QUESTION_HEDGES_H
#define SIM_STUDY_QUESTION_HEDGES_H

#include "sim/study/scheme/scheme.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct hedge {
    double start;  // ms: when the read began
    double last;   // ms after that: its r-th answer, with which it is done if nothing is faster
    double before; // its answer before the last; 0 when it needs but one
    uint32_t read; // the caller's number for it
    uint16_t node; // whom to ask
};

struct hedges {
    double delay; // ms
    struct hedge *ring;
    size_t first;
    size_t count;
    size_t capacity; // 0 or a power of two
};

// Empty, without memory of its own yet.
void hedges_init(struct hedges *hedges, double delay);
void hedges_done(struct hedges *hedges);

void hedges_add(struct hedges *hedges, const struct hedge *hedge);

// Takes the first that falls due no later than `now`; false when there is none.
bool hedges_due(struct hedges *hedges, double now, struct hedge *out);

// How long the read takes when the node that was asked late answers `answer` ms after being asked:
// the r-th answer of all.
double hedge_outcome(const struct hedges *hedges, const struct hedge *hedge, double answer);

// ---------------------------------------------------------------- queues

// One first-come first-served queue for each node, in an open loop: what is asked of a node waits
// until all that was asked before is served. Ask in the order of time.

struct queue {
    double free_at; // ms: when the node has served all that it was asked
    double pace;    // its service times are multiplied by this: mean weight / weight
    double work;    // ms: the sum of its service times
};

struct queues {
    uint32_t count;
    struct queue *list; // by the nodes' numbers
};

// All idle at time 0.
void queues_init(struct queues *queues, const struct scheme *scheme);
void queues_done(struct queues *queues);

// Asks a node for something that takes a node of average weight `service` ms. Returns how long it
// takes from now until it is served. `now` never goes back.
double queues_ask(struct queues *queues, uint32_t node, double now, double service);

#endif
