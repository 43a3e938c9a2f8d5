// SPDX-License-Identifier: Apache-2.0
// One experiment: a scheme with its parameters under a workload. A question is asked of a trial
// again and again, each time with another seed, and writes down what it finds. Questions share no
// state, so that repetitions run on as many threads as there are.
#ifndef SIM_STUDY_QUESTION_TRIAL_H
#define SIM_STUDY_QUESTION_TRIAL_H

#include "base/arena.h"
#include "sim/common/workload/drift.h"
#include "sim/common/workload/workload.h"
#include "sim/study/scheme/scheme.h"

#include <stdbool.h>

struct drifting_rates;
struct growth_setup;
struct latency_setup;
struct staleness_setup;
struct cluster_setup;
struct detection_setup;

struct trial {
    const struct scheme_kind *kind; // NULL for staleness
    struct scheme_setup setup;      // seed and nodes are set for each repetition
    uint32_t nodes;
    const uint32_t *weights; // of the nodes in turn (repeated when fewer); NULL: all alike
    uint32_t weight_count;
    uint32_t zones; // nodes are dealt to so many zones in turn; 0: none
    const struct workload *workload;
    bool endless;              // balance and movement in the limit of infinitely many keys
    uint64_t operations;       // drawn (balance, movement); 0: the expected load
    const char *const *events; // of movement, see question.h
    uint32_t event_count;
    uint32_t r;                // replicas that answer a read
    uint32_t w;                // and that confirm a write
    uint32_t scan_keys;        // of ranges: the length of a range scan
    double outage;             // of loss: the share of the nodes that fail at once
    const struct drift *drift; // how popularity has changed; NULL: not at all
    const struct growth_setup *growth;
    const struct drifting_rates *drifting;
    const struct latency_setup *latency;
    const struct staleness_setup *staleness;
    const struct cluster_setup *cluster;     // of `quorate-sim cluster`
    const struct detection_setup *detection; // of `quorate-sim gossip`
    // A clock in nanoseconds for what is measured (cost); a question must not take it elsewhere.
    uint64_t (*clock_ns)(void);
};

// The node of that number in a repetition: a random id, weight and zone as the trial says.
struct scheme_node trial_node(const struct trial *trial, uint64_t seed, uint32_t number);

// A scheme for a repetition, which has learned the load of the keys if it wants to. On a window of
// a trace, it has learned only from earlier windows (replay.c).
struct scheme *trial_scheme(const struct trial *trial, uint64_t seed);

// The same that has not, and what it learns when it is to.
struct scheme *trial_scheme_fresh(const struct trial *trial, uint64_t seed);
void trial_learn(const struct trial *trial, struct scheme *scheme, uint64_t seed);

// What the trial's scheme places a key by: its hash, or its place among the keys.
uint64_t trial_position(const struct trial *trial, uint64_t seed, uint64_t key);

// The share of all requests, given those of all reads and of all writes.
double trial_load(const struct trial *trial, double reads, double writes);

// A walk over all keys with their expected shares, chunk by chunk, and where a scheme places them.
//
//   walk = key_walk_new(trial, scheme, seed);
//   while (key_walk_next(walk))
//       ... walk->keys, walk->batch, key_walk_owners(walk, i), walk->ranges[i] ...
//   key_walk_free(walk);
struct key_walk {
    const struct trial *trial;
    struct scheme *scheme; // NULL: nobody is asked
    uint64_t seed;
    uint64_t total;
    struct workload_keys keys;
    double load[WORKLOAD_CHUNK];
    struct scheme_batch batch;       // the same keys, as schemes want them
    uint32_t ranges[WORKLOAD_CHUNK]; // of each key; 0 for schemes without
    uint16_t owners[];               // rows
};
struct key_walk *key_walk_new(const struct trial *trial, struct scheme *scheme, uint64_t seed);
void key_walk_free(struct key_walk *walk);
bool key_walk_next(struct key_walk *walk);
const uint16_t *key_walk_owners(const struct key_walk *walk, uint32_t number);

// ---------------------------------------------------------------- finding

// What one repetition of an experiment found: a list of numbers, each with the words that say what
// it is. All repetitions of an experiment find the same list with other numbers.

// The words are texts that live as long as the program, or in the findings' arena; "" when one does
// not apply.
struct finding {
    const char *event; // of movement: "add", "remove:2", ...
    const char
        *subject;       // what is counted: "keys", "bytes", "reads", "writes", "load", "shard-keys"
    const char *copies; // "1": first owners only; "all": every copy
    const char *metric; // "peak/average", "moved", "p99", ...
    const char *unit;   // "", "ms", "bytes", "ns", "%" is not used: shares are 0..1
    const char *note;   // what only a person reads: "shard 17"
    double at;          // of a curve: the x (a rank, ms, a share of capacity); else 0
    bool curve;         // `at` means something
    bool is_overloaded; // a latency, measured while a node got more work than it could do
    double value;
};

struct findings {
    struct finding *list;
    size_t count;
    size_t capacity;
    struct arena texts;
};

// Zeroed findings are empty and ready.
void findings_done(struct findings *findings);

// Adds one like that.
void finding_add(struct findings *out, struct finding like, const char *metric, double value);

// How long something took, many times over, as findings like that: "mean", "p50", "p99" and "p99.9"
// in ms, and "p95" where it is wanted. Sorts the times. Not a number when there are none.
// A percentile with too few samples gets the note NOTE_FEW_SAMPLES.
void times_find(struct findings *out, struct finding like, double *times, size_t count, bool p95);

// Sets `is_overloaded` on the latencies among the findings from the index `first` on.
void times_mark_overloaded(struct findings *out, size_t first);

#endif
