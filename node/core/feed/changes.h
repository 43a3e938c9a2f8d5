// SPDX-License-Identifier: Apache-2.0
// The coordinator's state for one `changes` request.
#ifndef NODE_CORE_FEED_CHANGES_H
#define NODE_CORE_FEED_CHANGES_H

#include "node/core/feed/events.h"
#include "node/core/feed/steer.h"

enum changes_phase {
    PHASE_PAUSE,
    PHASE_EPOCH,
    PHASE_CLOCKS,
    PHASE_MAJORITY,
    PHASE_CHANGES,
    PHASE_IDLE
};

struct changes {
    struct op op;
    struct request request; // without the cursor
    enum conflict_rule rule;
    bool is_local; // the bucket is read at the level `local`
    struct arena arena;
    struct cursor cursor;
    struct sections base; // the client's cursor, if it has passed a handle
    struct steer *steers; // by shard
    struct events events;
    enum changes_phase phase;
    uint64_t epoch;       // of the topology that this poll uses
    struct table awaited; // the owners that have not answered in this round
    uint64_t asked_ms;    // PHASE_CLOCKS
    uint64_t round_us;    // when the round began
    uint64_t idle_end_us; // PHASE_IDLE: when the owners forget the question
    bool has_caught_up;   // the last poll has ended with nothing left to read
    bool is_blocked;      // in this poll, a shard cannot continue for lack of a majority
    uint64_t wait_end_us;
    uint64_t pause_us;
    bool has_new_stall;     // the client's cursor does not have its start time yet
    bool has_failed_clocks; // a quorum has not answered; it is not asked again in this request
    bool has_missed_base;   // all further questions have their places in full
    bool has_asked_epoch;
    uint32_t unconfirmed; // PHASE_EPOCH: the members that may have a newer topology
};

static inline uint32_t changes_keys_left(const struct changes *changes)
{
    return changes->request.feed.limit - changes->events.keys;
}

static inline bool places_all_have(const struct cursor *cursor, enum cursor_state least)
{
    for (uint32_t shard = 0; shard < cursor->shards; shard++) {
        if (cursor->places[shard].state && cursor->places[shard].state < least)
            return false;
    }
    return true;
}

static inline bool asks_for_clocks(enum changes_phase phase)
{
    return phase == PHASE_CLOCKS || phase == PHASE_MAJORITY;
}

#endif
