// SPDX-License-Identifier: Apache-2.0
// Hot keys that drift, and a timer that balances. Time is counted in intervals of the timer. Each
// balance samples the load, and its moves take effect half an interval later. At a regular rate
// that is not in step with the timer, all keys get new ranks of popularity.
#ifndef SIM_STUDY_QUESTION_DRIFTING_H
#define SIM_STUDY_QUESTION_DRIFTING_H

#include "sim/study/question/trial.h"

enum { DRIFTING_RATES_MAX = 32, DRIFTING_KEYS_MAX = 2000000 };

struct drifting_rates {
    size_t count;
    double values[DRIFTING_RATES_MAX]; // changes of the hot keys per interval, ascending
};

// For each rate as `at`, with copies "all". Subject "load": "peak/average", as a mean over time,
// and "worst", the highest at any time. Subject "keys": "moved", the share of all replicas that
// moves per change of the hot keys, and "peak/average" at the end. A trial without rates has a
// trace's own changes, and gets question_replay.
void question_drift(const struct trial *trial, uint64_t seed, struct findings *out);

#endif
