// SPDX-License-Identifier: Apache-2.0
// Where the keys of drawn operations lie. Most schemes answer for a key by itself; for one whose
// places depend on the keys before (SCHEME_ORDERED), all keys are placed first and remembered: 2
// bytes for each copy.
#ifndef SIM_STUDY_QUESTION_LOOKUP_H
#define SIM_STUDY_QUESTION_LOOKUP_H

#include "sim/study/question/trial.h"

// Above so many copies, 120 MB in each thread, an ordered scheme is not looked up by key.
enum { LOOKUP_COPIES_MAX = 60 * 1000 * 1000 };

struct lookup {
    const struct trial *trial;
    struct scheme *scheme;
    uint64_t seed;
    uint64_t placed;    // keys that are remembered
    uint16_t *remember; // their owners, or NULL
};

// The scheme is borrowed; lookup_done before it is freed.
void lookup_init(struct lookup *lookup, const struct trial *trial, struct scheme *scheme,
                 uint64_t seed);
void lookup_done(struct lookup *lookup);

// Requests as clients would send them, one drawn after the other, each with the copies of its key.
// About 24 KiB. Batch by batch:
//
//   requests_init(&requests, lookup, seed, total);
//   while (requests_next(&requests))
//       ... requests.count, .operations, requests_owners(&requests, i) ...
//   requests_done(&requests);
struct requests {
    struct lookup *lookup; // borrowed
    struct workload_draw draw;
    uint64_t left; // behind this batch
    uint32_t count;
    struct operation operations[SCHEME_BATCH_MAX];
    uint16_t *rows;
};

void requests_init(struct requests *requests, struct lookup *lookup, uint64_t seed, uint64_t total);
void requests_done(struct requests *requests);
bool requests_next(struct requests *requests);

// The row of owners of a request (scheme.h).
const uint16_t *requests_owners(const struct requests *requests, uint32_t i);

#endif
