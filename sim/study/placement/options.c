// SPDX-License-Identifier: Apache-2.0
#include "sim/study/placement/options.h"

#include "base/check.h"
#include "node/data/topology.h"
#include "sim/common/number/number.h"
#include "sim/common/workload/layout.h"
#include "sim/study/placement/choice.h"
#include "sim/study/placement/steps.h"

#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define PROGRAM "quorate-sim placement"

// ---- what is read in its own way ----------------------------------------------------------------

static int read_keys(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct options *options = into;

    options->endless = strcmp(text, "inf") == 0;
    return options->endless ? 0 : take_wholes(row, &options->keys, text, why);
}

static int read_trace(const struct option_row *row, void *into, const char *text,
                      struct buffer *why)
{
    struct options *options = into;

    options->workloads[0] = WORKLOAD_TRACE;
    options->workload_count = 1;
    return option_text(row, &options->trace_path, text, why);
}

static int read_columns(const struct option_row *row, void *into, const char *text,
                        struct buffer *why)
{
    struct options *options = into;

    (void)row;
    options->trace_columns = text;
    return layout_columns_valid(text, why) ? 0 : ERR_INVALID;
}

static int read_layout(const struct option_row *row, void *into, const char *text,
                       struct buffer *why)
{
    struct options *options = into;

    (void)row;
    options->trace_layout = text;
    return layout_name_valid(text, why) ? 0 : ERR_INVALID;
}

static int add_targets(const struct option_row *row, void *into, const char *text,
                       struct buffer *why)
{
    struct options *options = into;
    struct list list;
    int err = take_wholes(row, &list, text, why);

    for (size_t i = 0; !err && i < list.count; i++)
        err = choose_events(row, into, arena_text(&options->texts, "to:%.0f", list.values[i]), why);
    return err;
}

static int add_pair(const struct option_row *row, void *into, const char *text, struct buffer *why)
{
    struct options *options = into;

    (void)row;
    if (options->pair_count == STALENESS_PAIRS_MAX)
        return option_refuse(why, "give at most %d", STALENESS_PAIRS_MAX);
    options->pair_text[options->pair_count++] = text;
    return 0;
}

// ---- the tables ---------------------------------------------------------------------------------

#define AT(field) OPTION_AT(struct options, field)

static const char *const bounds_on[] = {"load", "keys", NULL};
static const char *const planners[] = {"planner", "successive", NULL};
static const char *const reads[] = {"primary", "spread", NULL};
static const char *const coordinators[] = {"apart", "replica", NULL};
static const char *const formats[] = {"table", "csv", "json", NULL};

static const struct option_row rows[] = {
    {.text = "Schemes:"},
    {"scheme", "NAMES", "all, or any of the schemes listed below", .read = choose_schemes,
     .fallback = "static,ring", .letter = 's', .repeat = OPTION_ONCE},
    {"nodes", "LIST", "Number of nodes", take_wholes, AT(nodes), "10", 1, SCHEME_NODES_MAX,
     .letter = 'n', .repeat = OPTION_LAST},
    {"replicas", "LIST", "Replication factor (N), up to 15", take_wholes, AT(replicas), "3", 1,
     SCHEME_REPLICAS_MAX, .letter = 'N', .mark = GIVEN_REPLICAS, .repeat = OPTION_LAST},
    {"shards", "LIST", "static schemes: number of shards, a power of two", take_wholes, AT(shards),
     "256", 1, 1 << 16, .letter = 'S', .repeat = OPTION_LAST},
    {"partners", "LIST",
     "static schemes: use copysets with this many partners per node; 0: no limit", take_wholes,
     AT(partners), "0", 0, PARTNERS_MAX, .repeat = OPTION_LAST},
    {"vnodes", "LIST", "Tokens or ranges per node of weight 1", take_wholes, AT(vnodes), "128", 1,
     SCHEME_VNODES_MAX, .letter = 'V', .repeat = OPTION_LAST},
    {"partitions", "LIST",
     "Number of partitions: ring-equal (V x nodes), ring-token-equal (1024), maglev (65537)",
     take_wholes, AT(partitions), NULL, 1, SCHEME_PARTITIONS_MAX, .letter = 'Q',
     .repeat = OPTION_LAST},
    {"bound", "LIST", "bounded: capacity factor c, above 1", take_decimals, AT(bound), "1.25",
     1.0001, 1000, .repeat = OPTION_LAST},
    {"bound-on", "WHAT", "bounded: what to limit, load or keys", option_word, AT(bound_keys),
     "load", .words = bounds_on, .repeat = OPTION_LAST},
    {"boost-copies", "LIST", "static-boost: extra replicas per hot shard (N)", take_wholes,
     AT(boost_copies), NULL, 1, SCHEME_WIDTH_MAX - 1, .repeat = OPTION_LAST},
    {"boost-shards", "LIST", "static-boost: number of hot shards (S/100)", take_wholes,
     AT(boost_shards), NULL, 1, 1 << 16, .repeat = OPTION_LAST},
    {"table", "HOW", "static: assign shards with quorate's planner, or to successive nodes",
     option_word, AT(successive), .words = planners, .repeat = OPTION_LAST},
    {"weights", "LIST", "Node weights from 0.01 to 10000, repeated over the nodes (1)",
     .read = choose_weights, .repeat = OPTION_LAST},
    {"zones", "LIST", "Number of zones to spread the nodes over; 0: none", take_wholes, AT(zones),
     "0", 0, SCHEME_NODES_MAX, .repeat = OPTION_LAST},
    {"owners", "FILE",
     "Also compare your own placement: a line of owners for each shard, such as n1 n4 n7",
     option_text, AT(owners_path), .repeat = OPTION_ONCE},
    {.text = "Workload:"},
    {"workload", "NAMES", "uniform, zipf, zipf-scrambled, hotspot, latest, trace",
     .read = choose_workloads, .fallback = "zipf", .alias = "distribution", .repeat = OPTION_ONCE},
    {"theta", "LIST", "Zipf exponent, from 0 (uniform) to 2", take_decimals, AT(theta), "0,0.99", 0,
     2, .mark = GIVEN_THETA, .repeat = OPTION_LAST},
    {"keys", "LIST", "Number of keys; inf: infinitely many, equally popular", .read = read_keys,
     .fallback = "1e6", .min = 1, .max = WORKLOAD_KEYS_MAX, .repeat = OPTION_LAST},
    {"operations", "LIST", "Operations to sample; 0: use expected shares", take_wholes,
     AT(operations), "0", 0, 1e10, .repeat = OPTION_LAST},
    {"read-share", "LIST", "Fraction of operations that are reads", take_decimals, AT(read_share),
     "0.95", 0, 1, .words = in_shares, .repeat = OPTION_LAST},
    {"value-bytes", "SIZE", "Value size in bytes: a number or MIN-MAX", .read = choose_bytes,
     .fallback = "100", .repeat = OPTION_LAST},
    {"hot-operations", "SHARE", "hotspot: fraction of operations that go to hot keys", take_decimal,
     AT(hot_operations), "0.9", 0, 1, .words = in_shares, .repeat = OPTION_LAST},
    {"hot-keys", "SHARE", "hotspot: fraction of keys that are hot", take_decimal, AT(hot_keys),
     "0.1", 1e-9, 1, .words = in_shares, .repeat = OPTION_LAST},
    {.text = "movement:"},
    {"event", "LIST",
     "add[:K], remove[:K], fail[:K], reweigh[:FACTOR], double, to:NODES (add,remove where there "
     "are enough nodes); repeatable",
     .read = choose_events, .repeat = OPTION_EACH},
    {"to", "LIST", "The same as --event to:NODES", .read = add_targets, .min = 1,
     .max = SCHEME_NODES_MAX, .repeat = OPTION_EACH},
    {.text = "growth:"},
    {"steps", "STEPS",
     "Steps separated by semicolons: nodes N, add [K], remove [K], double, hot SHARE, drift SHARE, "
     "boost; "
     "x TIMES repeats a step",
     .read = choose_steps, .fallback = "add 1 x 5; double; hot 5%; boost", .repeat = OPTION_ONCE},
    {"move", "RATE", "Bandwidth per node, in each direction, for moving data", take_rate,
     AT(growth.bytes_second), "100MB/s", 1, 1e15, .repeat = OPTION_LAST},
    {.text = "drift (alone, it uses -s static,static-balanced --theta 1.2 --keys 100k):"},
    {"changes", "LIST", "Changes of the hot keys per interval of the balancing timer",
     take_ascending, AT(drifting), "0.05,0.1,0.2,0.5,1,2", 0.001, 100, .repeat = OPTION_LAST},
    {.text = "ranges (alone, it uses -s static,ring,key-ranges,key-split):"},
    {"scan", "KEYS", "Number of consecutive keys that a range scan reads", take_whole,
     AT(scan_keys), "100", 1, 1e9, .repeat = OPTION_LAST},

    {.text = "loss:"},
    {"outage", "SHARE", "Fraction of the nodes that fail at once; at least N nodes do",
     take_decimal, AT(outage), "0.01", 0, 1, .words = in_shares, .repeat = OPTION_LAST},
    {.text = "latency:"},
    {"load", "LIST", "Offered load, as fractions of cluster capacity", take_some, AT(latency.loads),
     "0.3,0.5,0.7,0.8,0.9", 0.0001, 10, .words = in_shares, .repeat = OPTION_LAST},
    {"service", "DELAY", "Time to serve a request at a node", option_text, AT(service_text),
     "exp:1", .repeat = OPTION_LAST},
    {"reads", "HOW", "Send reads to the primary replicas, or spread them over all", option_word,
     AT(latency.reads), "spread", .words = reads, .repeat = OPTION_LAST},
    {"hedge", "MS", "Send a hedged read to one more replica after this delay", take_or_none,
     AT(latency.hedge_ms), "none", 0, 1e6, .words = in_ms, .repeat = OPTION_LAST},
    {"requests", "COUNT", "Requests per repetition and load", take_whole, AT(latency.requests),
     "200k", 100, LATENCY_REQUESTS_MAX, .repeat = OPTION_LAST},
    {"r", "LIST", "Read quorum: numbers, one, quorum or all", choose_levels, AT(r), "quorum",
     .letter = 'r', .repeat = OPTION_LAST},
    {"w", "LIST", "Write quorum", choose_levels, AT(w), "quorum", .letter = 'w',
     .repeat = OPTION_LAST},
    {.text = "staleness:"},
    {"legs", "NAMES",
     "Latency model: lnkd-ssd, lnkd-disk, ymmr, or one DELAY for all legs, such as exp:1",
     .read = choose_legs, .fallback = "lnkd-ssd", .repeat = OPTION_LAST},
    {"leg", "LEG=DELAY",
     "Delay of one leg: W (write), A (ack), R (read) or S (response); repeatable",
     .read = choose_leg, .repeat = OPTION_EACH},
    {"sites", "NAMES", "Sites of the replicas, assigned round-robin", option_text, AT(sites_text),
     .repeat = OPTION_LAST},
    {"client", "NAMES", "Sites of the writer and the reader (the first site)", option_text,
     AT(client_text), .repeat = OPTION_LAST},
    {"coordinator", "WHERE",
     "apart: not a replica, reads all N; replica: a replica that reads R, as in quorate",
     option_word, AT(staleness.local), "apart", .words = coordinators, .repeat = OPTION_LAST},
    {"pair", "A-B=DELAY", "Extra delay on each leg between two sites; repeatable", .read = add_pair,
     .repeat = OPTION_EACH},
    {"t", "LIST", "Milliseconds after the write", take_ascending, AT(staleness.times),
     "0,0.5,1,2,5,10,20,50,100", 0, 1e9, .words = in_ms, .repeat = OPTION_LAST},
    {"p", "LIST", "Target probabilities of a consistent read", take_ascending,
     AT(staleness.probabilities), "0.5,0.9,0.99,0.999", 0, 1, .words = in_shares,
     .repeat = OPTION_LAST},
    {"trials", "COUNT", "Writes and reads per repetition", take_whole, AT(staleness.trials), "200k",
     100, STALENESS_TRIALS_MAX, .repeat = OPTION_LAST},
    {.text = "Run:"},
    {"repetitions", "COUNT",
     "Repetitions of each experiment, with different seeds (balance: 50, others: 10)", take_whole,
     AT(repetitions), NULL, 1, 1e6, .repeat = OPTION_LAST},
    {"every", "TIME",
     "trace: length of a time window, such as 1h; schemes plan from the previous window",
     option_seconds, AT(trace_every_ms), NULL, 1, 1e12, .repeat = OPTION_LAST},
    {0},
};

const struct option_row sim_trace_options[] = {
    {.text = "Request trace:"},
    {"trace", "FILE",
     "File with one key or record per line, optionally compressed; - for standard input",
     .read = read_trace, .repeat = OPTION_ONCE},
    {"columns", "LIST", "Meaning of each column, such as time,key,-,size,-,op",
     .read = read_columns, .repeat = OPTION_LAST},
    {"layout", "NAME",
     "Named trace format: lines, twitter, meta, oracleGeneral, cloudphysics, wikipedia, wikibench, "
     "pageviews",
     .read = read_layout, .repeat = OPTION_LAST},
    {0},
};

const struct option_row sim_run_options[] = {
    {"seed", "NUMBER", "Random seed; the same seed gives identical output", option_number, AT(seed),
     "1", 0, 0x1p64, .repeat = OPTION_LAST},
    {"threads", "COUNT", "Number of threads (all cores, as far as memory allows)", take_whole,
     AT(threads), NULL, 1, THREADS_MAX, .repeat = OPTION_LAST},
    {"format", "FORMAT", "table, csv or json", option_word, AT(format), "table", .words = formats,
     .letter = 'f', .repeat = OPTION_LAST},
    {"csv", "FILE", "Also write all rows to a CSV file", option_text, AT(csv_path),
     .repeat = OPTION_LAST},
    {"table-csv", "FILE", "Also write the printed table to a small CSV file", option_text,
     AT(table_path), .repeat = OPTION_LAST},
    {"each", "FILE", "Write the value of each repetition to a CSV file", option_text, AT(each_path),
     .repeat = OPTION_LAST},
    {"report", "FILE", "Also write an HTML report with charts", option_text, AT(report_path),
     .repeat = OPTION_LAST},
    {"charts", "FOLDER", "Also write each chart as an SVG file", option_text, AT(charts_path),
     .repeat = OPTION_LAST},
    {"details", NULL, "Follow the answer with tables of all metrics", option_on, AT(details)},
    {"no-color", NULL, "Disable colour (or set NO_COLOR)", option_off, AT(color)},
    {"no-progress", NULL, "Hide the progress bar", option_off, AT(progress)},
    {0},
};

// ---- help --------------------------------------------------------------------------------------

// A name and what it is, wrapped to lines of 77 columns.
static void add_entry(struct buffer *out, const char *name, const char *text)
{
    enum { INDENT = 20, WIDTH = 77 };
    size_t column = INDENT;

    buffer_add_format(out, "  %-*s", INDENT - 2, name);
    while (*text) {
        size_t word = strcspn(text, " ");

        if (column + 1 + word > WIDTH) {
            buffer_add_format(out, "\n%*s", INDENT, "");
            column = INDENT;
        }
        buffer_add_format(out, "%s%.*s", column > INDENT ? " " : "", (int)word, text);
        column += word + (column > INDENT);
        text += word + (text[word] == ' ');
    }
    buffer_add_u8(out, '\n');
}

// A terminated text for struct option_line: what it says of questions and schemes comes from their
// tables. The help wraps only lines that are too long.
static void help_write(struct buffer *out)
{
    buffer_add_format(
        out,
        "Compares placement schemes: how evenly they spread keys and load, how much data moves "
        "when the cluster grows, how long requests queue, and how stale reads can be. A LIST is "
        "comma-separated numbers, such as 5,10k,1M,1e6.\vQuestions (the "
        "default is balance; all selects every question except drift, loss and ranges):\n");
    for (size_t i = 0; questions[i].name; i++)
        add_entry(out, questions[i].name, questions[i].text);
    buffer_add_format(out, "\nSchemes:\n");
    for (size_t i = 0; scheme_kinds[i]; i++)
        add_entry(out, scheme_kinds[i]->name, scheme_kinds[i]->text);
    for (size_t i = 0; scheme_key_kinds[i]; i++)
        add_entry(out, scheme_key_kinds[i]->name, scheme_key_kinds[i]->text);
    buffer_add_format(out,
                      "\n" HELP_DELAY
                      "\n\nExit status: 0 success; 2 usage error; 8 a file could not be written.");
    buffer_add_u8(out, 0);
}

// ---- all of it ---------------------------------------------------------------------------------

static uint64_t clock_ns(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

void sim_options_default(struct options *options)
{
    const struct list automatic = {.count = 1}; // one value, 0
    const char *no_color = getenv("NO_COLOR");
    long cores = sysconf(_SC_NPROCESSORS_ONLN);

    *options = (struct options){.partitions = automatic,
                                .boost_copies = automatic,
                                .boost_shards = automatic,
                                .threads = cores < 1             ? 1
                                           : cores > THREADS_MAX ? THREADS_MAX
                                                                 : (unsigned)cores,
                                .color = isatty(STDOUT_FILENO) && !(no_color && *no_color),
                                .progress = isatty(STDERR_FILENO),
                                .clock_ns = clock_ns};
    option_defaults(rows, options);
    option_defaults(sim_run_options, options);
}

const char *sim_option_default(const char *name)
{
    const struct option_row *row = rows;

    while (!row->name || strcmp(row->name, name) != 0)
        row++;
    return row->fallback;
}

void sim_command_end(struct options *options)
{
    buffer_add_format(&options->command, " --seed %llu", (unsigned long long)options->seed);
    buffer_add_u8(&options->command, 0);
}

void sim_options_read(struct options *options, int argc, char **argv)
{
    struct buffer text = {0}, why = {0};
    struct option_line line = {
        .program = PROGRAM,
        .arguments = "[QUESTION...]",
        .examples = "quorate-sim placement -s static,ring --theta 0,1.2 --keys 10k\n"
                    "quorate-sim placement movement -s modulo,ring -n 4 --to 5 --keys 10k",
        .outline = "scheme nodes replicas theta keys trace format report *\n"
                   "Output: csv table-csv each charts details no-color no-progress",
        .tables = {
            {.rows = rows, .into = options, .marks = &options->given, .noted = &options->command},
            {.rows = sim_run_options, .into = options},
            {.rows = sim_trace_options, .into = options, .noted = &options->command}}};
    int count;

    help_write(&text);
    line.text = (const char *)text.data;
    sim_options_default(options);
    buffer_add_format(&options->command, PROGRAM);
    count = option_read_line(&line, argc, argv);
    buffer_done(&text);
    for (int i = 1; i <= count; i++) {
        if (choose_question(options, argv[i], &why))
            option_fail(PROGRAM, &why);
        buffer_add_format(&options->command, " %s", argv[i]);
    }
    if (count == 0)
        check(choose_question(options, "balance", &why) == 0);
    options->events_default = options->event_count == 0;
    if (options->events_default)
        check(choose_events(NULL, options, "add,remove", &why) == 0);
    steps_suit(options);
    options->latency.hedged = options->latency.hedge_ms < NUMBER_INFINITY;
    if (choose_finish(options, &why))
        option_fail(PROGRAM, &why);
    sim_command_end(options);
}

void sim_options_done(struct options *options)
{
    for (unsigned i = 0; i < options->leg_count; i++) {
        for (unsigned leg = 0; leg < LEGS; leg++)
            delay_done(&options->legs[i].delay[leg]);
    }
    for (unsigned i = 0; i < options->staleness.pair_count; i++)
        delay_done(&options->staleness.pairs[i].delay);
    delay_done(&options->latency.service);
    owner_tables_done(&options->tables);
    buffer_done(&options->command);
    arena_done(&options->texts);
}
