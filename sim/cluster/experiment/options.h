// SPDX-License-Identifier: Apache-2.0
// The options of `quorate-sim cluster`. Those of placement mean the same here and are kept as
// there.
#ifndef SIM_CLUSTER_EXPERIMENT_OPTIONS_H
#define SIM_CLUSTER_EXPERIMENT_OPTIONS_H

#include "sim/cluster/experiment/setup.h"
#include "sim/study/placement/options.h"

struct cluster_options {
    struct options shared; // the first: readers of its options take the whole for it
    struct list rate;      // of an open load; empty: --clients
    struct list clients;   // of a closed one; empty: --rate
    struct list service_us;
    struct cluster_setup setup; // without what the lists give
    const char *client_leg_text;
    struct delay client_leg;
    const char *script_path; // NULL: none
    uint64_t every_ms;       // rows of a script's series
};

// Reads all of it; ends the program for --help, and with 2 and a sentence for what is wrong.
void cluster_options_read(struct cluster_options *options, int argc, char **argv);

// The same for a script: its own settings come first, then the command line, then the settings of a
// variant; what comes later holds. ERR_INVALID: `why` says.
struct script;
struct script_line {
    const struct script *script;
    int argc;
    char **argv;
};
int cluster_options_vary(struct cluster_options *options, const struct script_line *line,
                         const char *variant, struct buffer *why); // "strict r=1"; NULL: none
void cluster_options_done(struct cluster_options *options);

// For a command that shares some of these options. It sets the defaults, reads its command line
// with rows that it has found by name, and then checks the result.
void cluster_options_begin(struct cluster_options *options, const struct question *question);
const struct option_row *cluster_option(const char *name); // NULL: there is none
int cluster_options_end(struct cluster_options *options, struct buffer *why);

// "2@0.5" or "1,3@0.5..2.5": nodes from 1, seconds after the measuring began. ERR_INVALID when it
// means nothing; `why` then says what is allowed (a sentence without a full stop).
int cluster_event_read(const char *text, struct cluster_event *out, struct buffer *why);

#endif
