// SPDX-License-Identifier: Apache-2.0
// What would relieve the busiest member, according to the planner.
#ifndef NODE_REPORT_ADVICE_H
#define NODE_REPORT_ADVICE_H

#include "node/report/top.h"

enum advice {
    ADVICE_IDLE,     // too few requests or reports to judge
    ADVICE_BALANCED, // no member is overloaded
    ADVICE_KEY,      // one key dominates, so no placement helps
    ADVICE_DOUBLE,   // a balance would do much better after a doubling
    ADVICE_BALANCE,  // a balance would help
    ADVICE_UNEVEN    // a member is overloaded, but no move that is allowed helps
};

extern const char *const advice_names[]; // the same in lower case

// Whether a doubling and then a balance is a better step than the balance `plain`. If so, appends
// sentences that compare the two.
bool advice_doubling(const struct top *top, const struct balance *plain, struct buffer *out);

// Appends a few sentences. They name the advised step, but only a client can print its command.
enum advice advice_add(const struct top *top, struct buffer *out);

#endif
