// SPDX-License-Identifier: Apache-2.0
// The interface of conditional writes for other subsystems.
#ifndef NODE_CORE_CONDITIONAL_API_H
#define NODE_CORE_CONDITIONAL_API_H

#include "node/core/runtime/machine.h"

// ---- acceptor.c ---------------------------------------------------------------------------------

// The number of the newest term that was promised to anybody; 0: none was.
uint64_t acceptor_promised(const struct node *node, uint32_t shard);

// 0, or ERR_PRECONDITION: a newer term than this was promised.
int acceptor_refusal(const struct node *node, uint32_t shard, struct term term);

// ---- leader.c -----------------------------------------------------------------------------------

// As the leader; an owner that serves.
void leader_start(struct node *node, const struct origin *origin, const struct request *request,
                  const struct key *key, const struct bucket_properties *properties);

// ---- leftover.c ---------------------------------------------------------------------------------

bool leftover_is_open(const struct node *node, uint32_t shard); // as far as this owner knows

// Asks the front end to resolve the provisional value of a key. It may drop the request.
void leftover_report(struct node *node, const struct key *key);

// ---- premise.c ----------------------------------------------------------------------------------

#define PREMISES_BUCKET "$tables"

// A plain write to that bucket, as from `load`, can replace a table without a fence. Its
// coordinator makes all members forget their verified premises, and repeats that on each new link.
void premises_overwritten(struct node *node);
void premises_linked(struct node *node, const struct peer *peer);
void premises_forget(struct node *node);

// ---- task.c -------------------------------------------------------------------------------------

// For a bucket whose class is_led. Returns the request, or a copy in the step's arena that the
// leader cannot miss. A plain write goes through the leader if possible, or else to all owners.
const struct request *leader_include(struct node *node, const struct request *request,
                                     uint32_t shard);

// ---- batch.c ------------------------------------------------------------------------------------

// Identifies the queue of a key's batches. Two keys that collide merely wait for each other.
uint64_t line_of(const struct key *key);

// The id of the key's last batch, or 0. An increment waits for that batch, which may replace the
// value. Requests that are parked on it restart when it leaves the line.
uint64_t line_last(struct node *node, const struct key *key);

#endif
