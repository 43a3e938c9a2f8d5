// SPDX-License-Identifier: Apache-2.0
// How fast another node answers, and which nodes are about equally fast. Nodes and the C client
// choose replicas by this rule.
//
// A node is expected to answer after its round-trip time. If it lags, because all its recent
// answers were late or because it owes an answer and is silent, the lag is added. Estimates are
// minima over recent samples, as in BBR and CoDel: scheduling noise and single slow answers only
// ever add time, so a minimum ignores them.
//
// Callers share their requests among all nodes that are near the best one, instead of sending
// them to the best one. Small differences then move no load, and callers do not herd.
#ifndef NODE_DATA_SPEED_H
#define NODE_DATA_SPEED_H

#include <stdbool.h>
#include <stdint.h>

enum {
    SPEED_NEAR_US = 1000,    // round-trip times that differ by less are equal
    SPEED_PROBE_US = 1000000 // how often a node that is passed over should be measured
};

// The least sample of the current window and the previous one. Only a sample starts a new window,
// so the estimate never expires. 0: no sample.
struct least {
    uint64_t since_us; // start of the current window
    uint32_t current_us, previous_us;
};

// A zeroed one has no samples.
struct speed {
    struct least round_trip; // over about a minute: the distance
    struct least recent;     // over about 100 ms: the distance plus any standing queue
    uint64_t owed_us;        // when it was first asked since it last said anything; 0: it was not
    uint32_t samples;        // saturates
};

// It has answered a read or a ping after so long.
void speed_measure(struct speed *speed, uint64_t now_us, uint64_t took_us);

static inline void speed_asked(struct speed *speed, uint64_t now_us)
{
    if (!speed->owed_us)
        speed->owed_us = now_us;
}

static inline void speed_heard(struct speed *speed)
{
    speed->owed_us = 0;
}

// It counts as lagging until it is heard.
static inline void speed_doubt(struct speed *speed)
{
    speed->owed_us = UINT64_MAX;
}

// The first answers on a new link are often late, so only a short round trip is believed at once.
bool speed_is_known(const struct speed *speed);

// 0: not measured yet.
uint32_t speed_round_trip_us(const struct speed *speed);

// How long an answer should take now. A distance that is not known yet counts as 0, so that the
// node is asked and thereby measured.
uint64_t speed_expected_us(const struct speed *speed, uint64_t now_us);

// Whether a node is about as fast as the best one.
static inline bool speed_is_near(uint64_t us, uint64_t best_us)
{
    return us <= best_us + best_us / 2 + SPEED_NEAR_US;
}

#endif
