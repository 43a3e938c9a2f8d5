// SPDX-License-Identifier: Apache-2.0
#include "sim/study/question/replay.h"

#include "base/array.h"
#include "base/table.h"
#include "sim/common/workload/order.h"
#include "sim/study/question/tally.h"
#include "sim/study/scheme/pick.h"

#include <stdlib.h>

struct stored_key {
    uint64_t position; // see trial_position
    uint64_t rank;     // 0 if the keys have not been ordered
};

struct replay {
    struct trial trial; // its workload is the current window
    uint64_t seed;
    struct scheme *scheme;
    struct table known; // the hashes of the stored keys
    struct stored_key *keys;
    size_t count, capacity;
};

static const struct finding of_load = {.subject = "load", .copies = "all"};
static const struct finding of_keys = {.subject = "keys", .copies = "all"};

static const struct workload *previous_of(const struct workload *window)
{
    return workload_setup(window)->previous;
}

static bool adapts(const struct trial *trial)
{
    return trial->kind->uses & (SCHEME_LEARNS | SCHEME_ORDERED);
}

bool replay_splits_ranges(const struct scheme_kind *kind)
{
    return kind->uses & SCHEME_LEARNS && !(kind->uses & SCHEME_USES_SHARDS);
}

// ---- the stored keys

static void window_enter(struct replay *replay, const struct workload *window)
{
    const struct trace *trace = workload_setup(window)->trace;

    replay->trial.workload = window;
    for (uint32_t key = 0; key < trace->keys; key++) {
        uint64_t hash = workload_key_hash(window, replay->seed, key);

        if (table_find(&replay->known, hash))
            continue;
        table_set(&replay->known, hash, replay);
        array_reserve(replay->keys, replay->count, replay->capacity, SCHEME_BATCH_MAX);
        replay->keys[replay->count++] =
            (struct stored_key){trial_position(&replay->trial, replay->seed, key),
                                trace->places ? trace->places[key].rank : 0};
    }
}

static struct scheme_batch stored_batch(const struct replay *replay, size_t from,
                                        uint64_t positions[SCHEME_BATCH_MAX])
{
    static const double no_load[SCHEME_BATCH_MAX];
    uint32_t count = 0;

    for (; count < SCHEME_BATCH_MAX && from + count < replay->count; count++)
        positions[count] = replay->keys[from + count].position;
    return (struct scheme_batch){count, positions, no_load, false};
}

static void stored_observe(const struct replay *replay)
{
    uint64_t positions[SCHEME_BATCH_MAX];

    for (size_t from = 0; from < replay->count; from += SCHEME_BATCH_MAX) {
        struct scheme_batch batch = stored_batch(replay, from, positions);

        scheme_observe(replay->scheme, &batch);
    }
}

// A row of owners for each stored key. The caller frees it.
static uint16_t *owners_new(const struct replay *replay)
{
    uint32_t width = replay->scheme->width;
    uint16_t *owners = memory_new(replay->count * width * sizeof *owners);
    uint64_t positions[SCHEME_BATCH_MAX];

    scheme_begin(replay->scheme, replay->count);
    for (size_t from = 0; from < replay->count; from += SCHEME_BATCH_MAX) {
        struct scheme_batch batch = stored_batch(replay, from, positions);

        scheme_locate(replay->scheme, &batch, &(struct scheme_places){owners + from * width, NULL});
    }
    return owners;
}

static double moved_since(const struct replay *replay, const uint16_t *before)
{
    uint32_t width = replay->scheme->width;
    uint16_t *after = owners_new(replay);
    double replicas = 0, moved = 0;

    for (size_t i = 0; i < replay->count * width; i++) {
        replicas += before[i] != SCHEME_NOBODY;
        moved += after[i] != before[i] && after[i] != SCHEME_NOBODY &&
                 !row_has(before + i - i % width, width, after[i]);
    }
    free(after);
    return moved / replicas;
}

// ---- planning

// Ranges start out split by the keys of the first window, but not by its load.
static void replay_init(struct replay *replay, const struct trial *trial, uint64_t seed,
                        const struct workload *first)
{
    *replay =
        (struct replay){.trial = *trial, .seed = seed, .scheme = trial_scheme_fresh(trial, seed)};
    replay->trial.operations = 0;
    replay->scheme->is_replayed = true;
    window_enter(replay, first);
    if (!replay_splits_ranges(trial->kind))
        return;
    stored_observe(replay);
    scheme_settle(replay->scheme);
}

// Returns the scheme, which the caller frees.
static struct scheme *replay_end(struct replay *replay)
{
    table_done(&replay->known);
    free(replay->keys);
    return replay->scheme;
}

// Plans from the current window.
static void replay_learn(const struct replay *replay)
{
    struct key_walk *walk;

    scheme_forget(replay->scheme);
    if (replay_splits_ranges(replay->trial.kind))
        stored_observe(replay);
    for (walk = key_walk_new(&replay->trial, NULL, replay->seed); key_walk_next(walk);) {
        walk->batch.drawn = true; // these keys have been counted already
        scheme_observe(replay->scheme, &walk->batch);
    }
    key_walk_free(walk);
    replay->scheme->observed_requests = workload_setup(replay->trial.workload)->trace->lines;
    scheme_settle(replay->scheme);
}

// The same, and returns the share that moves.
static double replay_plan(const struct replay *replay)
{
    uint16_t *before;
    double moved;

    if (!adapts(&replay->trial))
        return 0;
    before = owners_new(replay);
    replay_learn(replay);
    moved = moved_since(replay, before);
    free(before);
    return moved;
}

struct scheme *trial_scheme_informed(const struct trial *trial, uint64_t seed)
{
    struct scheme *scheme = trial_scheme_fresh(trial, seed);

    if (trial->kind->uses & SCHEME_LEARNS && !trial->endless)
        trial_learn(trial, scheme, seed);
    return scheme;
}

struct scheme *replay_scheme(const struct trial *trial, uint64_t seed, double *out_moved)
{
    const struct workload *windows[REPLAY_HISTORY + 1] = {trial->workload}; // the latest first
    struct replay replay;
    uint32_t back = 0;

    *out_moved = 0;
    if (!adapts(trial) || !workload_setup(trial->workload)->is_window)
        return trial_scheme_informed(trial, seed);
    for (; back < REPLAY_HISTORY && previous_of(windows[back]); back++)
        windows[back + 1] = previous_of(windows[back]);
    replay_init(&replay, trial, seed, windows[back]);
    for (; back > 1; back--) {
        replay_learn(&replay);
        window_enter(&replay, windows[back - 1]);
    }
    if (back)
        *out_moved = replay_plan(&replay);
    return replay_end(&replay);
}

struct scheme *trial_scheme(const struct trial *trial, uint64_t seed)
{
    double moved;

    return replay_scheme(trial, seed, &moved);
}

// ---- measuring

static double load_peak(const struct replay *replay)
{
    double loads[SCHEME_NODES_MAX], fair[SCHEME_NODES_MAX];
    struct tally tally;
    uint32_t count;

    tally_init(&tally, &replay->trial, replay->scheme);
    tally_walk(&tally, replay->seed);
    tally_fold(&tally);
    count = tally_loads(&tally, SUBJECT_LOAD, COPIES_ALL, loads, fair);
    tally_done(&tally);
    return spread_of(loads, fair, count).peak;
}

static double stored_peak(const struct replay *replay)
{
    uint16_t *owners = owners_new(replay);
    double held[SCHEME_NODES_MAX] = {0}, total = 0, peak = 0;

    for (size_t i = 0; i < replay->count * replay->scheme->width; i++) {
        if (owners[i] == SCHEME_NOBODY)
            continue;
        total += 1;
        held[owners[i]] += 1 / scheme_fair(replay->scheme, owners[i]);
        peak = held[owners[i]] > peak ? held[owners[i]] : peak;
    }
    free(owners);
    return peak / total;
}

static struct finding at_window(struct finding like, const struct workload *window,
                                const struct workload *first)
{
    like.curve = true;
    like.at = workload_setup(window)->trace->from - workload_setup(first)->trace->from;
    return like;
}

// `out_windows` gets the findings of each window, unless it is NULL.
static void replay_all(struct replay *replay, const struct trial *trial, uint64_t seed,
                       struct findings *out, struct findings *out_windows)
{
    const struct workload *windows[TRACES_MAX] = {trial->workload}; // the latest first
    double peaks = 0, worst = 0, hindsight = 0, moved = 0, planned;
    uint32_t measured = 0;

    for (; previous_of(windows[measured]); measured++)
        windows[measured + 1] = previous_of(windows[measured]);
    replay_init(replay, trial, seed, windows[measured]);
    planned = replay_plan(replay);
    for (uint32_t i = measured; i-- > 0;) {
        double peak;

        window_enter(replay, windows[i]);
        peak = load_peak(replay);
        peaks += peak;
        worst = peak > worst ? peak : worst;
        moved += planned;
        if (out_windows) {
            finding_add(out_windows, at_window(of_load, windows[i], windows[measured]),
                        "window-peak", peak);
            finding_add(out_windows, at_window(of_keys, windows[i], windows[measured]),
                        "window-moved", planned);
        }
        planned = replay_plan(replay);
        hindsight += load_peak(replay);
    }
    finding_add(out, of_load, "peak/average", measured ? peaks / measured : load_peak(replay));
    finding_add(out, of_keys, "peak/average", stored_peak(replay));
    if (!measured)
        return;
    finding_add(out, of_load, "worst", worst);
    finding_add(out, of_load, "hindsight", hindsight / measured);
    finding_add(out, of_keys, "moved", moved / measured);
}

void question_replay(const struct trial *trial, uint64_t seed, struct findings *out)
{
    struct findings windows = {0};
    struct replay replay;

    replay_all(&replay, trial, seed, out, &windows);
    for (size_t i = 0; i < windows.count; i++) // they follow the means
        finding_add(out, windows.list[i], windows.list[i].metric, windows.list[i].value);
    findings_done(&windows);
    scheme_free(replay_end(&replay));
}

static int by_rank(const void *left, const void *right)
{
    const struct stored_key *a = left, *b = right;

    return (a->rank > b->rank) - (a->rank < b->rank);
}

// Slides a scan over the keys, which are in order.
static double scan_nodes(const struct replay *replay, const uint16_t *owners)
{
    size_t length =
        replay->trial.scan_keys < replay->count ? replay->trial.scan_keys : replay->count;
    uint32_t inside[SCHEME_NODES_MAX] = {0}, nodes = 0, width = replay->scheme->width;
    double sum = 0;

    for (size_t end = 1; end <= replay->count; end++) {
        nodes += inside[owners[(end - 1) * width]]++ == 0;
        if (end < length)
            continue;
        sum += nodes;
        nodes -= --inside[owners[(end - length) * width]] == 0;
    }
    return sum / (double)(replay->count - length + 1);
}

void question_ranges(const struct trial *trial, uint64_t seed, struct findings *out)
{
    struct replay replay;
    uint16_t *owners;
    int err;

    replay_all(&replay, trial, seed, out, NULL);
    qsort(replay.keys, replay.count, sizeof *replay.keys, by_rank);
    owners = owners_new(&replay);
    finding_add(out, (struct finding){.subject = "keys", .copies = "1"}, "scan-nodes",
                scan_nodes(&replay, owners));
    err = scheme_add(replay.scheme, trial_node(trial, seed, trial->nodes), NULL);
    finding_add(out, of_keys, "join-moved", err ? __builtin_nan("") : moved_since(&replay, owners));
    free(owners);
    scheme_free(replay_end(&replay));
}
