// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/campaign/command.h"
#include "base/check.h"
#include "base/err.h"
#include "base/option.h"
#include "base/text.h"
#include "sim/faults/campaign/campaign.h"
#include "sim/faults/campaign/shrink.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

// ---------------------------------------------------------------- options

// The options of `quorate-sim check`.

enum check_format { CHECK_TEXT, CHECK_JSON };

struct check_options {
    struct campaign_setup setup;
    bool replay; // of setup.first, with a trace
    bool no_trace;
    bool list_knobs;
    bool list_exemptions;
    bool show_knobs; // of the seeds
    bool no_shrink;
    bool no_progress;
    uint64_t shrink_tries;
    uint64_t sensitivity_min; // percent
    enum check_format format;
};

enum { SEEDS_DEFAULT = 1000 };

#define SEED_MAX (UINT64_MAX - JOBS_MAX)

static int read_seeds(const struct option_row *row, void *into, const char *text,
                      struct buffer *why)
{
    struct campaign_setup *setup = &((struct check_options *)into)->setup;
    const char *dots = strstr(text, "..");
    uint64_t first = 1, last;
    char from[24] = "1";

    (void)row;
    if (dots)
        (void)snprintf(from, sizeof from, "%.*s", (int)(dots - text), text);
    if (text_read_u64(from, 0, SEED_MAX, &first) ||
        text_read_u64(dots ? dots + 2 : text, first, SEED_MAX, &last))
        return option_refuse(why, "give A..B, or N for 1..N");
    setup->first = first;
    setup->last = last;
    return 0;
}

static int read_replay(const struct option_row *row, void *into, const char *text,
                       struct buffer *why)
{
    struct check_options *options = into;

    (void)row;
    if (text_read_u64(text, 0, SEED_MAX, &options->setup.first))
        return option_refuse(why, "give a seed");
    options->setup.last = options->setup.first;
    options->replay = true;
    return 0;
}

static int read_hours(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    char *end;
    double hours = strtod(text, &end);
    uint64_t ms;

    if (*end && !text_read_ms(text, &ms))
        hours = (double)ms / 3600e3;
    else if (*end)
        hours = 0;
    if (!(hours > 0 && hours < 1e9))
        return option_refuse(why, "give a number above 0, or a duration such as 30m");
    return option_put(row, at, (uint64_t)(hours * 3600e6));
}

// Also accepts whole seconds with a unit.
static int read_limit(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    uint64_t ms;

    if (text[strspn(text, "0123456789")] && !text_read_ms(text, &ms) && ms % 1000 == 0 &&
        (double)ms >= 1000 * row->min && (double)ms <= 1000 * row->max)
        return option_put(row, at, ms / 1000);
    return option_number(row, at, text, why);
}

// Also accepts a percent sign.
static int read_percent(const struct option_row *row, void *at, const char *text,
                        struct buffer *why)
{
    char *number = memory_text(text), *sign = strchr(number, '%');
    int err;

    if (sign && !sign[1])
        *sign = 0;
    err = option_number(row, at, number, why);
    free(number);
    return err;
}

static int read_faults(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    (void)row;
    return knobs_faults_read(at, text, why);
}

static int read_knobs(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    int err = 0;

    (void)row;
    while (*text && !err) {
        size_t size = strcspn(text, ",");

        err = knobs_set_read(at, slice_of(text, size), why);
        text += size + (text[size] == ',');
    }
    return err;
}

static int read_kept(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    (void)row;
    if (faults_kept_read(text, at))
        return option_refuse(why, "give fault numbers, such as 3,7-9, or none");
    return 0;
}

static int read_disabled(const struct option_row *row, void *at, const char *text,
                         struct buffer *why)
{
    uint64_t named = exemptions_named(slice_of_text(text));

    (void)row;
    if (!named)
        return option_refuse(why, "no exemption has this name or kind; --exemptions lists them");
    *(uint64_t *)at |= named;
    return 0;
}

#define AT(field) OPTION_AT(struct check_options, field)

static const char *const formats[] = {"text", "json", NULL};

static const struct option_row rows[] = {
    {"seeds", "A..B|N", "Run seeds A..B, or 1..N", read_seeds, .fallback = "1000", .letter = 's',
     .repeat = OPTION_ONCE},
    {"hours", "HOURS", "Stop after this much virtual time in total", read_hours,
     AT(setup.virtual_us), .repeat = OPTION_LAST},
    {"nodes", "COUNT", "Nodes in each run (3 to 7, by seed)", option_number,
     AT(setup.trial.set.to[KNOB_NODES]), NULL, 1, 9, .letter = 'n', .repeat = OPTION_LAST},
    {"faults", "LIST", "Inject only these kinds of fault, `all' or `none' (all)", read_faults,
     AT(setup.trial.set), .repeat = OPTION_EACH},
    {"set", "NAME=VALUE,...", "Override knobs that the seed would choose; repeatable", read_knobs,
     AT(setup.trial.set), .repeat = OPTION_EACH},
    {"failures", "COUNT", "Stop after this many failing seeds, 1 to 16", option_number,
     AT(setup.bad_max), "1", 1, CAMPAIGN_BAD_MAX, .repeat = OPTION_LAST},
    {"replay", "SEED", "Replay one seed and print its trace", .read = read_replay,
     .repeat = OPTION_ONCE},
    {"keep", "LIST", "Keep only these faults of the run, such as 3,7-9, or `none'", read_kept,
     AT(setup.trial.kept), .repeat = OPTION_ONCE},
    {"no-trace", NULL, "Print the verdict only", option_on, AT(no_trace)},
    {"show", NULL, "Print each seed's knobs without running it", option_on, AT(show_knobs)},
    {"knobs", NULL, "List all knobs and kinds of fault", option_on, AT(list_knobs)},
    {"exemptions", NULL, "List the violations that the checkers tolerate", option_on,
     AT(list_exemptions)},
    {"no-exempt", "NAME", "Disable the exemptions of this name or kind; repeatable", read_disabled,
     AT(setup.trial.disabled), .repeat = OPTION_EACH},
    {"min-sensitivity", "PERCENT",
     "Fail unless each of the five checkers notices this share of its planted errors", read_percent,
     AT(sensitivity_min), NULL, 1, 100, .repeat = OPTION_LAST},
    {"jobs", "COUNT", "Number of processes (all cores)", option_number, AT(setup.jobs), NULL, 1,
     JOBS_MAX, .letter = 'j', .repeat = OPTION_LAST},
    {"limit", "SECONDS", "Fail a run that takes more CPU time than this", read_limit,
     AT(setup.seconds_max), "120", 1, 1e6, .repeat = OPTION_LAST},
    {"shrink", "COUNT", "Maximum number of runs spent shrinking a failure", option_number,
     AT(shrink_tries), "400", 1, 1e6, .repeat = OPTION_LAST},
    {"no-shrink", NULL, "Do not shrink failing runs", option_on, AT(no_shrink)},
    {"format", "FORMAT", "text or json", option_word, AT(format), "text", .words = formats,
     .letter = 'f', .repeat = OPTION_LAST},
    {"no-progress", NULL, "Hide the progress line", option_on, AT(no_progress)},
    {0},
};

// Ends the program for --help, and with 2 and a sentence for what is wrong.
static void check_options_read(struct check_options *options, int argc, char **argv)
{
    const struct option_line line = {
        .program = "quorate-sim check",
        .text = "Runs one simulated cluster per seed, under random faults, and checks the "
                "guarantees: no "
                "acknowledged write is lost, no deleted or replaced value returns, strict reads "
                "see earlier writes, "
                "and replicas converge.\vThe seed determines the whole run; --show prints its "
                "knobs. A failing run "
                "is shrunk and printed as a command that reproduces it. Runs mix the native, Redis "
                "and DynamoDB APIs. Knobs that cannot be combined are a usage error.\n\n"
                "Exit status: 0 all guarantees held; 2 usage error; 8 a guarantee was violated, or "
                "a checker is below --min-sensitivity.",
        .examples = "quorate-sim check --seeds 3\n"
                    "quorate-sim check --replay 2 --faults kill   # one run, with its trace",
        .outline = "seeds replay nodes faults set knobs\n"
                   "Failing runs: failures keep no-trace shrink no-shrink\n"
                   "Checkers: exemptions no-exempt min-sensitivity\n"
                   "Run: *",
        .tables = {{.rows = rows, .into = options}}};
    struct knobs_set *set = &options->setup.trial.set;
    struct buffer why = {0};
    long cores = sysconf(_SC_NPROCESSORS_ONLN);

    *options = (struct check_options){.setup.jobs = cores < 1          ? 1
                                                    : cores > JOBS_MAX ? JOBS_MAX
                                                                       : (unsigned)cores,
                                      .no_progress = !isatty(STDERR_FILENO)};
    option_defaults(rows, options);
    (void)option_read_line(&line, argc, argv);
    set->is[KNOB_NODES] |= set->to[KNOB_NODES] > 0;
    if (knobs_set_check(set, &why))
        option_fail(line.program, &why);
    if (options->setup.virtual_us && options->setup.last == SEEDS_DEFAULT)
        options->setup.last = SEED_MAX; // as many as it takes
}

// ---------------------------------------------------------------- command

#define HOUR_US 3600e6

// ---- progress -----------------------------------------------------------------------------------

static double clock_seconds(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

struct showing {
    double began;
    double drawn;
};

static void show_progress(void *data, const struct trial_result *sum, uint64_t seeds)
{
    struct showing *showing = data;
    double now = clock_seconds();

    if (now - showing->drawn < 0.2)
        return;
    showing->drawn = now;
    fprintf(stderr,
            "\r%" PRIu64 " seeds, %.1f simulated hours (%.0f x), %" PRIu64 " faults, %" PRIu64
            " operations, %" PRIu64 " bad \033[K",
            seeds, (double)sum->virtual_us / HOUR_US,
            (double)sum->virtual_us / 1e6 / (now - showing->began), sum->faults, sum->operations,
            sum->findings);
}

static void show_shrinking(void *data, uint64_t tries, uint64_t faults)
{
    struct showing *showing = data;
    double now = clock_seconds();

    if (now - showing->drawn < 0.2)
        return;
    showing->drawn = now;
    fprintf(stderr, "\rshrinking: %" PRIu64 " runs, %" PRIu64 " faults left \033[K", tries, faults);
}

static void show_end(const struct showing *showing)
{
    if (showing->drawn > 0)
        fprintf(stderr, "\r\033[K");
}

// ---- what is printed ----------------------------------------------------------------------------

static void print_knobs(void)
{
    for (int knob = 0; knob < KNOBS; knob++)
        printf("%-18s %s%s\n", knob_name((enum knob)knob),
               knob_is_fault((enum knob)knob) ? "(fault) " : "", knob_text((enum knob)knob));
}

static void print_exemptions(void)
{
    for (const struct exemption_row *row = exemption_rows; row < exemption_rows + EXEMPTIONS; row++)
        printf("%-26s %-6s  %s\n", row->name, row->kind, row->text);
}

static void print_knobs_of(const struct trial *trial, uint64_t seed)
{
    struct knobs knobs;

    knobs_draw(&knobs, seed, &trial->set);
    printf("seed %" PRIu64 ":", seed);
    for (int knob = 0; knob < KNOBS; knob++) {
        if (knobs.at[knob] || !knob_is_fault((enum knob)knob))
            printf(" %s=%" PRIu64, knob_name((enum knob)knob), knobs.at[knob]);
    }
    printf("\n");
}

static void print_line(void *data, uint64_t now_us, int node, const char *text)
{
    (void)data;
    if (node < 0)
        printf("%12.6f      %s\n", (double)now_us / 1e6, text);
    else
        printf("%12.6f  n%d  %s\n", (double)now_us / 1e6, node + 1, text);
}

static void print_bad(const struct trial *trial, const struct trial_result *result,
                      uint64_t shrunk_by)
{
    struct buffer command = {0};

    shrink_command(trial, result->faults_drawn, &command);
    printf("seed %" PRIu64 ": %" PRIu64 " findings\n%s", result->seed, result->findings,
           result->text);
    if (shrunk_by)
        printf("shrunk in %" PRIu64 " runs, %" PRIu64 " faults remain\n", shrunk_by,
               result->faults);
    printf("repeat it: %.*s\n\n", (int)command.size, (const char *)command.data);
    buffer_done(&command);
}

static void print_regions(const uint64_t *probes)
{
    if (!probes[PROBE_REGIONS_PLACED])
        return;
    printf("with regions, checked: %" PRIu64 " topologies (%" PRIu64 " regions added), %" PRIu64
           " reads by region, %" PRIu64 " local requests and %" PRIu64
           " deletes in a WAN partition, %" PRIu64 " writes across the loss of a region, %" PRIu64
           " WAN crossings\n",
           probes[PROBE_REGIONS_PLACED], probes[PROBE_REGION_GAINED], probes[PROBE_REGION_READ],
           probes[PROBE_CUT_SERVED], probes[PROBE_CUT_DELETED], probes[PROBE_REGION_OUTLIVED],
           probes[PROBE_CROSSED_ONCE]);
}

static void print_exempted(const struct campaign *campaign)
{
    printf("%-26s %-6s %9s %7s\n", "exemption", "kind", "uses", "runs");
    for (int i = 0; i < EXEMPTIONS; i++)
        printf("%-26s %-6s %9" PRIu64 " %7" PRIu64 "\n", exemption_rows[i].name,
               exemption_rows[i].kind, campaign->sum.exempted[i], campaign->exempted_seeds[i]);
    printf("\n");
}

static const char *const api_names[MUTANT_APIS] = {"native", "counters", "redis", "dynamodb",
                                                   "feed"};

static uint64_t mutants_total(const uint64_t counts[MUTATIONS])
{
    return counts[MUTATION_ERASE] + counts[MUTATION_REVERT] + counts[MUTATION_DUPLICATE];
}

static void print_sensitivity(const struct sensitivity *all)
{
    printf("%-14s %15s %15s %15s %7s\n", "errors noticed", "erased", "reverted", "duplicated",
           "all");
    for (int api = 0; api < MUTANT_APIS; api++) {
        uint64_t planted = mutants_total(all[api].planted);

        if (!planted)
            continue;
        printf("%-14s", api_names[api]);
        for (int i = 0; i < MUTATIONS; i++) {
            char share[48];

            snprintf(share, sizeof share, "%" PRIu64 "/%" PRIu64, all[api].noticed[i],
                     all[api].planted[i]);
            printf(" %15s", share);
        }
        printf(" %6.1f%%\n", 100 * (double)mutants_total(all[api].noticed) / (double)planted);
    }
    printf("\n");
}

// Names each checker that is below the floor, or was not measured.
static bool sensitivity_suffices(const struct sensitivity *all, uint64_t percent)
{
    bool suffices = true;

    for (int api = 0; percent && api < MUTANT_APIS; api++) {
        uint64_t planted = mutants_total(all[api].planted),
                 noticed = mutants_total(all[api].noticed);

        if (planted && 100 * noticed >= percent * planted)
            continue;
        fprintf(stderr,
                "quorate-sim check: the %s checker noticed %" PRIu64 " of %" PRIu64
                " planted errors, but %" PRIu64 "%% are required\n",
                api_names[api], noticed, planted, percent);
        suffices = false;
    }
    return suffices;
}

static void print_sum(const struct campaign *campaign, double seconds)
{
    const struct trial_result *sum = &campaign->sum;
    double hours = (double)sum->virtual_us / HOUR_US;
    const char *title = "never happened:";

    printf(
        "%" PRIu64 " seeds, %.1f simulated hours in %.1f s (%.0f times real time), %" PRIu64
        " faults (%.0f per hour), %" PRIu64 " messages\n"
        "%" PRIu64 " operations, %" PRIu64 " acknowledged; checked: %" PRIu64
        " strict reads, %" PRIu64 " acknowledged writes, %" PRIu64 " session guarantees\n%" PRIu64
        " conditional writes in conflict; %" PRIu64 " requests linearized, %" PRIu64
        " undecided\n%" PRIu64 " topologies, %" PRIu64 " replicas moved, %" PRIu64
        " doublings, %" PRIu64 " declared dead, %" PRIu64 " clock compactions\n",
        campaign->seeds, hours, seconds, hours * 3600 / seconds, sum->faults,
        hours > 0 ? (double)sum->faults / hours : 0, sum->messages, sum->operations, sum->done,
        sum->reads_judged, sum->writes_judged, sum->promises_tested, sum->conflicts, sum->ordered,
        sum->not_ordered, sum->records, sum->places, sum->doublings, sum->burials, sum->folds);
    printf("%" PRIu64 " seeds lost a shard\n", sum->probes[PROBE_SHARD_LOST]);
    print_regions(sum->probes);
    printf("%" PRIu64 " bad seeds\n", sum->findings);
    for (int i = 0; i < PROBE_COUNT; i++) {
        if (sum->probes[i])
            continue;
        printf("%s %s", title, probe_text((enum probe)i));
        title = ";";
    }
    if (*title == ';')
        printf("\n");
}

static void json_text(const char *text)
{
    struct buffer quoted = {0};

    text_add_json(&quoted, slice_of_text(text));
    printf("%.*s", (int)quoted.size, (const char *)quoted.data);
    buffer_done(&quoted);
}

static void print_bad_json(const struct trial *trial, const struct trial_result *result, bool last)
{
    struct buffer command = {0};

    shrink_command(trial, result->faults_drawn, &command);
    buffer_add_u8(&command, 0);
    printf("    {\"seed\": %" PRIu64 ", \"findings\": %" PRIu64 ", \"faults\": %" PRIu64
           ", \"replay\": ",
           result->seed, result->findings, result->faults);
    json_text((const char *)command.data);
    printf(", \"text\": ");
    json_text(result->text);
    printf("}%s\n", last ? "" : ",");
    buffer_done(&command);
}

static void print_json(const struct campaign *campaign, const struct trial *trials, double seconds)
{
    const struct trial_result *sum = &campaign->sum;

    printf("{\n  \"seeds\": %" PRIu64 ", \"bad_seeds\": %" PRIu64
           ", \"simulated_hours\": %.3f, \"seconds\": %.1f,\n  \"faults\": %" PRIu64
           ", \"messages\": %" PRIu64 ", \"operations\": %" PRIu64 ", \"acknowledged\": %" PRIu64
           ",\n  \"reads_judged\": %" PRIu64 ", \"writes_judged\": %" PRIu64
           ", \"promises_tested\": %" PRIu64 ",\n  \"conflicts\": %" PRIu64
           ", \"ordered\": %" PRIu64 ", \"not_ordered\": %" PRIu64 ",\n  \"records\": %" PRIu64
           ", \"places\": %" PRIu64 ", \"doublings\": %" PRIu64 ", \"declared_dead\": %" PRIu64
           ", \"folds\": %" PRIu64 ",\n  \"probes\": {\n",
           campaign->seeds, sum->findings, (double)sum->virtual_us / HOUR_US, seconds, sum->faults,
           sum->messages, sum->operations, sum->done, sum->reads_judged, sum->writes_judged,
           sum->promises_tested, sum->conflicts, sum->ordered, sum->not_ordered, sum->records,
           sum->places, sum->doublings, sum->burials, sum->folds);
    for (int i = 0; i < PROBE_COUNT; i++) {
        printf("    ");
        json_text(probe_text((enum probe)i));
        printf(": %" PRIu64 "%s\n", sum->probes[i], i + 1 < PROBE_COUNT ? "," : "");
    }
    printf("  },\n  \"exemptions\": {\n");
    for (int i = 0; i < EXEMPTIONS; i++)
        printf("    \"%s\": {\"kind\": \"%s\", \"uses\": %" PRIu64 ", \"runs\": %" PRIu64 "}%s\n",
               exemption_rows[i].name, exemption_rows[i].kind, sum->exempted[i],
               campaign->exempted_seeds[i], i + 1 < EXEMPTIONS ? "," : "");
    printf("  },\n  \"sensitivity\": {\n");
    for (int api = 0; api < MUTANT_APIS; api++)
        printf("    \"%s\": {\"planted\": %" PRIu64 ", \"noticed\": %" PRIu64 "}%s\n",
               api_names[api], mutants_total(sum->sensitivity[api].planted),
               mutants_total(sum->sensitivity[api].noticed), api + 1 < MUTANT_APIS ? "," : "");
    printf("  },\n  \"bad\": [\n");
    for (uint32_t i = 0; i < campaign->bad_count; i++)
        print_bad_json(&trials[i], &campaign->bad[i], i + 1 == campaign->bad_count);
    printf("  ]\n}\n");
}

// ---- what is done -------------------------------------------------------------------------------

// In this process, so that a debugger sees it and an abort is seen.
static int replay(const struct check_options *options)
{
    static struct trial_result result;
    struct trial trial = options->setup.trial;

    trial.seed = options->setup.first;
    if (!options->no_trace) {
        print_knobs_of(&trial, trial.seed);
        trial.line = print_line;
    }
    trial_run(&trial, &result);
    printf("seed %" PRIu64 ": hash %016" PRIx64 ", %.1f simulated seconds, %" PRIu64
           " operations, %" PRIu64 " of %" PRIu32 " faults, %" PRIu64 " findings\n%s",
           trial.seed, result.hash, (double)result.virtual_us / 1e6, result.operations,
           result.faults, result.faults_drawn, result.findings, result.text);
    return result.findings ? err_exit(ERR_INTERNAL) : 0;
}

// Makes the bad runs smaller; `trials` are what repeats them.
static void shrink_all(const struct check_options *options, struct campaign *campaign,
                       struct trial *trials, uint64_t *tries)
{
    struct showing showing = {clock_seconds(), 0};
    struct shrink_setup setup = {.tries_max = options->shrink_tries,
                                 .seconds_max = options->setup.seconds_max,
                                 .progress = options->no_progress ? NULL : show_shrinking,
                                 .data = &showing};

    for (uint32_t i = 0; i < campaign->bad_count; i++) {
        trials[i] = options->setup.trial;
        trials[i].seed = campaign->bad[i].seed;
        tries[i] = 0;
        if (!options->no_shrink)
            tries[i] = shrink(&setup, &trials[i], &campaign->bad[i]);
    }
    show_end(&showing);
}

static volatile sig_atomic_t stop;

static void on_signal(int number)
{
    (void)number;
    stop = 1;
}

static int run(const struct check_options *options)
{
    static struct campaign campaign;
    static struct trial trials[CAMPAIGN_BAD_MAX];
    uint64_t tries[CAMPAIGN_BAD_MAX];
    struct campaign_setup setup = options->setup;
    struct showing showing = {clock_seconds(), 0};
    double seconds;

    (void)signal(SIGINT, on_signal); // tells what was done so far
    (void)signal(SIGTERM, on_signal);
    setup.stop = &stop;
    setup.progress = options->no_progress ? NULL : show_progress;
    setup.data = &showing;
    if (campaign_run(&setup, &campaign)) {
        fprintf(stderr, "quorate-sim check: cannot start a process: use fewer --jobs\n");
        return err_exit(ERR_IO);
    }
    seconds = clock_seconds() - showing.began;
    show_end(&showing);
    shrink_all(options, &campaign, trials, tries);
    if (options->format == CHECK_JSON) {
        print_json(&campaign, trials, seconds);
    } else {
        for (uint32_t i = 0; i < campaign.bad_count; i++)
            print_bad(&trials[i], &campaign.bad[i], tries[i]);
        print_exempted(&campaign);
        print_sensitivity(campaign.sum.sensitivity);
        print_sum(&campaign, seconds);
    }
    if (!sensitivity_suffices(campaign.sum.sensitivity, options->sensitivity_min))
        return err_exit(ERR_INTERNAL);
    return campaign.sum.findings ? err_exit(ERR_INTERNAL) : 0;
}

int check_main(int argc, char **argv)
{
    static struct check_options options;

    check_options_read(&options, argc, argv);
    if (options.list_exemptions) {
        print_exemptions();
        return 0;
    }
    if (options.list_knobs) {
        print_knobs();
        return 0;
    }
    if (options.show_knobs) {
        for (uint64_t seed = options.setup.first; seed <= options.setup.last; seed++)
            print_knobs_of(&options.setup.trial, seed);
        return 0;
    }
    return options.replay ? replay(&options) : run(&options);
}
