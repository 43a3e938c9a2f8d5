// SPDX-License-Identifier: Apache-2.0
#include "sim/study/question/question.h"

#include "sim/study/question/drifting.h"
#include "sim/study/question/growth.h"
#include "sim/study/question/latency.h"
#include "sim/study/question/replay.h"
#include "sim/study/question/staleness.h"

const struct question questions[] = {
    {"balance", "how evenly keys and load are spread over nodes and shards",
     QUESTION_USES_SCHEME | QUESTION_USES_WORKLOAD | QUESTION_USES_OPERATIONS | QUESTION_USES_R,
     question_balance},
    {"movement", "how much data a topology change moves, compared with the minimum",
     QUESTION_USES_SCHEME | QUESTION_USES_WORKLOAD | QUESTION_USES_OPERATIONS | QUESTION_USES_R,
     question_movement},
    {"growth", "data moved, time taken and balance as a cluster grows step by step",
     QUESTION_USES_SCHEME | QUESTION_USES_WORKLOAD | QUESTION_USES_R | QUESTION_USES_STEPS,
     question_growth},
    {"latency", "how long requests queue as load grows",
     QUESTION_USES_SCHEME | QUESTION_USES_WORKLOAD | QUESTION_USES_R | QUESTION_USES_W,
     question_latency},
    {"cost", "metadata size, lookup time and rebuild time (times are measured)",
     QUESTION_USES_SCHEME, question_cost},
    {"staleness", "probabilistically bounded staleness (PBS) of reads",
     QUESTION_USES_R | QUESTION_USES_W | QUESTION_USES_LEGS, question_staleness},
    {"drift", "load and data moved when hot keys change and a timer balances",
     QUESTION_USES_SCHEME | QUESTION_USES_WORKLOAD | QUESTION_USES_R | QUESTION_USES_CHANGES,
     question_drift},
    {"loss", "how likely simultaneous failures are to destroy data, and how much",
     QUESTION_USES_SCHEME | QUESTION_USES_OUTAGE, question_loss},
    {"ranges", "key ranges against hashing on a trace: load, data moved and nodes per range scan",
     QUESTION_USES_SCHEME | QUESTION_USES_WORKLOAD | QUESTION_USES_R | QUESTION_USES_SCAN,
     question_ranges},
    {0},
};
