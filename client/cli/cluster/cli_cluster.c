// SPDX-License-Identifier: Apache-2.0
// cluster init, cluster status, ping.
#include "base/err.h"
#include "base/text.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_password.h"
#include "client/cli/cluster/cli_links.h"
#include "client/cli/cluster/cli_moves.h"
#include "client/cli/cluster/cli_nodes.h"
#include "client/cli/cluster/cli_regions.h"
#include "client/cli/security/cli_exposure.h"
#include "client/cli/security/cli_user.h"
#include "net/secret.h"
#include "node/report/cluster_json.h"

#include <inttypes.h>

// Under load replicas always differ by what is on its way: that is no debt to speak of.
enum { REPAIR_SHOWN_MS = 2000, CLOCK_SHOWN_MS = 5000 };
enum { LINK_LOOKS = 3, LINK_PAUSE_MS = 400 };

// ---- init ---------------------------------------------------------------------------------------

static bool if_absent;

static const struct option_row init_rows[] = {
    {"if-absent", NULL, "Succeed if the node already belongs to a cluster", option_on,
     .size = sizeof if_absent, .later = true},
    {0},
};

const struct option_table cluster_init_table = {.rows = init_rows, .into = &if_absent};

static void init_shown(struct cli *cli, const struct quorate_topology *topology, bool is_new)
{
    uint32_t nodes =
        is_new ? cli->cluster.nodes : nodes_count(topology->members, topology->member_count, true);
    struct buffer json = {0};

    if (!is_new)
        complain("cluster init: the cluster already exists; its topology was not changed");
    if (cli->format == FORMAT_JSON) {
        json_open(&json, NULL, '{');
        json_id(&json, "cluster", topology->cluster);
        json_number(&json, "epoch", topology->epoch);
        json_number(&json, "nodes", nodes);
        json_number(&json, "shards", topology->shards);
        json_number(&json, "replicas", topology->replicas);
        json_number(&json, "shared_hosts", topology->shared_hosts);
        output_object(&cli->output, &json);
        return;
    }
    output_format(&cli->output,
                  "cluster %016" PRIx64 ": %u nodes, %u shards, %u replicas of each, epoch %" PRIu64
                  "\n",
                  topology->cluster, nodes, topology->shards, topology->replicas, topology->epoch);
    if (topology->shared_hosts)
        output_format(
            &cli->output,
            "note: %u shards have two replicas on one host: there are fewer hosts than replicas\n",
            topology->shared_hosts);
}

int command_cluster_init(struct cli *cli)
{
    struct buffer password = {0};
    struct quorate_client *client;
    struct quorate_result *result;
    bool is_new;
    int code = 0;

    if (cli->cluster.nodes == 0) {
        complain("cluster init: give --nodes COUNT, the number of nodes in the new cluster");
        return err_exit(ERR_INVALID);
    }
    if (cli->admin && !password_new(cli->admin, &password))
        return err_exit(ERR_INVALID);
    client = cli_open(cli);
    is_new = quorate_cluster_init_regions(client, &cli->cluster, cli->region_counts, &result) == 0;
    if (if_absent && result->err == ERR_CLUSTER_EXISTS) {
        quorate_result_free(result);
        (void)quorate_topology(client, &result);
    }
    if (result->err)
        code = complain_result(result);
    else
        init_shown(cli, result->topology, is_new);
    quorate_result_free(result);
    if (!code && cli->admin)
        code = user_make_admin(client, cli->admin, buffer_slice(&password), if_absent);
    secret_forget(&password);
    quorate_close(client);
    return code;
}

// ---- status -------------------------------------------------------------------------------------

static void row_cells(const struct cluster_report *report, struct cell_table *table,
                      const struct cluster_member *row, uint32_t processes)
{
    const char *trouble = row->trouble;
    bool is_alive = row->view.state == MEMBER_ALIVE;
    struct buffer bytes = {0};

    text_add_bytes(&bytes, row->status.bytes);
    buffer_add_u8(&bytes, 0);
    cell_add(table, COLOUR_BOLD, "%s", row->view.member.name);
    cell_add(table, is_alive ? COLOUR_GREEN : COLOUR_RED, "%s", member_state_name(row->view.state));
    if (regions_are_shown(report))
        cell_add(table, COLOUR_PLAIN, "%s",
                 *row->view.member.region ? row->view.member.region : "-");
    cell_add(table, COLOUR_PLAIN, "%s", *row->view.member.zone ? row->view.member.zone : "-");
    cell_add(table, COLOUR_PLAIN, "%s", row->view.member.client_address);
    cell_add(table, COLOUR_PLAIN, "%u", row->view.shards);
    if (row->err) {
        cell_add(table, COLOUR_PLAIN, "-");
        cell_add(table, COLOUR_PLAIN, "-");
        cell_add(table, COLOUR_PLAIN, "%" PRIu64, row->view.epoch);
    } else {
        cell_add(table, COLOUR_PLAIN, "%" PRIu64, row->status.keys);
        cell_add(table, COLOUR_PLAIN, "%s", (const char *)bytes.data);
        cell_add(table, COLOUR_PLAIN, "%" PRIu64, row->status.epoch);
    }
    if (!*trouble && processes > 1 && row->is_expected)
        cell_add(table, COLOUR_DIM, "%" PRIu32 " processes", processes);
    else if (!*trouble)
        cell_add(table, COLOUR_PLAIN, "%s",
                 row->view.member.role == ROLE_DEAD ? "removed"
                 : row->view.owner                  ? ""
                                                    : "(not in the topology)");
    else
        cell_add(table, COLOUR_RED, "%s", trouble);
    buffer_done(&bytes);
}

// The protocol's word describes the cause, and would read as a fault of this member.
static void repair_state_text(const struct cluster_report *report, struct output *output,
                              const struct cluster_member *row)
{
    struct slice state = row->status.repair_state;

    if (slice_is(state, "others")) {
        output_format(output, "waiting for other replicas to fetch its writes");
    } else if (slice_is(state, "unreachable")) {
        output_format(output, "waiting for ");
        if (row->reach.cut_off || !links_add_failed(report, row, &output->buffer))
            output_format(output, "its peer links");
    } else {
        output_shown(output, state);
    }
}

// What a member lacks, holds for others and waits for; nothing when it is level.
static void row_repair(const struct cluster_report *report, struct output *output,
                       const struct cluster_member *row)
{
    const struct status *status = &row->status;

    if (row->err || (status->repair_age_ms < REPAIR_SHOWN_MS && !status->shards_filling &&
                     !status->guest_shards && !status->digest_alarms))
        return;
    output_painted(output, COLOUR_DIM, "repair  ");
    output_format(output, "%s: ", row->view.member.name);
    repair_state_text(report, output, row);
    if (status->repair_age_ms)
        output_format(output, " (%.1f s)", (double)status->repair_age_ms / 1000);
    if (status->repair_missing) {
        output_format(output, ", lacks %" PRIu64 " writes (about ", status->repair_missing);
        text_add_bytes(&output->buffer, status->repair_bytes);
        output_format(output, ")");
    }
    if (status->repair_owed)
        output_format(output, ", others lack %" PRIu64 " writes", status->repair_owed);
    if (status->shards_filling)
        output_format(output, ", %u shards in full transfer", status->shards_filling);
    if (status->guest_shards)
        output_format(output, ", holds %" PRIu64 " keys of %u shards for handoff",
                      status->guest_keys, status->guest_shards);
    if (status->digest_alarms)
        output_format(output, ", %" PRIu64 " digest mismatches", status->digest_alarms);
    output_format(output, "\n");
}

// A clock that others outvote does no harm, but somebody should set it.
static void row_clock(struct output *output, const struct cluster_member *row)
{
    const struct status *status = &row->status;
    uint64_t off_ms = status->clock_ahead_ms + status->clock_behind_ms;
    bool nobody = !row->err && slice_is(status->clock_by, "nobody") && row->view.owner;

    if (row->err || (off_ms < CLOCK_SHOWN_MS && !nobody))
        return;
    output_painted(output, COLOUR_DIM, "clock   ");
    if (nobody)
        output_format(
            output,
            "%s: knows the wall clocks of only %u members, not a majority, so expiry is paused\n",
            row->view.member.name, status->clocks_known);
    else
        output_format(
            output, "%s: %.1f s %s the cluster median, which is used instead; correct this clock\n",
            row->view.member.name, (double)off_ms / 1000,
            status->clock_ahead_ms ? "ahead of" : "behind");
}

// Whom a new copy waits for before it is read, and what to do.
static void row_waits(const struct cluster_report *report, struct output *output,
                      const struct cluster_member *row)
{
    const struct status *status = &row->status;
    const char *names;

    if (!status->shards_waiting || !status->waits_for.size)
        return;
    names = arena_text(report->arena, "%.*s", (int)status->waits_for.size, status->waits_for.data);
    output_painted(output, COLOUR_DIM, "waits   ");
    output_format(
        output,
        "%s: %u new replicas serve no reads until %s is back; if it is permanently lost: %s\n",
        row->view.member.name, status->shards_waiting, names,
        lost_advice(report, strchr(names, ',') ? "NAME" : names));
}

static void row_settings(struct output *output, const struct cluster_member *row)
{
    if (!*row->not_in_effect || row->first != row) // the advice for the node covers its processes
        return;
    output_painted(output, COLOUR_DIM, "config  ");
    output_format(output, "%s: %s\n", row->view.member.name, row->not_in_effect);
}

// ---- what changes hands -------------------------------------------------------------------------

static void moves_text(struct cli *cli, const struct cluster_report *report,
                       const struct moves *moves, size_t moving)
{
    struct output *output = &cli->output;

    for (size_t i = 0; i < moves->count; i++) {
        output_painted(output, COLOUR_DIM, "moves   ");
        moving_text(&moves->items[i], &output->buffer);
        output_format(output, "\n");
    }
    if (cli->moves && !moves->count && report->topology->epoch)
        output_format(output, "no replicas are moving\n");
    else if (!cli->moves && moving)
        output_format(output, "%zu replicas are moving: quorate cluster status --moves\n", moving);
}

static void moves_json(const struct moves *moves, struct buffer *out)
{
    json_open(out, "moves", '[');
    for (size_t i = 0; i < moves->count; i++) {
        const struct moving *moving = &moves->items[i];

        json_open(out, NULL, '{');
        json_text(out, "from", moving->from);
        json_text(out, "to", moving->to);
        json_number(out, "copies", moving->copies);
        json_bool(out, "stuck", moving->stuck);
        json_text(out, "text", moving->text);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void security_text(struct cli *cli, const struct cluster_report *report)
{
    struct output *output = &cli->output;
    struct buffer warning = {0};

    exposure_peer_warning(report, true, &warning);
    if (warning.size) {
        output_painted(output, COLOUR_RED, "unsafe  ");
        output_format(output, "%.*s\n", (int)warning.size, (const char *)warning.data);
    }
    buffer_done(&warning);
}

static void survey_text(struct cli *cli, const struct cluster_report *report,
                        const struct moves *moves, size_t moving)
{
    static const char *const headings[] = {"NODE",   "STATE", "REGION", "ZONE",  "ADDRESS",
                                           "SHARDS", "KEYS",  "BYTES",  "EPOCH", ""};
    struct output *output = &cli->output;
    const struct topology *topology = report->topology;
    struct cell_table table = {0};
    uint32_t short_shards = report->short_count;
    size_t nodes = 0;

    for (size_t i = 0; i < report->count; i++)
        nodes += report->sorted[i]->first == report->sorted[i];
    if (short_shards) {
        output_painted(output, COLOUR_RED, "%u of %u shards without a quorum of owners",
                       short_shards, topology->shards);
        output_format(output, "\n");
    }
    if (topology->epoch == 0)
        output_format(output, "no cluster yet: quorate cluster init --nodes %zu\n", nodes);
    else
        output_format(output,
                      "cluster %016" PRIx64 ", epoch %" PRIu64 ", %u shards, %u replicas of each\n",
                      topology->cluster, topology->epoch, topology->shards, topology->replicas);
    for (int i = 0; i < 10; i++) {
        if (strcmp(headings[i], "REGION") != 0 || regions_are_shown(report))
            cell_heading(&table, headings[i]);
    }
    for (size_t i = 0; i < report->count; i++) {
        struct cluster_member node;
        uint32_t processes = nodes_merge_row(report, report->sorted[i], &node);

        if (processes)
            row_cells(report, &table, &node, processes);
    }
    output_table(output, &table);
    regions_show_status(report, output);
    links_text(report, output);
    for (size_t i = 0; i < report->count; i++)
        row_settings(output, report->sorted[i]);
    for (size_t i = 0; i < report->count; i++)
        row_repair(report, output, report->sorted[i]);
    for (size_t i = 0; i < report->count; i++)
        row_clock(output, report->sorted[i]);
    for (size_t i = 0; i < report->count; i++)
        row_waits(report, output, report->sorted[i]);
    security_text(cli, report);
    moves_text(cli, report, moves, moving);
    if (topology->epoch > 0 && report->is_degraded) {
        output_painted(output, COLOUR_RED, "degraded");
        output_format(output, "\n");
    }
}

static void survey_json(struct cli *cli, const struct cluster_report *report,
                        const struct moves *moves)
{
    struct buffer out = {0};

    json_open(&out, NULL, '{');
    cluster_json_add(report, true, &out);
    if (cli->moves)
        moves_json(moves, &out);
    output_object(&cli->output, &out);
}

static bool is_any_cut_off(const struct cluster_report *report)
{
    for (size_t i = 0; i < report->count; i++) {
        if (report->sorted[i]->reach.cut_off)
            return true;
    }
    return false;
}

// Just after a start or cluster init, links are still coming up: they get a moment.
static int survey_settled(struct cli *cli, struct survey *survey)
{
    int code = cli_survey(cli, survey);

    for (int looks = 1; !code && looks < LINK_LOOKS && is_any_cut_off(&survey->report); looks++) {
        cli_survey_done(survey);
        cli_pause(LINK_PAUSE_MS);
        code = cli_survey(cli, survey);
    }
    return code;
}

int command_cluster_status(struct cli *cli)
{
    struct moves moves = {0};
    struct survey survey;
    int code = survey_settled(cli, &survey);

    if (code)
        return code;
    if (cli->moves)
        moves = cli_moves(&survey);
    if (cli->format == FORMAT_JSON)
        survey_json(cli, &survey.report, &moves);
    else
        survey_text(cli, &survey.report, &moves,
                    survey_record(&survey) ? copies_moving(survey_record(&survey)) : 0);
    code = survey.report.is_degraded ? err_exit(ERR_UNAVAILABLE) : 0;
    cli_survey_done(&survey);
    return code;
}

// ---- ping ---------------------------------------------------------------------------------------

static void ping_shown(struct cli *cli, const struct quorate_result *result)
{
    struct buffer json = {0};

    if (cli->format != FORMAT_JSON) {
        output_format(&cli->output, "%s  %s  %" PRIu64 ".%02u ms  %s\n", result->address,
                      result->status->name, result->elapsed_us / 1000,
                      (unsigned)(result->elapsed_us % 1000 / 10), result->status->build);
        return;
    }
    json_open(&json, NULL, '{');
    json_text(&json, "address", result->address);
    json_text(&json, "name", result->status->name);
    json_id(&json, "id", result->status->id);
    json_id(&json, "cluster", result->status->cluster);
    json_number(&json, "epoch", result->status->epoch);
    json_text(&json, "build", result->status->build);
    json_number(&json, "elapsed_us", result->elapsed_us);
    output_object(&cli->output, &json);
}

// Each endpoint in turn; the exit code is that of the first failure.
int command_ping(struct cli *cli)
{
    struct quorate_client *client = cli_open(cli);
    char *rest = (char *)cli->endpoints.data;
    struct quorate_result *result;
    char *address;
    int code = 0;

    while ((address = strsep(&rest, ", \t\n"))) {
        if (!*address)
            continue;
        if (quorate_ping(client, address, cli->timeout_ms, &result)) {
            int failed = complain_result(result);

            code = code ? code : failed;
        } else {
            ping_shown(cli, result);
        }
        quorate_result_free(result);
    }
    quorate_close(client);
    return code;
}
