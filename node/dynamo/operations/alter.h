// SPDX-License-Identifier: Apache-2.0
// Changes to the description of an existing table.
//
// A new index is CREATING at first: writers keep it up to date, and queries are refused. A job
// (job.h) backfills it and makes it ACTIVE. A deleted index is DELETING until its entries are gone.
#ifndef NODE_DYNAMO_OPERATIONS_ALTER_H
#define NODE_DYNAMO_OPERATIONS_ALTER_H

#include "node/dynamo/operations/operation.h"

// A change of a table's record: read, edited, and written if nobody came first.
struct alteration {
    struct slice name;
    // Appends the new record, or nothing to delete the table.
    int (*edit)(struct operation *op, struct alteration *alteration, const struct table *old,
                struct buffer *out);
    // With the table as it was written or deleted; NULL when the operation's scope says why not.
    void (*then)(struct operation *op, struct alteration *alteration, const struct table *now);
    void *what;
    struct table table;
    struct slice text, token; // of the pending compare-and-set
    struct slice fenced;      // the revocation (lease.h) for which the shards were fenced
    bool releases;            // see alter_release
};

struct alteration *alteration_new(struct operation *op, struct slice name);

// Calls `then` once.
void alter(struct operation *op, struct alteration *alteration);

// Revokes the table's lease, fences the shards and stores the description without a lease.
void alter_release(struct dynamo *dynamo, struct slice name);

// Whether no index has been created or removed between two descriptions of one table.
bool alter_same_indexes(const struct table *a, const struct table *b);

// The same, and the TTL setting has not changed either: items need the same entries and expiry.
bool alter_same_upkeep(const struct table *a, const struct table *b);

// Whether an item that was written under `old` may lack an index entry or have the wrong expiry.
bool alter_affects_items(const struct table *old, const struct table *now);

// When a client last changed the indexes, in milliseconds since 1970.
uint64_t alter_index_time(const struct table *table);

// Identifies the change of the TTL setting that the items have yet to follow, or is empty.
struct slice alter_renewal(const struct table *table);

// Appends the record without that.
void alter_end_renewal(const struct table *table, struct buffer *out);

#endif
