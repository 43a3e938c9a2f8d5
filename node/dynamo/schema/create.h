// SPDX-License-Identifier: Apache-2.0
// Descriptions of tables, made from what CreateTable asks for.
#ifndef NODE_DYNAMO_SCHEMA_CREATE_H
#define NODE_DYNAMO_SCHEMA_CREATE_H

#include "node/dynamo/schema/table.h"

struct create {
    uint64_t id; // of the new table
    uint64_t now_ms;
    bool is_leased;
};

// What is stored of the table that a CreateTable asks for, appended.
int create_table(struct scope *scope, const struct json *request, const struct create *how,
                 struct buffer *out);

// ---- shared with other operations ---------------------------------------------------------------

// Refuses repeated keys in the request's Tags.
int create_check_tags(struct scope *scope, const struct json *request);

// Checks the members that CreateTable and UpdateTable have in common. `old` is the description of
// the table, or NULL for a new one.
int create_check_settings(struct scope *scope, const struct json *request, const struct json *old);

// Checks the key schema and projection of a new index.
int create_check_index(struct scope *scope, const struct json *index,
                       const struct json *definitions);

// Appends the description of an index as an array element. A local index has no status.
void create_write_index(struct buffer *out, const struct json *index, struct slice table,
                        const char *status);

// Appends the value of "ProvisionedThroughput". The units are 0 if `from` has none.
void create_write_throughput(struct buffer *out, const struct json *from);

// Appends the value of "Settings": those of the request, and the others from the description `old`.
void create_write_settings(struct buffer *out, const struct json *request, const struct json *old);

// Writes the stored description `from` for a table with another name and id.
void create_copy(const struct json *from, struct slice name, uint64_t id, struct buffer *out);

#endif
