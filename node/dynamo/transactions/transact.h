// SPDX-License-Identifier: Apache-2.0
// A transaction as its coordinator, the node that received the request, sees it.
#ifndef NODE_DYNAMO_TRANSACTIONS_TRANSACT_H
#define NODE_DYNAMO_TRANSACTIONS_TRANSACT_H

#include "node/dynamo/expressions/read.h"
#include "node/dynamo/operations/write.h"
#include "node/dynamo/transactions/completion.h"

enum { TRANSACT_SIZE_MAX = 4 << 20 }; // bytes of items, as attribute_item_size counts them

// A transaction that has waited is cancelled unless it begins its commit by this age. That leaves
// it time to respond before its deadline at a round trip of 250 ms.
enum { TRANSACT_COMMIT_BY_MS = 6500 };

#define TRANSACT_TOO_LARGE   "Transaction request cannot be larger than 4 MB"
#define TRANSACT_IN_PROGRESS "The transaction with this ClientRequestToken is still in progress"

struct transact;
struct transact_entry;

typedef void transact_then(struct operation *op, struct transact *transact);

struct transact_table {
    struct transact *transact;
    const struct table *table;
    bool is_cached;
    const struct table *current; // at the last transact_tables_check; NULL: unknown or deleted
    bool is_deleted;
    bool is_recreated; // it is deleted, and a new table has its name
};

// One element of TransactItems.
struct transact_action {
    struct transact *transact;
    const struct json *json; // the Put, Update, Delete, ConditionCheck or Get
    struct transact_table *table;
    struct write write; // holds the parameters for write_evaluate; it is never begun
    bool keeps_item;    // a ConditionCheck or a Get
    struct projection projection;
    // The result of the last read of the item.
    struct arena arena;
    struct item_mark mark; // a Get returns the old image
    uint64_t version;
    struct slice token;
    bool is_busy; // another request holds the item's lock
    size_t old_size, new_size;
    struct transact_entry *entries;
    enum fault fault; // why the action cancels the transaction
    const char *message;
    uint32_t attempts;
};

struct transact {
    struct transact_action *actions;
    uint32_t count;
    struct transact_table *tables;
    uint32_t table_count;
    bool is_read;
    // An optimistic attempt uses cached descriptions, and reads its items while its record is being
    // created. If a table was replaced or the token is in use, it aborts and the request restarts.
    bool is_optimistic, must_restart;
    bool is_unrecorded;           // the creation of the record is in flight, or has failed
    int record_err;               // of that creation
    bool is_repeat;               // an earlier request with its token has committed
    struct completion completion; // the record, and the marks in the order of the actions
    // The current step.
    transact_then *then;
    uint32_t open;
    uint32_t tries;
    struct transact_action **order; // in which locks are awaited
    uint32_t locked;                // the actions before this place in `order` have been read
    bool is_marking;
    bool has_waited; // its time to compete was over before it had read all items
    struct transact_entry *next_entry;
    uint32_t fetched;       // the actions that this round of a snapshot has begun to read
    size_t large_size;      // of the large items in its first round
    bool is_changing;       // a read has seen another version than the one before
    size_t size;            // of the items that it writes or returns
    int err;                // the first failure of the store
    const char *why;        // its explanation, or NULL
    bool is_cancelled;      // an action has a fault
    bool is_uncertain;      // the commit has an unknown outcome
    struct premise premise; // of the commit
    uint32_t refusals;      // of that premise
};

// request.c: validates the request and reads its tables. Calls `then` unless it has refused it.
enum transact_kind { TRANSACT_GET, TRANSACT_WRITE, TRANSACT_OPTIMISTIC };
void transact_request_read(struct operation *op, enum transact_kind kind, transact_then *then);

// request.c: frees an optimistic attempt, and runs its request again with current descriptions.
void transact_restart(struct operation *op, struct transact *transact, transact_then *then);

// request.c: reads the descriptions of the tables again.
void transact_tables_check(struct operation *op, struct transact *transact, transact_then *then);

// coordinator.c: runs the protocol, responds and frees the transaction.
void transact_coordinate(struct operation *op, struct transact *transact);

// prepare.c: locks the items and evaluates the actions, and marks the items if none has failed.
void transact_prepare(struct operation *op, struct transact *transact, transact_then *then);

// prepare.c: with `is_unrecorded`, transact_prepare waits for this call after its first reads.
void transact_prepare_resume(struct operation *op, struct transact *transact);

// entries.c: notes what the evaluated action changes in global indexes.
void transact_entries_plan(struct operation *op, struct transact_action *action);

// entries.c: before the commit, writes new entries and reads old ones. Afterwards, removes those.
void transact_entries_apply(struct operation *op, struct transact *transact, transact_then *then);

// entries.c: deletes the action's item and entries, without waiting. Their table must be deleted.
void transact_leftovers_delete(struct operation *op, const struct transact_action *action);

// response.c: note a failure, unless there is one already.
void transact_fail(struct operation *op, struct transact *transact, int err);
void transact_cancel(struct transact_action *action, enum fault fault, const char *message);
void transact_conflict(struct transact_action *action);
void transact_table_changed(const struct operation *op, struct transact_action *action);
void transact_overdue(struct transact *transact);

// response.c: turns what transact_tables_check has found into failures.
void transact_tables_judge(struct operation *op, struct transact *transact);

bool transact_has_failed(const struct operation *op, const struct transact *transact);

// response.c: responds with the result, or with the failure.
void transact_respond(struct operation *op, struct transact *transact);
void transact_reject(struct operation *op, struct transact *transact);

void transact_done(struct transact *transact);

#endif
