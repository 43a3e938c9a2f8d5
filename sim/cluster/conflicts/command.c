// SPDX-License-Identifier: Apache-2.0
#include "sim/cluster/conflicts/command.h"

#include "base/check.h"
#include "base/json.h"
#include "sim/cluster/conflicts/shoppers.h"
#include "sim/cluster/experiment/cluster.h"
#include "sim/cluster/experiment/options.h"
#include "sim/common/output/answer.h"
#include "sim/study/placement/effect.h"
#include "sim/study/placement/placement.h"
#include "sim/study/placement/run.h"

#include <stdlib.h>

#define PROGRAM "quorate-sim conflicts"

// A cart can grow with each update, so the work for one cart is quadratic.
enum { UPDATES_MAX = 2000000, CART_UPDATES_MAX = 10000, HEALTHY_S = 10 };

struct conflicts_options {
    struct cluster_options cluster; // first, because its rows and the grid maker get only this
    struct list strategies, think_ms, partition_s, skew_ms;
    double remove_share;
};

static const char *const strategies[] = {"last-write-wins", "vector-clocks", "replicated-set",
                                         "compare-and-set"};
static const char *const short_names[] = {"lww", "union", "set", "cas"};

// ---- options ------------------------------------------------------------------------------------

static int strategies_read(const struct option_row *row, void *at, const char *text,
                           struct buffer *why)
{
    struct slice rest = slice_of_text(text), name;
    struct list *list = at;

    (void)row;
    list->count = 0;
    while (list_part(&rest, &name)) {
        unsigned i = 0;

        while (i < STRATEGIES && !slice_is(name, strategies[i]) && !slice_is(name, short_names[i]))
            i += 1;
        if (i == STRATEGIES)
            return option_refuse(why, "give lww, union, set or cas, separated by commas");
        list->values[list->count++] = i;
        list_unique(list);
    }
    return 0;
}

#define AT(field) OPTION_AT(struct conflicts_options, field)

static const struct option_row rows[] = {
    {"strategy", "NAMES",
     "lww: last-write-wins; union: vector clocks, merged by union; set: a replicated set; cas: "
     "compare-and-set",
     strategies_read, AT(strategies), "lww,union,set,cas", .repeat = OPTION_ONCE},
    {"think", "LIST", "Milliseconds from a shopper's read to the write", take_decimals,
     AT(think_ms), "100", 0, 600000, .words = in_ms, .repeat = OPTION_LAST},
    {"partition", "LIST", "Seconds for which a minority of the nodes and shoppers is cut off",
     take_decimals, AT(partition_s), "0,20", 0, 86400, .words = in_seconds, .repeat = OPTION_LAST},
    {"clock-skew", "LIST", "Milliseconds by which the minority's clocks are ahead; may be negative",
     take_decimals, AT(skew_ms), "0", -864e5, 864e5, .words = in_ms, .repeat = OPTION_LAST},
    {"remove-share", "SHARE", "Fraction of the shoppers who want to remove an item", take_decimal,
     AT(remove_share), "0.5", 0, 1, .words = in_shares, .repeat = OPTION_LAST},
    {0},
};

// The options of `cluster` that apply here. NULL keeps its default or its help.
static const struct {
    const char *name, *fallback, *text;
} shared[] = {
    {"rate", "50", "Updates per second, over all carts"},
    {"keys", "50", "Number of carts; fewer carts mean more contention"},
    {"seconds", "30", "Measured duration; the default is at least 10 more than the partition"},
    {"theta", "0", NULL},
    {"nodes", "5", NULL},
    {"replicas", NULL, NULL},
    {"shards", "64", "Number of shards, a power of two"},
    {"r", NULL, NULL},
    {"w", NULL, NULL},
    {"strict", NULL, NULL},
    {"timeout", NULL, NULL},
    {"warm-up", "2", NULL},
    {"latency", "0.1+exp:20", NULL},
    {"leg", NULL, NULL},
    {"client-leg", "0.1ms", NULL},
    {"disk-us", "200", NULL},
    {"service-us", NULL, NULL},
    {"repetitions", "3", NULL}};

enum { SHARED = sizeof shared / sizeof *shared };

static void options_read(struct conflicts_options *options, int argc, char **argv)
{
    struct options *common = &options->cluster.shared;
    struct cluster_setup *setup = &options->cluster.setup;
    struct option_row shared_rows[SHARED + 1] = {0};
    struct buffer why = {0};
    const struct option_line line = {
        .program = PROGRAM,
        .text =
            "Shoppers read a cart, think, and add or remove an item, on the real code of the node "
            "and the C library. Reports the updates that each strategy loses, undoes or refuses."
            "\vA LIST is comma-separated numbers, and each combination is one "
            "experiment. " HELP_DELAY
            "\n\nExit status: 0 success; 2 usage error; 8 a file could not be written.",
        .examples = "quorate-sim conflicts --strategy lww --partition 0 --think 10,1000",
        .outline = "strategy rate keys theta think partition clock-skew r w format report\n"
                   "More options: *",
        .tables = {{.rows = rows, .into = options, .noted = &common->command},
                   {.rows = shared_rows, .into = options, .noted = &common->command},
                   {.rows = sim_run_options, .into = common}}};

    for (unsigned i = 0; i < SHARED; i++) {
        shared_rows[i] = *cluster_option(shared[i].name);
        shared_rows[i].fallback = shared[i].fallback ? shared[i].fallback : shared_rows[i].fallback;
        shared_rows[i].text = shared[i].text ? shared[i].text : shared_rows[i].text;
    }
    cluster_options_begin(&options->cluster, &question_conflicts);
    option_defaults(rows, options);
    option_defaults(shared_rows, options);
    check(option_set(cluster_option("scheme"), options, "static", &why) == 0);
    setup->route = ROUTE_CLIENT;
    setup->ordered = setup->steps_aside = true;
    (void)option_read_line(&line, argc, argv);
    if (cluster_options_end(&options->cluster, &why))
        option_fail(PROGRAM, &why);
}

// ---- the grid -----------------------------------------------------------------------------------

static int setup_check(const struct trial *trial, const struct shop_setup *setup,
                       struct buffer *why)
{
    double updates = setup->cluster.rate * (setup->cluster.seconds + setup->cluster.warm);
    struct workload_keys hottest = {.count = 1};

    workload_expect(trial->workload, &hottest);
    if (setup->partition_s > setup->cluster.seconds)
        return option_refuse(
            why,
            "a partition of %g s does not fit into %g s: raise --seconds, or lower --partition",
            setup->partition_s, setup->cluster.seconds);
    if (trial->nodes < 3 && (setup->partition_s > 0 || setup->skew_ms != 0))
        return option_refuse(why, "a minority needs a cluster of three nodes: raise --nodes, or "
                                  "give 0 for --partition and --clock-skew");
    if (updates > UPDATES_MAX || updates * hottest.writes[0] > CART_UPDATES_MAX)
        return option_refuse(
            why,
            "a repetition is limited to %d updates, and %d of one cart: lower --rate or --seconds",
            UPDATES_MAX, CART_UPDATES_MAX);
    return 0;
}

// Takes the lowest digit of a combination's number, and returns the value that it selects.
static double digit_take(size_t *number, const struct list *list)
{
    double value = list->values[*number % list->count];

    *number /= list->count;
    return value;
}

static int experiment_make(struct grid *grid, const struct conflicts_options *options,
                           size_t number, struct experiment *out, struct buffer *why)
{
    struct shop_setup *setup = arena_alloc(&grid->texts, sizeof *setup);

    setup->strategy = (enum strategy)digit_take(&number, &options->strategies);
    setup->skew_ms = digit_take(&number, &options->skew_ms);
    setup->partition_s = digit_take(&number, &options->partition_s);
    setup->think_ms = digit_take(&number, &options->think_ms);
    setup->remove_share = options->remove_share;
    *out = grid->list[number];
    setup->cluster = *out->trial.cluster;
    if (!options_given(&options->cluster.shared, "seconds") &&
        setup->cluster.seconds < setup->partition_s + HEALTHY_S)
        setup->cluster.seconds = setup->partition_s + HEALTHY_S;
    out->trial.cluster = &setup->cluster;
    out->labels[LABEL_SCHEME] = strategies[setup->strategy];
    out->labels[LABEL_READ_SHARE] = "";
    out->labels[LABEL_THINK] = number_text(&grid->texts, setup->think_ms, LABEL_DIGITS);
    out->labels[LABEL_CUT] = number_text(&grid->texts, setup->partition_s, LABEL_DIGITS);
    out->labels[LABEL_SKEW] = number_text(&grid->texts, setup->skew_ms, LABEL_DIGITS);
    if (setup->partition_s > 0)
        out->caveat =
            arena_text(&grid->texts,
                       "%s\nShoppers use the C library, and each reaches one side of the "
                       "partition.\nWith a partition of %g s, the shares cover a run of %g s.",
                       out->caveat, setup->partition_s, setup->cluster.seconds);
    return setup_check(&out->trial, setup, why);
}

static void idle_options_warn(const struct conflicts_options *options, struct buffer *notes)
{
    static const char *const quorums[] = {"r", "w"};

    for (size_t i = 0; i < 2 * options->strategies.count; i++) {
        if (options->strategies.values[i / 2] == STRATEGY_CAS &&
            options_given(&options->cluster.shared, quorums[i % 2]))
            buffer_add_format(notes,
                              "--%s has no effect on compare-and-set: it always uses a majority\n",
                              quorums[i % 2]);
    }
}

static int conflicts_grid_make(struct grid *grid, const struct options *common, struct buffer *why)
{
    const struct conflicts_options *options = (const struct conflicts_options *)common;
    int err = cluster_grid_make(grid, common, why);
    uint64_t count = (uint64_t)grid->count * options->strategies.count * options->think_ms.count *
                     options->partition_s.count * options->skew_ms.count;
    struct experiment *list;

    if (err)
        return err;
    if (count > EXPERIMENTS_MAX)
        return option_refuse(why, "more than %d experiments: give fewer values", EXPERIMENTS_MAX);
    idle_options_warn(options, &grid->notes);
    list = memory_new(count * sizeof *list);
    for (size_t i = 0; i < count && !err; i++)
        err = experiment_make(grid, options, i, &list[i], why);
    free(grid->list);
    grid->list = list;
    grid->count = (uint32_t)count;
    return err;
}

int conflicts_main(int argc, char **argv)
{
    static struct conflicts_options options;
    int code;

    options_read(&options, argc, argv);
    code = grid_command(PROGRAM, &options.cluster.shared, conflicts_grid_make);
    cluster_options_done(&options.cluster);
    return code;
}

static void chart_add(void *out, const char *name, struct slice svg)
{
    json_string(out, name, svg);
}

void conflicts_summary(struct buffer *out)
{
    static struct conflicts_options options;
    const struct options *common = &options.cluster.shared;
    char *argv[] = {(char[]){"conflicts"}, (char[]){"--keys=20"}, (char[]){"--rate=20"},
                    (char[]){"--repetitions=1"}, NULL};
    struct run_result result = {0};
    struct grid grid = {0};
    struct view *view;
    struct run *run;

    options_read(&options, sizeof argv / sizeof *argv - 1, argv);
    check(conflicts_grid_make(&grid, common, out) == 0);
    run = run_new(&grid, &(struct run_setup){.seed = common->seed, .repetitions = 1, .threads = 1});
    result.rows = run_rows(run, &result.count);
    check(view_list(&result, &grid.texts, &view) == 1);
    buffer_add_u8(out, '{');
    json_text(out, "command", (const char *)common->command.data);
    json_text(out, "sentence", answer_of(view).sentence);
    output_charts(&result, chart_add, out);
    json_close(out, '}');
    run_free(run);
    grid_done(&grid);
    cluster_options_done(&options.cluster);
}
