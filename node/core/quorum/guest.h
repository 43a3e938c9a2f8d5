// SPDX-License-Identifier: Apache-2.0
// Who stands in for owners that are away, and how that counts.
#ifndef NODE_CORE_QUORUM_GUEST_H
#define NODE_CORE_QUORUM_GUEST_H

#include "node/core/quorum/poll.h"

bool guests_exist(const struct node *node);                // members that own none of a shard
bool guests_allowed(const struct node *node, bool strict); // and this node's region has replicas
bool answer_is_guest(const struct poll *poll, uint32_t rank);

// Whether the members that `selects` accepts can form a sloppy write quorum of one region, with an
// owner of the shard among them.
bool members_can_form_quorum(const struct node *node, uint32_t shard,
                             bool (*selects)(const struct node *node, uint64_t id));

// Adds a member that is not in the operation yet, as a stand-in: its rank.
uint32_t guest_join(struct poll *poll, uint64_t id);

// Whether a fallback node may replace this rank: not one in another region.
bool answer_is_replaceable(const struct node *node, const struct poll *poll, uint32_t rank);

// How many fallback nodes would bring the coordinator's region back to its number of replicas.
// Without regions there is no such limit.
uint32_t guests_wanted(const struct node *node, const struct poll *poll);

// How many more fallback nodes guest_take could add.
uint32_t guests_available(struct node *node, const struct poll *poll);

// Adds the next stand-in in rendezvous order that can be reached: its rank, -1: there is none.
int guest_take(struct node *node, struct poll *poll);

// The quorum's verdict; nothing is impossible for r or w while others could stand in.
enum quorum_verdict poll_verdict(struct node *node, struct poll *poll);

// 0, or ERR_OVERLOADED: this node cannot keep more writes of a shard that it does not own.
int guest_refusal(const struct node *node);

#endif
