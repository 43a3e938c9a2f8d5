// SPDX-License-Identifier: Apache-2.0
// The data of the Comparison view. It comes from the options, experiments and sentences of
// `quorate-sim placement`, so the page cannot differ from that command.
#ifndef SIM_SCENARIO_EXPLORE_COMPARE_H
#define SIM_SCENARIO_EXPLORE_COMPARE_H

#include "base/buffer.h"

enum compare_kind {
    // {"verdict", "result"}: the command's sentence on static sharding against the ring, and the
    // rows of its JSON that the page draws
    COMPARE_MEANS,
    COMPARE_SAMPLE // the command's whole JSON for one sample
};

// `options` are valid options of `placement`, each after one blank. Appends the JSON. If the
// options do not fit together, returns false and appends the reason.
bool compare_write(enum compare_kind kind, struct slice options, struct buffer *out);

#endif
