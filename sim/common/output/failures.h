// SPDX-License-Identifier: Apache-2.0
// The tables of `quorate-sim gossip`. Each function fills an empty answer.
#ifndef SIM_COMMON_OUTPUT_FAILURES_H
#define SIM_COMMON_OUTPUT_FAILURES_H

#include "sim/common/output/answer.h"

void failures_answer(const struct view *view, struct answer *answer); // with UDP and TCP
void failures_without_tcp(const struct view *view, struct answer *answer);

// Replaces the answer's table with one that has both transports, and only numbers in its cells.
void failures_for_csv(const struct view *view, struct answer *answer);

#endif
