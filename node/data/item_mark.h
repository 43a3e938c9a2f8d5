// SPDX-License-Identifier: Apache-2.0
// What DynamoDB transactions store (node/dynamo/transactions): a record for each transaction, and a
// mark in place of each of its items. The mark contains the old and the new item, and the state of
// the record decides which of the two is valid. The leader of a shard and `quorate dump` also
// have to recognize marks.
//
//     mark     magic, key of the record, u64 attempt, old image, u8 changes, new image if it does
//     image    item (empty: absent), varint expiry
//     record   u8 state, u64 attempt, u64 start time, u64 digest, names of the items
//
// Byte strings are preceded by their size as a varint. A placeholder has `changes` 2, and
// always a new image.
#ifndef NODE_DATA_ITEM_MARK_H
#define NODE_DATA_ITEM_MARK_H

#include "base/buffer.h"

// No table can have this name. Every release hashes the bucket's keys as those of a table.
#define TRANSACT_BUCKET "$table.$transactions"

struct item_image {
    struct slice value;  // empty: there is no item
    uint64_t expires_ms; // 0: never
};

struct item_mark {
    struct slice record; // its group in TRANSACT_BUCKET
    uint64_t attempt;
    struct item_image old;
    struct item_image new;
    bool is_placeholder; // of an absent item: the feed has no event for it
};

enum transact_state {
    TRANSACT_MISSING, // never stored: there is no record, or it belongs to another attempt
    TRANSACT_PREPARING,
    TRANSACT_COMMITTED,
    TRANSACT_ABORTED,
    TRANSACT_DONE, // committed, and no mark is left
};

struct transact_record {
    enum transact_state state;
    uint64_t attempt;
    uint64_t began_ms;  // since 1970
    uint64_t digest;    // of the request's parameters
    struct slice names; // bucket, group and rest of each item
};

// Whether the value of a record in this bucket is a mark.
bool item_is_marked(struct slice bucket, struct slice value);
bool item_is_mark(struct slice value); // in the bucket of a table
bool item_is_placeholder(struct slice value);

// The readers return slices of `value`, or ERR_DAMAGED.
void item_mark_write(const struct item_mark *mark, struct buffer *out);
int item_mark_read(struct slice value, struct item_mark *out);
int item_mark_old(struct slice value, struct slice *out_value, uint64_t *out_expires_ms);
void transact_record_write(const struct transact_record *record, struct buffer *out);
int transact_record_read(struct slice value, struct transact_record *out);

// Reads the record of one attempt. An empty value or another attempt's record is TRANSACT_MISSING.
int transact_record_of(struct slice value, uint64_t attempt, struct transact_record *out);

static inline bool transact_has_committed(enum transact_state state)
{
    return state == TRANSACT_COMMITTED || state == TRANSACT_DONE;
}

// What to store in place of the mark. The feed could not tell the delete of a placeholder from that
// of an item, so a placeholder is replaced with one that has already expired.
const struct item_image *item_mark_replacement(const struct item_mark *mark,
                                               enum transact_state state);

static inline const struct item_image *item_mark_image(const struct item_mark *mark,
                                                       enum transact_state state)
{
    return transact_has_committed(state) ? &mark->new : &mark->old;
}

#endif
