// SPDX-License-Identifier: Apache-2.0
// A node's monotonic clock. Unlike uv_hrtime, it includes the time for which the machine has slept,
// so that sleep ends leases and timeouts as a pause of the process does.
#ifndef NET_UPTIME_H
#define NET_UPTIME_H

#include <stdint.h>
#include <time.h>

static inline uint64_t uptime_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_BOOTTIME, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

#endif
