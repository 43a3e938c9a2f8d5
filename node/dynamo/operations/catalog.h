// SPDX-License-Identifier: Apache-2.0
// How operations get table descriptions. Only plain reads and catalog_guess depend on a clock:
//
//   plain read        a cached description, up to KNOWN_MS old, or older while it cannot be read;
//                     with regions, it is read at the level of the descriptions' bucket
//   consistent read   a cached one; the current one is read before the response, and the operation
//                     starts again if the table has been replaced
//   write             a cached one if it is leased (lease.h); otherwise see recheck.h
//   anything else     the current one
//
// A node has one read of each description in flight, and all who arrive meanwhile share the next.
#ifndef NODE_DYNAMO_OPERATIONS_CATALOG_H
#define NODE_DYNAMO_OPERATIONS_CATALOG_H

#include "node/dynamo/operations/operation.h"
#include "node/dynamo/schema/known.h"

// `known` is NULL with an error, or if there is no such table. It is valid during the call.
typedef void catalog_then(struct operation *op, void *what, struct known *known, int err);

// Reads a description that reflects every change acknowledged before this call.
void catalog_read(struct operation *op, struct slice name, catalog_then *then, void *what);

// Keeps the leased descriptions that writes use recent enough for catalog_guess.
void catalog_refresh(struct dynamo *dynamo);

// The cached description, or NULL. It is valid until the operation ends. A leased one must be
// recent, because no fence is sent if a description is lost on every replica.
const struct table *catalog_guess(struct operation *op, struct slice name);

// operation_table for DescribeTable. If descriptions are read at `local` and no quorum answers
// within a second, the region's own replicas do.
void catalog_describe(struct operation *op, struct slice name, operation_with_table *then);

// Makes the operation a consistent read, which `begin` can start again.
void catalog_guard(struct operation *op, void (*begin)(struct operation *op));

#endif
