// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_balance.h"

#include "base/err.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_reports.h"
#include "client/cli/cli_suggest.h"
#include "node/data/planner/sample.h"
#include "node/report/advice.h"

#include <inttypes.h>

static void json_ratio(struct buffer *out, const char *name, double ratio)
{
    json_name(out, name);
    buffer_add_format(out, "%.3f", ratio);
}

// ---- measuring ----------------------------------------------------------------------------------

// A member receives replicas only if its disk has space for twice the most that it may be given.
static const bool *full_members(const struct survey *survey, const struct top *top,
                                struct arena *arena)
{
    const struct topology *topology = top->topology;
    bool *is_full = arena_new(arena, topology->member_count * sizeof *is_full);

    for (uint32_t i = 0; i < topology->member_count; i++) {
        const struct cluster_member *member =
            cluster_report_find(&survey->report, topology->members[i].id);
        uint64_t free_bytes = top->reports[i].load.disk_free_bytes, used = 0;

        for (uint32_t k = 0; member && k < survey->report.count; k++) {
            if (survey->report.members[k].first == member->first) // processes share a disk
                used += survey->report.members[k].status.disk_bytes;
        }
        is_full[i] = !member || member->err || member->status.refusal == ERR_DISK_FULL ||
                     (free_bytes && free_bytes < 2 * used * (BALANCE_SPACE_PERCENT - 100) / 100);
    }
    return is_full;
}

static void no_gain_show(struct cli *cli, double peak)
{
    struct buffer json = {0};

    if (cli->format == FORMAT_JSON) {
        json_open(&json, NULL, '{');
        json_lines(&json, "steps", "");
        json_number(&json, "copies", 0);
        json_ratio(&json, "peak", peak);
        json_ratio(&json, "peak_after", peak);
        output_object(&cli->output, &json);
    } else if (peak > 0) {
        output_format(&cli->output,
                      "nothing was staged: the peak load is %.2f, and no move would lower it by "
                      "more than the noise\n",
                      peak);
    } else {
        output_format(&cli->output, "nothing was staged: there were no recent requests\n");
    }
}

static void step_make(struct cli *cli, const struct survey *survey, struct survey *reports,
                      struct buffer *step)
{
    struct arena *arena = &reports->arena;
    struct draft draft = draft_of_goals(reports->report.topology, arena);
    struct load_sample sample;
    struct buffer better = {0};
    struct balance balance;
    struct top top;

    reports_top(reports, arena, &top);
    sample = top_sample(&top, arena);
    sample.is_full = full_members(survey, &top, arena);
    balance = balance_draft(&draft, &sample);
    if (advice_doubling(&top, &balance, &better))
        complain("%.*s To double%s: %s", (int)better.size, (const char *)better.data,
                 balance.moves ? " instead, discard this plan, and then run" : "",
                 suggest_command("cluster plan double"));
    buffer_done(&better);
    if (balance.moves)
        sample_write_step(&sample, top.topology, step);
    else
        no_gain_show(cli, balance.before);
}

// After a doubling, each member begins a new sample with its next request, so one wait may not do.
static int reports_await(struct quorate_client *client, struct survey *out)
{
    enum { WAITS_MAX = 2 };

    for (int waits = 0;; waits++) {
        int code = reports_ask(client, METHOD_TOP, false, out);
        uint64_t missing_ms;
        struct top top;

        if (code)
            return code;
        code = reports_complain(out, "its load is unknown, so nothing was staged");
        reports_top(out, &out->arena, &top);
        missing_ms = top_missing_ms(&top);
        if (!code && (!missing_ms || waits == WAITS_MAX))
            return 0;
        cli_survey_done(out);
        if (code)
            return code;
        complain("waiting %" PRIu64 " s for a full sample of the load", (missing_ms + 999) / 1000);
        cli_pause((uint32_t)missing_ms + 1);
    }
}

// A timer must never commit the steps that an operator has staged, or redirect moves in progress.
static const char *balance_obstacle(const struct cluster_report *report, const char *staged)
{
    if (*staged)
        return "other steps are staged: commit or abort them first";
    if (report->topology->handover_count || report->topology->copies)
        return arena_text(report->arena, "replicas are moving: wait with %s",
                          suggest_command("cluster plan show --wait"));
    return NULL;
}

int balance_measure(struct cli *cli, struct quorate_client *client, const struct survey *survey,
                    struct buffer *step)
{
    struct quorate_result *staged;
    struct survey reports;
    int code = quorate_plan_show(client, &staged) ? complain_result(staged) : 0;
    const char *why = code ? NULL : balance_obstacle(&survey->report, staged->plan->steps);

    quorate_result_free(staged);
    if (why) {
        complain("cluster plan: balance: %s", why);
        return err_exit(ERR_PRECONDITION);
    }
    if (code || (code = reports_await(client, &reports)))
        return code;
    step_make(cli, survey, &reports, step);
    cli_survey_done(&reports);
    return 0;
}

// ---- the preview --------------------------------------------------------------------------------

struct side {
    const struct topology *topology;
    double *loads; // by member
    double peak;
};

static struct side side_of(const struct topology *topology, const struct topology *planned,
                           struct arena *arena)
{
    struct load_sample sample = {planned->loads, planned->first_percent, NULL};
    struct side side = {topology, arena_new(arena, topology->member_count * sizeof(double)), 0};
    struct draft draft = draft_of_goals(topology, arena);

    side.peak = balance_loads(&draft, &sample, side.loads);
    return side;
}

static double side_load(const struct side *side, const struct cluster_member *member)
{
    int index = topology_member(side->topology, member->view.member.id);

    return index < 0 ? 0 : side->loads[index];
}

static void sides_json(const struct cluster_report *report, const struct side *now,
                       const struct side *after, struct buffer *out)
{
    json_ratio(out, "peak", now->peak);
    json_ratio(out, "peak_after", after->peak);
    json_open(out, "loads", '[');
    for (uint32_t i = 0; i < report->count; i++) {
        json_open(out, NULL, '{');
        json_text(out, "name", cluster_member_name(report->sorted[i]));
        json_ratio(out, "load", side_load(now, report->sorted[i]));
        json_ratio(out, "load_after", side_load(after, report->sorted[i]));
        json_close(out, '}');
    }
    json_close(out, ']');
}

void balance_show(struct output *output, const struct survey *survey,
                  const struct topology *planned, struct buffer *json)
{
    const struct cluster_report *report = &survey->report;
    struct cell_table table = {0};
    struct side now, after;

    if (!planned->loads || planned->copies || planned->shards != report->topology->shards)
        return;
    now = side_of(report->topology, planned, report->arena);
    after = side_of(planned, planned, report->arena);
    if (json) {
        sides_json(report, &now, &after, json);
        return;
    }
    cell_heading(&table, "MEMBER");
    cell_heading(&table, "LOAD");
    cell_heading(&table, "AFTER");
    for (uint32_t i = 0; i < report->count; i++) {
        // Gossip remembers a replaced node, whose successor can have the same name.
        if (!report->sorted[i]->is_expected && side_load(&now, report->sorted[i]) == 0 &&
            side_load(&after, report->sorted[i]) == 0)
            continue;
        cell_add(&table, COLOUR_BOLD, "%s", cluster_member_name(report->sorted[i]));
        cell_add(&table, COLOUR_PLAIN, "%.2f", side_load(&now, report->sorted[i]));
        cell_add(&table, COLOUR_PLAIN, "%.2f", side_load(&after, report->sorted[i]));
    }
    output_table(output, &table);
    output_format(output,
                  "peak load: %.2f now, %.2f after the plan (sampled at the last balance)\n",
                  now.peak, after.peak);
}
