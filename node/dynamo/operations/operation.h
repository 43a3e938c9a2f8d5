// SPDX-License-Identifier: Apache-2.0
// One operation under way: its memory, its questions to the store, its one response. It ends itself
// when it has responded and all its questions are answered; some go on for a while after that.
#ifndef NODE_DYNAMO_OPERATIONS_OPERATION_H
#define NODE_DYNAMO_OPERATIONS_OPERATION_H

#include "base/json_tree.h"
#include "node/dynamo/dynamo.h"
#include "node/dynamo/schema/place.h"
#include "node/dynamo/values/scope.h"

struct known;

struct operation {
    struct dynamo *dynamo;
    struct dynamo_store *store;
    struct arena arena;
    struct scope scope;
    const struct json *request;
    struct buffer body; // of the response
    const char *why;    // the store failed last, in its words; NULL: it has said none
    uint64_t now_ms;
    uint64_t expiry_ms; // see dynamo_request
    uint64_t age_ms;    // of its request, at the last tick before the response
    uint64_t random;
    uint64_t cache_ms; // how old a table description may be; 0: it is read afresh
    uint32_t open;     // questions without an answer, and callers that still use it
    bool responded;
    size_t read_bytes;         // of the items that it has read and may still hold
    size_t charged;            // for them, to store->account
    size_t weight;             // charged for the request
    uint64_t shortages;        // of the account's ledger, when the operation began
    bool is_read;              // the call changes no item
    struct known *tables[100]; // that it has looked at
    uint32_t table_count;
    struct kept_table *kept; // see operation_keep
    void (*then)(void *who, const struct dynamo_response *response);
    void *who;
};

// Cluster time if it is known, and otherwise the node's own.
static inline uint64_t operation_time_ms(const struct operation *op)
{
    return op->expiry_ms ? op->expiry_ms : op->now_ms;
}

typedef void operation_then(struct operation *op, void *what, const struct dynamo_answer *answer);

// A question about the record at that place; its verb and more may be set before it is asked.
struct dynamo_question operation_question(enum dynamo_verb verb, const struct place *place);

void operation_ask(struct operation *op, const struct dynamo_question *question,
                   operation_then *then, void *what);

// For the answers to questions that only tidy up.
operation_then operation_ignore;

// A new claim to an item's lock, for dynamo_question.lock.
struct dynamo_lock operation_lock(struct operation *op, enum dynamo_lock_mode mode);

// Releases the lock without waiting, and clears it. Does nothing if it is clear.
void operation_unlock(struct operation *op, const struct place *place, struct dynamo_lock *lock);

// Keeps the store's explanation of a failure for the response.
void operation_note(struct operation *op, const struct dynamo_answer *answer);

// Whether the node has run short of memory during the call. If a read times out then, the client
// should back off, so it is told of throttling and not of a server error.
bool operation_is_crowded_out(const struct operation *op);

// Responds with the body.
void operation_respond(struct operation *op);

// Responds with the refusal of a scope.
void operation_reject(struct operation *op, const struct scope *scope);

// Notes what a client is told when the store failed so. Always ERR_INVALID.
int operation_store_fault(struct scope *scope, int err);

// Responds with that.
void operation_fail(struct operation *op, int err);

// ---- tables -------------------------------------------------------------------------------------

enum { KNOWN_MS = 1000 }; // how long plain reads use a description

typedef void operation_with_table(struct operation *op, void *what, const struct table *table);

// Calls `then` with the table, or with NULL if there is none; see catalog.h. The table is valid
// until the operation ends.
void operation_table(struct operation *op, struct slice name, operation_with_table *then,
                     void *what);

// Keeps a description valid until the operation ends.
const struct table *operation_keep(struct operation *op, struct known *known);

// It was changed or deleted: the next plain read fetches its description.
void operation_forget_table(struct operation *op, struct slice name);

#endif
