// SPDX-License-Identifier: Apache-2.0
// A folded clock claims all old writes. Clients seldom notice where that is untrue, since tokens
// claim them too. So the copies are looked at when a fold is first proposed.
#ifndef SIM_FAULTS_CHECK_FOLDS_H
#define SIM_FAULTS_CHECK_FOLDS_H

#include "sim/cluster/world/sim.h"
#include "sim/faults/checker/verdict.h"

struct folds {
    uint32_t judged; // the last one
};

// Of a message that a node sends: no node that runs has an old dot that an owner lacks.
void folds_message(struct folds *folds, const struct sim *sim, uint32_t from,
                   const struct message *message, struct verdict *verdict);

#endif
