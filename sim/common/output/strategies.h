// SPDX-License-Identifier: Apache-2.0
// The two tables of `quorate-sim conflicts`. Its rows have the strategy in place of a scheme.
#ifndef SIM_COMMON_OUTPUT_STRATEGIES_H
#define SIM_COMMON_OUTPUT_STRATEGIES_H

#include "sim/common/output/answer.h"

void strategies_answer(const struct view *view, struct answer *answer);
void strategies_costs(const struct view *view, struct answer *answer);

#endif
