// SPDX-License-Identifier: Apache-2.0
// The partners and lanes of a topology, in the status and in the preview of a plan.
#ifndef CLIENT_CLI_CLUSTER_CLI_PLACEMENT_H
#define CLIENT_CLI_CLUSTER_CLI_PLACEMENT_H

#include "node/data/topology.h"

// Both add nothing unless the cluster limits the partners of its nodes.
void partners_text(const struct topology *topology, struct buffer *out);
void partners_json(const struct topology *topology, struct buffer *out);

// Adds a line if the step `align` would move more replicas.
void lanes_advise(const struct topology *planned, struct buffer *out);

#endif
