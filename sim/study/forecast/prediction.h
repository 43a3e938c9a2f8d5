// SPDX-License-Identifier: Apache-2.0
// A forecast for people and for programs.
#ifndef SIM_STUDY_FORECAST_PREDICTION_H
#define SIM_STUDY_FORECAST_PREDICTION_H

#include "sim/study/forecast/scenario.h"
#include "sim/study/forecast/stale.h"

struct prediction {
    struct scenarios scenarios;
    struct staleness staleness;
};

// The answers as sentences, one paragraph on each line. In the arena of the scenarios.
const char *prediction_summary(const struct prediction *prediction);

void prediction_tables(const struct prediction *prediction, unsigned columns, struct buffer *out);

// Both of the above.
void prediction_text(const struct prediction *prediction, unsigned columns, struct buffer *out);
void prediction_json(const struct prediction *prediction, struct buffer *out);

// A page without external resources (charts.c).
void prediction_page(const struct prediction *prediction, const char *command, uint64_t seed,
                     struct buffer *out);

#endif
