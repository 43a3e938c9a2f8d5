// SPDX-License-Identifier: Apache-2.0
#include "node/observe/trend.h"

enum { STEP_US = HISTORY_STEP_MS * 1000 };

void trend_add(struct trend *trend, uint64_t now_us, const struct status *status)
{
    struct history_point point = {.get_p99_us = status->get_p99_us,
                                  .put_p99_us = status->put_p99_us,
                                  .repair_owed = status->repair_backlog};
    uint64_t steps = 0;

    if (trend->due_us) {
        steps = (now_us - trend->due_us) / STEP_US + 1;
        point.requests_per_s =
            (status->client_requests - trend->requests) * 1000000 / (now_us - trend->added_us);
    }
    for (uint64_t i = 0; i < steps && i < HISTORY_POINTS; i++)
        trend->points[trend->count++ % HISTORY_POINTS] = point;
    trend->due_us = steps ? trend->due_us + steps * STEP_US : now_us + STEP_US;
    trend->added_us = now_us;
    trend->requests = status->client_requests;
}

void trend_report(const struct trend *trend, struct arena *arena, struct load_report *out)
{
    out->history_count = trend->count < HISTORY_POINTS ? (uint32_t)trend->count : HISTORY_POINTS;
    out->history = arena_alloc(arena, out->history_count * sizeof *out->history);
    for (uint32_t i = 0; i < out->history_count; i++)
        out->history[i] = trend->points[(trend->count - 1 - i) % HISTORY_POINTS];
}
