// SPDX-License-Identifier: Apache-2.0
// How long requests took, and how they failed, counted since the node started. Nothing fades: who
// reads it now and then takes the difference, and adds up what several nodes say.
#ifndef NODE_DATA_LATENCIES_H
#define NODE_DATA_LATENCIES_H

#include "base/err.h"
#include "node/data/message.h"

enum { LATENCY_STEPS = 16 };
extern const uint32_t latency_steps_us[LATENCY_STEPS]; // 100 us to 10 s

// By ERR_* without its sign, from 1. A union is as large as its largest member: the numbers may
// have gaps.
union latency_errs {
#define X(name, number, ...) char of_##name[1 - (number)];
    ERR_MAP(X)
#undef X
};
enum { LATENCY_ERRS = sizeof(union latency_errs) };

struct latency {
    uint64_t counts[LATENCY_STEPS + 1]; // no longer than that step; the last: longer than all
    uint64_t sum_us;
};

struct latencies {
    struct latency done[METHOD_COUNT];
    uint64_t failed[METHOD_COUNT][LATENCY_ERRS];
};

void latencies_add(struct latencies *latencies, enum method method, uint64_t took_us);
void latencies_add_failure(struct latencies *latencies, enum method method, int err);

#endif
