// SPDX-License-Identifier: Apache-2.0
// The order of a trace's keys, for range scans and for schemes that do not hash.
//
// If all keys are a common prefix and a whole number, they sort by that number. Other keys sort as
// in a dictionary: by their bytes, ignoring ASCII case. Up to three keys, such as a header line,
// may lack the prefix or the number without changing the order of the others.
#ifndef SIM_COMMON_WORKLOAD_ORDER_H
#define SIM_COMMON_WORKLOAD_ORDER_H

#include "sim/common/workload/traces.h"

// Both are fractions of 2^64, so a scheme can use either in place of a hash.
struct key_place {
    uint64_t rank; // among the distinct keys of all windows
    // Ignores how many keys are nearby. Numbers are scaled from the smallest to the largest. For
    // text, each character that follows the common prefix gets an equal part, except for rare ones
    // from another alphabet.
    uint64_t alphabet;
};

// Fills the `places` of every window. `note` gets a line that names the order; it may be NULL.
void traces_order(struct traces *traces, struct buffer *note);

#endif
