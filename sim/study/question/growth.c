// SPDX-License-Identifier: Apache-2.0
// The cluster is played twice, one step apart, from the same seed: `before` is what `after` was. So
// each step is compared with what it found, over all keys, and no scheme needs to be copied.
#include "sim/study/question/growth.h"

#include "base/check.h"
#include "base/err.h"
#include "base/rng.h"
#include "sim/study/question/tally.h"
#include "sim/study/scheme/pick.h"

#include <stdlib.h>

#define NOT_A_NUMBER __builtin_nan("")

enum { SALT_DRIFT = 0x64726966 };

struct side {
    struct trial trial; // of the question, with its own drift
    struct drift drift;
    struct scheme *scheme;
};

// ---- taking a step ------------------------------------------------------------------------------

static int nodes_join(struct side *side, uint64_t seed, uint32_t count)
{
    struct scheme_node nodes[SCHEME_NODES_MAX];
    uint32_t first = side->scheme->setup.node_count;

    if (count > SCHEME_NODES_MAX - first)
        return ERR_INVALID;
    for (uint32_t i = 0; i < count; i++)
        nodes[i] = trial_node(&side->trial, seed, first + i);
    return scheme_change(side->scheme, &(struct scheme_change){nodes, count, NULL, 0});
}

// From the middle of the list on, as `movement` does.
static int nodes_leave(struct side *side, uint32_t count)
{
    const struct scheme *scheme = side->scheme;
    uint32_t all = scheme->setup.node_count;
    uint32_t numbers[SCHEME_NODES_MAX];
    uint32_t found = 0;

    for (uint32_t i = 0; i < all && found < count; i++) {
        uint32_t number = (all / 2 + i) % all;

        if (scheme->nodes[number].weight)
            numbers[found++] = number;
    }
    return scheme_change(side->scheme, &(struct scheme_change){NULL, 0, numbers, found});
}

static void learn_anew(struct side *side, uint64_t seed)
{
    scheme_forget(side->scheme);
    trial_learn(&side->trial, side->scheme, seed);
}

// Schemes that follow the load of the keys do so at once; boosted copies stay where they are until
// somebody boosts again.
static void load_change(struct side *side, const struct growth_step *step, uint64_t seed)
{
    unsigned uses = side->scheme->kind->uses;
    uint64_t salt = rng_mix(rng_mix(seed ^ SALT_DRIFT) + side->drift.count);

    drift_add(&side->drift, side->trial.workload,
              (struct drift_change){step->kind == GROWTH_HOT, step->share, salt, 0});
    if (uses & SCHEME_LEARNS && !(uses & SCHEME_USES_BOOST))
        learn_anew(side, seed);
}

static int step_take(struct side *side, const struct growth_step *step, uint64_t seed)
{
    uint32_t nodes = side->scheme->present;

    switch (step->kind) {
    case GROWTH_NODES:
        return step->count >= nodes ? nodes_join(side, seed, step->count - nodes)
                                    : nodes_leave(side, nodes - step->count);
    case GROWTH_ADD:
        return nodes_join(side, seed, step->count);
    case GROWTH_REMOVE:
        return nodes_leave(side, step->count);
    case GROWTH_DOUBLE:
        return scheme_double(side->scheme);
    case GROWTH_HOT:
    case GROWTH_DRIFT:
        load_change(side, step, seed);
        return 0;
    case GROWTH_BOOST:
        if (!(side->scheme->kind->uses & SCHEME_USES_BOOST))
            return ERR_METHOD;
        learn_anew(side, seed);
        return 0;
    default:
        return ERR_METHOD;
    }
}

// ---- comparing ----------------------------------------------------------------------------------

struct comparison {
    struct side *before; // NULL: the step moves nothing
    struct side *after;
    uint64_t seed;
    struct tally tally; // after
    double made_keys;   // copies that a node holds and did not hold before
    double made_bytes;
    double received[SCHEME_NODES_MAX]; // bytes
    double sent[SCHEME_NODES_MAX];
};

static void compare_rows(struct comparison *comparison, double bytes, const uint16_t *old,
                         const uint16_t *new)
{
    uint32_t width = comparison->after->scheme->width;
    uint32_t old_count = owners_count(old, width);
    uint32_t new_count = owners_count(new, width);

    for (uint32_t i = 0; i < new_count; i++) {
        if (row_has(old, old_count, new[i]))
            continue;
        comparison->made_keys += 1;
        comparison->made_bytes += bytes;
        comparison->received[new[i]] += bytes;
        for (uint32_t j = 0; j < old_count; j++)
            comparison->sent[old[j]] += bytes / old_count;
    }
}

// Where the batch of the walk lay before. A scheme whose places depend on the load of the keys
// before must see the load that there was, so it has a walk of its own.
static const uint16_t *rows_before(struct comparison *comparison, const struct key_walk *walk,
                                   struct key_walk *own, uint16_t *rows)
{
    if (own) {
        check(key_walk_next(own));
        return own->owners;
    }
    scheme_locate(comparison->before->scheme, &walk->batch, &(struct scheme_places){rows, NULL});
    return rows;
}

static void compare(struct comparison *comparison)
{
    struct side *before = comparison->before;
    struct scheme *scheme = comparison->after->scheme;
    struct key_walk *walk = key_walk_new(&comparison->after->trial, scheme, comparison->seed);
    bool ordered = before && scheme->kind->uses & SCHEME_ORDERED;
    struct key_walk *own =
        ordered ? key_walk_new(&before->trial, before->scheme, comparison->seed) : NULL;
    size_t row = scheme->width * sizeof(uint16_t);
    uint16_t *rows = memory_new(WORKLOAD_CHUNK * row);

    while (key_walk_next(walk)) {
        const uint16_t *old = before ? rows_before(comparison, walk, own, rows) : walk->owners;

        for (uint32_t i = 0; i < walk->keys.count; i++, old += scheme->width) {
            const uint16_t *new = key_walk_owners(walk, i);

            tally_key(&comparison->tally, walk, i);
            if (memcmp(old, new, row) != 0)
                compare_rows(comparison, walk->keys.bytes[i], old, new);
        }
    }
    free(rows);
    key_walk_free(own);
    key_walk_free(walk);
}

// ---- telling ------------------------------------------------------------------------------------

struct totals {
    double moved, copied, seconds;
};

// What nodes are to hold more by weight than before.
static double minimum_share(const struct comparison *comparison)
{
    const struct scheme *after = comparison->after->scheme;
    const struct scheme *before = comparison->before ? comparison->before->scheme : after;
    double more = 0;

    for (uint32_t i = 0; i < after->setup.node_count; i++) {
        double was = i < before->setup.node_count ? scheme_fair(before, i) : 0;
        double is = scheme_fair(after, i);

        more += is > was ? is - was : 0;
    }
    return more;
}

static double copies_all(const struct tally *tally)
{
    double copies = 0;

    for (uint32_t i = 0; i < tally->nodes; i++)
        copies += tally->node[COPIES_ALL][i].keys;
    return copies;
}

static double slowest_seconds(const struct comparison *comparison)
{
    double most = 0;

    for (uint32_t i = 0; i < SCHEME_NODES_MAX; i++) {
        most = comparison->received[i] > most ? comparison->received[i] : most;
        most = comparison->sent[i] > most ? comparison->sent[i] : most;
    }
    return most / comparison->after->trial.growth->bytes_second;
}

static void tell_peak(const struct comparison *comparison, struct finding like,
                      enum subject subject, struct findings *out)
{
    double loads[SCHEME_NODES_MAX];
    double fair[SCHEME_NODES_MAX];
    uint32_t count = tally_loads(&comparison->tally, subject, COPIES_ALL, loads, fair);

    like.subject = subject_names[subject];
    like.copies = copies_names[COPIES_ALL];
    finding_add(out, like, "peak/average", spread_of(loads, fair, count).peak);
}

static void tell_moves(const struct growth_setup *growth, struct finding like,
                       const struct totals *moves, struct findings *out)
{
    like.subject = subject_names[SUBJECT_KEYS];
    like.copies = copies_names[COPIES_ALL];
    finding_add(out, like, "moved", moves->moved);
    like.subject = subject_names[SUBJECT_BYTES];
    like.unit = "bytes";
    finding_add(out, like, "copied", moves->copied);
    like.unit = "s";
    like.note =
        arena_text(&out->texts, "%.6g MB/s in and out of each node", growth->bytes_second / 1e6);
    finding_add(out, like, "time", moves->seconds);
}

// `like` has the step's words and number.
static void tell(const struct comparison *comparison, struct finding like, bool made,
                 struct totals *totals, struct findings *out)
{
    struct totals moves = {comparison->made_keys / copies_all(&comparison->tally),
                           comparison->made_bytes, slowest_seconds(comparison)};
    struct finding keys = like;

    totals->moved += moves.moved;
    totals->copied += moves.copied;
    totals->seconds += moves.seconds;
    if (!made)
        moves = (struct totals){NOT_A_NUMBER, NOT_A_NUMBER, NOT_A_NUMBER};
    finding_add(out, like, "nodes", comparison->after->scheme->present);
    tell_moves(comparison->after->trial.growth, like, &moves, out);
    keys.subject = subject_names[SUBJECT_KEYS];
    keys.copies = copies_names[COPIES_ALL];
    finding_add(out, keys, "minimum", minimum_share(comparison));
    tell_peak(comparison, like, SUBJECT_KEYS, out);
    tell_peak(comparison, like, SUBJECT_LOAD, out);
}

// ---- all of it ----------------------------------------------------------------------------------

static bool has_boost(const struct growth_setup *setup)
{
    bool has = false;

    for (uint32_t i = 0; i < setup->count; i++)
        has |= setup->steps[i].kind == GROWTH_BOOST;
    return has;
}

// Static shards that are to be boosted later are those of static-boost that has learned nothing.
static struct side *side_new(const struct trial *trial, uint64_t seed)
{
    struct side *side = memory_new(sizeof *side);
    bool later = strcmp(trial->kind->name, "static") == 0 && has_boost(trial->growth);

    side->trial = *trial;
    side->trial.drift = &side->drift;
    side->trial.operations = 0;
    side->trial.nodes = growth_first(trial->growth, trial->nodes);
    if (later)
        side->trial.kind = scheme_find("static-boost");
    side->scheme =
        later ? trial_scheme_fresh(&side->trial, seed) : trial_scheme(&side->trial, seed);
    return side;
}

static void side_free(struct side *side)
{
    scheme_free(side->scheme);
    free(side);
}

struct history {
    struct side *before;
    struct side *after;
    uint64_t seed;
    struct totals totals;
};

// What the step has led to; `step` NULL: the beginning.
static void look(struct history *history, const struct growth_step *step, struct finding like,
                 struct findings *out)
{
    struct comparison *comparison = memory_new(sizeof *comparison);
    bool made = !step || step_take(history->after, step, history->seed) == 0;

    comparison->after = history->after;
    comparison->before = step && made ? history->before : NULL;
    comparison->seed = history->seed;
    tally_init(&comparison->tally, &history->after->trial, history->after->scheme);
    compare(comparison);
    tally_fold(&comparison->tally);
    tell(comparison, like, made, &history->totals, out);
    tally_done(&comparison->tally);
    free(comparison);
    if (step && made)
        check(step_take(history->before, step, history->seed) == 0);
}

void question_growth(const struct trial *trial, uint64_t seed, struct findings *out)
{
    const struct growth_setup *growth = trial->growth;
    struct history history = {
        .before = side_new(trial, seed), .after = side_new(trial, seed), .seed = seed};
    bool begins = growth->count > 0 && growth->steps[0].kind == GROWTH_NODES;
    struct finding like = {.curve = true, .at = begins};

    like.event = arena_text(&out->texts, "nodes %u", history.after->scheme->present);
    look(&history, NULL, like, out);
    for (uint32_t i = begins; i < growth->count; i++) {
        like.event = growth->steps[i].text;
        like.at = i + 1;
        look(&history, &growth->steps[i], like, out);
    }
    tell_moves(growth, (struct finding){.event = "all steps"}, &history.totals, out);
    side_free(history.before);
    side_free(history.after);
}
