// SPDX-License-Identifier: Apache-2.0
// A store for node/dynamo that is a list in memory. Questions wait until they are stepped, and are
// then carried out in a random order: so operations come in each other's way as in a cluster.
#ifndef TESTS_LIB_DYNAMO_MEMORY_H
#define TESTS_LIB_DYNAMO_MEMORY_H

#include "base/buffer.h"
#include "base/rng.h"
#include "node/dynamo/store.h"

struct memory_record;
struct memory_pending;

struct dynamo_memory {
    struct dynamo_store store; // the first member: it is found by it
    uint64_t now_ms;
    struct rng rng;
    struct memory_record **records; // in the order of ranges and walks
    size_t count;
    size_t room;
    struct memory_pending *pending;
    size_t pending_count;
    size_t pending_room;
    uint64_t version; // of the last write
    uint64_t asked;   // questions so far
    uint64_t listed;  // records in answers to ranges and walks
    // Before a question is carried out: to write something, or to say that it fails. NULL: nothing.
    int (*before)(struct dynamo_memory *memory, const struct dynamo_question *question, void *what);
    void *what;
};

void dynamo_memory_init(struct dynamo_memory *memory, uint64_t seed);

// No question may be open.
void dynamo_memory_done(struct dynamo_memory *memory);

// Carries out and answers one open question. False: there is none.
bool dynamo_memory_step(struct dynamo_memory *memory);

// Records in the buckets that begin so, expired ones left out.
size_t dynamo_memory_count(const struct dynamo_memory *memory, const char *bucket);

// Writes the same value again: whoever has read it comes second.
void dynamo_memory_touch(struct dynamo_memory *memory, const struct dynamo_question *question);

#endif
