// SPDX-License-Identifier: Apache-2.0
// What was varied and makes no difference to a metric, such as R to the keys on a node: a chart of
// it would show the same panel again and again.
#ifndef SIM_COMMON_OUTPUT_IDLE_H
#define SIM_COMMON_OUTPUT_IDLE_H

#include "sim/common/output/view.h"

// The view without labels that change none of the spots: they no longer vary, and of cases that
// differ in them alone the first is there. Schemes and their own parameters always stay.
struct view view_without_idle(const struct view *view, const struct spot *spots, size_t count);

#endif
