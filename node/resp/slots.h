// SPDX-License-Identifier: Apache-2.0
// Who serves which slots of Redis Cluster, from the topology: of each row of owners the first that
// is alive and speaks RESP is the master, the others replicas. Any node takes any key; a client
// that goes by this saves a hop.
#ifndef NODE_RESP_SLOTS_H
#define NODE_RESP_SLOTS_H

#include "node/resp/task.h"

// Slots with one row of owners.
struct slot_range {
    uint16_t first;
    uint16_t last;
    uint16_t nodes[REPLICAS_MAX]; // indices into `nodes`, the master first
    uint32_t count;               // 0: nobody who owns them is there
};

struct slot_node {
    uint64_t id;
    const char *address; // "host:port"; NULL: it is not there, or speaks no RESP
};

struct slot_map {
    struct slot_node *nodes;
    uint32_t node_count;
    struct slot_range *ranges; // ascending
    uint32_t range_count;
    uint32_t shards;
};

// All of it lives in the arena of the task. The reply is one to METHOD_TOPOLOGY of a cluster.
void slot_map_make(struct task *task, const struct reply *reply, struct slot_map *out);

// The range of a shard.
const struct slot_range *slot_map_find(const struct slot_map *map, uint32_t shard);

// The owners of a slot, as indices of members.
const uint16_t *slot_owners(const struct topology *topology, uint32_t slot);

// The address under which a member appears in the map, or NULL if it does not.
const char *slot_address(const struct session *session, const struct member_view *view);

struct slot_endpoint {
    struct slice host; // without brackets
    int port;
};
struct slot_endpoint slot_endpoint_of(const char *address);

#endif
