// SPDX-License-Identifier: Apache-2.0
// Probabilistically bounded staleness (Bailis et al., VLDB 2012) for the sites and round-trip times
// of the export: one client writes a key, and another reads it right after the acknowledgement.
#ifndef SIM_STUDY_FORECAST_STALE_H
#define SIM_STUDY_FORECAST_STALE_H

#include "sim/study/forecast/load.h"

enum { STALE_PAIRS_MAX = 8 };

struct stale_pair {
    enum level write, read;
    double stale;             // the probability that the read misses the write
    double fresh_ms;          // after this time, 99.9 % of such reads see it
    double write_ms, read_ms; // medians, at the client
};

struct staleness {
    struct stale_pair pairs[STALE_PAIRS_MAX];
    uint32_t count;
};

// `sync_ms` is the time that a replica takes to sync its log.
void staleness_make(const struct load *now, double sync_ms, uint64_t seed, struct staleness *out);

#endif
