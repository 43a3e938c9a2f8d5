// SPDX-License-Identifier: Apache-2.0
// How fast another node answers. The estimates are minima over recent samples, as in BBR and CoDel:
// scheduling noise and single slow answers only ever add time, so a minimum ignores them.
#ifndef NODE_DATA_SPEED_H
#define NODE_DATA_SPEED_H

#include <stdbool.h>
#include <stdint.h>

// The least sample of the current window and the previous one. Only a sample starts a new window,
// so the estimate never expires. 0: no sample.
struct least {
    uint64_t since_us; // start of the current window
    uint32_t current_us, previous_us;
};

// A zeroed one has no samples.
struct speed {
    struct least round_trip; // over about a minute: the distance
    uint32_t samples;        // saturates
};

void speed_measure(struct speed *speed, uint64_t now_us, uint64_t took_us);

// The first answers on a new link are often late, so only a short round trip is believed at once.
bool speed_is_known(const struct speed *speed);

// 0: not measured yet.
uint32_t speed_round_trip_us(const struct speed *speed);

#endif
