// SPDX-License-Identifier: Apache-2.0
// Adds up bytes by deadline, in a fixed amount of memory. Times are milliseconds since an origin
// that the caller chooses. A slot spans 256 ms, or at most 1/256 of its distance from the origin.
#ifndef NODE_DATA_EXPIRY_DEADLINE_HISTOGRAM_H
#define NODE_DATA_EXPIRY_DEADLINE_HISTOGRAM_H

#include <stdint.h>

enum { DEADLINE_SLOTS = 20 * 256 }; // they cover about a year

// A zeroed histogram is empty.
struct deadline_histogram {
    int64_t sums[DEADLINE_SLOTS]; // a Fenwick tree
};

// Negative bytes undo an earlier call. A deadline beyond the last slot is ignored.
void deadline_histogram_add(struct deadline_histogram *histogram, uint64_t deadline_ms,
                            int64_t bytes);

// Returns the bytes whose deadlines are in the slot of `time_ms` or in an earlier one.
int64_t deadline_histogram_sum(const struct deadline_histogram *histogram, uint64_t time_ms);

#endif
