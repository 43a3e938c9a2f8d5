// SPDX-License-Identifier: Apache-2.0
#include "node/core/runtime/owners.h"

#include "node/data/region.h"

#include <stdlib.h>

bool member_is(const struct node *node, uint64_t id)
{
    return node->topology && topology_member(node->topology, id) >= 0;
}

bool member_is_dead(const struct node *node, uint64_t id)
{
    int member = node->topology ? topology_member(node->topology, id) : -1;

    return member >= 0 && node->topology->members[member].role == ROLE_DEAD;
}

bool disk_is_new(const struct node *node)
{
    uint64_t disk = node->topology->members[node->self].disk;

    return disk ? disk != disk_id(node) : node->disk || !node->has_accepted;
}

uint64_t disk_id(const struct node *node)
{
    return node->disk ? node->disk : store_id(node->store);
}

uint32_t members_count(const struct node *node)
{
    return node->topology->member_count;
}

uint64_t member_at(const struct node *node, uint32_t index)
{
    return node->topology->members[index].id;
}

uint32_t replicas_count(const struct node *node)
{
    return node->topology->replicas;
}

uint32_t owners_list(const struct node *node, uint32_t shard, uint64_t out[REPLICAS_MAX])
{
    const uint16_t *owners = topology_owners(node->topology, shard);

    check(shard < node->topology->shards && node->topology->replicas <= REPLICAS_MAX);
    for (uint32_t rank = 0; rank < node->topology->replicas; rank++)
        out[rank] = member_at(node, owners[rank]);
    return node->topology->replicas;
}

int owner_rank(const struct node *node, uint32_t shard, uint64_t id)
{
    int member = topology_member(node->topology, id);

    check(shard < node->topology->shards);
    if (member < 0 || node->topology->members[member].role == ROLE_DEAD)
        return -1;
    return topology_rank(node->topology, shard, member);
}

bool owner_is_self(const struct node *node, uint32_t shard)
{
    return node->self >= 0 && node->topology->members[node->self].role != ROLE_DEAD &&
           topology_rank(node->topology, shard, node->self) >= 0;
}

uint32_t heirs_list(const struct node *node, uint32_t shard, uint64_t out[REPLICAS_MAX])
{
    uint16_t newcomer = topology_newcomer(node->topology, shard);
    uint32_t count = 0;

    if (newcomer != MEMBER_NONE)
        out[count++] = member_at(node, newcomer);
    for (uint32_t rank = 0; node->topology->handover_count && rank < node->topology->replicas;
         rank++) {
        const struct handover *handover = topology_handover(node->topology, shard, rank);

        if (handover && handover->heir != MEMBER_NONE)
            out[count++] = member_at(node, handover->heir);
    }
    return count;
}

bool heir_is_self(const struct node *node, uint32_t shard)
{
    return topology_heir_rank(node->topology, shard, node->self) >= 0 ||
           (node->self >= 0 && topology_newcomer(node->topology, shard) == node->self);
}

uint64_t owner_since(const struct node *node, uint32_t shard)
{
    int rank = node->self < 0 ? -1 : owner_rank(node, shard, node->settings.self.id);

    return rank < 0 ? 0 : topology_since(node->topology, shard, (uint32_t)rank);
}

bool owner_takes_over(const struct node *node, uint32_t shard, uint64_t id)
{
    int rank = owner_rank(node, shard, id);
    const struct handover *handover =
        rank < 0 ? NULL : topology_handover(node->topology, shard, (uint32_t)rank);

    return handover && handover->need_count;
}

uint64_t owners_generation(const struct node *node, uint32_t shard)
{
    return topology_generation(node->topology, shard);
}

bool owner_is_missing(const struct node *node, uint32_t shard)
{
    for (uint32_t rank = 0; rank < node->topology->replicas; rank++) {
        if (topology_is_orphan(node->topology, shard * node->topology->replicas + rank))
            return true;
    }
    return false;
}

const uint16_t *stand_ins_list(struct node *node, uint32_t shard)
{
    enum { CACHE_BYTES = 256 << 10, ENTRY_BYTES = 48 };
    uint16_t *order = table_find(&node->stand_ins, shard);
    size_t size = (members_count(node) + 1) * sizeof *order;

    if (order)
        return order;
    if (node->stand_ins.count * (size + ENTRY_BYTES) >= CACHE_BYTES)
        stand_ins_forget(node);
    order = memory_new(size);
    order[topology_stand_ins(node->topology, shard, order)] = MEMBER_NONE;
    table_set(&node->stand_ins, shard, order);
    return order;
}

void stand_ins_forget(struct node *node)
{
    uint16_t *order;

    for (size_t at = 0; (order = table_next(&node->stand_ins, &at));)
        free(order);
    table_done(&node->stand_ins);
}

uint32_t shard_name(const struct node *node, uint32_t shard)
{
    return node->topology->doublings ? node->topology->shards + shard : shard;
}

uint32_t shard_named(const struct node *node, uint32_t name)
{
    uint32_t shards = node->topology ? node->topology->shards : 0;
    uint32_t front = shards && node->topology->doublings ? shards : 0;

    return name >= front && name - front < shards ? name - front : UINT32_MAX;
}

int key_locate(const struct node *node, struct slice bucket, struct slice name, struct key *out)
{
    return key_make(node->topology->seed, node->topology->shards, bucket, name, out);
}

struct key key_locate_tree(const struct node *node, const uint8_t tree_key[TREE_KEY_SIZE])
{
    return key_of_tree(tree_key, node->topology->shards);
}

const char *region_own(const struct node *node)
{
    return node->self < 0 ? node->settings.self.region : node->topology->members[node->self].region;
}

uint32_t owners_local(const struct node *node, uint32_t shard)
{
    return topology_region_ranks(node->topology, shard, region_own(node));
}

bool member_is_remote(const struct node *node, uint64_t id)
{
    int member = cluster_has_regions(node) ? topology_member(node->topology, id) : -1;

    return member >= 0 && strcmp(node->topology->members[member].region, region_own(node)) != 0;
}
