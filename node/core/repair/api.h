// SPDX-License-Identifier: Apache-2.0
// The interface of anti-entropy for other subsystems.
#ifndef NODE_CORE_REPAIR_API_H
#define NODE_CORE_REPAIR_API_H

#include "node/core/runtime/machine.h"
#include "node/data/loss/loss.h"
#include "node/data/loss/shard_set.h"

// `status` has the store's totals already.
void repair_status(struct node *node, struct status *status);

// The part of node->memory that is charged for pages that wait for room in the store.
size_t repair_memory(const struct node *node);

// Loads what a SYNC, SYNCED, FILL or FILLED will read; see store_fetch_key.
uint64_t repair_fetch(struct node *node, uint64_t from, const struct message *message);

// Whether periodic walks over all shards may be left out for now. A node with many shards rests for
// up to 3.5 s at a time, while nothing has happened for ten seconds.
bool repair_is_resting(const struct node *node);

// ---- shards of which no member has a complete replica (lost.c) ----------------------------------

// The lost shards that this node owns or is to own, as a list in the node's arena.
struct slice lost_list(struct node *node, uint32_t *out_count);

// Begins a transfer from the replica's own records, whose end adds `dots` to its clock at once.
// The other owners then copy the shard. Errors are those of store_fill_begin.
struct own_copy;
int own_transfer_claim(struct node *node, struct own_copy *own, const struct clock *dots);

// Passes the next page of such a transfer. Returns false if there is none.
bool own_transfer_continue(struct node *node, struct own_copy *own);

// Returns false if this node has no replica that matters for the shard's recovery.
bool lost_describe(struct node *node, uint32_t shard, struct loss_line *out);

// For the text of a refusal. If a write of this many records to the shard finds the dot log full,
// mostly of shards of which no owner has a complete replica, returns the largest of those, else -1.
int32_t lost_in_dot_log(const struct node *node, uint32_t shard, uint32_t records);

// Starts to make these replicas complete with what they have. ERR_PRECONDITION: one of them is not
// lost, and nothing was done.
int lost_accept(struct node *node, const struct shard_set *shards);

// ---- for corruption/, which also fetches pages --------------------------------------------------

// Whether the version has expired by this node's time.
bool version_over(const struct node *node, const struct key *key, const struct object *object,
                  const struct version *version);

// Asks for what the other holds behind a key (NULL: from the first on); it answers with FILLED.
void keys_ask(struct node *node, uint64_t to, uint64_t op, uint32_t shard, const uint8_t *after);

// The tree key and the store's key of an item; ERR_PROTOCOL when it is not of this shard.
int page_item_key(const struct node *node, uint32_t shard, struct page_item *item, struct key *out);

// Whether an answer that was due at `due_us` is lost, rather than queued on a slow link. Call it
// repeatedly: it probes the source.
bool answer_is_lost(struct node *node, uint64_t source, uint64_t due_us);

// Doubles a backoff, from `least_us` up to AGAIN_US_MAX.
uint64_t wait_longer(uint64_t wait_us, uint64_t least_us);

// Whether a key that cannot be repaired may be logged now. One is, each minute.
bool stall_may_name_key(struct node *node);

#endif
