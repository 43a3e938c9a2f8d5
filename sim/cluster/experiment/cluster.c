// SPDX-License-Identifier: Apache-2.0
#include "sim/cluster/experiment/cluster.h"
#include "base/check.h"
#include "sim/cluster/experiment/options.h"
#include "sim/cluster/experiment/owners.h"
#include "sim/cluster/experiment/regions.h"
#include "sim/cluster/experiment/timeline.h"
#include "sim/study/placement/grid.h"
#include "sim/study/placement/placement.h"

#include <stdlib.h>

// ---------------------------------------------------------------- grid

// The grid of placement, multiplied by the loads and service times of a cluster.

static bool refuses_scheme(struct grid *grid, const struct cluster_options *options,
                           const struct scheme_kind *kind, struct buffer *why)
{
    if (options->setup.regions.count && strcmp(kind->name, "static") != 0)
        return option_refuse(options->shared.every_scheme ? &grid->left_out : why,
                             "%s does not place replicas by region: give --scheme static%s",
                             kind->name, options->shared.every_scheme ? "\n" : "");
    if (options->setup.route == ROUTE_CLIENT && strcmp(kind->name, "static") != 0)
        return option_refuse(options->shared.every_scheme ? &grid->left_out : why,
                             "--route client does not support %s: give --scheme static%s",
                             kind->name, options->shared.every_scheme ? "\n" : "");
    if (kind->uses & SCHEME_BY_KEY)
        return option_refuse(
            why, "a node always hashes its keys: compare %s with quorate-sim placement ranges",
            kind->name);
    if (owners_possible(kind))
        return false;
    if (!options->shared.every_scheme && strcmp(kind->name, "static-balanced") == 0)
        return option_refuse(
            why, "a simulated cluster balances by command, as a real one does: use "
                 "--scheme static and a --script with an event such as 'at 2s balance'");
    buffer_add_format(options->shared.every_scheme ? &grid->left_out : why,
                      "%s%s places keys by their load, which this command cannot simulate%s",
                      kind->name, options->shared.every_scheme ? ": skipped: it" : "",
                      options->shared.every_scheme ? "\n" : ": use static, ring or another scheme");
    return true;
}

static bool refuses_workload(const struct trial *trial, const struct cluster_setup *setup,
                             struct buffer *why)
{
    if (workload_setup(trial->workload)->keys > CLUSTER_KEYS_MAX)
        return option_refuse(why,
                             "a simulated cluster is limited to %d keys: use part of the trace",
                             CLUSTER_KEYS_MAX);
    if (setup->rate * (setup->seconds + setup->warm) > CLUSTER_OPERATIONS_MAX)
        return option_refuse(why,
                             "more than %d operations per repetition: lower --rate or --seconds",
                             CLUSTER_OPERATIONS_MAX);
    return false;
}

static bool refuses_events(const struct trial *trial, const struct cluster_setup *setup,
                           struct buffer *why)
{
    for (unsigned i = 0; i < setup->event_count; i++) {
        if (setup->events[i].from >= setup->seconds)
            return option_refuse(why,
                                 "the fault at %g s would never happen, because only %g s are "
                                 "measured: raise --seconds",
                                 setup->events[i].from, setup->seconds);
        for (unsigned j = 0; j < setup->events[i].node_count; j++) {
            if (setup->events[i].nodes[j] >= trial->nodes)
                return option_refuse(why,
                                     "node %u does not exist: the nodes are numbered from 1 to %u",
                                     setup->events[i].nodes[j] + 1, trial->nodes);
        }
    }
    return false;
}

// The costs that are zero unless an option sets them.
static const char *omissions_of(const struct cluster_setup *setup, struct arena *arena)
{
    bool has_link = delay_mean(setup->client_leg) > 0;

    if (setup->disk_us && has_link)
        return "";
    return arena_text(arena, "The latencies leave out %s%s%s.",
                      setup->disk_us ? "" : "the time of a disk sync (--disk-us)",
                      setup->disk_us || has_link ? "" : " and ",
                      has_link ? "" : "the network between client and node (--client-leg)");
}

const char *cluster_caveats(const struct cluster_setup *setup, struct arena *arena)
{
    static const char *const models[] = {
        [ROUTE_OWNER] =
            "With --route owner, clients ask a random owner on either side of a partition.",
        [ROUTE_FIRST] =
            "With --route first, clients ask the first owner on either side of a partition.",
        [ROUTE_ANY] = "With --route any, clients ask a random node on either side of a partition.",
        [ROUTE_CLIENT] =
            "With --route client, clients run the C library and reach both sides of a partition."};
    bool is_cut = script_has(setup->script, ACT_CUT) || script_has(setup->script, ACT_ONEWAY);

    for (unsigned i = 0; i < setup->event_count; i++)
        is_cut |= setup->events[i].kind == CLUSTER_PARTITION;
    return arena_text(
        arena, "%s\n%s\n%s\n%s\n%s", omissions_of(setup, arena), is_cut ? models[setup->route] : "",
        is_cut && setup->route != ROUTE_CLIENT
            ? "Real clients prefer the side with most owners; --route client simulates them."
            : "",
        script_has(setup->script, ACT_LOSS)
            ? "A lost packet delays its connection, as in TCP. False suspicions are not modelled; "
              "quorate-sim gossip measures those."
            : "",
        script_has(setup->script, ACT_REPLACE) || script_has(setup->script, ACT_PLAN)
            ? "Transfers obey the node's default repair limits, but disks and links have "
              "unlimited bandwidth."
            : "");
}

// The costs are peak resident memory, rounded up. A value is in a node's data file, its memtable
// and both images of its log. The service time bounds the rate of a closed loop.
static uint64_t cluster_bytes(const struct trial *trial)
{
    enum { NODE = 4 << 20, SHARD = 1500, RECORD = 600, COPIES = 4, OPERATION = 100 };
    const struct cluster_setup *setup = trial->cluster;
    const struct workload_setup *workload = workload_setup(trial->workload);
    double rate = setup->clients ? 1e6 * trial->nodes / (1 + 4 * setup->service_us) : setup->rate;
    double operations = rate * (setup->seconds + setup->warm);
    double records = (double)workload->keys + operations * (1 - workload->read_share);

    return (uint64_t)(trial->nodes * (NODE + (double)owners_shards(trial) * SHARD) +
                      records * trial->setup.replicas *
                          (RECORD + 1.0 * COPIES * workload->bytes_max) +
                      operations * OPERATION);
}

// The experiment of one load and service time.
static void experiment_fill(struct grid *grid, const struct cluster_options *options,
                            struct experiment *out, const size_t digits[2])
{
    struct cluster_setup *setup = arena_alloc(&grid->texts, sizeof *setup);
    bool open = options->rate.count > 0;
    double load = open ? options->rate.values[digits[0]] : options->clients.values[digits[0]];

    *setup = options->setup;
    setup->rate = open ? load : 0;
    setup->clients = open ? 0 : (uint32_t)load;
    setup->service_us = (uint32_t)options->service_us.values[digits[1]];
    setup->legs = out->trial.staleness->legs;
    setup->client_leg = &options->client_leg;
    out->trial.cluster = setup;
    out->caveat = cluster_caveats(setup, &grid->texts);
    grid_add_mean(grid, out, options->client_leg_text, &options->client_leg);
    if (setup->level != CLUSTER_QUORUM) {
        out->labels[LABEL_R] = "local";
        out->labels[LABEL_W] = setup->level == CLUSTER_EACH ? "each" : "local";
    }
    out->labels[open ? LABEL_RATE : LABEL_CLIENTS] = number_text(&grid->texts, load, LABEL_DIGITS);
    out->labels[LABEL_SERVICE] = number_text(&grid->texts, setup->service_us, LABEL_DIGITS);
}

static int experiments_multiply(struct grid *grid, const struct cluster_options *options,
                                struct buffer *why)
{
    size_t loads = options->rate.count ? options->rate.count : options->clients.count;
    size_t services = options->service_us.count;
    struct experiment *list =
        memory_new(((size_t)grid->count * loads * services + 1) * sizeof *list);
    const struct scheme_kind *refused = NULL;
    uint32_t count = 0;
    int err = 0;

    for (size_t i = 0; i < grid->count * loads * services && !err; i++) {
        const struct experiment *like = &grid->list[i / loads / services];
        const size_t digits[2] = {i % loads, i / loads % services};

        if (like->trial.kind == refused)
            continue;
        list[count] = *like;
        experiment_fill(grid, options, &list[count], digits);
        if (refuses_scheme(grid, options, like->trial.kind, why))
            refused = like->trial.kind;
        else
            count += 1;
        if ((refused == like->trial.kind && !options->shared.every_scheme) ||
            (count && (refuses_workload(&like->trial, list[count - 1].trial.cluster, why) ||
                       refuses_events(&like->trial, list[count - 1].trial.cluster, why) ||
                       (!options->script_path &&
                        cluster_regions_check(&options->setup, like->trial.nodes, why)))))
            err = ERR_INVALID;
    }
    for (uint32_t i = 0; i < count && !err; i++)
        list[i].bytes = cluster_bytes(&list[i].trial);
    free(grid->list);
    grid->list = list;
    grid->count = count;
    return err;
}

int cluster_grid_make(struct grid *grid, const struct options *shared, struct buffer *why)
{
    const struct cluster_options *options = (const struct cluster_options *)shared;
    size_t loads = options->rate.count ? options->rate.count : options->clients.count;
    int err = grid_make(grid, shared, why);

    if (!err && grid->count * loads * options->service_us.count > EXPERIMENTS_MAX) {
        buffer_add_format(why, "more than %d experiments: give fewer values", EXPERIMENTS_MAX);
        err = ERR_INVALID;
    }
    return err ? err : experiments_multiply(grid, options, why);
}

// ---------------------------------------------------------------- cluster

int cluster_main(int argc, char **argv)
{
    static struct cluster_options options;
    int code;

    cluster_options_read(&options, argc, argv);
    if (deliver_check_delay(&options.shared, "quorate-sim cluster", options.client_leg_text))
        code = err_exit(ERR_INVALID);
    else if (options.script_path)
        code = timeline_command(&options, argc, argv, cluster_grid_make);
    else
        code = grid_command("quorate-sim cluster", &options.shared, cluster_grid_make);
    cluster_options_done(&options);
    return code;
}

bool cluster_script_json(const char *text, struct buffer *out)
{
    return timeline_run_text(text, cluster_grid_make, out);
}
