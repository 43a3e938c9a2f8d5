// SPDX-License-Identifier: Apache-2.0
// Growth as a history: one cluster that goes through a list of steps, each from what the one before
// left behind. A scheme that plans a table plans each from the last, as nodes do.
//
//     nodes 2; nodes 4; double; add 1 x 12; hot 5%; boost; drift 10% x 5
#ifndef SIM_STUDY_QUESTION_GROWTH_H
#define SIM_STUDY_QUESTION_GROWTH_H

#include "sim/study/question/trial.h"

enum { GROWTH_STEPS_MAX = 1000 };

// X(name, word, what stands behind the word, what it does)
#define GROWTH_MAP(X)                                                                              \
    X(GROWTH_NODES, "nodes", "N", "so many nodes; as the first step: to begin with")               \
    X(GROWTH_ADD, "add", "[K]", "more nodes")                                                      \
    X(GROWTH_REMOVE, "remove", "[K]", "fewer")                                                     \
    X(GROWTH_DOUBLE, "double", "", "twice the shards, tokens or partitions")                       \
    X(GROWTH_HOT, "hot", "SHARE", "a key that few asked for gets this share of all requests")      \
    X(GROWTH_DRIFT, "drift", "SHARE", "so many keys trade places in the order of popularity")      \
    X(GROWTH_BOOST, "boost", "", "static: more copies of the shards that are hottest now")

enum growth_kind {
#define X(name, word, argument, text) name,
    GROWTH_MAP(X)
#undef X
        GROWTH_KINDS
};

struct growth_step {
    enum growth_kind kind;
    uint32_t count;   // nodes
    double share;     // of hot and drift, 0..1
    const char *text; // as people call it: "add 1", "hot 5%"
};

struct growth_setup {
    struct growth_step *steps; // in the arena that it was read into
    uint32_t count;
    double bytes_second; // that a node sends, and receives, while data moves
};

// Reads the steps, "x K" repeats one. ERR_INVALID: `why` says what is wrong and what is allowed.
int growth_read(const char *text, struct arena *arena, struct growth_setup *out,
                struct buffer *why);

// The nodes that there are at first: the first step's, or as many as given.
uint32_t growth_first(const struct growth_setup *setup, uint32_t nodes);

// The fewest nodes that there ever are; 0 when a step cannot be, and the most too many.
uint32_t growth_fewest(const struct growth_setup *setup, uint32_t nodes);

// Whether so many nodes and copies go through all of it; `why` then says what does not.
bool growth_fits(const struct growth_setup *setup, uint32_t nodes, uint32_t replicas,
                 struct buffer *why);

// For each step, `event` its words and `at` its number from 1 (0: the beginning, where no step says
// it): "nodes"; subject "keys", copies "all": "moved" (copies made on nodes that had none, as a
// share of all), "minimum" (the share that must move for each node to hold its fair share),
// "peak/average"; subject "load", copies "all": "peak/average"; subject "bytes": "copied" and
// "time" in seconds: how long the node needs that receives or sends most, where all copies of a key
// send equal parts. Of all steps together, event "all steps": "moved", "copied", "time". What a
// scheme has not (doubling a modulo) leaves all as it is; its "moved" is not a number.
void question_growth(const struct trial *trial, uint64_t seed, struct findings *out);

#endif
