// SPDX-License-Identifier: Apache-2.0
// Draws the list of faults before a run begins.
#include "sim/faults/check/faults.h"

enum { SECOND_US = 1000000, PROPOSER_GAP_MS = 8000 };

// Times as long between two of this kind, by its weight, as between any two of the others.
enum { HIDE_RARER = 10, WAN_CUT_RARER = 6, REGION_DOWN_RARER = 20, RESTART_RARER = 15 };

static enum fault_kind kind_draw(const struct knobs *knobs, struct rng *rng, uint64_t total)
{
    uint64_t draw = rng_below(rng, total);
    int kind = 0;

    while (draw >= knobs->at[KNOB_FAULT_KILL + kind]) {
        draw -= knobs->at[KNOB_FAULT_KILL + kind];
        kind += 1;
    }
    return (enum fault_kind)kind;
}

// One fault after another until the phase is over, of kinds by their weights, or (total 0) of one.
static void series_draw(struct faults *faults, struct rng *rng, uint64_t gap_ms, uint64_t total,
                        enum fault_kind only)
{
    const uint64_t *at = faults->setup.knobs->at;
    uint64_t until_us = at[KNOB_SECONDS] * SECOND_US;
    uint64_t now_us = 0;

    while (faults->count < FAULTS_MAX) {
        struct fault *fault = &faults->list[faults->count];

        now_us += 1 + rng_below(rng, 2000 * gap_ms);
        fault->kind = total ? kind_draw(faults->setup.knobs, rng, total) : only;
        fault->length_us = 1000 + rng_below(rng, 2000 * at[KNOB_FAULT_LENGTH_MS]);
        fault->draw = rng_u64(rng);
        fault->at_us = now_us;
        if (now_us >= until_us)
            break;
        faults->count += 1;
    }
}

static void own_series_draw(struct faults *faults, struct rng *rng, enum fault_kind kind,
                            uint64_t rarer)
{
    const uint64_t *at = faults->setup.knobs->at;
    uint64_t weight = at[KNOB_FAULT_KILL + (int)kind];
    uint64_t gap_ms = weight ? at[KNOB_FAULT_MS] * rarer / weight : 0;

    if (weight)
        series_draw(faults, rng, gap_ms ? gap_ms : 1, 0, kind);
}

static void region_faults_draw(struct faults *faults)
{
    const uint64_t *at = faults->setup.knobs->at;
    struct rng rng;

    rng_init(&rng, rng_mix(rng_mix(faults->setup.seed) ^ 0x4e610));
    own_series_draw(faults, &rng, FAULT_WAN_CUT, WAN_CUT_RARER);
    own_series_draw(faults, &rng, FAULT_REGION_DOWN, REGION_DOWN_RARER);
    if (!at[KNOB_FAULT_REGION_LOST] || faults->count == FAULTS_MAX)
        return;
    faults->victim = (uint32_t)__builtin_ctzll(faults->layout.nodes[faults->layout.losable]);
    faults->list[faults->count].kind = FAULT_REGION_LOST;
    faults->list[faults->count].at_us = rng_below(&rng, at[KNOB_SECONDS] * SECOND_US);
    faults->list[faults->count++].length_us =
        1000 + rng_below(&rng, 2000 * at[KNOB_FAULT_LENGTH_MS]);
}

// The partition begins in the second half of the phase, which leaves the first to the other faults.
static void cut_off_draw(struct faults *faults, struct rng *rng)
{
    enum { LONGER_US = 15 * SECOND_US };
    uint64_t phase_us = faults->setup.knobs->at[KNOB_SECONDS] * SECOND_US;
    struct fault fault = {.kind = FAULT_CUT_OFF, .draw = rng_u64(rng)};

    fault.at_us = phase_us / 2 + rng_below(rng, phase_us / 2);
    fault.length_us = phase_us - fault.at_us + LONGER_US;
    faults->list[faults->count++] = fault;
    faults->overtime_us = LONGER_US;
}

// These outlast a request's timeout, however short the other faults of the run are.
static void long_faults_draw(struct faults *faults, enum fault_kind kind, uint64_t longest_us)
{
    enum { GAP_MS = 20000 };
    uint64_t weight = faults->setup.knobs->at[KNOB_FAULT_KILL + (int)kind];
    uint32_t first = faults->count;
    struct rng rng;

    rng_init(&rng, rng_mix(rng_mix(faults->setup.seed) ^ 0x1a7e) + longest_us);
    if (weight)
        series_draw(faults, &rng, GAP_MS / weight, 0, kind);
    for (uint32_t i = first; i < faults->count; i++)
        faults->list[i].length_us = longest_us / 6 + rng_below(&rng, longest_us / 6 * 5);
}

// It outlasts the phase: see faults_end_hang.
static void hang_draw(struct faults *faults, struct rng *rng)
{
    struct fault fault = {.kind = FAULT_HANG, .draw = rng_u64(rng)};

    fault.at_us = rng_below(rng, faults->setup.knobs->at[KNOB_SECONDS] * SECOND_US);
    faults->list[faults->count++] = fault;
}

// Trees that hide records have a series of their own, behind the others: those keep their numbers.
void faults_draw(struct faults *faults)
{
    const uint64_t *at = faults->setup.knobs->at;
    uint64_t total = 0;
    struct rng rng;

    rng_init(&rng, rng_mix(rng_mix(faults->setup.seed) ^ 0xfa017));
    faults->victim = (uint32_t)rng_below(&rng, faults->nodes);
    faults->liar = (uint32_t)(rng_mix(rng_mix(faults->setup.seed) ^ 0xc10c) % faults->nodes);
    for (int kind = 0; kind < FAULT_HIDE; kind++)
        total += at[KNOB_FAULT_KILL + kind];
    if (total)
        series_draw(faults, &rng, at[KNOB_FAULT_MS], total, FAULT_KINDS);
    rng_init(&rng, rng_mix(rng_mix(faults->setup.seed) ^ 0x41de));
    own_series_draw(faults, &rng, FAULT_HIDE, HIDE_RARER);
    region_faults_draw(faults);
    rng_init(&rng, rng_mix(rng_mix(faults->setup.seed) ^ 0x7e43));
    own_series_draw(faults, &rng, FAULT_RESTART, RESTART_RARER);
    rng_init(&rng, rng_mix(rng_mix(faults->setup.seed) ^ 0xc0ff));
    if (at[KNOB_FAULT_CUT_OFF] && faults->count < FAULTS_MAX)
        cut_off_draw(faults, &rng);
    long_faults_draw(faults, FAULT_LONG_PAUSE, LONG_PAUSE_US_MAX);
    long_faults_draw(faults, FAULT_LATE, LONG_PAUSE_US_MAX / 2);
    rng_init(&rng, rng_mix(rng_mix(faults->setup.seed) ^ 0x4a96));
    if (at[KNOB_FAULT_HANG] && faults->count < FAULTS_MAX)
        hang_draw(faults, &rng);
    long_faults_draw(faults, FAULT_SUSPEND, LONG_PAUSE_US_MAX / 4 * 3);
    rng_init(&rng, rng_mix(rng_mix(faults->setup.seed) ^ 0x9409));
    if (at[KNOB_FAULT_PROPOSER])
        series_draw(faults, &rng, PROPOSER_GAP_MS / at[KNOB_FAULT_PROPOSER], 0, FAULT_PROPOSER);
}
