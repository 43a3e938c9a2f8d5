// SPDX-License-Identifier: Apache-2.0
// Every request is answered within ten seconds. An operation stops competing for items after
// DEADLINE_COMPETE_MS, which leaves it time to report that nothing was written. If the store is too
// slow even for that, the client is told that the outcome is unknown, and the operation runs to its
// end without a client.
#ifndef NODE_DYNAMO_OPERATIONS_DEADLINE_H
#define NODE_DYNAMO_OPERATIONS_DEADLINE_H

#include "node/dynamo/operations/operation.h"

enum { DEADLINE_COMPETE_MS = 3000, DEADLINE_MS = DYNAMO_TIMEOUT_MS };

// Intercepts the operation's response. `is_repeatable`: the request may take effect twice.
void deadline_start(struct operation *op, bool is_repeatable);

// Whether a request must give up instead of waiting or trying again. Background work never must.
static inline bool deadline_is_near(const struct operation *op)
{
    return op->age_ms >= DEADLINE_COMPETE_MS;
}

// Whether a transaction that has not yet read all its items is certain to be cancelled.
static inline bool deadline_forbids_marks(const struct operation *op)
{
    enum { MARK_BY_MS = 5000 };

    return op->age_ms >= MARK_BY_MS;
}

// Whether the client has been told TIMEOUT. A write that began now could undo that client's next.
static inline bool deadline_has_passed(const struct operation *op)
{
    return op->age_ms >= DEADLINE_MS;
}

// The timeout of a write that must not start after deadline_has_passed; 0: the usual one will do.
static inline uint32_t deadline_write_timeout_ms(const struct operation *op)
{
    enum { LATEST_MS = DEADLINE_MS - 250 }; // the age lags by up to a tick

    if (!deadline_is_near(op))
        return 0;
    return op->age_ms < LATEST_MS ? (uint32_t)(LATEST_MS - op->age_ms) : 1;
}

// Updates the ages of the unanswered requests, and answers the overdue ones.
void deadlines_tick(struct dynamo *dynamo);

#endif
