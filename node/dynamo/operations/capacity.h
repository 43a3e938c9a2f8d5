// SPDX-License-Identifier: Apache-2.0
// ConsumedCapacity, computed from item sizes as at Amazon. Units are counted in halves.
#ifndef NODE_DYNAMO_OPERATIONS_CAPACITY_H
#define NODE_DYNAMO_OPERATIONS_CAPACITY_H

#include "node/dynamo/operations/operation.h"

// What one request has consumed in one table. Only `table` needs to be set at first.
struct capacity {
    const struct table *table;
    uint64_t halves;        // in the table itself
    uint64_t *index_halves; // for each of its indexes, or NULL; in the operation's arena
    const char *kind;       // NULL, or a second name under which the units are reported
};

bool capacity_is_wanted(const struct operation *op);

// Counts a read of `size` bytes from an index of the table, or from the table if `index` is NULL.
void capacity_count_read(struct operation *op, struct capacity *capacity,
                         const struct table_index *index, size_t size, bool is_consistent);

// Counts the replacement of an item, in the table and its indexes. An absent item has no members.
void capacity_count_write(struct operation *op, struct capacity *capacity,
                          const struct attribute *old, const struct attribute *new);

// Appends one object to the response: an element of a list, or the member ConsumedCapacity. The
// second function does nothing unless the request has asked for it.
void capacity_add_element(struct operation *op, const struct capacity *capacity);
void capacity_add_member(struct operation *op, const struct capacity *capacity);

#endif
