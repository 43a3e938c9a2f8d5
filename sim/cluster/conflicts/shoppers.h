// SPDX-License-Identifier: Apache-2.0
// One repetition of `quorate-sim conflicts`. Shoppers arrive at random. Each reads a cart through
// the C library, thinks, and then adds a new item or removes one that it saw.
#ifndef SIM_CLUSTER_CONFLICTS_SHOPPERS_H
#define SIM_CLUSTER_CONFLICTS_SHOPPERS_H

#include "sim/cluster/experiment/setup.h"
#include "sim/study/question/question.h"

enum strategy { STRATEGY_LWW, STRATEGY_UNION, STRATEGY_SET, STRATEGY_CAS, STRATEGIES };

struct shop_setup {
    struct cluster_setup cluster; // first, because trial.cluster points here
    enum strategy strategy;
    double think_ms, remove_share;
    double partition_s; // in the middle of the measured time; 0: none
    double skew_ms;     // by which the clocks of the minority are ahead
};

extern const struct question question_conflicts;

#endif
