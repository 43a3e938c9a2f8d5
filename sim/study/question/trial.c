// SPDX-License-Identifier: Apache-2.0
#include "sim/study/question/trial.h"

#include "base/array.h"
#include "base/check.h"
#include "sim/common/number/summary.h"
#include "sim/common/workload/order.h"

#include <stdlib.h>

enum { SALT_NODES = 0x6e6f6465, SALT_LEARN = 0x6c6561 };

struct scheme_node trial_node(const struct trial *trial, uint64_t seed, uint32_t number)
{
    struct scheme_node node = {.id = rng_mix(rng_mix(seed ^ SALT_NODES) + number),
                               .weight = SCHEME_WEIGHT,
                               .zone = SCHEME_NO_ZONE};

    if (trial->weights)
        node.weight = trial->weights[number % trial->weight_count];
    if (trial->zones)
        node.zone = (uint16_t)(number % trial->zones);
    return node;
}

double trial_load(const struct trial *trial, double reads, double writes)
{
    double read_share = workload_setup(trial->workload)->read_share;

    return reads * read_share + writes * (1 - read_share);
}

static bool is_by_key(const struct trial *trial)
{
    return trial->kind && trial->kind->uses & SCHEME_BY_KEY;
}

uint64_t trial_position(const struct trial *trial, uint64_t seed, uint64_t key)
{
    const struct key_place *place;

    if (!is_by_key(trial))
        return workload_key_hash(trial->workload, seed, key);
    place = &workload_setup(trial->workload)->trace->places[key];
    return trial->kind->uses & SCHEME_BY_RANK ? place->rank : place->alphabet;
}

struct key_walk *key_walk_new(const struct trial *trial, struct scheme *scheme, uint64_t seed)
{
    size_t owners = (size_t)WORKLOAD_CHUNK * (scheme ? scheme->width : 0);
    struct key_walk *walk = memory_new(sizeof *walk + owners * sizeof *walk->owners);

    walk->trial = trial;
    walk->scheme = scheme;
    walk->seed = seed;
    walk->total = workload_setup(trial->workload)->keys;
    if (scheme)
        scheme_begin(scheme, walk->total);
    return walk;
}

void key_walk_free(struct key_walk *walk)
{
    free(walk);
}

const uint16_t *key_walk_owners(const struct key_walk *walk, uint32_t number)
{
    return walk->owners + (size_t)number * walk->scheme->width;
}

bool key_walk_next(struct key_walk *walk)
{
    struct workload_keys *keys = &walk->keys;
    uint64_t left;

    keys->from += keys->count;
    left = walk->total - keys->from;
    if (left == 0)
        return false;
    keys->count = left < WORKLOAD_CHUNK ? (uint32_t)left : WORKLOAD_CHUNK;
    if (is_by_key(walk->trial)) {
        for (uint32_t i = 0; i < keys->count; i++)
            keys->hash[i] = trial_position(walk->trial, walk->seed, keys->from + i);
    } else {
        workload_hash(walk->trial->workload, walk->seed, keys);
    }
    workload_expect(walk->trial->workload, keys);
    if (walk->trial->drift)
        drift_apply(walk->trial->drift, walk->trial->workload, keys);
    for (uint32_t i = 0; i < keys->count; i++)
        walk->load[i] = trial_load(walk->trial, keys->reads[i], keys->writes[i]);
    walk->batch = (struct scheme_batch){keys->count, keys->hash, walk->load, false};
    if (walk->scheme)
        scheme_locate(walk->scheme, &walk->batch,
                      &(struct scheme_places){walk->owners, walk->ranges});
    return true;
}

// What can only be drawn is learned from a sample of operations, after the keys themselves.
static void learn_drawn(struct scheme *scheme, const struct trial *trial, uint64_t seed)
{
    uint64_t hash[WORKLOAD_CHUNK];
    double load[WORKLOAD_CHUNK];
    struct scheme_batch batch = {WORKLOAD_CHUNK, hash, load, true};
    struct workload_draw draw;
    uint64_t rounds = trial->operations / WORKLOAD_CHUNK + 1;

    workload_draw_init(&draw, rng_mix(seed ^ SALT_LEARN));
    for (uint64_t round = 0; round < rounds; round++) {
        for (uint32_t i = 0; i < WORKLOAD_CHUNK; i++) {
            struct operation operation = workload_draw(trial->workload, &draw);

            hash[i] = workload_key_hash(trial->workload, seed, operation.key);
            load[i] = 1.0 / ((double)rounds * WORKLOAD_CHUNK);
        }
        scheme_observe(scheme, &batch);
    }
}

void trial_learn(const struct trial *trial, struct scheme *scheme, uint64_t seed)
{
    struct key_walk *walk = key_walk_new(trial, NULL, seed);

    while (key_walk_next(walk))
        scheme_observe(scheme, &walk->batch);
    key_walk_free(walk);
    if (workload_only_drawn(trial->workload))
        learn_drawn(scheme, trial, seed);
    scheme_settle(scheme);
}

struct scheme *trial_scheme_fresh(const struct trial *trial, uint64_t seed)
{
    struct scheme_setup setup = trial->setup;
    struct scheme_node *nodes = memory_new(trial->nodes * sizeof *nodes);
    struct scheme *scheme;

    for (uint32_t i = 0; i < trial->nodes; i++)
        nodes[i] = trial_node(trial, seed, i);
    setup.seed = seed;
    setup.nodes = nodes;
    setup.node_count = trial->nodes;
    scheme = scheme_new(trial->kind, &setup);
    free(nodes);
    return scheme;
}

// ---------------------------------------------------------------- finding

void findings_done(struct findings *findings)
{
    free(findings->list);
    arena_done(&findings->texts);
    *findings = (struct findings){0};
}

void finding_add(struct findings *out, struct finding like, const char *metric, double value)
{
    array_reserve(out->list, out->count, out->capacity, 64);
    like.event = like.event ? like.event : "";
    like.subject = like.subject ? like.subject : "";
    like.copies = like.copies ? like.copies : "";
    like.unit = like.unit ? like.unit : "";
    like.note = like.note ? like.note : "";
    like.metric = metric;
    like.value = value;
    out->list[out->count++] = like;
}

static double mean_of(const double *times, size_t count)
{
    double sum = 0;

    for (size_t i = 0; i < count; i++)
        sum += times[i];
    return sum / (double)count;
}

// Summed after sorting, from the smallest: the mean is then the same whatever the order was.
void times_find(struct findings *out, struct finding like, double *times, size_t count, bool p95)
{
    static const struct {
        const char *metric;
        double share;
    } tails[] = {{"p50", 0.5}, {"p95", 0.95}, {"p99", 0.99}, {"p99.9", 0.999}};

    like.unit = "ms";
    numbers_sort(times, count);
    finding_add(out, like, "mean", mean_of(times, count));
    for (size_t i = 0; i < sizeof tails / sizeof *tails; i++) {
        like.note =
            count && percentile_is_rough((double)count, tails[i].share) ? NOTE_FEW_SAMPLES : "";
        if (i != 1 || p95)
            finding_add(out, like, tails[i].metric,
                        count ? percentile_of_sorted(times, count, tails[i].share)
                              : __builtin_nan(""));
    }
}

void times_mark_overloaded(struct findings *out, size_t first)
{
    for (struct finding *one = out->list + first; one < out->list + out->count; one++)
        one->is_overloaded = strcmp(one->unit, "ms") == 0 || strstr(one->metric, "p99");
}
