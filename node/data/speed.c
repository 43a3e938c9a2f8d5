// SPDX-License-Identifier: Apache-2.0
#include "node/data/speed.h"

enum { ROUND_TRIP_WINDOW_US = 30000000, SAMPLES_MIN = 3, NEAR_US = 2000 };

static void least_add(struct least *least, uint64_t now_us, uint32_t sample_us, uint64_t window_us)
{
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
    uint32_t sample_us = took_us > UINT32_MAX ? UINT32_MAX : took_us ? (uint32_t)took_us : 1;

    least_add(&speed->round_trip, now_us, sample_us, ROUND_TRIP_WINDOW_US);
    speed->samples += speed->samples < SAMPLES_MIN;
}

bool speed_is_known(const struct speed *speed)
{
    return speed->samples >= SAMPLES_MIN ||
           (speed->samples && speed_round_trip_us(speed) <= NEAR_US);
}

uint32_t speed_round_trip_us(const struct speed *speed)
{
    return least_of(&speed->round_trip);
}
