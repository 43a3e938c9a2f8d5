// SPDX-License-Identifier: Apache-2.0
// Nested loops over lists, written flat: each axis is a list of values; a counter with one digit
// for each axis runs through all combinations. An axis that does not matter has one value and no
// label.
#include "sim/study/placement/grid.h"

#include "base/check.h"
#include "base/plural.h"
#include "node/data/topology.h"
#include "sim/common/output/show.h"
#include "sim/common/workload/order.h"
#include "sim/study/placement/effect.h"
#include "sim/study/placement/portrait.h"
#include "sim/study/question/lookup.h"
#include "sim/study/question/replay.h"

#include <stdlib.h>
#include <sys/param.h>

enum axis {
    AXIS_SCHEME,
    AXIS_PARTNERS,
    AXIS_WORKLOAD, // an index into the grid's workloads
    AXIS_NODES,
    AXIS_REPLICAS,
    AXIS_SHARDS,
    AXIS_VNODES,
    AXIS_PARTITIONS,
    AXIS_BOUND,
    AXIS_BOOST_COPIES,
    AXIS_BOOST_SHARDS,
    AXIS_ZONES,
    AXIS_OPERATIONS,
    AXIS_R,
    AXIS_W,
    AXIS_LEGS,
    AXES
};

struct counter {
    size_t digit[AXES];
    size_t size[AXES]; // values of each axis; 1 for one that does not matter
};

// False when it has come round.
static bool counter_next(struct counter *counter)
{
    for (unsigned axis = AXES; axis-- > 0;) {
        if (++counter->digit[axis] < counter->size[axis])
            return true;
        counter->digit[axis] = 0;
    }
    return false;
}

// ---- workloads ---------------------------------------------------------------------------------

static bool uses_theta(enum workload_kind kind)
{
    return kind == WORKLOAD_ZIPF || kind == WORKLOAD_SCRAMBLED || kind == WORKLOAD_LATEST;
}

static int workload_add(struct grid *grid, const struct workload_setup *setup, struct buffer *why)
{
    size_t size = (grid->workload_count + 1) * sizeof(struct workload *);
    struct workload *workload;
    int err = workload_new(setup, &workload, why);

    if (err)
        return err;
    grid->workloads = memory_grow(grid->workloads, size);
    grid->workloads[grid->workload_count++] = workload;
    return 0;
}

// All of one kind: by theta, keys and read share, as far as they matter.
static int workloads_of_kind(struct grid *grid, const struct options *options,
                             enum workload_kind kind, struct buffer *why)
{
    size_t thetas = uses_theta(kind) ? options->theta.count : 1;
    size_t keys = options->keys.count;
    size_t all = thetas * keys * options->read_share.count;
    int err = 0;

    for (size_t i = 0; i < all && !err; i++) {
        struct workload_setup setup = {
            .kind = kind,
            .keys = (uint64_t)options->keys.values[i / thetas % keys],
            .theta = uses_theta(kind) ? options->theta.values[i % thetas] : 0,
            .hot_operations = options->hot_operations,
            .hot_keys = options->hot_keys,
            .read_share = options->read_share.values[i / thetas / keys],
            .bytes_min = options->bytes_min,
            .bytes_max = options->bytes_max,
        };

        err = workload_add(grid, &setup, why);
    }
    return err;
}

// Where reads and writes are told apart, their share is the trace's own unless another is given.
// Rounded, so that it can be read.
static double trace_read_share(const struct trace *trace, const struct options *options, size_t i)
{
    double reads = 1 - (double)trace->written / (double)trace->lines;

    if (!trace->writes || options_given(options, "read-share"))
        return options->read_share.values[i];
    return (double)(uint64_t)(reads * 10000 + 0.5) / 10000;
}

static bool needs_key_order(const struct options *options)
{
    bool needs = false;

    for (unsigned i = 0; i < options->scheme_count; i++)
        needs = needs || options->schemes[i]->uses & SCHEME_BY_KEY;
    for (unsigned i = 0; i < options->asked_count; i++)
        needs = needs || options->asked[i]->uses & QUESTION_USES_SCAN;
    return needs;
}

// Of each stretch of time, by read share.
static int workloads_of_trace(struct grid *grid, const struct options *options, struct buffer *why)
{
    struct traces_setup traced = {options->trace_path, options->trace_columns,
                                  options->trace_layout, (double)options->trace_every_ms / 1000};
    int err = grid->traces.count ? 0 : traces_read(&traced, &grid->traces, why);
    bool own = options_given(options, "read-share");

    if (!err && needs_key_order(options))
        traces_order(&grid->traces, &grid->notes);
    for (uint32_t i = 0; i < grid->traces.count && !err; i++) {
        const struct trace *trace = grid->traces.list[i];
        size_t shares = trace->writes && !own ? 1 : options->read_share.count;

        for (size_t share = 0; share < shares && !err; share++) {
            const struct workload_setup setup = {
                .kind = WORKLOAD_TRACE,
                .read_share = trace_read_share(trace, options, share),
                .bytes_min = options->bytes_min,
                .bytes_max = options->bytes_max,
                .trace = trace,
                .trace_sizes = !options_given(options, "value-bytes"),
                .is_window = grid->traces.count > 1,
                .previous = i ? grid->workloads[grid->workload_count - shares] : NULL,
            };

            err = workload_add(grid, &setup, why);
        }
    }
    return err;
}

static int workloads_make(struct grid *grid, const struct options *options, struct buffer *why)
{
    struct workload_setup endless = {.kind = WORKLOAD_UNIFORM, .keys = 1, .read_share = 1};
    int err = 0;

    if (options->endless)
        return workload_add(grid, &endless, why);
    for (unsigned i = 0; i < options->workload_count && !err; i++) {
        if (options->workloads[i] == WORKLOAD_TRACE && !options->trace_path)
            return option_refuse(why, "--workload trace: name the file with --trace FILE");
        err = options->workloads[i] == WORKLOAD_TRACE
                  ? workloads_of_trace(grid, options, why)
                  : workloads_of_kind(grid, options, options->workloads[i], why);
    }
    return err;
}

// Whether the experiment covers all windows of a trace.
static bool is_replay(const struct experiment *experiment)
{
    unsigned asks = experiment->question->uses;

    return workload_setup(experiment->trial.workload)->is_window &&
           (asks & QUESTION_USES_SCAN ||
            (asks & QUESTION_USES_CHANGES && !experiment->trial.drifting));
}

// ---- labels ------------------------------------------------------------------------------------

// Not where partitions are given that else follow from them.
static bool vnodes_matter(const struct scheme_kind *kind, bool partitions_given)
{
    bool follow = kind->uses & SCHEME_USES_PARTITIONS && kind->partitions == 0;

    return kind->uses & SCHEME_USES_VNODES && !(follow && partitions_given);
}

static void label_scheme(struct grid *grid, struct experiment *experiment,
                         const struct options *options)
{
    const struct trial *trial = &experiment->trial;
    const struct scheme_setup *setup = &trial->setup;
    unsigned uses = trial->kind->uses;
    const char **labels = experiment->labels;

    labels[LABEL_SCHEME] = trial->kind->name;
    if (uses & SCHEME_USES_TABLE && setup->successive)
        labels[LABEL_SCHEME] = arena_text(&grid->texts, "%s/successive", trial->kind->name);
    if (uses & SCHEME_USES_BOUND && setup->bound_keys)
        labels[LABEL_SCHEME] = arena_text(&grid->texts, "%s/keys", trial->kind->name);
    if (uses & SCHEME_USES_SHARDS && setup->partners)
        labels[LABEL_SCHEME] =
            arena_text(&grid->texts, "%s/%u-partners", trial->kind->name, setup->partners);
    labels[LABEL_NODES] = number_text(&grid->texts, trial->nodes, LABEL_DIGITS);
    labels[LABEL_REPLICAS] = number_text(&grid->texts, setup->replicas, LABEL_DIGITS);
    if (uses & SCHEME_USES_SHARDS)
        labels[LABEL_SHARDS] = number_text(&grid->texts, setup->shards, LABEL_DIGITS);
    if (vnodes_matter(trial->kind, setup->partitions > 0))
        labels[LABEL_VNODES] = number_text(&grid->texts, setup->vnodes, LABEL_DIGITS);
    if (uses & SCHEME_USES_PARTITIONS && (setup->partitions || trial->kind->partitions))
        labels[LABEL_PARTITIONS] =
            number_text(&grid->texts, scheme_partitions(trial->kind, setup), LABEL_DIGITS);
    if (uses & SCHEME_USES_BOUND)
        labels[LABEL_BOUND] = number_text(&grid->texts, setup->bound, LABEL_DIGITS);
    if (uses & SCHEME_USES_BOOST)
        labels[LABEL_BOOST] =
            arena_text(&grid->texts, "%ux%u", setup->boost_shards, setup->boost_copies);
    if (trial->zones)
        labels[LABEL_ZONES] = number_text(&grid->texts, trial->zones, LABEL_DIGITS);
    if (options->weight_count)
        labels[LABEL_WEIGHTS] = options->weights_text;
}

// What a stretch of a trace has of keys and reads follows from when it is: it is no parameter.
static void label_stretch(struct grid *grid, const struct workload_setup *setup,
                          const struct options *options, const char **labels)
{
    double from = setup->trace->from - grid->traces.list[0]->from;

    labels[LABEL_FROM] = number_text(&grid->texts, from, LABEL_DIGITS);
    labels[LABEL_KEYS] = "";
    if (setup->trace->writes && !options_given(options, "read-share"))
        labels[LABEL_READ_SHARE] = "";
}

static void label_workload(struct grid *grid, struct experiment *experiment,
                           const struct options *options)
{
    const struct trial *trial = &experiment->trial;
    const struct workload_setup *setup = workload_setup(trial->workload);
    const char **labels = experiment->labels;

    labels[LABEL_WORKLOAD] = workload_word(setup->kind);
    labels[LABEL_KEYS] =
        trial->endless ? "inf" : number_text(&grid->texts, (double)setup->keys, LABEL_DIGITS);
    if (trial->endless)
        return;
    if (uses_theta(setup->kind))
        labels[LABEL_THETA] = number_text(&grid->texts, setup->theta, LABEL_DIGITS);
    if (trial->operations && experiment->question->uses & QUESTION_USES_OPERATIONS)
        labels[LABEL_OPERATIONS] =
            number_text(&grid->texts, (double)trial->operations, LABEL_DIGITS);
    labels[LABEL_READ_SHARE] = number_text(&grid->texts, setup->read_share, LABEL_DIGITS);
    if (setup->trace && options->trace_every_ms)
        label_stretch(grid, setup, options, labels);
    if (is_replay(experiment))
        labels[LABEL_FROM] = "";
}

// The number of nodes is that of the first step.
static bool steps_begin(const struct options *options, unsigned asks)
{
    return asks & QUESTION_USES_STEPS && growth_first(&options->growth, 0) > 0;
}

// Endless keys have no load; a question without keys does not care.
static bool r_matters(unsigned uses, bool endless)
{
    return uses & QUESTION_USES_R && !(endless && uses & QUESTION_USES_WORKLOAD);
}

static void label_all(struct grid *grid, struct experiment *experiment,
                      const struct options *options, const char *legs)
{
    unsigned uses = experiment->question->uses;
    const struct trial *trial = &experiment->trial;

    for (unsigned i = 0; i < LABELS; i++)
        experiment->labels[i] = "";
    experiment->labels[LABEL_QUESTION] = experiment->question->name;
    experiment->labels[LABEL_REPLICAS] =
        number_text(&grid->texts, trial->setup.replicas, LABEL_DIGITS);
    if (uses & QUESTION_USES_SCHEME)
        label_scheme(grid, experiment, options);
    if (steps_begin(options, uses))
        experiment->labels[LABEL_NODES] = "";
    if (uses & QUESTION_USES_WORKLOAD)
        label_workload(grid, experiment, options);
    if (r_matters(uses, trial->endless))
        experiment->labels[LABEL_R] = number_text(&grid->texts, trial->r, LABEL_DIGITS);
    if (uses & QUESTION_USES_W)
        experiment->labels[LABEL_W] = number_text(&grid->texts, trial->w, LABEL_DIGITS);
    if (uses & QUESTION_USES_LEGS)
        experiment->labels[LABEL_LEGS] = legs;
}

void grid_add_mean(struct grid *grid, struct experiment *experiment, const char *text,
                   const struct delay *delay)
{
    const char *before = experiment->means ? experiment->means : "", *mean;

    if (delay->count == 1 && delay->parts[0].shape == DELAY_CONSTANT)
        return;
    mean = arena_text(&grid->texts, "; %s averages %s ms", show_line(&grid->texts, text),
                      number_text(&grid->texts, delay_mean(delay), 3));
    if (!strstr(before, mean))
        experiment->means = arena_text(&grid->texts, "%s%s", before, mean);
}

// For the Setup line: the defaults that can decide a verdict, and that no label shows.
static const char *defaults_of(struct grid *grid, const struct experiment *experiment,
                               const struct options *options)
{
    static const char *const deciding[][2] = {{"growth", "steps"},
                                              {"latency", "reads"},
                                              {"latency", "service"},
                                              {"loss", "outage"},
                                              {"ranges", "scan"}};
    const char *text = NULL;

    for (size_t i = 0; i < sizeof deciding / sizeof *deciding; i++) {
        const char *name = deciding[i][1], *value = sim_option_default(name);

        if (strcmp(experiment->question->name, deciding[i][0]) == 0 &&
            !options_given(options, name))
            text = arena_text(&grid->texts, strchr(value, ' ') ? "%s; --%s '%s'" : "%s; --%s %s",
                              text ? text : "", name, value);
    }
    return text;
}

// The rate in exp:10 is easily mistaken for a mean. The legs of a named model are left out.
static void means_add(struct grid *grid, struct experiment *experiment,
                      const struct options *options, const struct leg_choice *legs)
{
    experiment->means = defaults_of(grid, experiment, options);
    if (strcmp(experiment->question->name, "latency") == 0 && options_given(options, "service"))
        grid_add_mean(grid, experiment, options->service_text, &options->latency.service);
    if (!(experiment->question->uses & QUESTION_USES_LEGS))
        return;
    for (unsigned leg = 0; leg < LEGS; leg++) {
        if (options->leg_text[leg] || !legs->is_model)
            grid_add_mean(grid, experiment, legs->text[leg], &legs->delay[leg]);
    }
    for (unsigned i = 0; i < options->pair_count; i++)
        grid_add_mean(grid, experiment, options->pair_text[i], &options->staleness.pairs[i].delay);
}

// ---- one combination ---------------------------------------------------------------------------

static uint32_t level_number(int level, uint32_t replicas)
{
    if (level == CHOICE_QUORUM)
        return replicas / 2 + 1;
    return level == CHOICE_ALL ? replicas : (uint32_t)level;
}

static uint64_t operations_of(const struct workload *workload, double given)
{
    uint64_t keys = workload_setup(workload)->keys;

    if (given > 0 || !workload_only_drawn(workload))
        return (uint64_t)given;
    return keys < 1000 * 1000 ? 1000 * 1000 : keys < 10000 * 1000 ? keys : 10000 * 1000;
}

// Leaves those events out, at both ends of the list, that so many nodes do not allow.
static void events_fit(struct trial *trial)
{
    uint32_t replicas = trial->setup.replicas;
    struct buffer why = {0};

    while (trial->event_count > 0 && !movement_event_fits(trial->events[trial->event_count - 1],
                                                          trial->nodes, replicas, &why))
        trial->event_count -= 1;
    while (trial->event_count > 0 &&
           !movement_event_fits(trial->events[0], trial->nodes, replicas, &why)) {
        trial->events += 1;
        trial->event_count -= 1;
    }
    buffer_done(&why);
}

static void trial_fill(const struct grid *grid, const struct options *options,
                       const struct counter *counter, struct trial *trial)
{
    const size_t *digit = counter->digit;
    uint32_t replicas = (uint32_t)options->replicas.values[digit[AXIS_REPLICAS]];
    uint32_t shards = (uint32_t)options->shards.values[digit[AXIS_SHARDS]];
    uint32_t boost = (uint32_t)options->boost_copies.values[digit[AXIS_BOOST_COPIES]];
    uint32_t boosted = (uint32_t)options->boost_shards.values[digit[AXIS_BOOST_SHARDS]];

    *trial = (struct trial){
        .kind = options->schemes[digit[AXIS_SCHEME]],
        .setup = {.replicas = replicas,
                  .shards = shards,
                  .partners = (uint32_t)options->partners.values[digit[AXIS_PARTNERS]],
                  .vnodes = (uint32_t)options->vnodes.values[digit[AXIS_VNODES]],
                  .partitions = (uint32_t)options->partitions.values[digit[AXIS_PARTITIONS]],
                  .bound = options->bound.values[digit[AXIS_BOUND]],
                  .bound_keys = options->bound_keys,
                  .boost_copies = boost ? boost : replicas,
                  .boost_shards = boosted        ? boosted
                                  : shards < 100 ? 1
                                                 : shards / 100,
                  .successive = options->successive,
                  .tables = options->owners_path ? &options->tables : NULL},
        .nodes = (uint32_t)options->nodes.values[digit[AXIS_NODES]],
        .weights = options->weight_count ? options->weights : NULL,
        .weight_count = options->weight_count,
        .zones = (uint32_t)options->zones.values[digit[AXIS_ZONES]],
        .workload = grid->workloads[digit[AXIS_WORKLOAD]],
        .endless = options->endless,
        .events = options->events,
        .event_count = options->event_count,
        .r = level_number(options->r.values[digit[AXIS_R]], replicas),
        .w = level_number(options->w.values[digit[AXIS_W]], replicas),
        .outage = options->outage,
        .scan_keys = options->scan_keys,
        .growth = &options->growth,
        .drifting = &options->drifting,
        .latency = grid->latency,
        .staleness = &grid->staleness[digit[AXIS_LEGS]],
        .clock_ns = options->clock_ns,
    };
    if (options->events_default)
        events_fit(trial);
    if (!options->endless)
        trial->operations =
            operations_of(trial->workload, options->operations.values[digit[AXIS_OPERATIONS]]);
}

static bool refuses_endless(const struct trial *trial, const char *question, struct buffer *why)
{
    const struct scheme_kind *kind = trial->kind;
    bool even = trial->setup.replicas == 1 || (!trial->weights && !trial->zones);

    if (kind->uses & (SCHEME_LEARNS | SCHEME_ORDERED))
        return option_refuse(why, "%s places keys by load: give a finite number of --keys",
                             kind->name);
    if (kind->locate && !kind->fair)
        return option_refuse(why, "%s has no ranges to measure: give a finite number of --keys",
                             kind->name);
    if (kind->fair &&
        (strcmp(question, "movement") == 0 || (strcmp(question, "balance") == 0 && !even)))
        return option_refuse(why, "%s has no ranges to measure: give a finite number of --keys",
                             kind->name);
    if (strcmp(question, "latency") && strcmp(question, "growth") && strcmp(question, "drift"))
        return false;
    return option_refuse(why, "%s places keys individually: give a finite number of --keys",
                         question);
}

static bool refuses_steps(const struct trial *trial, struct buffer *why)
{
    if (trial->kind == &scheme_custom)
        return option_refuse(why,
                             "growth cannot follow a table of owners: use movement --event add");
    if (workload_only_drawn(trial->workload))
        return option_refuse(
            why, "growth needs each key's expected load, which %s does not provide: use zipf",
            workload_word(workload_setup(trial->workload)->kind));
    return !growth_fits(trial->growth, trial->nodes, trial->setup.replicas, why);
}

static bool refuses_drift(const struct trial *trial, struct buffer *why)
{
    const struct workload_setup *setup = workload_setup(trial->workload);

    if (workload_only_drawn(trial->workload))
        return option_refuse(
            why, "drift needs each key's expected load, which %s does not provide: use zipf",
            workload_word(setup->kind));
    return trial->drifting && setup->keys > DRIFTING_KEYS_MAX &&
           option_refuse(why, "drift takes at most %d keys", DRIFTING_KEYS_MAX);
}

static bool refuses_loss(const struct trial *trial, struct buffer *why)
{
    if (trial->kind->locate || trial->kind->uses & SCHEME_LEARNS)
        return option_refuse(why, "loss needs a table of owners that ignores load, which %s lacks",
                             trial->kind->name);
    return trial->setup.replicas > REPLICAS_MAX &&
           option_refuse(why, "loss takes at most %d replicas", REPLICAS_MAX);
}

// Why the scheme cannot be made so, or not be asked this.
static bool refuses_scheme(const struct experiment *experiment, struct buffer *why)
{
    const struct trial *trial = &experiment->trial;
    const char *question = experiment->question->name;
    struct scheme_node nodes[SCHEME_NODES_MAX];
    struct scheme_setup setup = trial->setup;
    bool drawn = strcmp(question, "latency") == 0 ||
                 (experiment->question->uses & QUESTION_USES_OPERATIONS && trial->operations > 0);

    for (uint32_t i = 0; i < trial->nodes; i++)
        nodes[i] = trial_node(trial, 1, i);
    setup.nodes = nodes;
    setup.node_count = trial->nodes;
    if (scheme_refuses(trial->kind, &setup, why))
        return true;
    if (!workload_setup(trial->workload)->trace &&
        (trial->kind->uses & SCHEME_BY_KEY || experiment->question->uses & QUESTION_USES_SCAN))
        return option_refuse(why, "%s needs real keys: give --trace FILE, such as a list of words",
                             experiment->question->uses & QUESTION_USES_SCAN ? question
                                                                             : trial->kind->name);
    if (trial->endless && refuses_endless(trial, question, why))
        return true;
    if (trial->kind->uses & SCHEME_ORDERED && drawn &&
        workload_setup(trial->workload)->keys > LOOKUP_COPIES_MAX / setup.replicas)
        return option_refuse(why, "%s with sampled operations: at most %u --keys with %s",
                             trial->kind->name, LOOKUP_COPIES_MAX / setup.replicas,
                             count_of(setup.replicas, "replica").text);
    if (experiment->question->uses & QUESTION_USES_STEPS)
        return refuses_steps(trial, why);
    if (experiment->question->uses & QUESTION_USES_CHANGES)
        return refuses_drift(trial, why);
    if (experiment->question->uses & QUESTION_USES_OUTAGE)
        return refuses_loss(trial, why);
    if (strcmp(question, "movement"))
        return false;
    for (uint32_t i = 0; i < trial->event_count; i++) {
        if (!movement_event_fits(trial->events[i], trial->nodes, setup.replicas, why))
            return true;
    }
    return false;
}

static bool refuses_levels(const struct experiment *experiment, bool is_sweep, struct buffer *why)
{
    const struct trial *trial = &experiment->trial;
    unsigned uses = experiment->question->uses;
    uint32_t replicas = trial->setup.replicas;

    if ((trial->r <= replicas || !(uses & QUESTION_USES_R)) &&
        (trial->w <= replicas || !(uses & QUESTION_USES_W)))
        return false;
    if (is_sweep)
        return option_refuse(
            why, "N=%u with R or W above %u: a quorum cannot exceed the replication factor",
            replicas, replicas);
    return option_refuse(why, "r %u, w %u with %s: a quorum cannot exceed the replication factor",
                         trial->r, trial->w, count_of(replicas, "replica").text);
}

// Of "all", a scheme that cannot do it is left out, named once.
static void leave_out(struct grid *grid, const struct scheme_kind *kind, const struct buffer *why)
{
    size_t size = strlen(kind->name);
    const char *noted = (const char *)grid->left_out.data;

    for (size_t at = 0; at + size < grid->left_out.size; at++) {
        if ((at == 0 || noted[at - 1] == '\n') && memcmp(noted + at, kind->name, size) == 0 &&
            noted[at + size] == ':')
            return;
    }
    buffer_add_format(&grid->left_out, "%s: skipped: %.*s\n", kind->name, (int)why->size,
                      (const char *)why->data);
}

// A sweep goes on without the combinations of N, R and W that are impossible, and names each once.
static void skip_quorum(struct grid *grid, struct buffer *why)
{
    const char *line =
        arena_text(&grid->texts, "skipped %.*s\n", (int)why->size, (char *)why->data);

    if (!grid->left_out.size ||
        !memmem(grid->left_out.data, grid->left_out.size, line, strlen(line)))
        buffer_add_format(&grid->left_out, "%s", line);
    why->size = 0;
}

static bool sweeps_quorums(const struct options *options)
{
    return options->replicas.count * options->r.count * options->w.count > 1;
}

static bool refuses_quorum(const struct experiment *experiment, const struct options *options,
                           struct buffer *why)
{
    const struct trial *trial = &experiment->trial;

    if (options->replicas.count > 1 && experiment->question->uses & QUESTION_USES_SCHEME &&
        trial->setup.replicas > trial->nodes)
        return option_refuse(why, "%u replicas on %s: each replica needs its own node",
                             trial->setup.replicas, count_of(trial->nodes, "node").text);
    return refuses_levels(experiment, sweeps_quorums(options), why);
}

// Each window that is an experiment of its own replays the windows before it.
static const char *window_caveat(struct grid *grid, const struct trial *trial)
{
    const struct workload_setup *setup = workload_setup(trial->workload);

    if (!setup->previous && replay_splits_ranges(trial->kind))
        return "For ranges that split, the first window is a best case: they start out fitted to "
               "its keys.";
    if (grid->traces.count > REPLAY_HISTORY + 1 &&
        setup->trace == grid->traces.list[REPLAY_HISTORY + 1])
        return arena_text(&grid->texts,
                          "Each figure includes the plans of only the %d windows before it; the "
                          "drift question replays them all.",
                          REPLAY_HISTORY);
    return NULL;
}

// What a scheme that plans from load has been allowed to know.
static const char *caveat_of(struct grid *grid, const struct experiment *experiment)
{
    const struct trial *trial = &experiment->trial;
    const struct workload_setup *setup = workload_setup(trial->workload);
    unsigned asks = experiment->question->uses, uses = trial->kind->uses;
    const char *own;

    if (asks & QUESTION_USES_CHANGES && setup->is_window && trial->drifting)
        return "These changes are synthetic, and each window is an experiment of its own. To "
               "replay the trace's own changes, leave out --changes.";
    if (asks & QUESTION_USES_CHANGES && !setup->is_window)
        return !setup->trace ? NULL
                             : "The trace counts as one window, which hides its own changes and is "
                               "a best case. To replay those changes, divide it with --every.";
    if (!(asks & QUESTION_USES_WORKLOAD) ||
        !(uses & SCHEME_LEARNS || (uses & SCHEME_ORDERED && !trial->setup.bound_keys)))
        return NULL;
    own = setup->is_window && !is_replay(experiment) ? window_caveat(grid, trial) : NULL;
    if (own)
        return own;
    if (setup->is_window && asks & QUESTION_USES_STEPS)
        return "Schemes that place by load start from the previous window. A plan at a hot, drift "
               "or boost step knows the present load, which is a best case.";
    if (setup->is_window)
        return "Schemes that place by load plan from the previous window, so they have no plan in "
               "the first. Moves take no time and add no load.";
    if (setup->trace)
        return "For schemes that place by load, one window is a best case: they plan from the "
               "requests that they are measured on. To plan from the past, divide the trace with "
               "--every.";
    return "For schemes that place by load, this is a best case: they plan from the load that they "
           "are measured on. The drift question lets the hot keys change.";
}

// The few requests of a window that the end of the file cuts short would distort a mean.
static bool ends_early(const struct traces *traces)
{
    const struct trace *last = traces->list[traces->count - 1];
    const struct trace *before = traces->list[traces->count - 2];

    return last->until - last->from < (before->until - before->from) / 2;
}

// A replay is one experiment, which belongs to its last window. It needs two windows.
static const struct trace *last_replayed(const struct traces *traces)
{
    return traces->list[traces->count - 1 - (traces->count > 2 && ends_early(traces))];
}

static void short_window_warn(struct grid *grid)
{
    bool has_replay = false;

    for (size_t i = 0; i < grid->count; i++)
        has_replay = has_replay || is_replay(&grid->list[i]);
    if (has_replay && ends_early(&grid->traces))
        buffer_add_format(
            &grid->notes, "the last window is less than half as long as the one before, %s\n",
            grid->traces.count > 2 ? "so the replay skips it"
                                   : "and the replay measures no other: use a shorter --every");
}

// The default of --vnodes cuts a small trace into ranges of a few keys. The suggested value still
// gives each node several ranges, which it needs for an even share.
static void small_ranges_warn(struct grid *grid)
{
    enum { RANGE_KEYS = 200, RANGES_MIN = 4 };

    for (size_t i = 0; i < grid->count && grid->traces.count > 0; i++) {
        const struct trial *trial = &grid->list[i].trial;
        uint64_t suggested;

        if (!(grid->list[i].question->uses & QUESTION_USES_SCAN) ||
            !(trial->kind->uses & SCHEME_BY_RANK) || !vnodes_matter(trial->kind, false))
            continue;
        suggested = MAX(RANGES_MIN, grid->traces.list[0]->keys / RANGE_KEYS / trial->nodes);
        if (2 * suggested > trial->setup.vnodes)
            continue;
        buffer_add_format(&grid->notes,
                          "this trace is small for %u ranges per node, which scatter neighbouring "
                          "keys: try --vnodes %u\n",
                          trial->setup.vnodes, (unsigned)suggested);
        return;
    }
}

static int experiment_add(struct grid *grid, const struct options *options,
                          const struct question *question, const struct counter *counter,
                          struct buffer *why)
{
    struct experiment *experiment = &grid->list[grid->count];
    bool schemes = question->uses & QUESTION_USES_SCHEME;
    const struct workload_setup *workload;

    experiment->question = question;
    trial_fill(grid, options, counter, &experiment->trial);
    workload = workload_setup(experiment->trial.workload);
    if (workload->is_window && !options_given(options, "changes"))
        experiment->trial.drifting = NULL;
    if (is_replay(experiment) && workload->trace != last_replayed(&grid->traces))
        return 0;
    if (question->uses & QUESTION_USES_STEPS)
        experiment->trial.nodes = growth_first(&options->growth, experiment->trial.nodes);
    if (refuses_quorum(experiment, options, why)) {
        if (!sweeps_quorums(options))
            return ERR_INVALID;
        skip_quorum(grid, why);
        return 0;
    }
    if (schemes && refuses_scheme(experiment, why)) {
        if (!options->every_scheme)
            return ERR_INVALID;
        leave_out(grid, experiment->trial.kind, why);
        why->size = 0;
        return 0;
    }
    label_all(grid, experiment, options, options->legs[counter->digit[AXIS_LEGS]].name);
    means_add(grid, experiment, options, &options->legs[counter->digit[AXIS_LEGS]]);
    experiment->caveat = caveat_of(grid, experiment);
    grid->count += 1;
    return 0;
}

// ---- all of them -------------------------------------------------------------------------------

// How many values each axis has for a question, and for a scheme if it is about schemes.
static void axes_set(struct counter *counter, const struct grid *grid,
                     const struct options *options, unsigned asks, const struct scheme_kind *kind)
{
    unsigned uses = kind ? kind->uses : 0;
    bool partitions = options->partitions.values[0] > 0;
    const struct {
        enum axis axis;
        bool matters;
        size_t count;
    } axes[] = {
        {AXIS_WORKLOAD, asks & QUESTION_USES_WORKLOAD, grid->workload_count},
        {AXIS_NODES, asks & QUESTION_USES_SCHEME && !steps_begin(options, asks),
         options->nodes.count},
        {AXIS_REPLICAS, true, options->replicas.count},
        {AXIS_SHARDS, uses & SCHEME_USES_SHARDS, options->shards.count},
        {AXIS_PARTNERS, uses & SCHEME_USES_SHARDS, options->partners.count},
        {AXIS_VNODES, kind && vnodes_matter(kind, partitions), options->vnodes.count},
        {AXIS_PARTITIONS, uses & SCHEME_USES_PARTITIONS, options->partitions.count},
        {AXIS_BOUND, uses & SCHEME_USES_BOUND, options->bound.count},
        {AXIS_BOOST_COPIES, uses & SCHEME_USES_BOOST, options->boost_copies.count},
        {AXIS_BOOST_SHARDS, uses & SCHEME_USES_BOOST, options->boost_shards.count},
        {AXIS_ZONES, asks & QUESTION_USES_SCHEME, options->zones.count},
        {AXIS_OPERATIONS, asks & QUESTION_USES_OPERATIONS && !options->endless,
         options->operations.count},
        {AXIS_R, r_matters(asks, options->endless), options->r.count},
        {AXIS_W, asks & QUESTION_USES_W, options->w.count},
        {AXIS_LEGS, asks & QUESTION_USES_LEGS, options->leg_count},
    };

    counter->size[AXIS_SCHEME] = 1;
    for (size_t i = 0; i < sizeof axes / sizeof axes[0]; i++)
        counter->size[axes[i].axis] = axes[i].matters ? axes[i].count : 1;
}

static int combinations_add(struct grid *grid, const struct options *options,
                            const struct question *question, size_t scheme, struct buffer *why)
{
    bool schemes = question->uses & QUESTION_USES_SCHEME;
    struct counter counter = {.digit = {[AXIS_SCHEME] = scheme}};

    axes_set(&counter, grid, options, question->uses, schemes ? options->schemes[scheme] : NULL);
    counter.size[AXIS_SCHEME] = scheme + 1;
    do {
        size_t size = (grid->count + 1) * sizeof *grid->list;
        int err;

        if (grid->count == EXPERIMENTS_MAX) {
            buffer_add_format(why, "more than %d experiments: give fewer values", EXPERIMENTS_MAX);
            return ERR_TOO_LARGE;
        }
        grid->list = memory_grow(grid->list, size);
        err = experiment_add(grid, options, question, &counter, why);
        if (err)
            return err;
    } while (counter_next(&counter));
    return 0;
}

static void setups_make(struct grid *grid, const struct options *options)
{
    grid->latency = arena_alloc(&grid->texts, sizeof *grid->latency);
    *grid->latency = options->latency;
    grid->staleness = arena_alloc(&grid->texts, options->leg_count * sizeof *grid->staleness);
    for (unsigned i = 0; i < options->leg_count; i++) {
        grid->staleness[i] = options->staleness;
        memcpy(grid->staleness[i].legs, options->legs[i].delay, sizeof grid->staleness[i].legs);
    }
}

int grid_make(struct grid *grid, const struct options *options, struct buffer *why)
{
    int err;

    *grid = (struct grid){0};
    setups_make(grid, options);
    err = effects_refuse(options, why);
    if (!err)
        err = workloads_make(grid, options, why);
    for (unsigned i = 0; i < options->asked_count && !err; i++) {
        const struct question *question = options->asked[i];
        size_t schemes = question->uses & QUESTION_USES_SCHEME ? options->scheme_count : 1;

        for (size_t scheme = 0; scheme < schemes && !err; scheme++)
            err = combinations_add(grid, options, question, scheme, why);
    }
    if (!err && grid->count == 0) {
        buffer_add_format(why, "%s:\n%.*s",
                          options->every_scheme ? "no scheme supports these options"
                                                : "no combination of these values is possible",
                          (int)grid->left_out.size - 1, (const char *)grid->left_out.data);
        err = ERR_INVALID;
    }
    if (!err && grid->traces.count > 0)
        portrait_add(&grid->traces, options->trace_path, &grid->notes);
    short_window_warn(grid);
    if (!options_given(options, "vnodes"))
        small_ranges_warn(grid);
    buffer_add_slice(&grid->notes, buffer_slice(&options->tables.notes));
    effects_find(options, &grid->notes);
    return err;
}

void grid_done(struct grid *grid)
{
    for (uint32_t i = 0; i < grid->workload_count; i++)
        workload_free(grid->workloads[i]);
    free(grid->workloads);
    traces_done(&grid->traces);
    free(grid->list);
    buffer_done(&grid->notes);
    buffer_done(&grid->left_out);
    arena_done(&grid->texts);
    *grid = (struct grid){0};
}
