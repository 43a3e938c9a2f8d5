// SPDX-License-Identifier: Apache-2.0
// Brings a transaction to its end: aborts it unless it is decided, replaces its marks with items,
// and then closes its record. Every step is a compare-and-set, so any node may do this at any time,
// and several may do it at once.
#ifndef NODE_DYNAMO_TRANSACTIONS_COMPLETION_H
#define NODE_DYNAMO_TRANSACTIONS_COMPLETION_H

#include "node/dynamo/operations/marks.h"
#include "node/dynamo/transactions/throttle.h"

enum { TRANSACT_ITEMS_MAX = 100 };

// The first byte of a record's key. Only a record with a client's token is kept once it is done.
enum { TRANSACT_KEY_TOKEN = 't', TRANSACT_KEY_RANDOM = 'r' };

struct completion_item {
    struct completion *completion;
    struct place place;
    bool may_be_marked;
    const struct item_mark *mark; // with its token; NULL: the item has to be read
    struct slice token;
    struct dynamo_lock lock; // the coordinator's; it is released with the mark
};

struct completion {
    struct slice key;
    struct transact_record record; // the state is updated; the rest stays
    struct slice token;            // of the record; empty: it has to be read
    struct completion_item *items;
    uint32_t count;
    enum dynamo_priority priority;
    struct arena *arena;
    // Each is called once. At `finished`, which may be NULL, the work on the items has ended.
    void (*finished)(struct operation *op, struct completion *completion);
    void (*then)(struct operation *op, struct completion *completion);
    void *what;
    int err; // the record stays for the sweeper
    uint32_t open;
    struct throttle throttle; // of the items; the coordinator also writes its marks through it
};

// Appends a name for transact_record.names.
void completion_name_write(const struct place *place, struct buffer *out);

// Copies a stored record, which has its key in `group`, into the arena. ERR_DAMAGED.
int completion_read(struct arena *arena, const struct dynamo_record *stored,
                    struct completion *out);

void completion_begin(struct operation *op, struct completion *completion);

#endif
