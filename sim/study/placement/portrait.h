// SPDX-License-Identifier: Apache-2.0
// What a trace is like, in a line or two: whoever reads it sees whether the right thing was read.
#ifndef SIM_STUDY_PLACEMENT_PORTRAIT_H
#define SIM_STUDY_PLACEMENT_PORTRAIT_H

#include "sim/common/workload/traces.h"

// Appends lines, each with its line feed.
void portrait_add(const struct traces *traces, const char *path, struct buffer *out);

#endif
