// SPDX-License-Identifier: Apache-2.0
// One repetition of `quorate-sim gossip`.
#ifndef SIM_CLUSTER_EXPERIMENT_POOL_H
#define SIM_CLUSTER_EXPERIMENT_POOL_H

#include "gossip/settings.h"
#include "sim/study/placement/list.h"
#include "sim/study/question/question.h"

enum { POOL_MAX = 1000 };

struct detection_setup {
    const struct list *loss; // each value is measured in a pool of its own
    uint32_t seconds;
    struct swim_timing timing;
    bool checks_loss;          // members measure the loss after a failed probe (gossip/loss.c)
    uint32_t paused;           // the first members of the pool, which pause together; may be 0
    uint64_t pause_ms, gap_ms; // from the end of one pause to the start of the next
};

extern const struct question question_gossip;

#endif
