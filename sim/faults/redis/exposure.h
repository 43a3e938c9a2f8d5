// SPDX-License-Identifier: Apache-2.0
// Records which keys a fault has reached. The requests of the Redis front end are inspected when
// they begin and end, and the checkers exempt only keys for which this has found an incident.
#ifndef SIM_FAULTS_REDIS_EXPOSURE_H
#define SIM_FAULTS_REDIS_EXPOSURE_H

#include "sim/faults/frontend/frontend.h"

struct exposed_request {
    uint64_t hash;  // of its key, or of the place at which it lists a shard
    uint64_t slots; // of that shard; 0: it is no listing
    uint64_t began_us;
    uint32_t node;
    bool is_program;
    bool locks_at_leader;
    bool awaits_repair;      // a corrupt or lagging leader must not cost that program its atomicity
    bool is_ignored;         // it concerns no keys
    struct program_run *run; // of a program in a cluster with regions, or NULL
    uint64_t node_began_us;  // on the monotonic clock of its node
};

struct exposed_request redis_exposure_begin(const struct frontend *frontend, uint32_t node,
                                            const struct request *request);
void redis_exposure_end(const struct frontend *frontend, const struct exposed_request *request,
                        int err);

// Whether the request's node regards a member as stuck, and therefore does not wait for its reply.
bool redis_exposure_has_stuck_peer(const struct frontend *frontend,
                                   const struct exposed_request *request);

#endif
