// SPDX-License-Identifier: Apache-2.0
// Writes to a table whose description is not leased (lease.h), as while the table changes.
//
// Such a write reads the description before it writes, and again before it reports any result. If
// the table has been deleted, the write is not acknowledged. If an index or the TTL setting has
// changed, the job that follows the change may have passed the item, so the write renews it.
#ifndef NODE_DYNAMO_OPERATIONS_RECHECK_H
#define NODE_DYNAMO_OPERATIONS_RECHECK_H

#include "node/dynamo/operations/write.h"

// write_begin if `table` may be outdated or NULL: reads the item and the current description at the
// same time. Calls `restart` if the table has been deleted, the write does not suit it, or no read
// is needed.
void recheck_begin(struct operation *op, struct write *write);

// Ends the write. It also renews the item if another writer has touched its new index entries.
void recheck_after(struct operation *op, struct write *write);

#endif
