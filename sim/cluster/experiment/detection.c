// SPDX-License-Identifier: Apache-2.0
// One measurement forms a pool on a perfect network, and then starts to lose datagrams. It counts
// the accusations while every member runs. Then it kills one member, and waits until all know.
//
// The virtual network loses no stream, so the ping over TCP always rescues a failed probe. That is
// the best case. Each measurement is therefore repeated without streams, which is the worst.
#include "sim/cluster/experiment/detection.h"

#include "base/check.h"
#include "sim/cluster/swarm/swarm.h"
#include "sim/study/placement/placement.h"

#include <stdlib.h>

#define PROGRAM "quorate-sim gossip"

enum { POOL_MAX = 1000, JOIN_MS = 20, QUIET_MS = 10000, POLL_MS = 10, PATIENCE_MS = 1200000 };

struct detection_setup {
    struct options shared; // first, because a grid maker gets only this
    struct list loss;
    uint32_t seconds;
    enum swim_profile profile;
};

// ---- one measurement

// Every member hears an accusation, but it counts once for each incarnation of the accused.
struct accusations {
    uint64_t count;
    uint64_t next_incarnation[POOL_MAX];
};

struct measurement {
    struct swarm swarm; // first, because the callback gets only this
    struct accusations suspicions, deaths;
};

static void accusation_count(struct swarm *swarm, size_t observer, const struct swim_action *action)
{
    struct measurement *measurement = (struct measurement *)swarm;
    struct accusations *kind =
        action->notice == SWIM_DEAD ? &measurement->deaths : &measurement->suspicions;
    uint64_t *next;

    (void)observer;
    if (action->notice != SWIM_DEAD && action->notice != SWIM_SUSPECT)
        return;
    next = &kind->next_incarnation[swarm_index(action->member->node_id)];
    if (action->member->incarnation < *next)
        return;
    *next = (uint64_t)action->member->incarnation + 1;
    kind->count += 1;
}

static void pool_form(struct swarm *swarm, uint32_t nodes)
{
    for (uint32_t i = 0; i < nodes; i++) {
        swarm_start(swarm, i);
        if (i > 0)
            swarm_join(swarm, i, rng_below(&swarm->rng, i));
        swarm_run(swarm, JOIN_MS);
    }
    do {
        check(swarm->now_ms < PATIENCE_MS);
        swarm_run(swarm, QUIET_MS);
    } while (!swarm_agrees(swarm));
}

static bool all_have_detected(const struct swarm *swarm, size_t victim)
{
    for (size_t i = 0; i < swarm->count; i++) {
        unsigned view = i == victim ? MEMBER_DEAD : swarm_view(swarm, i, victim);

        if (view == MEMBER_ALIVE || view == MEMBER_SUSPECT)
            return false;
    }
    return true;
}

// Not a number if the pool had given up the victim before its crash, or never does.
static double detection_seconds(struct swarm *swarm)
{
    size_t victim = rng_below(&swarm->rng, swarm->count);
    uint64_t ms = 0;

    swarm_kill(swarm, victim);
    for (; ms < PATIENCE_MS && !all_have_detected(swarm, victim); ms += POLL_MS)
        swarm_run(swarm, POLL_MS);
    return ms > 0 && ms < PATIENCE_MS ? (double)ms / 1000 : __builtin_nan("");
}

static void measure(const struct trial *trial, uint64_t seed, double loss, bool has_tcp,
                    struct findings *out)
{
    const struct detection_setup *setup = trial->detection;
    const struct finding like = {.subject = has_tcp ? "udp+tcp" : "udp", .at = loss, .curve = true};
    struct measurement *measurement = memory_new(sizeof *measurement);
    struct swarm *swarm = &measurement->swarm;
    double node_seconds = (double)trial->nodes * setup->seconds;

    swarm_init(swarm, seed);
    swarm->timing = swim_timing_of(setup->profile);
    pool_form(swarm, trial->nodes);
    swarm->loss_permille = (uint32_t)(loss * 1000 + 0.5);
    swarm->no_streams = !has_tcp;
    swarm->noticed = accusation_count;
    swarm->datagrams = 0;
    swarm_run(swarm, setup->seconds * UINT64_C(1000));
    finding_add(out, like, "false-suspicions",
                (double)measurement->suspicions.count * 3600 / node_seconds);
    finding_add(out, like, "false-deaths", (double)measurement->deaths.count * 3600 / node_seconds);
    finding_add(out, like, "datagrams", (double)swarm->datagrams / node_seconds);
    finding_add(out, like, "detection", detection_seconds(swarm));
    swarm_done(swarm);
    free(measurement);
}

static void losses_sweep(const struct trial *trial, uint64_t seed, struct findings *out)
{
    const struct list *loss = &trial->detection->loss;

    for (size_t i = 0; i < loss->count; i++) {
        measure(trial, seed, loss->values[i], true, out);
        measure(trial, seed, loss->values[i], false, out);
    }
}

// ---- the command

static int pools_list(struct grid *grid, const struct options *options, struct buffer *why)
{
    static const struct question question = {.name = "gossip", .ask = losses_sweep};

    (void)why;
    grid->count = (uint32_t)options->nodes.count;
    grid->list = memory_new(grid->count * sizeof *grid->list);
    for (uint32_t i = 0; i < grid->count; i++) {
        struct experiment *experiment = &grid->list[i];

        experiment->question = &question;
        experiment->trial.nodes = (uint32_t)options->nodes.values[i];
        experiment->trial.detection = (const struct detection_setup *)options;
        for (unsigned label = 0; label < LABELS; label++)
            experiment->labels[label] = "";
        experiment->labels[LABEL_QUESTION] = question.name;
        experiment->labels[LABEL_NODES] =
            number_text(&grid->texts, experiment->trial.nodes, LABEL_DIGITS);
    }
    return 0;
}

#define AT(field) OPTION_AT(struct detection_setup, field)

static const struct option_row rows[] = {
    {"nodes", "LIST", "Sizes of the pool, up to 1000", take_wholes, AT(shared.nodes), "8,16,32", 2,
     POOL_MAX, .letter = 'n', .repeat = OPTION_LAST},
    {"loss", "LIST", "Fractions of the datagrams that are lost, in steps of 0.001", take_ascending,
     AT(loss), "0,0.1,0.25,0.5", 0, 0.9, .repeat = OPTION_LAST},
    {"seconds", "SECONDS", "How long false accusations are counted before the crash", take_whole,
     AT(seconds), "60", 1, 86400, .repeat = OPTION_LAST},
    {"profile", "NAME", "Timings, as in the node's gossip-profile: lan, wan or local", option_word,
     AT(profile), "lan", .words = swim_profile_words, .repeat = OPTION_LAST},
    {"repetitions", "COUNT", "Repetitions of each experiment, with different seeds", take_whole,
     AT(shared.repetitions), "5", 1, 1e6, .repeat = OPTION_LAST},
    {0},
};

int detection_main(int argc, char **argv)
{
    static struct detection_setup setup;
    const struct option_line line = {
        .program = PROGRAM,
        .text =
            "Runs the real gossip code on a virtual network that loses datagrams. Reports how long "
            "the pool takes to detect a crash, and how often it declares a running member dead."
            "\vA LIST is comma-separated numbers. Exit status: 0 success; 2 usage error; 8 a file "
            "could not be written.",
        .examples = "quorate-sim gossip -n 8,16 --loss 0,0.25",
        .outline = "nodes loss seconds profile\n"
                   "Run: repetitions seed threads\n"
                   "Output: *",
        .tables = {{.rows = rows, .into = &setup, .noted = &setup.shared.command},
                   {.rows = sim_run_options, .into = &setup.shared}}};
    int code;

    sim_options_default(&setup.shared);
    option_defaults(rows, &setup);
    buffer_add_format(&setup.shared.command, PROGRAM);
    (void)option_read_line(&line, argc, argv);
    sim_command_end(&setup.shared);
    code = grid_command(PROGRAM, &setup.shared, pools_list);
    sim_options_done(&setup.shared);
    return code;
}
