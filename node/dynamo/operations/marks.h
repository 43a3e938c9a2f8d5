// SPDX-License-Identifier: Apache-2.0
// Reads of items that a transaction may have marked (node/data/item_mark.h). The caller never sees
// a mark. An item without one costs a single read; otherwise the transaction's record decides:
//
//   record                     a reader gets     a writer
//   committed or done          the new item      stores the new item and reads again
//   aborted                    the old item      restores the old item and reads again
//   missing, another attempt   restores the old item and reads again
//   preparing                  the old item      waits, aborts an overdue record, or gives up
//
// Records are always read with DYNAMO_LATEST: a stale "missing" would undo a committed write.
// A read that must stay in its region reads no record, and gets the old item.
#ifndef NODE_DYNAMO_OPERATIONS_MARKS_H
#define NODE_DYNAMO_OPERATIONS_MARKS_H

#include "node/data/item_mark.h"
#include "node/dynamo/operations/operation.h"

// A transaction that has not committed after this time may be aborted by a request that it blocks.
// Clocks affect only progress, never the outcome.
enum { TRANSACT_OVERDUE_MS = 3000 };

// What to do about a transaction that is still preparing.
enum marks_policy {
    MARKS_LOCAL,   // return the old item, whatever the state of the transaction
    MARKS_READ,    // return the old item; the answer's token and version are not valid then
    MARKS_PREPARE, // wait-die: wait a few round trips for a younger transaction only
    MARKS_WRITE,   // wait for up to a second
    MARKS_PERSIST, // wait until it is overdue
    MARKS_TIDY,    // do not wait, and abort it only after its client's deadline
};

struct marks_reader {
    struct place place; // valid until the answer
    enum marks_policy policy;
    enum dynamo_priority priority;
    const struct transact_record *own; // of MARKS_PREPARE; NULL counts as the oldest transaction
    struct dynamo_lock lock;           // that the first read acquires
    struct premise premise;            // of every read of the item
    bool is_repeat;                    // the rate quota has already counted the read
};

// A linearizable read of one item. ERR_CONFLICT if the policy gives up. If the lock is not free in
// time, MARKS_WRITE fails with ERR_OVERLOADED, which SDKs retry, and MARKS_PERSIST does without it.
void marks_get(struct operation *op, const struct marks_reader *reader, operation_then *then,
               void *what);

// operation_ask for any read, with marks resolved by MARKS_READ. In a listing, an item that exists
// only in an uncommitted transaction has an empty value. The question's bucket, and the whole name
// of a DYNAMO_GET, must stay valid until the answer.
void marks_ask(struct operation *op, const struct dynamo_question *question, operation_then *then,
               void *what);

// The compare-and-set that replaces the mark with this token by one of its images.
struct dynamo_question marks_finish(const struct place *place, struct slice token,
                                    const struct item_image *image);

struct place marks_record_place(struct slice key);

// Writes a transaction record by compare-and-set, or by put-if-absent if the token is empty.
struct marks_record_write {
    struct slice key;
    struct transact_record record;
    struct slice token;
    uint64_t ttl_ms;
    enum dynamo_priority priority;
    struct premise premise;
};
void marks_record_put(struct operation *op, const struct marks_record_write *write,
                      operation_then *then, void *what);

// The wall clock, as of the operation's start or the last tick.
uint64_t marks_now_ms(const struct operation *op);

// A start time in the future counts as age too: one of the two clocks is wrong.
uint64_t marks_age_ms(const struct operation *op, const struct transact_record *record);

// Lets the waiting reads look again, or fails them.
void marks_resume(struct dynamo *dynamo);
void marks_abandon(struct dynamo *dynamo);

#endif
