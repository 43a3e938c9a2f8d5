// SPDX-License-Identifier: Apache-2.0
// Work on every record that a table has in a bucket, one page at a time. It may take long, and
// continues after the operation has responded. A page on which anything fails is repeated at the
// next tick with less concurrency, so the work on a record must be idempotent.
#ifndef NODE_DYNAMO_OPERATIONS_SWEEP_H
#define NODE_DYNAMO_OPERATIONS_SWEEP_H

#include "node/dynamo/operations/operation.h"

struct sweep {
    const struct table *table;
    struct slice bucket;
    enum dynamo_priority priority;
    // Asked after each page has been read, with the table's current description or NULL.
    bool (*is_wanted)(const struct sweep *sweep, const struct table *now);
    // Starts the work on a record, by sweep_ask or sweep_wait. The record lives in `arena`.
    void (*each)(struct operation *op, struct sweep *sweep, const struct dynamo_record *record);
    // At the end. `is_complete` is false if it was no longer wanted. May be NULL.
    void (*then)(struct operation *op, struct sweep *sweep, bool is_complete);
    struct arena arena; // of one page
    bool has_written;   // its work may have changed a record
    // private
    struct operation *op;
    struct buffer group, rest; // of the last record of the last finished page
    struct dynamo_record *records;
    uint32_t count;
    uint32_t fed;
    uint32_t open;
    uint32_t window; // records at once
    bool more;
    bool has_failed;
    struct sweep *next_stalled;
};

void sweep_begin(struct operation *op, struct sweep *sweep);

// A question for which the sweep waits. A condition that does not hold is no failure.
void sweep_ask(struct operation *op, struct sweep *sweep, const struct dynamo_question *question);

// Work of another kind: the sweep waits until sweep_done_one is called as often as this.
void sweep_wait(struct sweep *sweep);
void sweep_done_one(struct operation *op, struct sweep *sweep, bool has_failed);

// An `each` that deletes the record, unless it has been written since the page was read.
void sweep_delete(struct operation *op, struct sweep *sweep, const struct dynamo_record *record);

// Removes the records of the table and of each of its indexes, as long as that is deleted.
void sweep_discard(struct operation *op, const struct table *table, bool with_items);

// Repeats the failed pages of all sweeps, or ends those sweeps without calling `then`.
void sweeps_resume(struct dynamo *dynamo);
void sweeps_abandon(struct dynamo *dynamo);

#endif
