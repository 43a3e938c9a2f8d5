// SPDX-License-Identifier: Apache-2.0
// L4: the phases of a run in which requests must succeed although nodes are down.
#ifndef SIM_FAULTS_CHECK_LIVENESS_H
#define SIM_FAULTS_CHECK_LIVENESS_H

#include "sim/faults/check/running.h"

// Ends the faults, holds down as many nodes as the quorums allow, and sends requests to the others.
void liveness_check_core(struct running *run);

// A native request has failed. It did not have to succeed if a topology change has left its shard
// without a quorum in the core, or if requests of another API have filled the node.
void liveness_see_failure(struct running *run, struct asked *asked, const struct key *key,
                          const struct reply *reply);

// Restarts nodes of a converged cluster gracefully, one at a time, while clients use the others.
void liveness_check_rolling(struct running *run);

// Pauses or cuts off one node of a converged cluster, and limits the waits of the retriers.
void liveness_check_silence(struct running *run);

#endif
