// SPDX-License-Identifier: Apache-2.0
#include "client/bench/options.h"

#include "base/text.h"
#include "client/bench/connection.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    FLOOR_BESIDE = 1024, // more than a frame has beside its value
    MS_MAX = 7 * 24 * 3600 * 1000
};

#define OPERATIONS_MAX 1e12

const char *const floor_words[] = {"echo", "fanout", "fanout-log", NULL};
const char *const spread_words[] = {"owner", "any", "first", NULL};
const char *const arrivals_words[] = {"closed", "uniform", "poisson", NULL};
static const char *const protocol_words[] = {"quorate", "redis", NULL};
static const char *const distribution_words[] = {[WORKLOAD_UNIFORM] = "uniform",
                                                 [WORKLOAD_ZIPF] = "zipf",
                                                 [WORKLOAD_SCRAMBLED] = "zipf-scrambled",
                                                 [WORKLOAD_HOTSPOT] = "hotspot",
                                                 [WORKLOAD_LATEST] = "latest",
                                                 [WORKLOAD_TRACE] = NULL};

// ---- the table ----------------------------------------------------------------------------------

static int read_size(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct bench_options *options = into;
    const char *dash = strchr(text, '-');
    uint64_t min = 0, max = 0;
    char low[32];

    (void)row;
    (void)snprintf(low, sizeof low, "%.*s", (int)strcspn(text, "-"), text);
    if (text_read_u64(low, 0, VALUE_SIZE_MAX, &min) ||
        text_read_u64(dash ? dash + 1 : text, min, VALUE_SIZE_MAX, &max))
        return option_refuse(why, "give a size in bytes, or MIN-MAX, up to %d", VALUE_SIZE_MAX);
    options->size_min = (uint32_t)min;
    options->size_max = (uint32_t)max;
    return 0;
}

static int add_pids(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct bench_options *options = into;
    char name[PROCESS_NAME_SIZE];

    (void)row;
    for (const char *at = text;; at++) {
        char *end;
        long pid = *at >= '0' && *at <= '9' ? strtol(at, &end, 10) : 0;

        if (pid < 1 || pid > INT32_MAX || (*end && *end != ',') || process_name((pid_t)pid, name))
            return option_refuse(why, "no such process");
        if (options->watch_count == WATCH_MAX)
            return option_refuse(why, "at most %d processes", WATCH_MAX);
        options->watch[options->watch_count++] = (pid_t)pid;
        at = end;
        if (!*at)
            return 0;
    }
}

#define AT(field) OPTION_AT(struct bench_options, field)

static const struct option_row rows[] = {
    {.text = "Workload:"},
    {"workload", "WORKLOAD", "Same as the argument after bench", option_text, AT(workload),
     .repeat = OPTION_ONCE},
    {"keys", "COUNT", "Number of keys", option_number, AT(keys), "100000", 1, WORKLOAD_KEYS_MAX,
     .repeat = OPTION_LAST},
    {"distribution", "NAME",
     "Key distribution: uniform, zipf, zipf-scrambled, latest or hotspot (set by the workload)",
     option_word, AT(distribution), .words = distribution_words, .mark = GIVEN_DISTRIBUTION,
     .repeat = OPTION_LAST},
    {"theta", "NUMBER", "zipf, latest: skew, 0 to 2", option_decimal, AT(theta), "0.99", 0, 2,
     .mark = GIVEN_THETA, .repeat = OPTION_LAST},
    {"hot-operations", "SHARE", "hotspot: fraction of operations that go to hot keys",
     option_decimal, AT(hot_operations), "0.9", 0, 1, .mark = GIVEN_HOT, .repeat = OPTION_LAST},
    {"hot-keys", "SHARE", "hotspot: fraction of keys that are hot", option_decimal, AT(hot_keys),
     "0.1", 0, 1, .mark = GIVEN_HOT, .repeat = OPTION_LAST},
    {"value-size", "BYTES", "Value size: N, or MIN-MAX for a uniformly chosen size per key",
     read_size, .fallback = "100", .repeat = OPTION_LAST},
    {"values-from", "FILE", "Use the lines of a text file as values, instead of random bytes",
     option_text, AT(lines), .repeat = OPTION_LAST},
    {"seed", "NUMBER", "Random seed; the same seed gives the same operations", option_number,
     AT(seed), "0", 0, 0x1p64, .repeat = OPTION_LAST},
    {"load", NULL, "Write every key before the run", option_on, AT(load)},
    {"load-only", NULL, "Write every key, then exit", option_on, AT(load_only)},
    {"conditional", NULL,
     "Use conditional writes (if present, or if unchanged since read) and linearizable reads",
     option_on, AT(conditional)},
    {.text = "Load:"},
    {"connections", "COUNT", "Total connections across all threads", option_number, AT(connections),
     "64", 1, CONNECTIONS_MAX, .repeat = OPTION_LAST},
    {"depth", "COUNT", "Requests in flight on each connection", option_number, AT(depth), "1", 1,
     DEPTH_MAX, .repeat = OPTION_LAST},
    {"threads", "COUNT", "Client threads", option_number, AT(threads), "1", 1, THREADS_MAX,
     .repeat = OPTION_LAST},
    {"spread", "HOW", "Send to an owner of the key, to any node in turn, or to the first endpoint",
     option_word, AT(spread), "owner", .words = spread_words, .mark = GIVEN_SPREAD,
     .repeat = OPTION_LAST},
    {"rate", "COUNT", "Open loop: requests per second, regardless of replies (unlimited)",
     option_number, AT(rate), NULL, 1, RATE_MAX, .repeat = OPTION_LAST},
    {"arrivals", "HOW", "Arrival process for --rate: poisson or uniform", option_word, AT(arrivals),
     "poisson", ARRIVALS_UNIFORM, .words = arrivals_words, .mark = GIVEN_ARRIVALS,
     .repeat = OPTION_LAST},
    {"warm-up", "SECONDS", "Warm-up time before measuring", option_seconds, AT(warm_up_ms), "1", 0,
     MS_MAX, .repeat = OPTION_LAST},
    {"duration", "SECONDS", "Measured duration", option_seconds, AT(duration_ms), "10", 1, MS_MAX,
     .mark = GIVEN_DURATION, .repeat = OPTION_LAST},
    {"operations", "COUNT", "Measure this many operations instead of a duration", option_number,
     AT(operations), NULL, 1, OPERATIONS_MAX, .repeat = OPTION_LAST},
    {.text = "Target:"},
    {"protocol", "NAME", "quorate or redis", option_word, AT(protocol), "quorate",
     .words = protocol_words, .repeat = OPTION_LAST},
    {"wait", "COUNT", "redis: replicas that must acknowledge a write (0: no WAIT)", option_number,
     AT(wait), NULL, 0, REPLICAS_MAX, .repeat = OPTION_LAST},
    {"fsync", NULL, "redis: send one WAITAOF after each pipeline, instead of WAIT (Redis 7.2)",
     option_on, AT(wait_aof)},
    {"wait-first", NULL, "redis: with --fsync, send one WAIT before each WAITAOF", option_on,
     AT(wait_first)},
    {"floor", "KIND",
     "Measure built-in baseline servers instead of a cluster: echo, fanout or fanout-log",
     option_word, AT(floor), .words = floor_words, .mark = GIVEN_FLOOR, .repeat = OPTION_LAST},
    {.text = "Output:"},
    {"check", NULL, "Verify every value read; exit code 8 if any is wrong", option_on, AT(check)},
    {"watch", "PID,...", "Report the resource usage of these processes", .read = add_pids,
     .repeat = OPTION_EACH},
    {"histogram", "FILE", "Write the latency distribution to a file", option_text, AT(histogram),
     .repeat = OPTION_LAST},
    {0},
};

struct bench_options bench_options;
const struct option_table bench_table = {rows, &bench_options, .marks = &bench_options.given};

// ---- all of it together -------------------------------------------------------------------------

static int refuse(const char *sentence)
{
    complain("bench: %s", sentence);
    return err_exit(ERR_INVALID);
}

static int finish_keys(struct bench_options *options)
{
    enum op_kind *other = &options->mix.other;

    if (!(options->given & GIVEN_DISTRIBUTION))
        options->distribution = options->mix.keys;
    if (options->given & GIVEN_HOT && options->distribution != WORKLOAD_HOTSPOT)
        return refuse("--hot-operations and --hot-keys need --distribution hotspot");
    if (options->given & GIVEN_THETA &&
        (options->distribution == WORKLOAD_UNIFORM || options->distribution == WORKLOAD_HOTSPOT))
        return refuse("--theta needs --distribution zipf, zipf-scrambled or latest");
    if (*other == OP_INSERT && options->distribution != WORKLOAD_LATEST)
        return refuse("workload d reads the latest keys: omit --distribution");
    if (options->distribution != WORKLOAD_LATEST || options->mix.read_share >= 1)
        return 0;
    if (*other == OP_RMW)
        return refuse(
            "workload f updates existing keys, but the latest distribution writes new ones");
    *other = OP_INSERT; // what sim/common/workload calls the writes of `latest`
    return 0;
}

static int finish_check(struct bench_options *options)
{
    if (options->lines && (options->check || options->given & GIVEN_FLOOR))
        return refuse("--values-from cannot be combined with --check or --floor");
    if (!options->check)
        return 0;
    if (options->size_min < VALUE_HEADER)
        return refuse("--check needs values of at least 32 bytes: they carry a checksum");
    if (options->keys > CHECK_KEYS_MAX)
        return refuse("--check tracks every key: use at most 100000000 --keys");
    if (options->given & GIVEN_FLOOR)
        return refuse("--check cannot be combined with --floor: baseline servers store no values");
    return 0;
}

static int finish_against(struct bench_options *options)
{
    bool redis = options->protocol == PROTOCOL_REDIS;

    if (options->given & GIVEN_FLOOR && redis)
        return refuse("--floor cannot be combined with --protocol redis");
    if (options->given & GIVEN_FLOOR && options->size_max > FLOOR_FRAME_MAX - FLOOR_BESIDE)
        return refuse("--floor takes values of at most 4193280 bytes");
    if (options->given & GIVEN_FLOOR && options->load)
        return refuse("--load cannot be combined with --floor: baseline servers store no values");
    if (options->wait && !redis)
        return refuse("--wait applies only to --protocol redis; use --w for quorate");
    if (options->wait_aof && !redis)
        return refuse("--fsync applies only to --protocol redis");
    if (options->wait_first && !(options->wait_aof && options->wait))
        return refuse("--wait-first needs --fsync and --wait");
    if (options->conditional && (redis || options->given & GIVEN_FLOOR))
        return refuse("--conditional requires the quorate protocol");
    if (redis && options->mix.other == OP_RMW)
        return refuse("workload f needs causal contexts, which the redis protocol lacks");
    if (options->given & GIVEN_FLOOR)
        options->spread = options->spread == SPREAD_FIRST ? SPREAD_FIRST : SPREAD_ANY;
    return 0;
}

static int finish_how(struct bench_options *options)
{
    if (options->connections < options->threads)
        return refuse("each thread needs a connection: raise --connections or lower --threads");
    if (options->operations && options->operations < options->threads)
        return refuse("each thread needs an operation: raise --operations or lower --threads");
    if (options->operations && options->given & GIVEN_DURATION)
        return refuse("give --operations or --duration, not both");
    if (options->given & GIVEN_ARRIVALS && !options->rate)
        return refuse("--arrivals needs --rate");
    if (options->rate && options->rate < options->threads)
        return refuse("--rate must be at least one per second for each of the --threads");
    if (!options->rate)
        options->arrivals = ARRIVALS_CLOSED;
    return 0;
}

int bench_options_finish(struct cli *cli, struct bench_options *options)
{
    char why[MIX_TEXT_MAX];
    int code = 0;

    options->load |= options->load_only;
    if (cli->argument_count > 0 && options->workload)
        return refuse("give one workload, either as an argument or with --workload");
    if (cli->argument_count > 0)
        options->workload = cli->arguments[0];
    if (!options->workload && !options->load_only)
        return refuse("missing workload: use a, b, c, d, f, read, write or mixed=PERCENT");
    if (!options->workload)
        options->workload = "write";
    if (mix_find(options->workload, &options->mix, why))
        return refuse(why);
    code = finish_keys(options);
    if (!code)
        code = finish_check(options);
    if (!code)
        code = finish_against(options);
    return code ? code : finish_how(options);
}
