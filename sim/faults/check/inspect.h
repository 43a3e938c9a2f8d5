// SPDX-License-Identifier: Apache-2.0
// What the stores of a world hold, as the checkers want it.
#ifndef SIM_FAULTS_CHECK_INSPECT_H
#define SIM_FAULTS_CHECK_INSPECT_H

#include "sim/faults/check/users.h"
#include "sim/faults/checker/state.h"

struct inspect {
    struct replica_states states;
    struct arena arena;
};

// Reads all replicas of processes that are up: owners' ones, and others that hold something. Good
// until time passes, except for the clocks and digests, which are copies.
void inspect_read(struct inspect *inspect, struct sim *sim, const struct topology *topology);
void inspect_done(struct inspect *inspect);

// Whether a key names a write of the node's present life that both its copy and the node lack.
bool inspect_names_lost(const struct inspect *inspect, const struct sim *sim, uint32_t node);

// Whether a node stores a member of a set or hash that expires by then, an expiry register without
// members, or an unneeded reset that is dated ahead. The cluster deletes them by itself.
bool inspect_awaits_reaping(struct sim *sim, uint32_t node, uint64_t wall_ms);

#endif
