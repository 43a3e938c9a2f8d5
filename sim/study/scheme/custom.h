// SPDX-License-Identifier: Apache-2.0
// A placement that the user gives as tables of owners, one table for each size of the cluster:
//
//     nodes 4          # optional for a single table
//     n1 n2            # a line is a shard: its owners, in order of preference
//     n3 n4 size=2     # twice as much of the hash space
#ifndef SIM_STUDY_SCHEME_CUSTOM_H
#define SIM_STUDY_SCHEME_CUSTOM_H

#include "sim/study/scheme/scheme.h"

struct owner_table {
    uint32_t nodes;
    struct buffer owners; // uint16_t, `replicas` for each shard
    struct buffer sizes;  // a double for each shard
};

struct owner_tables {
    struct owner_table *list;
    uint32_t count;
    uint32_t replicas;
    struct buffer notes; // lines for the user: how the file was read, and what looks wrong
};

// Reads scheme_setup.tables. It is not in scheme_kinds, because it needs a file.
extern const struct scheme_kind scheme_custom;

// `out` must be zeroed, and must be released even after a failure. ERR_INVALID: `why` names the
// line and the cause.
int owner_tables_read(struct slice text, struct owner_tables *out, struct buffer *why);
void owner_tables_done(struct owner_tables *tables);

// NULL if there is no table for this number of nodes.
const struct owner_table *owner_table_find(const struct owner_tables *tables, uint32_t nodes);
uint32_t owner_table_shards(const struct owner_table *table);

#endif
