// SPDX-License-Identifier: Apache-2.0
// What would relieve the busiest member, according to the planner.
#ifndef NODE_REPORT_ADVICE_H
#define NODE_REPORT_ADVICE_H

#include "node/report/top.h"

enum advice {
    ADVICE_IDLE,     // too few requests or reports to judge
    ADVICE_BALANCED, // no member is overloaded
    ADVICE_KEY,      // one key dominates, so no placement helps
    ADVICE_DOUBLE,   // a balance would help only after a doubling
    ADVICE_BALANCE,  // a balance would help
    ADVICE_UNEVEN    // a member is overloaded, but no move that is allowed helps
};

extern const char *const advice_names[]; // the same in lower case

// Appends a few sentences.
enum advice advice_add(const struct top *top, struct buffer *out);

#endif
