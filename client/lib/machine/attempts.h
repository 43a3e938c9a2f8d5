// SPDX-License-Identifier: Apache-2.0
// The attempts of one request, with what became of each. All limits on retries derive from it.
#ifndef CLIENT_LIB_ATTEMPTS_H
#define CLIENT_LIB_ATTEMPTS_H

#include <stdbool.h>
#include <stdint.h>

enum { ATTEMPTS_LISTED_MAX = 64 };

enum attempt_outcome {
    ATTEMPT_ASKED,     // it is in flight, or has failed and counts as a retry
    ATTEMPT_HEDGED,    // the node was slow, so another was asked too
    ATTEMPT_UNREACHED, // it was never sent, and another node was left to try
    ATTEMPT_PASSED,    // it was withdrawn from a connection that was still opening
    ATTEMPT_SEARCHED   // it was a step of a search for the key's owners
};

struct attempts {
    uint32_t count;
    struct attempt {
        uint32_t site; // its id; 0: the site may be chosen as if it had not been tried
        enum attempt_outcome outcome;
    } list[ATTEMPTS_LISTED_MAX];
};

static inline uint32_t attempts_with(const struct attempts *attempts, enum attempt_outcome outcome)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < attempts->count; i++)
        count += attempts->list[i].outcome == outcome;
    return count;
}

static inline uint32_t attempts_at(const struct attempts *attempts, uint32_t site)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < attempts->count; i++)
        count += attempts->list[i].site == site;
    return count;
}

// Those that count towards RETRY_ATTEMPTS_MAX and lengthen the backoff.
static inline uint32_t attempts_charged(const struct attempts *attempts)
{
    return attempts_with(attempts, ATTEMPT_ASKED) + attempts_with(attempts, ATTEMPT_HEDGED);
}

#endif
