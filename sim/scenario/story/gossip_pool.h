// SPDX-License-Identifier: Apache-2.0
// A gossip pool for scenarios: the real gossip/ code on the network of sim/cluster/swarm, with no
// store. The type is opaque because the headers of gossip/ and of the node define the same names.
#ifndef SIM_SCENARIO_STORY_GOSSIP_POOL_H
#define SIM_SCENARIO_STORY_GOSSIP_POOL_H

#include "sim/scenario/story/recording.h"

struct gossip_pool;

struct gossip_pool_setup {
    uint32_t nodes;    // at most RECORDING_NODES_MAX
    uint32_t founders; // the first nodes, which run from the start; at least 1
    uint64_t seed;
    struct recording *recording; // may be NULL
};

// Returns once the founders know each other.
struct gossip_pool *gossip_pool_new(const struct gossip_pool_setup *setup);
void gossip_pool_free(struct gossip_pool *pool);

uint32_t gossip_pool_nodes(const struct gossip_pool *pool);

// Nodes count from 0. A node that starts joins every running node. These do nothing if the node is
// already in that state.
void gossip_pool_start(struct gossip_pool *pool, uint32_t node);
void gossip_pool_stop(struct gossip_pool *pool, uint32_t node);
void gossip_pool_pause(struct gossip_pool *pool, uint32_t node, bool paused);
void gossip_pool_cut(struct gossip_pool *pool, uint32_t from, uint32_t to, bool cut);

// Both append a line for each change in a node's view of the members.
void gossip_pool_pass(struct gossip_pool *pool, uint64_t ms, struct buffer *out);

// Runs until one node suspects `node`, or until all other running nodes see it as alive or dead.
// Returns whether that happened within `ms`.
enum gossip_pool_goal { POOL_SUSPECT, POOL_ALIVE, POOL_DEAD };
bool gossip_pool_until(struct gossip_pool *pool, uint32_t node, enum gossip_pool_goal goal,
                       uint64_t ms, struct buffer *out);

// Appends each node's view of the members.
void gossip_pool_show(const struct gossip_pool *pool, struct buffer *out);

// Ends the current frame of the recording, if there is one.
void gossip_pool_flush(struct gossip_pool *pool);

#endif
