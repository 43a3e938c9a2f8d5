// SPDX-License-Identifier: Apache-2.0
// The slot is in the lowest bits of a key's hash, reversed (node/data/group.h). So the shards in
// the order of their reversed numbers are runs of slots; where there are more shards than slots,
// the first of those that share a slot stands for all.
#include "node/resp/slots.h"

#include "base/bits.h"

#include <stdlib.h>

static uint32_t reversed(uint32_t number, uint32_t bits)
{
    return bits ? (uint32_t)(bits_reverse(number) >> (64 - bits)) : 0;
}

// Of a power of two, up to that of the slots.
static uint32_t bits_of(uint32_t shards)
{
    uint32_t bits = 0;

    while (bits < SLOT_BITS && (uint32_t)1 << bits < shards)
        bits++;
    return bits;
}

const uint16_t *slot_owners(const struct topology *topology, uint32_t slot)
{
    return topology_owners(topology, reversed(slot, SLOT_BITS) & (topology->shards - 1));
}

const char *slot_address(const struct session *session, const struct member_view *view)
{
    if (view->state != MEMBER_ALIVE && view->member.id != session->all->self)
        return NULL;
    return session->all->calls->address(session->client, view->member.id);
}

struct slot_endpoint slot_endpoint_of(const char *address)
{
    const char *colon = strrchr(address, ':');
    struct slice host = slice_of(address, (size_t)(colon - address));

    if (host.size > 2 && host.data[0] == '[')
        host = slice_of(host.data + 1, host.size - 2);
    return (struct slot_endpoint){host, atoi(colon + 1)};
}

static void list_nodes(struct task *task, const struct reply *reply, struct slot_map *out)
{
    const struct topology *topology = reply->cluster.topology;

    out->node_count = topology->member_count;
    out->nodes = arena_new(&task->arena, out->node_count * sizeof *out->nodes);
    for (uint32_t i = 0; i < out->node_count; i++)
        out->nodes[i].id = topology->members[i].id;
    for (uint32_t i = 0; i < reply->cluster.member_count; i++) {
        const struct member_view *view = &reply->cluster.members[i];
        int at = topology_member(topology, view->member.id);

        if (at >= 0)
            out->nodes[at].address = slot_address(task->session, view);
    }
}

void slot_map_make(struct task *task, const struct reply *reply, struct slot_map *out)
{
    const struct topology *topology = reply->cluster.topology;
    uint32_t bits = bits_of(topology->shards);

    *out = (struct slot_map){.shards = topology->shards, .range_count = (uint32_t)1 << bits};
    list_nodes(task, reply, out);
    out->ranges = arena_new(&task->arena, out->range_count * sizeof *out->ranges);
    for (uint32_t i = 0; i < out->range_count; i++) {
        const uint16_t *owners = slot_owners(topology, i << (SLOT_BITS - bits));
        struct slot_range *range = &out->ranges[i];

        range->first = (uint16_t)(i << (SLOT_BITS - bits));
        range->last = (uint16_t)(((i + 1) << (SLOT_BITS - bits)) - 1);
        for (uint32_t rank = 0; rank < topology->replicas; rank++) {
            if (out->nodes[owners[rank]].address)
                range->nodes[range->count++] = owners[rank];
        }
    }
}

const struct slot_range *slot_map_find(const struct slot_map *map, uint32_t shard)
{
    return &map->ranges[reversed(shard & (map->range_count - 1), bits_of(map->range_count))];
}
