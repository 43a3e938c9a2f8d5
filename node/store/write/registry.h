// SPDX-License-Identifier: Apache-2.0
// The number of shards, birth marks, folds, replicas made blank, meta records.
#ifndef NODE_STORE_WRITE_REGISTRY_H
#define NODE_STORE_WRITE_REGISTRY_H

#include "node/store/memory/state.h"

// Creates and frees the state of this subsystem, including the acceptors and the named records.
void write_state_init(struct store *store);
void write_state_done(struct store *store);

// ERR_INVALID: it is no such number, or there are as many already.
int shards_set(struct store *store, uint32_t shards, uint64_t position);
void born_apply(struct store *store, uint32_t shard);
// ERR_DAMAGED
int fold_apply(struct store *store, const struct log_record *record, uint64_t position);
void erase_apply(struct store *store, uint32_t shard);

// A record of the store's own housekeeping into the log, from the reserve.
int record_append(struct store *store, const struct log_record *record, uint64_t *out_position);
int meta_set(struct store *store, struct slice name, struct slice value);

#endif
