// SPDX-License-Identifier: Apache-2.0
// What all operations of one node share, and how they begin and end.
#ifndef NODE_DYNAMO_OPERATIONS_ENGINE_H
#define NODE_DYNAMO_OPERATIONS_ENGINE_H

#include "node/dynamo/operations/operation.h"
#include "node/dynamo/operations/upkeep.h"
#include "node/dynamo/schema/ignored.h"
#include "node/dynamo/schema/known.h"

#include <sys/queue.h>

enum { FETCH_CHAINS = 256 };

struct dynamo {
    const struct operation *favored; // the call that may exceed buffers-max; NULL: none
    struct dynamo_store *store;
    struct known_list known;
    struct ignored ignored;
    uint32_t operations;                 // under way
    struct fetch *fetches[FETCH_CHAINS]; // reads of descriptions, by the hash of the name
    struct dynamo_duty duty;             // at the last tick
    struct upkeep upkeep;
    struct job *jobs;
    bool is_checking; // one of them is a JOB_CHECK
    struct sweep *stalled;
    struct fence *fences;     // that wait for the next tick
    struct resolver *blocked; // by transactions, until the next tick (marks.h)
    struct transact_sweeper *sweeper;
    TAILQ_HEAD(, deadline) deadlines; // of unanswered requests, oldest first
    bool is_ending;                   // the store takes no more questions
    uint32_t tidying;                 // reads of items that delay a feed (transactions/sweeper.c)
    uint64_t locks;                   // the last ID of an item's lock
    uint32_t releases;                // calls of alter_release in progress
    bool has_released;                // one has ended since the last tick
};

// With one use, which the caller leaves when it has begun.
struct operation *operation_new(struct dynamo *dynamo, const struct dynamo_request *request);

// The same for background work, which has no client and no response.
struct operation *operation_new_own(struct dynamo *dynamo, uint64_t now_ms);

// One use less; the last one ends it.
void operation_leave(struct operation *op);

#endif
