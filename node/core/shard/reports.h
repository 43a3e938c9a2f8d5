// SPDX-License-Identifier: Apache-2.0
// What the other members report with their offers: whether they are up, follow this topology and
// hold hinted writes.
#ifndef NODE_CORE_SHARD_REPORTS_H
#define NODE_CORE_SHARD_REPORTS_H

#include "node/core/shard/repair_state.h"

// All members have said that they follow our record.
bool repair_all_follow(const struct node *node, bool includes_lost);

// All members have been there, alive in one life, for a while.
bool repair_all_there(const struct node *node);

// ... and nobody else is a guest: what neither we nor the owners know is known nowhere.
bool repair_no_other_guest(const struct node *node);

// ... and nobody is a guest: what the owners do not know is known nowhere.
bool repair_all_well(const struct node *node);

// A lost fill is a fill clock with dots that no owner has (prune/adopt.c).
bool repair_reports_lost_fill(const struct node *node);
bool repair_owner_has_lost_fill(const struct node *node, uint32_t shard); // another owner

void repair_ask_all(struct node *node); // for actor and guests; not too often

const struct member_report *report_at(const struct node *node, uint32_t member); // by index

// When we heard of the present life of an owner; 0: we have not, or it is us.
uint64_t life_since_us(const struct node *node, uint64_t owner);

// Whether another member was declared dead and is unreachable, so that nothing waits for its data.
bool member_is_lost(const struct node *node, uint64_t id);

// A removed member can return with writes that no other node has, until it is removed a second
// time. The reports above skip it, so they do not prove that such a write exists nowhere.
bool removed_member_is_listed(const struct node *node);

#endif
