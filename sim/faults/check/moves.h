// SPDX-License-Identifier: Apache-2.0
// The operator who changes the cluster while it runs: members join, leave, are replaced, weigh
// something else, are declared dead; often before the last change has come to its end. Clocks are
// folded, and an upgrade is finalized.
#ifndef SIM_FAULTS_CHECK_MOVES_H
#define SIM_FAULTS_CHECK_MOVES_H

#include "base/rng.h"
#include "node/data/topology.h"
#include "sim/cluster/world/sim.h"
#include "sim/faults/check/regions.h"

enum { MOVES_WHY_SIZE = 256 };

struct moves {
    struct sim *sim;
    const struct knobs *knobs;
    struct rng rng;
    uint32_t founders;
    uint32_t victim; // the only one that may be declared dead
    struct layout layout;
    const uint64_t *lost; // the nodes of a region that was lost; they may be declared dead too
    uint64_t tickets;
    bool ended;
    bool has_aborted;         // an abort can leave a mixture of two tables
    struct topology *newest;  // that any node follows
    uint64_t places;          // that changed hands, each counted once between two looks
    uint64_t burials;         // how often a member was seen to be dead that was not before
    uint64_t crowded_epoch;   // in which two processes of one node owned a shard; 0: none
    uint64_t scattered_epoch; // in which a plan exceeded the limit on partners; 0: none
};

// How many nodes the cluster begins with; the others join later.
uint32_t moves_founders(const struct knobs *knobs, uint64_t seed);

void moves_init(struct moves *moves, struct sim *sim, const struct knobs *knobs, uint64_t seed);
void moves_done(struct moves *moves);

// From now on the cluster is changed; until moves_end.
void moves_begin(struct moves *moves, uint32_t victim, const uint64_t *lost);
void moves_end(struct moves *moves);

// Commits a plan in which the nodes of the first `regions` regions join and get their replicas.
void moves_spread(struct moves *moves, uint32_t regions);

// The newest record of all nodes that are up.
const struct topology *moves_look(struct moves *moves);

// Whether all has come to its end that was planned, and all nodes know; else what has not.
bool moves_settled(struct moves *moves, char *why, size_t size);

#endif
