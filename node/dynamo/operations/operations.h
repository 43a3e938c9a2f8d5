// SPDX-License-Identifier: Apache-2.0
// The operations by name. Each is begun with a request whose members have been checked by their
// shapes, and responds in its time.
#ifndef NODE_DYNAMO_OPERATIONS_OPERATIONS_H
#define NODE_DYNAMO_OPERATIONS_OPERATIONS_H

#include "node/dynamo/operations/operation.h"

typedef void operation_begin(struct operation *op);

// items.c
operation_begin items_get, items_put, items_update, items_delete;

// batch.c
operation_begin batch_get, batch_write;

// query.c, scan.c
operation_begin query_begin, scan_begin;

// tables.c
// Before the shapes of operations on tables: for a wrong name Amazon has other sentences there.
int tables_check_name(struct operation *op);
operation_begin tables_create, tables_describe, tables_list, tables_delete;
operation_begin tables_limits;

// Refuses with what clients take for "no such table" where they name only a table.
void tables_refuse_name(struct operation *op);

// update.c, time_to_live.c, tags.c
operation_begin update_table;
operation_begin time_to_live_update, time_to_live_describe;
operation_begin tags_add, tags_remove, tags_list;

// Reads a PutItem, UpdateItem or DeleteItem request into a write whose kind is set.
struct write;
int items_parse(struct scope *scope, const struct json *request, struct write *write);

#endif
