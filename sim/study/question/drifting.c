// SPDX-License-Identifier: Apache-2.0
// The load and the placement change only at events, so the mean over time is exact. A change of the
// hot keys rotates the ranks: key i then has the load that key i + turn had at first.
#include "sim/study/question/drifting.h"

#include "base/check.h"
#include "sim/study/question/replay.h"
#include "sim/study/scheme/pick.h"

#include <stdlib.h>

enum { SALT_DRIFTING = 0x74696d65, CHANGES_MIN = 8, INTERVALS_MIN = 8, WARM_INTERVALS = 2 };

static const double move_time = 0.5; // intervals

struct keys {
    size_t count;
    uint64_t *hashes;
    double *loads; // twice in a row, so that every rotation is contiguous
};

struct history {
    const struct trial *trial;
    const struct keys *keys;
    struct scheme *scheme;
    uint16_t *owners; // a row for each key
    size_t turn;
    double peak, until;                // the present peak, and the time up to which it is counted
    double area, worst, moved, copies; // since the measuring began; `copies` is the total
};

static struct keys keys_of(const struct trial *trial, uint64_t seed)
{
    struct key_walk *walk = key_walk_new(trial, NULL, seed);
    struct keys keys = {walk->total, memory_new(walk->total * sizeof *keys.hashes),
                        memory_new(2 * walk->total * sizeof *keys.loads)};

    while (key_walk_next(walk)) {
        memcpy(keys.hashes + walk->keys.from, walk->keys.hash,
               walk->keys.count * sizeof *keys.hashes);
        memcpy(keys.loads + walk->keys.from, walk->load, walk->keys.count * sizeof *keys.loads);
    }
    memcpy(keys.loads + keys.count, keys.loads, keys.count * sizeof *keys.loads);
    key_walk_free(walk);
    return keys;
}

static struct scheme_batch batch_at(const struct keys *keys, size_t from, size_t turn)
{
    size_t left = keys->count - from;

    return (struct scheme_batch){left < SCHEME_BATCH_MAX ? (uint32_t)left : SCHEME_BATCH_MAX,
                                 keys->hashes + from, keys->loads + from + turn, false};
}

// Places every key as the scheme does for the load at `turn`, and counts the new replicas.
static void owners_update(struct history *history, size_t turn)
{
    uint32_t width = history->scheme->width;
    uint16_t *rows = memory_new((size_t)SCHEME_BATCH_MAX * width * sizeof *rows);

    scheme_begin(history->scheme, history->keys->count);
    for (size_t from = 0; from < history->keys->count; from += SCHEME_BATCH_MAX) {
        struct scheme_batch batch = batch_at(history->keys, from, turn);
        uint16_t *old = history->owners + from * width;

        scheme_locate(history->scheme, &batch, &(struct scheme_places){rows, NULL});
        for (size_t i = 0; i < (size_t)batch.count * width; i++)
            history->moved += rows[i] != old[i] && rows[i] != SCHEME_NOBODY &&
                              !row_has(old + i - i % width, width, rows[i]);
        memcpy(old, rows, (size_t)batch.count * width * sizeof *rows);
    }
    free(rows);
}

static void balance(struct history *history, size_t sampled_turn)
{
    scheme_forget(history->scheme);
    for (size_t from = 0; from < history->keys->count; from += SCHEME_BATCH_MAX) {
        struct scheme_batch batch = batch_at(history->keys, from, sampled_turn);

        scheme_observe(history->scheme, &batch);
    }
    scheme_settle(history->scheme);
    owners_update(history, sampled_turn);
}

// Of the load, or of the keys if `loads` is NULL. Every replica serves a write, and r serve a read.
static double peak_of(const struct history *history, const double *loads, double *out_total)
{
    const struct scheme *scheme = history->scheme;
    double reads = workload_setup(history->trial->workload)->read_share;
    double sums[SCHEME_NODES_MAX] = {0}, total = 0, peak = 0;

    for (size_t key = 0; key < history->keys->count; key++) {
        const uint16_t *row = history->owners + key * scheme->width;
        uint32_t count = owners_count(row, scheme->width);
        double each = loads ? loads[key] * (reads * history->trial->r / count + 1 - reads) : 1;

        for (uint32_t i = 0; i < count; i++)
            sums[row[i]] += each;
        total += each * count;
    }
    for (uint32_t node = 0; node < scheme->setup.node_count; node++) {
        double relative = sums[node] / total / scheme_fair(scheme, node);

        peak = relative > peak ? relative : peak;
    }
    if (out_total)
        *out_total = total;
    return peak;
}

// Counts the old peak up to `now`, and finds the new one.
static void peak_update(struct history *history, double now)
{
    history->area += history->peak * (now - history->until);
    history->worst = history->peak > history->worst ? history->peak : history->worst;
    history->until = now;
    history->peak = peak_of(history, history->keys->loads + history->turn, NULL);
}

// Returns the number of changes that were measured.
static uint32_t history_play(struct history *history, double rate, struct rng *rng)
{
    bool adapts = history->scheme->kind->uses & (SCHEME_LEARNS | SCHEME_ORDERED);
    uint32_t warm = (uint32_t)(WARM_INTERVALS * rate), halves = 0;
    uint32_t measured = CHANGES_MIN + (uint32_t)(INTERVALS_MIN * rate);
    double phase = (double)(rng_u64(rng) >> 11) * 0x1p-53;
    size_t sampled_turn = 0;

    for (uint32_t change = 0; change <= warm + measured; change++) {
        double at = phase + change / rate, now;

        for (; adapts && (now = (halves >> 1) + (halves & 1) * move_time) < at; halves++) {
            double before = history->moved;

            if (!(halves & 1))
                sampled_turn = history->turn;
            else
                balance(history, sampled_turn);
            if (history->moved > before)
                peak_update(history, now);
        }
        history->turn = (size_t)rng_below(rng, history->keys->count);
        peak_update(history, at);
        if (change == warm)
            history->area = history->worst = history->moved = 0;
    }
    return measured;
}

static void rate_ask(const struct trial *trial, const struct keys *keys, uint64_t seed, double rate,
                     struct findings *out)
{
    struct history history = {
        .trial = trial, .keys = keys, .scheme = trial_scheme_informed(trial, seed)};
    struct finding load = {.subject = "load", .copies = "all", .at = rate, .curve = true};
    struct finding stored = {.subject = "keys", .copies = "all", .at = rate, .curve = true};
    double stored_peak;
    uint32_t changes;
    struct rng rng;

    rng_init(&rng, rng_mix(seed ^ SALT_DRIFTING));
    history.owners = memory_new(keys->count * history.scheme->width * sizeof *history.owners);
    owners_update(&history, 0);
    changes = history_play(&history, rate, &rng);
    stored_peak = peak_of(&history, NULL, &history.copies);
    finding_add(out, load, "peak/average", history.area * rate / changes);
    finding_add(out, load, "worst", history.worst);
    finding_add(out, stored, "moved", history.moved / history.copies / changes);
    finding_add(out, stored, "peak/average", stored_peak);
    scheme_free(history.scheme);
    free(history.owners);
}

void question_drift(const struct trial *trial, uint64_t seed, struct findings *out)
{
    struct keys keys;

    if (!trial->drifting) {
        question_replay(trial, seed, out);
        return;
    }
    keys = keys_of(trial, seed);
    check(keys.count <= DRIFTING_KEYS_MAX);
    for (size_t i = 0; i < trial->drifting->count; i++)
        rate_ask(trial, &keys, seed, trial->drifting->values[i], out);
    free(keys.hashes);
    free(keys.loads);
}
