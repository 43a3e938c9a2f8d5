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

// ---- task.c -------------------------------------------------------------------------------------

// What the line of a key is found by. Two keys that share it wait for each other, and that is all.
uint64_t line_of(const struct key *key);

// The last of a key's tasks, for which an addition is to wait: it would be added to what is about
// to be replaced. Who is parked until then is woken. 0: there is none.
uint64_t task_await(struct node *node, const struct key *key);

#endif
