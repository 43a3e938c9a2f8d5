// SPDX-License-Identifier: Apache-2.0
#include "node/data/speed.h"

enum {
    ROUND_TRIP_WINDOW_US = 30000000,
    RECENT_WINDOW_US = 50000,
    SAMPLES_MIN = 5,
    LAG_US_MIN = 5000, // a shorter lag is ordinary scheduling or queueing
    LAG_US_MAX = 1000000,
    // A lag is believed for this many times its length, and for at most LAG_US_MAX. The node is
    // then tried again, which exposes less than 1% of the requests to a node that is still slow.
    LAG_MEMORY = 32
};

static void least_add(struct least *least, uint64_t now_us, uint64_t took_us, uint64_t window_us)
{
    uint32_t sample_us = took_us > UINT32_MAX ? UINT32_MAX : took_us ? (uint32_t)took_us : 1;

    if (!least->current_us || now_us - least->since_us >= window_us)
        *least = (struct least){now_us, sample_us, least->current_us};
    else if (sample_us < least->current_us)
        least->current_us = sample_us;
}

static uint32_t least_of(const struct least *least)
{
    return least->previous_us && least->previous_us < least->current_us ? least->previous_us
                                                                        : least->current_us;
}

void speed_measure(struct speed *speed, uint64_t now_us, uint64_t took_us)
{
    least_add(&speed->round_trip, now_us, took_us, ROUND_TRIP_WINDOW_US);
    least_add(&speed->recent, now_us, took_us, RECENT_WINDOW_US);
    speed->samples += speed->samples < SAMPLES_MIN;
}

bool speed_is_known(const struct speed *speed)
{
    return speed->samples >= SAMPLES_MIN ||
           (speed->samples && speed_round_trip_us(speed) <= SPEED_NEAR_US);
}

uint32_t speed_round_trip_us(const struct speed *speed)
{
    return least_of(&speed->round_trip);
}

static uint64_t lag_us(const struct speed *speed, uint64_t now_us, uint64_t trip_us)
{
    uint64_t late_us = least_of(&speed->recent);
    uint64_t age_us = now_us - speed->recent.since_us;

    if (speed->owed_us == UINT64_MAX)
        return LAG_US_MAX;
    if (late_us < trip_us || age_us > LAG_US_MAX || age_us > (late_us - trip_us) * LAG_MEMORY)
        late_us = trip_us;
    if (speed->owed_us && now_us - speed->owed_us > late_us)
        late_us = now_us - speed->owed_us;
    if (late_us - trip_us < LAG_US_MIN + trip_us / 2)
        return 0;
    return late_us - trip_us < LAG_US_MAX ? late_us - trip_us : LAG_US_MAX;
}

uint64_t speed_expected_us(const struct speed *speed, uint64_t now_us)
{
    uint64_t trip_us = speed_round_trip_us(speed);

    return (speed_is_known(speed) ? trip_us : 0) + lag_us(speed, now_us, trip_us);
}
