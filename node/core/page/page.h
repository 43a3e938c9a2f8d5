// SPDX-License-Identifier: Apache-2.0
// Quorum reads of many records: a page of a group or bucket, an ordered range, or a count.
#ifndef NODE_CORE_PAGE_PAGE_H
#define NODE_CORE_PAGE_PAGE_H

#include "node/core/read/get.h"

// Coordinates a METHOD_GROUP request and replies, perhaps in this call.
void page_read(struct node *node, const struct origin *origin, const struct request *request,
               const struct key *key, const struct get_options *options);

// Reads a page from all owners. `fetched` finds their answers in the poll, and `merged` is NULL.
void page_read_all(struct node *node, const struct key *key, const struct range *range,
                   get_fetched *fetched);

// Repairs the local replica from a majority, as far as needed to judge the type and deadline of the
// record's Redis key. It uses the timeout, `is_local` and `fetched` of `read`; `merged` is NULL.
void page_repair_type(struct node *node, const struct key *key, const struct internal_read *read);

// Takes over the client of a get that doubts the key's type: repairs that, and gets the key again.
void page_recheck(struct node *node, const struct poll *doubted);

#endif
