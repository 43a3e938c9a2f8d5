// SPDX-License-Identifier: Apache-2.0
// The options of `quorate-sim placement`: what was asked, before it becomes a grid of experiments.
// Every value is within its limits; whether values go together is the grid's to say.
#ifndef SIM_STUDY_PLACEMENT_OPTIONS_H
#define SIM_STUDY_PLACEMENT_OPTIONS_H

#include "base/arena.h"
#include "sim/study/placement/list.h"
#include "sim/study/question/drifting.h"
#include "sim/study/question/growth.h"
#include "sim/study/question/latency.h"
#include "sim/study/question/question.h"
#include "sim/study/question/staleness.h"
#include "sim/study/scheme/custom.h"

enum {
    QUESTIONS_MAX = 9,
    SCHEMES_MAX = 18,
    WORKLOADS_MAX = 8,
    EVENTS_MAX = 16,
    LEGS_MAX = 8,
    THREADS_MAX = 256
};

enum output_format { OUTPUT_TABLE, OUTPUT_CSV, OUTPUT_JSON };

// A level of R or W: a number, or what it is of N.
enum { CHOICE_QUORUM = -1, CHOICE_ALL = -2 };

struct levels {
    int values[SCHEME_REPLICAS_MAX];
    unsigned count;
};

struct leg_choice {
    const char *name;       // "lnkd-ssd", or "custom"
    const char *text[LEGS]; // notation of each leg
    struct delay delay[LEGS];
    bool is_model; // such as lnkd-ssd, and not a delay that the user has typed
};

// Options that were given, where it matters that nobody did.
enum { GIVEN_REPLICAS = 1, GIVEN_THETA = 2 };

struct options {
    unsigned given;
    const struct question *asked[QUESTIONS_MAX];
    unsigned asked_count;
    const struct scheme_kind *schemes[SCHEMES_MAX];
    unsigned scheme_count;
    bool every_scheme;       // "all": those that cannot do what is asked are left out, with a word
    const char *owners_path; // NULL: none
    struct owner_tables tables;
    struct list nodes, replicas, shards, vnodes, partitions, bound, boost_copies, boost_shards;
    struct list partners, zones, keys, theta, operations, read_share;
    struct levels r, w;
    bool endless; // --keys inf
    bool bound_keys;
    bool successive;
    enum workload_kind workloads[WORKLOADS_MAX];
    unsigned workload_count;
    double outage;
    uint32_t scan_keys;
    double hot_operations, hot_keys;
    uint32_t bytes_min, bytes_max;
    const char *trace_path, *trace_columns, *trace_layout;
    uint64_t trace_every_ms; // 0: the whole trace at once
    uint32_t weights[SCHEME_NODES_MAX];
    uint32_t weight_count; // 0: all alike
    const char *weights_text;
    const char *events[EVENTS_MAX];
    unsigned event_count;
    bool events_default; // nobody asked for them: those that do not fit are left out
    struct growth_setup growth;
    struct drifting_rates drifting;
    struct latency_setup latency;
    const char *service_text;
    struct staleness_setup staleness; // legs: of each leg_choice
    struct leg_choice legs[LEGS_MAX];
    unsigned leg_count;
    const char *leg_text[LEGS]; // of --leg; NULL: the fit's
    const char *sites_text, *client_text;
    const char *pair_text[STALENESS_PAIRS_MAX];
    unsigned pair_count;
    uint64_t seed;
    uint32_t repetitions; // 0: as many as suit the question
    unsigned threads;
    enum output_format format;
    const char *csv_path;    // NULL: none
    const char *table_path;  // NULL: none
    const char *each_path;   // NULL: none
    const char *report_path; // NULL: none
    const char *charts_path; // folder for SVG files; NULL: none
    bool color, progress, details;
    uint64_t (*clock_ns)(void); // goes forward only
    struct arena texts;
    struct buffer command; // what was asked, as it can be typed again; terminated
};

#define HELP_DELAY                                                                                 \
    "A DELAY is in milliseconds: 5ms, 2s, const:5, exp:RATE, pareto:XM,ALPHA, uniform:MIN,MAX, "   \
    "lognormal:MEDIAN,SIGMA, file:PATH, a mixture like 0.9*exp:1+0.1*const:20, or any of these "   \
    "after a constant, like 40+exp:1."

// What holds when nothing is said.
void sim_options_default(struct options *options);

// The default of an option of `placement`, which must exist.
const char *sim_option_default(const char *name);

// The rows of a trace of requests, over struct options.
extern const struct option_row sim_trace_options[];

// The rows of how a run goes and where its results go, over struct options. They change no result.
extern const struct option_row sim_run_options[];

// Adds the seed, which is always named, to the command.
void sim_command_end(struct options *options);

// Reads all of it; ends the program for --help, and with 2 and a sentence for what is wrong.
void sim_options_read(struct options *options, int argc, char **argv);
void sim_options_done(struct options *options);

#endif
