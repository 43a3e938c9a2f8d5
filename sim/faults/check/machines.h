// SPDX-License-Identifier: Apache-2.0
// The machines and the network that the knobs describe.
#ifndef SIM_FAULTS_CHECK_MACHINES_H
#define SIM_FAULTS_CHECK_MACHINES_H

#include "sim/cluster/world/sim.h"
#include "sim/faults/check/knobs.h"

void machines_make(const struct knobs *knobs, struct sim_settings *out);

// Where some messages take very long nothing can be promised in a bounded time, nor where writes
// can overtake checkpoints.
bool machines_keep_up(const struct knobs *knobs);

// Whether handing a shard over takes much less time than a request may.
bool machines_are_fast(const struct knobs *knobs);

// Gives machines that do not keep up fast checkpoints and links, or their own again.
void machines_speed_up(const struct knobs *knobs, struct sim *sim, bool is_on);

#endif
