// SPDX-License-Identifier: Apache-2.0
#include "node/core/runtime/pace.h"

#include <sys/param.h>

// For this long after a refusal, the node is known to be overloaded and admits more cautiously. A
// burst or a stall alone must not cause that, because its requests may all succeed.
enum { CAUTION_WINDOWS = 10 };

enum { LEARN_SHIFT = 2, QUEUE_MS_MAX = 500, SECOND_US = 1000000, SECOND_MS = 1000 };

void pace_init(struct pace *pace, uint64_t now_us)
{
    *pace = (struct pace){.per_s = PACE_RATE_FIRST, .since_us = now_us, .mean_us = UINT64_MAX};
}

void pace_answered(struct pace *pace, uint64_t took_us)
{
    pace->sum_us += took_us;
    pace->answered += 1;
}

void pace_turn(struct pace *pace, uint64_t now_us)
{
    uint64_t us = now_us > pace->since_us ? now_us - pace->since_us : 0;
    uint64_t per_s;

    if (us < PACE_WINDOW_US)
        return;
    per_s = (uint64_t)pace->answered * SECOND_US / us;
    if (per_s > pace->per_s)
        pace->per_s += (per_s - pace->per_s + 1) >> 1;
    else if (pace->pressed)
        pace->per_s -= (pace->per_s - per_s) >> LEARN_SHIFT;
    pace->mean_us = pace->answered ? pace->sum_us / pace->answered : UINT64_MAX;
    if (pace->answered || !pace->pressed) // a stall is no queue
        pace->queue_ms = pace->pressed ? (uint16_t)MIN(pace->mean_us / 1000, QUEUE_MS_MAX) : 0;
    pace->since_us = now_us;
    pace->sum_us = 0;
    pace->answered = 0;
    pace->pressed = false;
    if (pace->caution)
        pace->caution -= 1;
}

// The last window says nothing about a flood that has begun since. If that keeps the node too busy
// to end the current window on time, the replies of the current one must be quick too.
static bool is_quick(const struct pace *pace, uint64_t now_us, uint64_t quick_us)
{
    return pace->mean_us < quick_us &&
           (!pace->caution || now_us < pace->since_us + PACE_WINDOW_US ||
            pace->sum_us < pace->answered * quick_us);
}

bool pace_allows(struct pace *pace, uint64_t now_us, uint32_t in_flight, uint32_t timeout_ms)
{
    if (in_flight < PACE_FREE)
        return true;
    pace->pressed = true;
    if (is_quick(pace, now_us, (uint64_t)timeout_ms * 1000 / PACE_QUICK))
        return true;
    // Replies come in bursts under overload, which inflates the rate. Their latency corrects that.
    if (pace->caution && pace->mean_us != UINT64_MAX &&
        pace->mean_us > (uint64_t)timeout_ms * 1000 / PACE_SHARE)
        timeout_ms /= 2;
    return (uint64_t)in_flight * SECOND_MS * PACE_SHARE < pace->per_s * timeout_ms;
}

void pace_refused(struct pace *pace)
{
    pace->caution = CAUTION_WINDOWS;
}
