// SPDX-License-Identifier: Apache-2.0
// How long an operation waits for a reply, and what it does when none has come.
#ifndef CLIENT_LIB_OVERDUE_H
#define CLIENT_LIB_OVERDUE_H

#include "client/lib/machine/operation.h"

enum overdue_verdict {
    OVERDUE_WAIT,
    OVERDUE_PASS,  // the request has not been sent: take it to another node
    OVERDUE_HEDGE, // send the read to another node too
    OVERDUE_SKIP,  // give up this step of a search
    OVERDUE_FAIL   // the deadline has passed
};

uint64_t overdue_at_ms(const struct operation *operation);

// A hedge has been paid from the retry budget.
enum overdue_verdict overdue_verdict(const struct operation *operation);

#endif
