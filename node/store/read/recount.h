// SPDX-License-Identifier: Apache-2.0
// What is added up while nobody asks, a few keys each time:
//
//     another program has written the tree ─▶ the sums are taken anew, part by part
//     all are known ─▶ now and then a round over all blocks: a tree that hides records is found out
//                      before a second one does
//
// Until they are taken the tree is believed.
#ifndef NODE_STORE_READ_RECOUNT_H
#define NODE_STORE_READ_RECOUNT_H

#include "base/slice.h"

#define SCRUB_NAME "scrub"

struct store;

// The shards have doubled: the part that is being added up is dropped.
void recount_restart(struct store *store);

// See struct store_totals.
uint64_t recount_lacking(const struct store *store);

// The position of the scrub, which checkpoints store. recount_gather returns an empty slice if the
// stored one is current.
bool recount_is_behind(const struct store *store);
struct slice recount_gather(struct store *store);
void recount_load(struct store *store, struct slice body);

// One step if it is due; within the turn.
void recount_turn(struct store *store);

// When the next step is due; UINT64_MAX: not before something else happens.
uint64_t recount_due(const struct store *store);

#endif
