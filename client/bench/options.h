// SPDX-License-Identifier: Apache-2.0
// The options that `quorate bench` has besides those of other commands (client/cli/cli_options.h).
#ifndef CLIENT_BENCH_OPTIONS_H
#define CLIENT_BENCH_OPTIONS_H

#include "client/bench/floor.h"
#include "client/bench/mix.h"
#include "client/bench/schedule.h"
#include "client/bench/servers.h"
#include "client/bench/watch.h"
#include "client/cli/cli_options.h"

enum { THREADS_MAX = 256, CONNECTIONS_MAX = 65536, CHECK_KEYS_MAX = 100 * 1000 * 1000 };

enum protocol { PROTOCOL_QUORATE, PROTOCOL_REDIS };

enum {
    GIVEN_DISTRIBUTION = 1,
    GIVEN_SPREAD = 2,
    GIVEN_ARRIVALS = 4,
    GIVEN_DURATION = 8,
    GIVEN_FLOOR = 16,
    GIVEN_THETA = 32,
    GIVEN_HOT = 64
};

struct bench_options {
    unsigned given; // GIVEN_...
    // what is done
    const char *workload; // as it was given
    struct mix mix;
    enum workload_kind distribution;
    uint64_t keys;
    double theta;
    double hot_operations, hot_keys;
    uint32_t size_min, size_max; // of values
    const char *lines;           // a file of values, or NULL
    uint64_t seed;
    bool load, load_only;
    bool conditional;
    // how
    uint32_t connections, depth, threads;
    enum spread spread;
    uint64_t rate; // 0: closed loop
    enum arrivals arrivals;
    uint64_t warm_up_ms, duration_ms;
    uint64_t operations; // 0: as many as go into the time
    // against what
    enum protocol protocol;
    uint32_t wait; // redis
    bool wait_aof, wait_first;
    enum floor_kind floor;
    // what is told
    bool check;
    pid_t watch[WATCH_MAX];
    uint32_t watch_count;
    const char *histogram; // a file; NULL: none
};

// Those of the command line.
extern struct bench_options bench_options;
extern const struct option_table bench_table;

// By the values of enum floor_kind, spread and arrivals; NULL is behind the last.
extern const char *const floor_words[], *const spread_words[], *const arrivals_words[];

// Looks at all of it together, and fills in what was left out. 0, or the exit code for a usage that
// makes no sense, which it has told.
int bench_options_finish(struct cli *cli, struct bench_options *options);

// The command `quorate bench`.

int command_bench(struct cli *cli);

#endif
