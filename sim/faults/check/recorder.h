// SPDX-License-Identifier: Apache-2.0
// Records the incidents that topologies, messages and applied deltas reveal. faults.c records the
// incidents that it injects.
#ifndef SIM_FAULTS_CHECK_RECORDER_H
#define SIM_FAULTS_CHECK_RECORDER_H

#include "sim/cluster/world/sim.h"
#include "sim/faults/checker/incidents.h"

// Zero it, then set `sim` and `feed_bytes`.
struct recorder {
    struct sim *sim;
    uint64_t feed_bytes; // the bound of a change log
    struct incidents incidents;
    uint64_t epoch;                     // of the newest topology
    uint64_t owned[INCIDENT_NODES_MAX]; // the slots of each node in that topology
    uint64_t moved[INCIDENT_NODES_MAX]; // those that each node has gained or lost
    struct table records;               // by record of a Redis bucket: what has been written to it
    struct table coordinators;          // by Redis key: the actor of its last new version
};

void recorder_done(struct recorder *recorder);

void recorder_topology(struct recorder *recorder, const struct topology *topology);
void recorder_message(struct recorder *recorder, uint32_t from, uint32_t to,
                      const struct message *message);
void recorder_applied(struct recorder *recorder, uint32_t node, const struct key *key,
                      const struct delta *delta);

// Whether the node is running and, according to its own topology, owns the key.
bool recorder_is_owner(const struct recorder *recorder, uint32_t node, const struct key *key);

#endif
