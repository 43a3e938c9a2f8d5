// SPDX-License-Identifier: Apache-2.0
// Many writes, each with a read, and what they come down to. The sample is kept whole, so that
// quantiles and probabilities are exact for it, and all of them come from the same writes.
#include "sim/study/question/staleness.h"

#include "base/check.h"
#include "sim/common/number/number.h"
#include "sim/common/number/summary.h"

#include <stdlib.h>

// ---------------------------------------------------------------- one write
//
// A read that starts t after the commit finds the write at replica i when
//
//   commit + t + R_i >= W_i,  so from t = W_i - R_i - commit on,
//
// and it is consistent when one of the r replicas that it waits for had it: from the smallest of
// those t on. Which r those are does not depend on t. That makes the smallest consistent t one
// number per trial, and the curve of P(consistent) against t its distribution.

// The numbers 0..n-1 in ascending order of out-and-back time; equal ones keep their order.
static void order_by_answer(const double *there, const double *back, uint32_t n, uint32_t *order,
                            double *times)
{
    for (uint32_t i = 0; i < n; i++) {
        double time = there[i] + back[i];
        uint32_t place = i;

        for (; place > 0 && times[place - 1] > time; place--) {
            times[place] = times[place - 1];
            order[place] = order[place - 1];
        }
        times[place] = time;
        order[place] = i;
    }
}

struct wars_outcome wars_outcome(const struct wars *wars)
{
    uint32_t order[SCHEME_REPLICAS_MAX];
    double times[SCHEME_REPLICAS_MAX];
    struct wars_outcome outcome;
    double first = 0;

    check(wars->n >= 1 && wars->n <= SCHEME_REPLICAS_MAX);
    check(wars->r >= 1 && wars->r <= wars->n && wars->w >= 1 && wars->w <= wars->n);
    order_by_answer(wars->legs[LEG_W], wars->legs[LEG_A], wars->n, order, times);
    outcome.write = times[wars->w - 1];
    order_by_answer(wars->legs[LEG_R], wars->legs[LEG_S], wars->n, order, times);
    outcome.read = times[wars->r - 1];
    for (uint32_t rank = 0; rank < wars->r; rank++) {
        uint32_t i = order[rank];
        double from = wars->legs[LEG_W][i] - wars->legs[LEG_R][i] - outcome.write;

        if (rank == 0 || from < first)
            first = from;
    }
    outcome.visible = first > 0 ? first : 0;
    return outcome;
}

// C(n, k); small numbers only, each step divides exactly.
static double choose(uint32_t n, uint32_t k)
{
    double ways = 1;

    if (k > n)
        return 0;
    for (uint32_t i = 1; i <= k; i++)
        ways = ways * (n - k + i) / i;
    return ways;
}

double wars_stale_versions(uint32_t n, uint32_t r, uint32_t w, uint32_t versions)
{
    double misses = choose(n - w, r) / choose(n, r);
    double all = 1;

    for (uint32_t i = 0; i < versions; i++)
        all *= misses;
    return all;
}

// ---------------------------------------------------------------- many writes

// What each replica's legs are drawn from: those of the setup and, between different sites, more.
struct world {
    const struct trial *trial;
    const struct staleness_setup *setup;
    const struct delay *between[SCHEME_REPLICAS_MAX][LEGS]; // NULL: nothing to add
};

struct sample {
    size_t count;
    double *reads; // ms, each of `count`
    double *writes;
    double *visible;
    double *visible_other; // with the coordinator model that was not chosen
};

static const struct delay *delay_between(const struct staleness_setup *setup, uint8_t a, uint8_t b)
{
    for (unsigned i = 0; i < setup->pair_count; i++) {
        const struct site_delay *pair = &setup->pairs[i];

        if ((pair->a == a && pair->b == b) || (pair->a == b && pair->b == a))
            return &pair->delay;
    }
    return NULL;
}

static void world_init(struct world *world, const struct trial *trial)
{
    const struct staleness_setup *setup = trial->staleness;

    *world = (struct world){.trial = trial, .setup = setup};
    for (uint32_t i = 0; i < trial->setup.replicas; i++) {
        uint8_t site = setup->replica_sites[i];

        world->between[i][LEG_W] = delay_between(setup, setup->writer_site, site);
        world->between[i][LEG_A] = world->between[i][LEG_W];
        world->between[i][LEG_R] = delay_between(setup, setup->reader_site, site);
        world->between[i][LEG_S] = world->between[i][LEG_R];
    }
}

static void draw_legs(const struct world *world, struct rng *rng, struct wars *wars)
{
    for (uint32_t i = 0; i < wars->n; i++)
        for (unsigned leg = 0; leg < LEGS; leg++) {
            const struct delay *more = world->between[i][leg];

            wars->legs[leg][i] = delay_draw(&world->setup->legs[leg], rng);
            if (more)
                wars->legs[leg][i] += delay_draw(more, rng);
        }
}

// The reader asks itself and those of the others that come first.
static void coordinators_choose(struct rng *rng, struct wars *wars)
{
    uint32_t writer = (uint32_t)rng_below(rng, wars->n);
    uint32_t reader = (uint32_t)rng_below(rng, wars->n);
    uint32_t asked = 1;

    wars->legs[LEG_W][writer] = wars->legs[LEG_A][writer] = 0;
    wars->legs[LEG_R][reader] = wars->legs[LEG_S][reader] = 0;
    for (uint32_t i = 0; i < wars->n; i++) {
        if (i == reader)
            continue;
        if (asked < wars->r)
            asked += 1;
        else
            wars->legs[LEG_S][i] = NUMBER_INFINITY;
    }
}

static void sample_init(struct sample *sample, const struct world *world, uint64_t seed)
{
    const struct trial *trial = world->trial;
    struct wars wars = {.n = trial->setup.replicas, .r = trial->r, .w = trial->w};
    struct rng rng, other_rng;

    rng_init(&rng, seed);
    rng_init(&other_rng, rng_mix(seed));
    sample->count = trial->staleness->trials;
    sample->reads = memory_grow(NULL, sample->count * sizeof(double));
    sample->writes = memory_grow(NULL, sample->count * sizeof(double));
    sample->visible = memory_grow(NULL, sample->count * sizeof(double));
    sample->visible_other = memory_grow(NULL, sample->count * sizeof(double));
    for (size_t i = 0; i < sample->count; i++) {
        struct wars_outcome outcome;
        struct wars other;

        draw_legs(world, &rng, &wars);
        other = wars;
        if (trial->staleness->local)
            coordinators_choose(&rng, &wars);
        else
            coordinators_choose(&other_rng, &other);
        sample->visible_other[i] = wars_outcome(&other).visible;
        outcome = wars_outcome(&wars);
        sample->reads[i] = outcome.read;
        sample->writes[i] = outcome.write;
        sample->visible[i] = outcome.visible;
    }
}

static void sample_done(struct sample *sample)
{
    free(sample->reads);
    free(sample->writes);
    free(sample->visible);
    free(sample->visible_other);
}

// The share of sorted values that are at most `limit`.
static double share_up_to(const double *sorted, size_t count, double limit)
{
    size_t low = 0, high = count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (sorted[middle] <= limit)
            low = middle + 1;
        else
            high = middle;
    }
    return (double)low / (double)count;
}

static void find_visibility(const struct staleness_setup *setup, struct sample *sample,
                            struct findings *out)
{
    const double *times = setup->times.values;
    const double *probabilities = setup->probabilities.values;

    numbers_sort(sample->visible, sample->count);
    for (size_t i = 0; i < setup->times.count; i++)
        finding_add(out, (struct finding){.at = times[i], .curve = true}, "p-consistent",
                    share_up_to(sample->visible, sample->count, times[i]));
    for (size_t i = 0; i < setup->probabilities.count; i++)
        finding_add(out, (struct finding){.unit = "ms", .at = probabilities[i], .curve = true},
                    "t-visible",
                    percentile_of_sorted(sample->visible, sample->count, probabilities[i]));
}

static void find_other_model(const struct staleness_setup *setup, struct sample *sample,
                             struct findings *out)
{
    const char *metric = setup->local ? "p-consistent-apart" : "p-consistent-replica";

    for (size_t i = 0; i < setup->times.count; i++) {
        double t = setup->times.values[i];
        size_t consistent = 0;

        for (size_t j = 0; j < sample->count; j++)
            consistent += sample->visible_other[j] <= t;
        finding_add(out, (struct finding){.at = t, .curve = true}, metric,
                    (double)consistent / (double)sample->count);
    }
}

static void find_versions(const struct trial *trial, struct findings *out)
{
    for (uint32_t k = 1; k <= STALENESS_VERSIONS; k++)
        finding_add(out, (struct finding){.at = k, .curve = true}, "p-stale-versions",
                    wars_stale_versions(trial->setup.replicas, trial->r, trial->w, k));
}

void question_staleness(const struct trial *trial, uint64_t seed, struct findings *out)
{
    struct world world;
    struct sample sample;

    check(trial->staleness->trials >= 1 && trial->staleness->trials <= STALENESS_TRIALS_MAX);
    world_init(&world, trial);
    sample_init(&sample, &world, seed);
    find_visibility(trial->staleness, &sample, out);
    times_find(out, (struct finding){.subject = "reads"}, sample.reads, sample.count, false);
    times_find(out, (struct finding){.subject = "writes"}, sample.writes, sample.count, false);
    find_versions(trial, out);
    find_other_model(trial->staleness, &sample, out);
    sample_done(&sample);
}
