// SPDX-License-Identifier: Apache-2.0
#include "node/io/frontend/delayed.h"

#include "base/check.h"

enum { BRIEF_MS = 100 }; // a younger connection cannot have timed out

static enum delayed_verdict verdict_of(const struct delayed_write *write)
{
    bool was_held = write->delay != DELAY_INPUT;
    bool has_waited = write->silent_ms >= BATCH_END_MS;
    // The last byte can be a later request of a multiplexing client, or the TLS close.
    bool has_given_up =
        has_waited || write->unanswered_ms >= (write->is_tls ? BATCH_END_MS : TIMEOUT_MS_MIN);

    // Replies to other requests do not help a write whose key has been held all along.
    if (write->ended_in_hold && write->waited_ms >= DELAYED_MS &&
        write->silent_ms >= TIMEOUT_MS_MIN)
        return DELAYED_IS_REFUSED;
    // After a stall, the kernel knows only when that last byte arrived. A single process reads its
    // sockets in arrival order, so the doubt matters only if others can have overtaken the write.
    if (write->has_stalled && !write->has_advanced) {
        bool may_be_overtaken = (was_held || write->is_shared) && write->age_ms >= BRIEF_MS;

        return has_given_up || write->is_tls || may_be_overtaken ? DELAYED_IS_REFUSED
                                                                 : DELAYED_RUNS;
    }
    if (write->delay != DELAY_LOGIN && !write->has_advanced && write->waited_ms >= DELAYED_MS)
        return has_given_up ? DELAYED_IS_REFUSED : DELAYED_RUNS;
    // Logins and pipelines also delay writes on a healthy node, where a late end proves nothing.
    // In the other APIs, the request's timeout limits that delay.
    if (!write->is_redis)
        return DELAYED_RUNS;
    if (write->delay == DELAY_LOGIN)
        return has_given_up ? DELAYED_IS_SUSPECT : DELAYED_RUNS;
    return has_waited && write->is_stuck ? DELAYED_IS_REFUSED : DELAYED_RUNS;
}

enum delayed_verdict delayed_judge(const struct delayed_write *write)
{
    enum delayed_verdict verdict = verdict_of(write);
    bool is_batch = write->silent_ms < BATCH_END_MS && write->unanswered_ms < BATCH_END_MS;
    bool is_brief = write->waited_ms < DELAYED_MS && !write->is_stuck;

    // Only a stall can refuse a batch, or a write that has waited briefly.
    check(verdict != DELAYED_IS_REFUSED || write->has_stalled || !(is_batch || is_brief));
    // Only a Redis client can be probed, and only a login leaves a reply to probe with.
    check(verdict != DELAYED_IS_SUSPECT || (write->is_redis && write->delay == DELAY_LOGIN));
    return verdict;
}
