// SPDX-License-Identifier: Apache-2.0
// The options of `quorate-sim gossip`, and their grid of experiments. pool.c runs each.
#include "sim/cluster/experiment/detection.h"

#include "base/check.h"
#include "sim/cluster/experiment/pool.h"
#include "sim/study/placement/effect.h"
#include "sim/study/placement/placement.h"

#define PROGRAM "quorate-sim gossip"

enum {
    TIMINGS = LABEL_TIMING_LAST - LABEL_TIMING_FIRST + 1,
    PAIR_BYTES = 1000 // for each member that a member knows, measured and rounded up
};

struct gossip_options {
    struct options shared; // first, because a grid maker gets only this
    struct list loss, pause_s, paused;
    struct list timings[TIMINGS]; // in the order of swim_knobs; empty: the profile's value
    double gap_s;
    uint32_t seconds;
    bool checks_loss;
    enum swim_profile profile;
};

// ---- the grid

// Takes the lowest digit of a combination's number, and labels the experiment with its value.
static double digit_take(struct grid *grid, size_t *number, const struct list *list,
                         const char **label)
{
    double value = list->values[*number % list->count];

    *number /= list->count;
    *label = number_text(&grid->texts, value, LABEL_DIGITS);
    return value;
}

static const char *caveats_of(const struct gossip_options *options, struct arena *arena)
{
    const char *traffic = options->checks_loss
                              ? ""
                              : "After a failed probe, real nodes send many more datagrams to "
                                "measure the loss; --loss-checks adds those.";

    if (!options->pause_s.count)
        return traffic;
    return arena_text(arena, "The paused members run for %g s between two pauses.\n%s",
                      options->gap_s, traffic);
}

static int experiment_make(struct grid *grid, const struct gossip_options *options, size_t number,
                           struct buffer *why)
{
    struct experiment *out = &grid->list[number];
    struct detection_setup *setup = arena_alloc(&grid->texts, sizeof *setup);
    const char **labels = out->labels;

    *setup = (struct detection_setup){.loss = &options->loss,
                                      .seconds = options->seconds,
                                      .checks_loss = options->checks_loss,
                                      .timing = swim_timing_of(options->profile),
                                      .gap_ms = (uint64_t)(options->gap_s * 1000 + 0.5)};
    for (unsigned label = 0; label < LABELS; label++)
        labels[label] = label == LABEL_QUESTION ? question_gossip.name : "";
    for (unsigned i = TIMINGS; i-- > 0;) {
        check(strcmp(label_about[LABEL_TIMING_FIRST + i].title, swim_knobs[i].name) == 0);
        if (options->timings[i].count)
            swim_knob_set(&swim_knobs[i], &setup->timing,
                          (uint32_t)digit_take(grid, &number, &options->timings[i],
                                               &labels[LABEL_TIMING_FIRST + i]));
    }
    if (options->pause_s.count) {
        setup->paused =
            (uint32_t)digit_take(grid, &number, &options->paused, &labels[LABEL_PAUSED]);
        setup->pause_ms =
            (uint64_t)(digit_take(grid, &number, &options->pause_s, &labels[LABEL_PAUSE]) * 1000 +
                       0.5);
    }
    out->question = &question_gossip;
    out->trial.detection = setup;
    out->trial.nodes =
        (uint32_t)digit_take(grid, &number, &options->shared.nodes, &labels[LABEL_NODES]);
    out->bytes = (uint64_t)out->trial.nodes * out->trial.nodes * PAIR_BYTES;
    if (!swim_timing_is_valid(&setup->timing))
        return option_refuse(why,
                             "--gossip-timing: probe-timeout (%u ms) must not be more than "
                             "probe-interval (%u ms): set both",
                             setup->timing.probe_timeout_ms, setup->timing.probe_interval_ms);
    if (setup->paused + 2 > out->trial.nodes)
        return option_refuse(why, "two members must not pause, so that one can detect the crash of "
                                  "the other: lower --paused, or raise --nodes");
    out->caveat = caveats_of(options, &grid->texts);
    return 0;
}

static int pools_list(struct grid *grid, const struct options *shared, struct buffer *why)
{
    const struct gossip_options *options = (const struct gossip_options *)shared;
    double count = (double)shared->nodes.count;
    int err = 0;

    if (options->pause_s.count)
        count *= (double)(options->pause_s.count * options->paused.count);
    else if (options_given(shared, "paused") || options_given(shared, "pause-gap"))
        return option_refuse(why,
                             "--paused and --pause-gap need the length of a pause: add --pause");
    for (unsigned i = 0; i < TIMINGS; i++)
        count *= options->timings[i].count ? (double)options->timings[i].count : 1;
    if (count > EXPERIMENTS_MAX)
        return option_refuse(why, "more than %d experiments: give fewer values", EXPERIMENTS_MAX);
    grid->count = (uint32_t)count;
    grid->list = memory_new(grid->count * sizeof *grid->list);
    for (uint32_t i = 0; i < grid->count && !err; i++)
        err = experiment_make(grid, options, i, why);
    return err;
}

// ---- options

// The network loses datagrams in steps of 0.001, and a row names the loss that was simulated.
static int losses_read(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    struct list *loss = at;
    int err = take_ascending(row, at, text, why);

    for (size_t i = 0; !err && i < loss->count; i++) {
        if (loss->values[i] > 0 && loss->values[i] < 0.0005)
            return option_refuse(why, "no datagram would be lost: give 0, or at least 0.001");
        loss->values[i] = (uint32_t)(loss->values[i] * 1000 + 0.5) / 1000.0;
    }
    if (!err)
        list_unique(loss);
    return err;
}

// Such a number most likely means seconds, and in milliseconds it takes minutes to simulate.
static bool has_small_bare_number(struct slice list)
{
    struct slice part;
    double value;

    while (list_part(&list, &part)) {
        if (number_read(part, &value) && value > 0 && value < 100)
            return true;
    }
    return false;
}

// As on a node, a timing's last value wins.
static int timing_read(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    struct gossip_options *options = at;
    size_t size = strcspn(text, "=");
    const struct swim_knob *knob = swim_knob_find(slice_of(text, size));

    (void)row;
    if (knob && text[size] && knob->is_time &&
        has_small_bare_number(slice_of_text(text + size + 1)))
        return option_refuse(why, "a time below 100 needs a unit, as in 2s or 50ms");
    if (knob && text[size])
        return take_wholes(&(struct option_row){.min = knob->min,
                                                .max = knob->max,
                                                .words = knob->is_time ? in_ms : NULL},
                           &options->timings[knob - swim_knobs], text + size + 1, why);
    buffer_add_format(why, "give NAME=LIST, where NAME is one of");
    for (knob = swim_knobs; knob->name; knob++)
        buffer_add_format(why, " %s", knob->name);
    return ERR_INVALID;
}

#define AT(field) OPTION_AT(struct gossip_options, field)

static const struct option_row rows[] = {
    {"nodes", "LIST", "Sizes of the pool, up to 1000", take_wholes, AT(shared.nodes), "8,16,32", 2,
     POOL_MAX, .letter = 'n', .repeat = OPTION_LAST},
    {"loss", "LIST", "Fractions of the datagrams that are lost, in steps of 0.001", losses_read,
     AT(loss), "0,0.1,0.25,0.5", 0, 0.9, .words = in_shares, .repeat = OPTION_LAST},
    {"seconds", "SECONDS", "How long false accusations are counted before the crash", take_whole,
     AT(seconds), "60", 1, 86400, .words = in_seconds, .repeat = OPTION_LAST},
    {"profile", "NAME", "Timings, as in the node's gossip-profile: lan, wan or local", option_word,
     AT(profile), "lan", .words = swim_profile_words, .repeat = OPTION_LAST},
    {"gossip-timing", "NAME=LIST",
     "Override one timing of the profile, such as probe-interval=500ms,1s or gossip-nodes=1,3; "
     "repeatable",
     .read = timing_read, .repeat = OPTION_EACH},
    {"pause", "LIST", "Seconds for which some members pause, again and again", take_decimals,
     AT(pause_s), NULL, 0.001, 3600, .words = in_seconds, .repeat = OPTION_LAST},
    {"paused", "LIST", "Number of members that pause", take_wholes, AT(paused), "1", 0,
     POOL_MAX - 2, .repeat = OPTION_LAST},
    {"pause-gap", "SECONDS", "Time between two pauses", take_decimal, AT(gap_s), "10", 0.001, 3600,
     .words = in_seconds, .repeat = OPTION_LAST},
    {"loss-checks", NULL, "Send the extra pings with which real nodes measure loss; this is slower",
     option_on, AT(checks_loss)},
    {"repetitions", "COUNT", "Repetitions of each experiment, with different seeds", take_whole,
     AT(shared.repetitions), "5", 1, 1e6, .repeat = OPTION_LAST},
    {0},
};

int detection_main(int argc, char **argv)
{
    static struct gossip_options options;
    const struct option_line line = {
        .program = PROGRAM,
        .text = "Runs the real gossip code on a virtual network that loses datagrams. Reports how "
                "long the pool takes to detect a crash, how often it declares a running member "
                "dead, and its traffic."
                "\vA LIST is comma-separated numbers, and each combination is one experiment. "
                "Durations and shares may have units, as in 500ms, 2m and 5%."
                "\n\nExit status: 0 success; 2 usage error; 8 a file could not be written.",
        .examples = "quorate-sim gossip -n 8,16 --loss 0,0.25\n"
                    "quorate-sim gossip -n 8 --pause 6s --gossip-timing suspicion-mult=2,4,8",
        .outline = "nodes loss seconds profile gossip-timing pause paused pause-gap loss-checks\n"
                   "Run: repetitions seed threads\n"
                   "Output: *",
        .tables = {{.rows = rows, .into = &options, .noted = &options.shared.command},
                   {.rows = sim_run_options, .into = &options.shared}}};
    int code;

    sim_options_default(&options.shared);
    option_defaults(rows, &options);
    buffer_add_format(&options.shared.command, PROGRAM);
    (void)option_read_line(&line, argc, argv);
    sim_command_end(&options.shared);
    code = grid_command(PROGRAM, &options.shared, pools_list);
    sim_options_done(&options.shared);
    return code;
}
