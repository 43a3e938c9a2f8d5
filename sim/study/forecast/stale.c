// SPDX-License-Identifier: Apache-2.0
// A client sends its request to one of the nearest owners, which coordinates it. A replica has the
// write when the message arrives, because a read there waits for the log sync. A message takes half
// the measured round trip, plus exponential jitter whose mean is half a round trip within the site.
#include "sim/study/forecast/stale.h"

#include "base/check.h"
#include "base/rng.h"
#include "sim/common/number/number.h"
#include "sim/common/number/summary.h"

#include <stdlib.h>

enum { TRIALS = 20000 };

struct sampler {
    const struct load *load;
    double sync_ms;
    struct rng rng;
    const uint16_t *owners; // of the key in this trial
};

static double message_ms(struct sampler *sampler, uint32_t from, uint32_t to)
{
    const double *round_trip_ms = sampler->load->export->sites[from].round_trip_ms;

    return (round_trip_ms[to] - round_trip_ms[from] * number_log(1 - number_unit(&sampler->rng))) /
           2;
}

static uint32_t site_of(const struct sampler *sampler, uint32_t rank)
{
    return sampler->load->sites[sampler->owners[rank]];
}

// A client whose region has no replica uses the region of the first owner.
static uint32_t client_draw(struct sampler *sampler)
{
    const struct export *export = sampler->load->export;
    double left = number_unit(&sampler->rng);
    uint32_t site = 0, needed;

    while (site + 1 < export->site_count && (left -= export->sites[site].clients) >= 0)
        site++;
    return load_level_ranks(sampler->load, sampler->owners, site, LEVEL_OF_LOCAL, &needed)
               ? site
               : site_of(sampler, 0);
}

static uint32_t nearest_draw(struct sampler *sampler, uint32_t site, uint32_t ranks)
{
    uint32_t nearest = load_nearest_ranks(sampler->load, sampler->owners, site, ranks);

    for (uint64_t skip = rng_below(&sampler->rng, (uint64_t)__builtin_popcount(nearest)); skip;
         skip--)
        nearest &= nearest - 1;
    return (uint32_t)__builtin_ctz(nearest);
}

// When a coordinator at the site has enough acknowledgements.
static double level_ms(const struct sampler *sampler, enum level level, uint32_t site,
                       const double *acknowledged_ms)
{
    double times[REPLICAS_MAX];
    uint32_t needed, count = 0;
    uint32_t ranks = load_level_ranks(sampler->load, sampler->owners, site, level, &needed);

    for (uint32_t rank = 0; ranks >> rank; rank++) {
        if (ranks >> rank & 1)
            times[count++] = acknowledged_ms[rank];
    }
    numbers_sort(times, count);
    return times[needed - 1];
}

// Returns when the client has its reply; the write begins at 0.
static double write_draw(struct sampler *sampler, enum level level, double *out_arrived_ms)
{
    uint32_t replicas = sampler->load->topology->replicas, needed;
    uint32_t client = client_draw(sampler);
    uint32_t first = nearest_draw(
        sampler, client, load_level_ranks(sampler->load, sampler->owners, client, level, &needed));
    uint32_t site = site_of(sampler, first);
    double began_ms = message_ms(sampler, client, site), done_ms = 0;
    double acknowledged_ms[REPLICAS_MAX];

    for (uint32_t rank = 0; rank < replicas; rank++) {
        out_arrived_ms[rank] = began_ms;
        acknowledged_ms[rank] = sampler->sync_ms;
        if (rank != first) {
            out_arrived_ms[rank] += message_ms(sampler, site, site_of(sampler, rank));
            acknowledged_ms[rank] += message_ms(sampler, site_of(sampler, rank), site);
        }
        acknowledged_ms[rank] += out_arrived_ms[rank];
    }
    for (uint32_t rank = 0; level == LEVEL_OF_EACH && rank < replicas; rank++) {
        double region_ms =
            level_ms(sampler, LEVEL_OF_LOCAL, site_of(sampler, rank), acknowledged_ms);

        done_ms = region_ms > done_ms ? region_ms : done_ms;
    }
    if (level != LEVEL_OF_EACH)
        done_ms = level_ms(sampler, level, site, acknowledged_ms);
    return done_ms + message_ms(sampler, site, client);
}

// Returns the latency. A read that begins at *out_fresh_ms or later sees the write.
static double read_draw(struct sampler *sampler, enum level level, const double *arrived_ms,
                        double *out_fresh_ms)
{
    uint32_t client = client_draw(sampler), needed;
    uint32_t left = load_level_ranks(sampler->load, sampler->owners, client, level, &needed);
    uint32_t rank = nearest_draw(sampler, client, left);
    uint32_t site = site_of(sampler, rank);
    double began_ms = message_ms(sampler, client, site), done_ms = began_ms;

    *out_fresh_ms = arrived_ms[rank] - began_ms;
    while (--needed) {
        double asked_ms, answered_ms;

        left &= ~(1u << rank);
        rank = nearest_draw(sampler, site, left);
        asked_ms = began_ms + message_ms(sampler, site, site_of(sampler, rank));
        answered_ms = asked_ms + message_ms(sampler, site_of(sampler, rank), site);
        if (arrived_ms[rank] - asked_ms < *out_fresh_ms)
            *out_fresh_ms = arrived_ms[rank] - asked_ms;
        done_ms = answered_ms > done_ms ? answered_ms : done_ms;
    }
    return done_ms + message_ms(sampler, site, client);
}

static double quantile(double *values, double q)
{
    numbers_sort(values, TRIALS);
    return percentile_of_sorted(values, TRIALS, q);
}

static void pair_sample(struct sampler *sampler, struct stale_pair *pair)
{
    const struct topology *topology = sampler->load->topology;
    double *writes = memory_new((size_t)3 * TRIALS * sizeof *writes);
    double *reads = writes + TRIALS, *waits = reads + TRIALS;
    uint32_t stale = 0;

    for (uint32_t i = 0; i < TRIALS; i++) {
        double arrived_ms[REPLICAS_MAX], fresh_ms;

        sampler->owners =
            topology_owners(topology, (uint32_t)rng_below(&sampler->rng, topology->shards));
        writes[i] = write_draw(sampler, pair->write, arrived_ms);
        reads[i] = read_draw(sampler, pair->read, arrived_ms, &fresh_ms);
        waits[i] = fresh_ms > writes[i] ? fresh_ms - writes[i] : 0;
        stale += waits[i] > 0;
    }
    pair->stale = (double)stale / TRIALS;
    pair->fresh_ms = quantile(waits, 0.999);
    pair->write_ms = quantile(writes, 0.5);
    pair->read_ms = quantile(reads, 0.5);
    free(writes);
}

void staleness_make(const struct load *now, double sync_ms, uint64_t seed, struct staleness *out)
{
    static const enum level pairs[STALE_PAIRS_MAX][2] = {
        {LEVEL_OF_ONE, LEVEL_OF_ONE},      {LEVEL_OF_ONE, LEVEL_OF_QUORUM},
        {LEVEL_OF_LOCAL, LEVEL_OF_LOCAL},  {LEVEL_OF_QUORUM, LEVEL_OF_ONE},
        {LEVEL_OF_QUORUM, LEVEL_OF_LOCAL}, {LEVEL_OF_QUORUM, LEVEL_OF_QUORUM},
        {LEVEL_OF_EACH, LEVEL_OF_LOCAL},   {LEVEL_OF_ALL, LEVEL_OF_ONE}};
    struct sampler sampler = {.load = now, .sync_ms = sync_ms};

    rng_init(&sampler.rng, seed);
    out->count = 0;
    for (size_t i = 0; i < STALE_PAIRS_MAX; i++) {
        if (pairs[i][1] == LEVEL_OF_LOCAL && now->topology->regions.count < 2)
            continue;
        out->pairs[out->count] = (struct stale_pair){.write = pairs[i][0], .read = pairs[i][1]};
        pair_sample(&sampler, &out->pairs[out->count++]);
    }
}
