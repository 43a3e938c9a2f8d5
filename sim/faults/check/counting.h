// SPDX-License-Identifier: Apache-2.0
// Clients that count, and keep sets, in a bucket of types. What they are shown is judged as it
// comes (sim/faults/checker/counted.h), and all of it once more when everything is healed.
#ifndef SIM_FAULTS_CHECK_COUNTING_H
#define SIM_FAULTS_CHECK_COUNTING_H

#include "sim/cluster/world/sim.h"
#include "sim/faults/check/knobs.h"
#include "sim/faults/checker/verdict.h"

struct counting;

struct counting *counting_new(struct sim *sim, const struct knobs *knobs, uint64_t seed,
                              struct verdict *verdict);
void counting_free(struct counting *counting);

void counting_begin(struct counting *counting);
void counting_end(struct counting *counting); // what is in flight ends by itself

// All are healed, and the replicas equal: asks for everything. The answers come while time passes.
void counting_look(struct counting *counting);

// What the world calls. False: the request is somebody else's.
bool counting_reply(struct counting *counting, uint64_t ticket, const struct reply *reply);
bool counting_refused(struct counting *counting, uint64_t ticket);
void counting_closed(struct counting *counting, uint32_t node);

#endif
