// SPDX-License-Identifier: Apache-2.0
// Who owns a shard and who is a member, by the topology that this node knows. Whoever decides about
// requests or copies asks here, and never reads the table itself. (Who may answer: copies.h.)
#ifndef NODE_CORE_RUNTIME_OWNERS_H
#define NODE_CORE_RUNTIME_OWNERS_H

#include "node/core/runtime/machine.h"

// False without a topology.
bool member_is(const struct node *node, uint64_t id);

// Whether it was declared gone for good. It may be alive all the same, and give back what it has.
bool member_is_dead(const struct node *node, uint64_t id);

// All that follow want a topology.

// Our disk is not the one that the topology names, or not what it was: something that we had
// acknowledged is not on it.
bool disk_is_new(const struct node *node);
uint64_t disk_id(const struct node *node);

uint32_t members_count(const struct node *node);
uint64_t member_at(const struct node *node, uint32_t index);

// How many owners each shard has.
uint32_t replicas_count(const struct node *node);

// The owners' ids, the first rank first, those included that were declared dead; how many there
// are.
uint32_t owners_list(const struct node *node, uint32_t shard, uint64_t out[REPLICAS_MAX]);

// This node's region: the one in the topology, or the configured one if it is not a member.
const char *region_own(const struct node *node);

// Whether replicas are placed by region. If not, the whole cluster counts as this node's region.
static inline bool cluster_has_regions(const struct node *node)
{
    return node->topology->regions.count > 0;
}

enum { RANKS_ALL = (1 << REPLICAS_MAX) - 1 };

// One bit for each rank of the shard whose owner is in this node's region.
uint32_t owners_local(const struct node *node, uint32_t shard);

// Whether that node is a member in another region. False in a cluster without regions.
bool member_is_remote(const struct node *node, uint64_t id);

// -1: that node owns none of it, or was declared dead.
int owner_rank(const struct node *node, uint32_t shard, uint64_t id);

// Whether this node does. False for one that is no member.
bool owner_is_self(const struct node *node, uint32_t shard);

// Who is to follow owners of the shard, or to get a place more: they receive what owners do, and
// count for nothing.
uint32_t heirs_list(const struct node *node, uint32_t shard, uint64_t out[REPLICAS_MAX]);
bool heir_is_self(const struct node *node, uint32_t shard);

// The epoch that gave this node its place among the owners; 0: it owns none of the shard.
uint64_t owner_since(const struct node *node, uint32_t shard);

// That node has got a place of the shard, and the record still names whose word it needs.
bool owner_takes_over(const struct node *node, uint32_t shard, uint64_t id);

// The epoch in which the shard last got another owner: both sides of a request must agree about it.
uint64_t owners_generation(const struct node *node, uint32_t shard);

// The fallback nodes of a shard in order, as member indices that end with MEMBER_NONE. The list is
// cached, and valid until the next call of either function.
const uint16_t *stand_ins_list(struct node *node, uint32_t shard);
void stand_ins_forget(struct node *node);

// An owner was declared dead, and nobody has followed yet: what it once had may be nowhere else.
bool owner_is_missing(const struct node *node, uint32_t shard);

// The key of a name, with its shard. ERR_TOO_LARGE, ERR_INVALID.
int key_locate(const struct node *node, struct slice bucket, struct slice name, struct key *out);

// What nodes call a shard among themselves when they repair: its number, and once shards have
// doubled how many there are + its number. So no two ever mean different keys by one name, though
// one of them may not have doubled yet.
uint32_t shard_name(const struct node *node, uint32_t shard);

// The shard of that name; UINT32_MAX: it is of another number of shards.
uint32_t shard_named(const struct node *node, uint32_t name);

// The same of a tree key: without a name.
struct key key_locate_tree(const struct node *node, const uint8_t tree_key[TREE_KEY_SIZE]);

#endif
