// SPDX-License-Identifier: Apache-2.0
// Which options have an effect beside the others. One that has none is no mistake, but whoever gave
// it thinks that it has.
#ifndef SIM_STUDY_PLACEMENT_EFFECT_H
#define SIM_STUDY_PLACEMENT_EFFECT_H

#include "sim/study/placement/options.h"

// True when the option of that long name stands on the command line.
bool options_given(const struct options *options, const char *name);

// Appends a line for each option that changes nothing, with the reason.
void effects_find(const struct options *options, struct buffer *out);

// The given options that change the result but appear in no label of a row, as they can be typed
// again. NULL if there are none.
const char *effects_unlabelled(const struct options *options, struct arena *arena);

// ERR_INVALID for options of a trace that have no effect: they came after the first release, so no
// script relies on their being passed over. `why` says which.
int effects_refuse(const struct options *options, struct buffer *why);

#endif
