// SPDX-License-Identifier: Apache-2.0
// Observes deferred dots (node/core/store.h), and their adoption if no replica can supply them.
#ifndef SIM_FAULTS_CHECK_DEFERRAL_H
#define SIM_FAULTS_CHECK_DEFERRAL_H

#include "sim/cluster/world/sim.h"
#include "sim/faults/checker/verdict.h"

// These count the probes of deferral. Call them from sim_calls.message and sim_calls.applied.
void deferral_message(struct sim *sim, uint32_t from, const struct message *message);
void deferral_applied(struct sim *sim, const struct delta *delta);

// S10: whether a repeated delta, which the store has yet to apply, adds the deferred dot of a
// version that it carries, and leaves the key's versions as they are.
bool deferral_ends(struct store *store, const struct key *key, const struct delta *delta);

// S22: an adoption removes no version from the merge of all owners. Call it from sim_calls.applied.
void adoption_check(struct sim *sim, uint32_t node, const struct key *key,
                    const struct delta *delta, struct verdict *verdict);

#endif
