// SPDX-License-Identifier: Apache-2.0
// Hedged requests (Dean and Barroso, "The Tail at Scale", CACM 2013): when an answer takes longer
// than nearly all do, one more replica is asked, and whoever answers first counts. For a read that
// is another copy; for a write it is a node that stands in for the slow one. Pure.
//
// Hedges must not become the load: where all are slow because all are busy, one more question makes
// it worse. So they are paid for: each request earns a small part of a hedge. A peer that has said
// nothing at all for a while is taken for away, and whoever asks past it need not pay. Nor does a
// read that has waited for 0.4 s, unless that is usual.
#ifndef NODE_CORE_RUNTIME_HEDGE_H
#define NODE_CORE_RUNTIME_HEDGE_H

#include "base/histogram.h"

#include <stdbool.h>

enum hedge_of { HEDGE_OF_READS, HEDGE_OF_WRITES };

enum {
    HEDGE_WRITE_US_MIN = 20000,
    HEDGE_PATIENCE_PART = 4 // of a request's time: then a fallback node may replace a slow owner
};

struct hedge {
    enum hedge_of of;
    uint32_t credit;          // hundredths of hedges that slow peers may still cost
    uint64_t delay_us;        // how long an answer may take before the next replica is asked
    uint64_t delay_us_min;    // it is never shorter
    struct histogram took_us; // how long peers took to answer; fades
    uint64_t usual_us;        // the delay before its limits are applied
};

// A zeroed one becomes ready. Without a credit: that is earned.
void hedge_init(struct hedge *hedge, enum hedge_of of, uint64_t delay_us_min);

// A peer has answered after so long.
void hedge_measure(struct hedge *hedge, uint64_t took_us);

// The delay by what was measured. Walks a histogram: called now and then, not for each request.
void hedge_renew(struct hedge *hedge);

void hedge_earn(struct hedge *hedge); // a request has begun
bool hedge_is_earned(const struct hedge *hedge);
void hedge_pay(struct hedge *hedge); // one that is earned

#endif
