// SPDX-License-Identifier: Apache-2.0
// The keys' places 0..n-1 in the order of popularity are permuted, change by change. In each, place
// p and the place that mirrors it, c - p modulo n for a random c, are exchanged or not; a hash of
// the lower of the two decides. So each change is a permutation that undoes itself, and a key's
// partner is as good as drawn by lot.
#include "sim/common/workload/drift.h"

#include "base/check.h"
#include "base/rng.h"

void drift_add(struct drift *drift, const struct workload *workload, struct drift_change change)
{
    check(drift->count < DRIFT_CHANGES_MAX && change.share >= 0 && change.share <= 1);
    change.centre = change.salt % workload_setup(workload)->keys;
    drift->changes[drift->count++] = change;
}

static uint64_t place_after(const struct drift_change *change, uint64_t keys, uint64_t place)
{
    uint64_t other = change->centre - place + (place > change->centre ? keys : 0);
    uint64_t draw = rng_mix(change->salt + (place < other ? place : other));

    return (double)(draw >> 11) * 0x1p-53 < change->share ? other : place;
}

static void share_at(const struct workload *workload, uint64_t place, double *reads, double *writes)
{
    struct workload_keys one;

    one.from = place;
    one.count = 1;
    workload_expect(workload, &one);
    *reads = one.reads[0];
    *writes = one.writes[0];
}

// Shares belong to places, hot ones too: a key that trades its place away leaves its load there.
static void key_drift(const struct drift *drift, const struct workload *workload,
                      struct workload_keys *keys, uint32_t i)
{
    uint64_t all = workload_setup(workload)->keys;
    uint64_t place = keys->from + i;
    double factor = 1; // of what the place had at first
    double extra = 0;  // and what it got as a hot one

    for (uint32_t k = 0; k < drift->count; k++) {
        const struct drift_change *change = &drift->changes[k];

        if (!change->hot)
            place = place_after(change, all, place);
    }
    for (uint32_t k = 0; k < drift->count; k++) {
        const struct drift_change *change = &drift->changes[k];

        if (!change->hot)
            continue;
        factor *= 1 - change->share;
        extra *= 1 - change->share;
        extra += change->centre == place ? change->share : 0;
    }
    if (place != keys->from + i)
        share_at(workload, place, &keys->reads[i], &keys->writes[i]);
    keys->reads[i] = keys->reads[i] * factor + extra;
    keys->writes[i] = keys->writes[i] * factor + extra;
}

void drift_apply(const struct drift *drift, const struct workload *workload,
                 struct workload_keys *keys)
{
    for (uint32_t i = 0; i < keys->count && drift->count > 0; i++)
        key_drift(drift, workload, keys, i);
}
