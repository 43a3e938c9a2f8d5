// SPDX-License-Identifier: Apache-2.0
#include "sim/cluster/experiment/options.h"

#include "base/check.h"
#include "node/data/region.h"
#include "sim/cluster/experiment/cluster.h"
#include "sim/cluster/experiment/script.h"
#include "sim/cluster/experiment/series.h"
#include "sim/cluster/world/phrase.h"
#include "sim/common/number/number.h"
#include "sim/study/placement/choice.h"
#include "sim/study/placement/effect.h"

#include <stdio.h>

#define PROGRAM "quorate-sim cluster"

enum {
    SCRIPT_RATE = 2000, // when a script names neither a rate nor clients
    SECONDS_MAX = 100000,
    GIVEN_SECONDS = 1 // a mark: --seconds is on the command line
};

// "0.5" or "0.5..2.5".
static bool times_read(const char *text, struct cluster_event *out)
{
    const char *dots = strstr(text, "..");

    out->to = NUMBER_INFINITY;
    return quantity_read(slice_of(text, dots ? (size_t)(dots - text) : strlen(text)), in_seconds,
                         &out->from) &&
           (!dots || quantity_read(slice_of_text(dots + 2), in_seconds, &out->to)) &&
           out->from >= 0 && out->to > out->from;
}

static bool nodes_read(struct slice text, struct cluster_event *out)
{
    static _Thread_local struct list list;

    if (!list_read(text, &list) || !list_within(&list, 1, SIM_NODES_MAX, true) ||
        list.count > CLUSTER_EVENT_NODES_MAX)
        return false;
    list_unique(&list);
    out->node_count = (unsigned)list.count;
    for (unsigned i = 0; i < out->node_count; i++)
        out->nodes[i] = (uint32_t)list.values[i] - 1;
    return true;
}

int cluster_event_read(const char *text, struct cluster_event *out, struct buffer *why)
{
    const char *at = strchr(text, '@');

    if (at && nodes_read(slice_of(text, (size_t)(at - text)), out) && times_read(at + 1, out))
        return 0;
    return option_refuse(why, "expected NODES@FROM or NODES@FROM..TO, such as 1,2@0.5..2: NODES is "
                              "a comma-separated list "
                              "of node numbers from 1, and times without a unit are in seconds");
}

static int add_event(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    struct cluster_setup *setup = at;
    struct cluster_event *event = &setup->events[setup->event_count];

    if (setup->event_count == CLUSTER_EVENTS_MAX)
        return option_refuse(why, "give at most %d events", CLUSTER_EVENTS_MAX);
    if (cluster_event_read(text, event, why))
        return ERR_INVALID;
    event->kind = strcmp(row->name, "kill") == 0 ? CLUSTER_KILL : CLUSTER_PARTITION;
    setup->event_count++;
    return 0;
}

static int read_copies(const struct option_row *row, void *at, const char *text, struct buffer *why)
{
    const char *wrong = regions_read(slice_of_text(text), at);

    (void)row;
    return wrong ? option_refuse(why, "%s", wrong) : 0;
}

#define AT(field) OPTION_AT(struct cluster_options, field)

static const char *const routes[] = {"owner", "first", "any", "client", NULL};
static const char *const levels[] = {"quorum", "local", "each", NULL};

static const struct option_row rows[] = {
    {.text = "Placement:"},
    {"scheme", "NAMES", "static, ring, modulo, ring-equal, ring-token-equal, jump, rendezvous",
     .read = choose_schemes, .fallback = "static,ring", .letter = 's', .repeat = OPTION_ONCE},
    {"nodes", "LIST", "Number of nodes, up to 128", take_wholes, AT(shared.nodes), "10", 1,
     SIM_NODES_MAX, .letter = 'n', .repeat = OPTION_LAST},
    {"replicas", "LIST", "Replication factor (N)", take_wholes, AT(shared.replicas), "3", 1,
     REPLICAS_MAX, .letter = 'N', .repeat = OPTION_LAST},
    {"copies", "REGION=N,...", "static: regions and their replica counts, in place of --replicas",
     read_copies, AT(setup.regions), .repeat = OPTION_LAST},
    {"shards", "LIST", "static: number of shards, a power of two", take_wholes, AT(shared.shards),
     "256", 1, 1 << 16, .letter = 'S', .repeat = OPTION_LAST},
    {"vnodes", "LIST", "Tokens or ranges per node", take_wholes, AT(shared.vnodes), "128", 1,
     SCHEME_VNODES_MAX, .letter = 'V', .repeat = OPTION_LAST},
    {"partitions", "LIST", "Number of partitions: ring-equal (V x nodes), ring-token-equal (1024)",
     take_wholes, AT(shared.partitions), NULL, 1, SCHEME_PARTITIONS_MAX, .letter = 'Q',
     .repeat = OPTION_LAST},
    {"owners", "FILE",
     "Also compare your own placement: a line of owners for each shard, such as n1 n4 n7",
     option_text, AT(shared.owners_path), .repeat = OPTION_ONCE},
    {.text = "Workload:"},
    {"workload", "NAMES", "uniform, zipf, zipf-scrambled, hotspot, latest, trace",
     .read = choose_workloads, .fallback = "zipf", .repeat = OPTION_ONCE},
    {"theta", "LIST", "Zipf exponent, from 0 (uniform) to 2", take_decimals, AT(shared.theta),
     "0,0.99", 0, 2, .repeat = OPTION_LAST},
    {"keys", "LIST", "Number of keys", take_wholes, AT(shared.keys), "10k", 1, CLUSTER_KEYS_MAX,
     .repeat = OPTION_LAST},
    {"read-share", "LIST", "Fraction of operations that are reads", take_decimals,
     AT(shared.read_share), "0.95", 0, 1, .words = in_shares, .repeat = OPTION_LAST},
    {"value-bytes", "SIZE", "Value size in bytes: a number or MIN-MAX", .read = choose_bytes,
     .fallback = "100", .alias = "value-size", .repeat = OPTION_LAST},
    {"hot-operations", "SHARE", "hotspot: fraction of operations that go to hot keys", take_decimal,
     AT(shared.hot_operations), "0.9", 0, 1, .words = in_shares, .repeat = OPTION_LAST},
    {"hot-keys", "SHARE", "hotspot: fraction of keys that are hot", take_decimal,
     AT(shared.hot_keys), "0.1", 1e-9, 1, .words = in_shares, .repeat = OPTION_LAST},
    {"drift", "MS", "Interval at which another key becomes the most popular; 0: never",
     take_decimal, AT(setup.drift_ms), "0", 0, 1e9, .words = in_ms, .repeat = OPTION_LAST},
    {"empty", NULL, "Start with no data instead of preloading every key", option_on,
     AT(setup.empty)},
    {.text = "Requests:"},
    {"rate", "LIST", "Open loop: operations offered per second (20k)", take_decimals, AT(rate),
     NULL, 1, 1e8, .repeat = OPTION_LAST},
    {"clients", "LIST", "Closed loop: number of clients, each with one request in flight",
     take_wholes, AT(clients), NULL, 1, 100000, .repeat = OPTION_LAST},
    {"seconds", "SECONDS", "Measured duration; the default grows to cover --kill and --partition",
     take_decimal, AT(setup.seconds), "1", 0.001, SECONDS_MAX, .mark = GIVEN_SECONDS,
     .words = in_seconds, .repeat = OPTION_LAST},
    {"warm-up", "SECONDS", "Warm-up time before measuring", take_decimal, AT(setup.warm), "0.2", 0,
     1e5, .words = in_seconds, .repeat = OPTION_LAST},
    {"r", "LIST", "Read quorum: numbers, one, quorum or all", choose_levels, AT(shared.r), "quorum",
     .letter = 'r', .repeat = OPTION_LAST},
    {"w", "LIST", "Write quorum", choose_levels, AT(shared.w), "quorum", .letter = 'w',
     .repeat = OPTION_LAST},
    {"level", "LEVEL", "local; each (with local reads); or quorum, which uses --r and --w",
     option_word, AT(setup.level), "quorum", .words = levels, .repeat = OPTION_LAST},
    {"timeout", "MS", "Request timeout", take_whole, AT(setup.timeout_ms), "2000", 1, 60000,
     .words = in_ms, .repeat = OPTION_LAST},
    {"route", "WHERE",
     "Send requests to a random owner (owner), the first owner (first), any node (any), or as the "
     "C library does (client)",
     option_word, AT(setup.route), "owner", .words = routes, .repeat = OPTION_LAST},
    {"strict", NULL, "Use strict quorums: fallback nodes do not count", option_on,
     AT(setup.strict)},
    {.text = "Network and nodes:"},
    {"latency", "NAMES",
     "Latency model: lnkd-ssd, lnkd-disk, ymmr, or one DELAY for all legs, such as exp:2ms",
     .read = choose_legs, .fallback = "lnkd-ssd", .alias = "legs", .repeat = OPTION_LAST},
    {"leg", "LEG=DELAY",
     "Delay of one leg: W (write), A (ack), R (read) or S (response); repeatable",
     .read = choose_leg, .repeat = OPTION_EACH},
    {"client-leg", "DELAY", "One-way delay between client and node", option_text,
     AT(client_leg_text), "const:0", .repeat = OPTION_LAST},
    {"wan", "MS", "Additional one-way delay between two regions", take_decimal, AT(setup.wan_ms),
     "40", 0, 10000, .words = in_ms, .repeat = OPTION_LAST},
    {"ordered", NULL, "Messages between two nodes arrive in order, as in TCP", option_on,
     AT(setup.ordered)},
    {"service-us", "LIST", "Time a node needs per message; it handles one at a time", take_wholes,
     AT(service_us), "20", 0, 1e6, .words = in_us, .repeat = OPTION_LAST},
    {"disk-us", "US", "Cost of a disk sync in microseconds; each takes from this to twice this",
     take_whole, AT(setup.disk_us), "0", 0, 1e7, .words = in_us, .repeat = OPTION_LAST},
    {"hedge", "MS", "Minimum delay before a hedged read; none: never hedge; 0: the node's default",
     take_or_none, AT(setup.hedge_ms), "0", 0, 1e6, .words = in_ms, .repeat = OPTION_LAST},
    {"step-aside", NULL, "Let a slow node step aside, as real nodes do by default", option_on,
     AT(setup.steps_aside)},
    {"kill", "NODES@FROM[..TO]",
     "Kill these nodes at FROM seconds and restart them at TO; repeatable", add_event, AT(setup),
     .repeat = OPTION_EACH},
    {"partition", "NODES@FROM[..TO]",
     "Partition these nodes from the rest between FROM and TO; repeatable", add_event, AT(setup),
     .repeat = OPTION_EACH},
    {.text = "Staleness:"},
    {"t", "LIST", "Delays between a probe's write and its read, in milliseconds", take_ascending,
     AT(setup.times), "0,1,2,5,10,20", 0, 1e5, .words = in_ms, .repeat = OPTION_LAST},
    {"probes", "COUNT", "Staleness probes per value of --t; each writes and reads its own key once",
     take_whole, AT(setup.probes), "100", 0, 1e6, .repeat = OPTION_LAST},
    {.text = "Time series:"},
    {"script", "FILE", "Run a fault script and output a time series", option_text, AT(script_path),
     .repeat = OPTION_ONCE},
    {"every", "TIME",
     "Interval between rows of the series; without --script, it adds a table over time", option_ms,
     AT(every_ms), "100ms", 1, 1e9, .repeat = OPTION_LAST},
    {.text = "Run:"},
    {"repetitions", "COUNT", "Repetitions of each experiment, with different seeds", take_whole,
     AT(shared.repetitions), "5", 1, 1e6, .alias = "seeds", .repeat = OPTION_LAST},
    {0},
};

// Clients that are answered in no time ask a million times a second.
static bool takes_no_time(const struct cluster_options *options)
{
    bool none = false;

    for (size_t i = 0; i < options->service_us.count; i++)
        none = none || options->service_us.values[i] <= 0;
    return none && delay_mean(&options->client_leg) <= 0;
}

static int finish(struct cluster_options *options, struct buffer *why)
{
    if (options->rate.count && options->clients.count)
        return option_refuse(why, "give either --rate (open loop) or --clients (closed loop)");
    if (options->setup.regions.count && options->shared.owners_path)
        return option_refuse(why, "--owners does not place replicas by region: omit --copies");
    if (options->setup.regions.count)
        options->shared.replicas =
            (struct list){.values = {regions_copies(&options->setup.regions)}, .count = 1};
    if (!options->clients.count && !options->rate.count)
        options->rate = (struct list){.values = {20000}, .count = 1};
    if (delay_read(options->client_leg_text, &options->client_leg, why))
        return ERR_INVALID;
    if (options->clients.count && takes_no_time(options))
        return option_refuse(
            why,
            "--clients would never finish, because requests take no time: set --client-leg, or "
            "--service-us above 0");
    if (choose_finish(&options->shared, why))
        return ERR_INVALID;
    if (options->shared.nodes.values[0] > SIM_NODES_MAX ||
        options->shared.tables.replicas > REPLICAS_MAX)
        return option_refuse(why,
                             "--owners: a simulated cluster has at most %d nodes and %d replicas",
                             SIM_NODES_MAX, REPLICAS_MAX);
    return 0;
}

void cluster_options_begin(struct cluster_options *options, const struct question *question)
{
    *options = (struct cluster_options){0};
    sim_options_default(&options->shared);
    option_defaults(rows, options);
    options->shared.asked[0] = question;
    options->shared.asked_count = 1;
    buffer_add_format(&options->shared.command, "quorate-sim %s", question->name);
}

// Returns the marks of the options that were given.
static unsigned read_line(struct cluster_options *options, int argc, char **argv)
{
    unsigned marks = 0;
    const struct option_line line = {
        .program = PROGRAM,
        .text = "Runs quorate-node's code as a cluster in virtual time, with a given workload, "
                "placement, latency "
                "model and faults. Reports latency, throughput, staleness, load per node and "
                "traffic. A LIST is comma-separated numbers, such as 5,10k,1M,1e6.\vEach "
                "combination of the given values is one experiment. " HELP_DELAY
                "\n\nA script has options without their dashes, and lines such as 'at 2s kill n1 "
                "for=1s'. "
                "See SCRIPTS in quorate-sim(1) for zones, regions and variants. The events are:\n"
                "  kill, start, restart, power   a process or machine stops or starts\n"
                "  pause, resume, slow, stall    a process or disk is late\n"
                "  replace                       a node loses its disk, and gets a new one\n"
                "  cut, oneway, loss, heal       partitions and packet loss\n"
                "  join, leave, double, copies   the nodes, shards or replicas change\n"
                "  balance, rate                 shards move by load, or the load changes"
                "\n\nExit status: 0 success; 2 usage error; 8 a file could not be written.",
        .examples = "quorate-sim cluster -s static -n 5 --rate 2k -r 1,2,3   # compare quorums\n"
                    "quorate-sim cluster -s static -n 5 --rate 2k --kill 3@0.5",
        .outline = "scheme nodes replicas r w rate theta kill format report *\n"
                   "Output: csv table-csv each charts details no-color no-progress",
        .tables = {
            {.rows = rows, .into = options, .marks = &marks, .noted = &options->shared.command},
            {.rows = sim_run_options, .into = &options->shared},
            {.rows = sim_trace_options,
             .into = &options->shared,
             .noted = &options->shared.command}}};

    (void)option_read_line(&line, argc, argv);
    return marks;
}

// Extends the measured time to one second after the last fault begins or ends.
static void seconds_cover_faults(struct cluster_setup *setup)
{
    double seconds = setup->seconds;

    for (unsigned i = 0; i < setup->event_count; i++) {
        const struct cluster_event *event = &setup->events[i];
        double last = event->to < SECONDS_MAX ? event->to : event->from;

        if (last >= setup->seconds && last < SECONDS_MAX && last + 1 > seconds)
            seconds = last + 1;
    }
    if (seconds > setup->seconds)
        (void)fprintf(stderr, PROGRAM ": measuring %g s to cover the faults (see --seconds)\n",
                      seconds);
    setup->seconds = seconds;
}

int cluster_options_end(struct cluster_options *options, struct buffer *why)
{
    int err;

    options->setup.hedged = options->setup.hedge_ms < NUMBER_INFINITY;
    err = finish(options, why);
    sim_command_end(&options->shared);
    return err;
}

static void every_apply(struct cluster_options *options)
{
    uint64_t every_us = options->every_ms * 1000;

    if (options->script_path || !options_given(&options->shared, "every"))
        return;
    if (series_intervals(options->setup.seconds, every_us) <= CLUSTER_INTERVALS_MAX)
        options->setup.every_us = every_us;
    else
        (void)fprintf(stderr,
                      PROGRAM ": warning: --every is ignored, because it gives more than %d "
                              "intervals: use longer ones, or --script\n",
                      CLUSTER_INTERVALS_MAX);
}

void cluster_options_read(struct cluster_options *options, int argc, char **argv)
{
    struct buffer why = {0};

    cluster_options_begin(options, &question_cluster);
    if (!(read_line(options, argc, argv) & GIVEN_SECONDS) && !options->script_path)
        seconds_cover_faults(&options->setup);
    if (options->setup.route == ROUTE_CLIENT && !options_given(&options->shared, "scheme"))
        options->shared.scheme_count = 1; // static is the first of the defaults
    every_apply(options);
    if (cluster_options_end(options, &why))
        option_fail(PROGRAM, &why);
}

// ---- scripts ------------------------------------------------------------------------------------

// What a script does not say: one experiment, disks and links of their own.
static const struct {
    const char *name;
    const char *value;
} script_defaults[] = {{"scheme", "static"},      {"theta", "0.99"},    {"read-share", "0.9"},
                       {"seconds", "10"},         {"repetitions", "1"}, {"probes", "0"},
                       {"latency", "0.1+exp:20"}, {"disk-us", "200"}};

const struct option_row *cluster_option(const char *name)
{
    for (const struct option_row *row = rows; row->text; row++) {
        if (row->name &&
            (strcmp(row->name, name) == 0 || (row->alias && strcmp(row->alias, name) == 0)))
            return row;
    }
    return NULL;
}

static int set(struct cluster_options *options, const char *name, const char *value,
               struct buffer *why)
{
    const struct option_row *row = cluster_option(name);

    if (strcmp(name, "sloppy") == 0 && !value) {
        options->setup.strict = false;
        return 0;
    }
    if (!row || row->read == add_event || row->at == offsetof(struct cluster_options, script_path))
        return option_refuse(why,
                             "%s: not an option of quorate-sim cluster; a line that describes an "
                             "event must begin with "
                             "'at'",
                             name);
    if (!row->argument != !value)
        return option_refuse(why, "%s: %s", name, value ? "takes no value" : "requires a value");
    return option_set(row, options, value, why);
}

// The texts of a variant live as long as the script.
static int set_variant(struct cluster_options *options, const struct script *script,
                       const char *variant, struct buffer *why)
{
    struct phrase words;
    int err = 0;

    phrase_split(&words, slice_of_text(variant));
    for (uint32_t i = 0; i < words.count && !err; i++) {
        char *value = strchr(words.items[i], '=');

        if (value)
            *value++ = 0;
        script_name_line(script, script->variant_line, why);
        err = set(options, words.items[i],
                  value ? arena_text(&options->shared.texts, "%s", value) : NULL, why);
        why->size = err ? why->size : 0;
    }
    return err;
}

// Who names one kind of load wants no other that was named before.
static int set_load(struct cluster_options *options, const struct script_line *line,
                    const char *variant, struct buffer *why)
{
    struct list rate = options->rate;
    struct list clients = options->clients;
    int err = 0;

    options->rate.count = options->clients.count = 0;
    if (variant)
        err = set_variant(options, line->script, variant, why);
    else
        (void)read_line(options, line->argc, line->argv);
    if (!options->rate.count && !options->clients.count) {
        options->rate = rate;
        options->clients = clients;
    }
    return err;
}

int cluster_options_vary(struct cluster_options *options, const struct script_line *line,
                         const char *variant, struct buffer *why)
{
    const struct script *script = line->script;

    cluster_options_begin(options, &question_cluster);
    for (size_t i = 0; i < sizeof script_defaults / sizeof *script_defaults; i++)
        check(set(options, script_defaults[i].name, script_defaults[i].value, why) == 0);
    for (unsigned i = 0; i < script->setting_count; i++) {
        const struct setting *setting = &script->settings[i];

        script_name_line(script, setting->line, why);
        if (set(options, setting->name, setting->value, why))
            return ERR_INVALID;
        why->size = 0;
    }
    (void)set_load(options, line, NULL, why);
    if (!options->rate.count && !options->clients.count)
        options->rate = (struct list){.values = {SCRIPT_RATE}, .count = 1};
    if (variant && set_load(options, line, variant, why))
        return ERR_INVALID;
    return cluster_options_end(options, why);
}

void cluster_options_done(struct cluster_options *options)
{
    delay_done(&options->client_leg);
    sim_options_done(&options->shared);
}
