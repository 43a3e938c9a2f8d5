// SPDX-License-Identifier: Apache-2.0
// The sheets of the question `growth`: a line for each step, schemes side by side.
#ifndef SIM_COMMON_OUTPUT_STEPS_H
#define SIM_COMMON_OUTPUT_STEPS_H

#include "sim/common/output/view.h"

void steps_write(const struct view *view, const struct table_setup *setup, struct buffer *out);

#endif
