// SPDX-License-Identifier: Apache-2.0
// Options of the question `growth`.
#ifndef SIM_STUDY_PLACEMENT_STEPS_H
#define SIM_STUDY_PLACEMENT_STEPS_H

#include "sim/study/placement/options.h"

option_reader choose_steps; // into a struct options
option_reader take_rate;    // double, bytes a second: "100MB/s"

// When all options have been read: what suits a history that nobody gave copies or popularity. It
// is shown for one theta, and has no more copies than there are nodes at any time. The question
// drift gets its own defaults here too.
void steps_suit(struct options *options);

#endif
