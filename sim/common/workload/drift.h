// SPDX-License-Identifier: Apache-2.0
// Popularity that changes while the keys stay: some keys trade their places in the order of
// popularity with others, and a key that nobody knew becomes hot. In constant memory: where a key
// stands now follows from its number and the list of changes.
#ifndef SIM_COMMON_WORKLOAD_DRIFT_H
#define SIM_COMMON_WORKLOAD_DRIFT_H

#include "sim/common/workload/workload.h"

enum { DRIFT_CHANGES_MAX = 64 };

struct drift_change {
    bool hot; // one key gets this share of all requests; else this share of keys trades places
    double share;
    uint64_t salt;   // which keys
    uint64_t centre; // of a workload's places: follows from it
};

// Zeroed: nothing has changed yet.
struct drift {
    uint32_t count;
    struct drift_change changes[DRIFT_CHANGES_MAX];
};

// A change more, of which share and salt decide all. At most DRIFT_CHANGES_MAX, 0 <= share <= 1.
void drift_add(struct drift *drift, const struct workload *workload, struct drift_change change);

// Sets reads and writes of keys, which workload_expect has filled, to what they are now. They add
// up to 1 over all keys as before.
void drift_apply(const struct drift *drift, const struct workload *workload,
                 struct workload_keys *keys);

#endif
