// SPDX-License-Identifier: Apache-2.0
// A run under way (trial.c), and what is looked at while it goes.
#ifndef SIM_FAULTS_CHECK_RUNNING_H
#define SIM_FAULTS_CHECK_RUNNING_H

#include "base/table.h"
#include "sim/faults/check/counting.h"
#include "sim/faults/check/folds.h"
#include "sim/faults/check/frontends.h"
#include "sim/faults/check/inspect.h"
#include "sim/faults/check/loss.h"
#include "sim/faults/check/moves.h"
#include "sim/faults/check/promises.h"
#include "sim/faults/check/recorder.h"
#include "sim/faults/check/trial.h"
#include "sim/faults/check/users.h"
#include "sim/faults/check/wan.h"
#include "sim/faults/check/watchers.h"
#include "sim/faults/checker/issued.h"
#include "sim/faults/checker/proposed.h"

struct running {
    const struct trial *trial;
    struct knobs knobs;
    struct sim *sim;
    struct users *users;
    struct counting *counting;
    struct frontend *frontend; // a list; NULL: all clients use the native API
    struct watchers *watchers; // NULL: none
    struct faults *faults;
    struct history history;
    struct verdict verdict;
    struct inspect inspect;
    struct moves moves;
    struct loss loss;
    struct folds folds;
    struct layout layout;
    struct wan wan;
    struct issued issued;
    struct early early;
    struct acks acks;
    struct contexts contexts;
    struct recorder recorder;
    struct proposed proposed;
    struct table deltas;                        // that have changed an owner's replica, by delta_id
    uint64_t healthy_from_us, healthy_until_us; // when no fault can excuse a failed request
    bool whole;                                 // all nodes are up at the end
    struct table asked_for_little;              // ops of reads that take what there is
};

// Lets time pass until links and gossip have come round, and what was in flight has ended.
void running_settle(struct running *run);

// Reads the replicas into run->inspect, and counts their differences and unfinished plans.
uint64_t running_differences(struct running *run);

// Lets time pass until there is no such difference, or too much of it has passed.
void running_converge(struct running *run);

// A key's extra context keeps the dot of a lost write for as long as its actor runs. This restarts
// the node if such a dot is its own, and lets the cluster converge.
void running_retire_actor(struct running *run, uint32_t node);

// What the world is to call, with the run as their data.
struct sim_calls running_calls(const struct running *run);

#endif
