// SPDX-License-Identifier: Apache-2.0
// The question "loss": applies risk.h to the ranges of a scheme.
#include "base/check.h"
#include "sim/study/question/question.h"
#include "sim/study/question/risk.h"

#include <stdlib.h>

static void risk_find(const struct risk_table *table, uint32_t failed, uint64_t seed,
                      struct findings *out)
{
    const struct finding plain = {0};
    struct risk risk = risk_of(table);

    finding_add(out, plain, "copysets", risk.copysets);
    finding_add(out, plain, "partners", risk.partners);
    finding_add(out, plain, "takeover", risk.takeover);
    finding_add(out, plain, "p-no-majority", risk.majority_chance);
    finding_add(out, plain, "lost", 1.0 / risk.copysets);
    finding_add(out, plain, "failed", failed);
    finding_add(out, plain, "p-loss", risk_of_outage(table, failed, seed));
    finding_add(out, plain, "p-loss-formula",
                risk_by_formula(risk.copysets, table->nodes, table->replicas, failed));
}

void question_loss(const struct trial *trial, uint64_t seed, struct findings *out)
{
    struct scheme *scheme = trial_scheme_fresh(trial, seed);
    const struct ranges *ranges = scheme->ranges;
    double *sizes = memory_new(ranges->count * sizeof *sizes);
    struct risk_table table = {ranges->owners, sizes, ranges->count, ranges->width, trial->nodes};
    uint32_t failed = (uint32_t)(trial->outage * trial->nodes + 0.5);

    for (uint32_t range = 0; range < ranges->count; range++)
        sizes[range] = ranges_length(ranges, range);
    risk_find(&table, failed > table.replicas ? failed : table.replicas, seed, out);
    free(sizes);
    scheme_free(scheme);
}
