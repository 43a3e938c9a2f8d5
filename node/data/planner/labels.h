// SPDX-License-Identifier: Apache-2.0
// A node's region, zone, host and weight settings enter the topology when it joins. After that
// only a plan changes them, so the settings of a restarted node may differ from what is in effect.
#ifndef NODE_DATA_PLANNER_LABELS_H
#define NODE_DATA_PLANNER_LABELS_H

#include "node/data/topology.h"

struct labels {
    uint64_t id;
    const char *name;
    const char *zone;
    const char *host;
    uint32_t weight;
    const char *region;
};

struct labels labels_of(const struct member *member); // borrows its texts

// Whether a configured value is not in effect; if so, appends a sentence with both values and the
// plan steps that apply the configured one. A setting at its default never differs: a plan may
// have changed it on purpose.
bool labels_explain(const struct labels *configured, const struct labels *recorded,
                    struct buffer *out);

// For a node outside the topology: the id of the one member that has the node's name and was not
// declared dead. Otherwise 0.
uint64_t labels_namesake(const struct topology *topology, uint64_t id, const char *name);

#endif
