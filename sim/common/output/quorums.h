// SPDX-License-Identifier: Apache-2.0
// What N, R and W cost: latency, stale reads and tolerated failures. The view is of the question
// `cluster` or `staleness`.
#ifndef SIM_COMMON_OUTPUT_QUORUMS_H
#define SIM_COMMON_OUTPUT_QUORUMS_H

#include "sim/common/output/answer.h"
#include "sim/common/output/chart.h"

bool quorums_vary(const struct view *view);

// A line for each case, and a sentence without a capital or a full stop.
void quorums_answer(const struct view *view, struct answer *answer);

// Latency against staleness, with a point for each N, R and W. False if there are fewer than two.
bool quorums_chart(const struct view *view, struct chart *out);

#endif
