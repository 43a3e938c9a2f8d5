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
#include "node/data/standing.h"
#include "node/data/status.h"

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

// In a word, what is wrong with a member; "" when nothing is.
static const char *row_trouble(const struct row *row)
{
    const struct quorate_status *status = &row->status;

    return standing_trouble(
        &(struct standing){.owner = row->member.owner,
                           .removed = row->removed,
                           .alive = strcmp(row->member.state, "alive") == 0,
                           .err = row->err,
                           .reach = row->reach,
                           .owned = status->shards_owned,
                           .born = status->shards_born,
                           .waits = status->shards_waiting,
                           .refusal = status->refusal,
                           .rebuilding = status->unknown,
                           .vote_lost = status->vote_lost,
                           .behind = status->epoch < row->survey->topology.epoch});
}

static bool survey_degraded(const struct survey *survey)
{
    if (survey->topology.epoch == 0)
        return true;
    for (size_t i = 0; i < survey->topology.member_count; i++) {
        if (survey->rows[i].member.owner && *row_trouble(&survey->rows[i]))
            return true;
    }
    return false;
}

static void row_cells(struct cell_table *table, const struct row *row, uint32_t processes)
{
    const char *trouble = row_trouble(row);
    bool is_alive = strcmp(row->member.state, "alive") == 0;
    struct buffer bytes = {0};

    text_add_bytes(&bytes, row->status.bytes);
    buffer_add_u8(&bytes, 0);
    cell_add(table, COLOUR_BOLD, "%s", row->member.name);
    cell_add(table, is_alive ? COLOUR_GREEN : COLOUR_RED, "%s", row->member.state);
    if (regions_are_shown(row->survey))
        cell_add(table, COLOUR_PLAIN, "%s", *row->region ? row->region : "-");
    cell_add(table, COLOUR_PLAIN, "%s", *row->member.zone ? row->member.zone : "-");
    cell_add(table, COLOUR_PLAIN, "%s", row->member.client_address);
    cell_add(table, COLOUR_PLAIN, "%u", row->member.shards);
    if (row->err) {
        cell_add(table, COLOUR_PLAIN, "-");
        cell_add(table, COLOUR_PLAIN, "-");
        cell_add(table, COLOUR_PLAIN, "%" PRIu64, row->member.epoch);
    } else {
        cell_add(table, COLOUR_PLAIN, "%" PRIu64, row->status.keys);
        cell_add(table, COLOUR_PLAIN, "%s", (const char *)bytes.data);
        cell_add(table, COLOUR_PLAIN, "%" PRIu64, row->status.epoch);
    }
    if (!*trouble && processes > 1 && row->member.owner && !row->removed)
        cell_add(table, COLOUR_DIM, "%" PRIu32 " processes", processes);
    else if (!*trouble)
        cell_add(table, COLOUR_PLAIN, "%s",
                 row->removed        ? "removed"
                 : row->member.owner ? ""
                                     : "(not in the topology)");
    else
        cell_add(table, COLOUR_RED, "%s", trouble);
    buffer_done(&bytes);
}

// The protocol's word describes the cause, and would read as a fault of this member.
static void repair_state_text(struct output *output, const struct row *row)
{
    const char *state = row->status.repair_state;

    if (strcmp(state, "others") == 0) {
        output_format(output, "waiting for other replicas to fetch its writes");
    } else if (strcmp(state, "unreachable") == 0) {
        output_format(output, "waiting for ");
        if (row->reach.cut_off || !links_add_failed(row, &output->buffer))
            output_format(output, "its peer links");
    } else {
        output_format(output, "%s", state);
    }
}

// What a member lacks, holds for others and waits for; nothing when it is level.
static void row_repair(struct output *output, const struct row *row)
{
    const struct quorate_status *status = &row->status;

    if (row->err || (status->repair_age_ms < REPAIR_SHOWN_MS && !status->shards_filling &&
                     !status->guest_shards && !status->digest_alarms))
        return;
    output_painted(output, COLOUR_DIM, "repair  ");
    output_format(output, "%s: ", row->member.name);
    repair_state_text(output, row);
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
static void row_clock(struct output *output, const struct row *row)
{
    const struct quorate_status *status = &row->status;
    uint64_t off_ms = status->clock_ahead_ms + status->clock_behind_ms;
    bool nobody = !row->err && strcmp(status->clock_by, "nobody") == 0 && row->member.owner;

    if (row->err || (off_ms < CLOCK_SHOWN_MS && !nobody))
        return;
    output_painted(output, COLOUR_DIM, "clock   ");
    if (nobody)
        output_format(
            output,
            "%s: knows the wall clocks of only %u members, not a majority, so expiry is paused\n",
            row->member.name, status->clocks_known);
    else
        output_format(
            output, "%s: %.1f s %s the cluster median, which is used instead; correct this clock\n",
            row->member.name, (double)off_ms / 1000,
            status->clock_ahead_ms ? "ahead of" : "behind");
}

// Whom a new copy waits for before it is read, and what to do.
static void row_waits(struct output *output, const struct row *row)
{
    const struct quorate_status *status = &row->status;

    if (row->err || !status->shards_waiting || !*status->waits_for)
        return;
    output_painted(output, COLOUR_DIM, "waits   ");
    output_format(
        output,
        "%s: %u new replicas serve no reads until %s is back; if it is permanently lost: %s\n",
        row->member.name, status->shards_waiting, status->waits_for,
        lost_advice(row->survey, strchr(status->waits_for, ',') ? "NAME" : status->waits_for,
                    &row->survey->arena));
}

static void row_settings(struct output *output, const struct row *row)
{
    if (!*row->not_in_effect || row->first != row) // the advice for the node covers its processes
        return;
    output_painted(output, COLOUR_DIM, "config  ");
    output_format(output, "%s: %s\n", row->member.name, row->not_in_effect);
}

// ---- what changes hands -------------------------------------------------------------------------

// Asked for once more: the survey's record is gone.
static int moves_take(struct survey *survey, struct quorate_result **out, struct moves *moves)
{
    struct quorate_client *client = cli_open(survey->cli);
    int code = quorate_topology(client, out) ? complain_result(*out) : 0;

    *moves = (struct moves){0};
    if (!code && (*out)->topology->record)
        cli_moves((*out)->topology->record, survey, &survey->arena, moves);
    quorate_close(client);
    return code;
}

static void moves_text(const struct survey *survey, const struct moves *moves)
{
    struct output *output = &survey->cli->output;

    for (size_t i = 0; i < moves->count; i++) {
        output_painted(output, COLOUR_DIM, "moves   ");
        moving_text(&moves->items[i], &output->buffer);
        output_format(output, "\n");
    }
    if (survey->cli->moves && !moves->count && survey->topology.epoch)
        output_format(output, "no replicas are moving\n");
    else if (!survey->cli->moves && survey->moving)
        output_format(output, "%zu replicas are moving: quorate cluster status --moves\n",
                      survey->moving);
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

static void security_text(const struct survey *survey)
{
    struct output *output = &survey->cli->output;
    struct buffer warning = {0};

    exposure_peer_warning(survey, true, &warning);
    if (warning.size) {
        output_painted(output, COLOUR_RED, "unsafe  ");
        output_format(output, "%.*s\n", (int)warning.size, (const char *)warning.data);
    }
    buffer_done(&warning);
}

static void survey_text(const struct survey *survey, const struct moves *moves)
{
    static const char *const headings[] = {"NODE",   "STATE", "REGION", "ZONE",  "ADDRESS",
                                           "SHARDS", "KEYS",  "BYTES",  "EPOCH", ""};
    struct output *output = &survey->cli->output;
    const struct quorate_topology *topology = &survey->topology;
    struct cell_table table = {0};
    uint32_t short_shards = survey_short_shards(survey);
    size_t nodes = 0;

    for (size_t i = 0; i < topology->member_count; i++)
        nodes += survey->rows[i].first == &survey->rows[i];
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
        if (strcmp(headings[i], "REGION") != 0 || regions_are_shown(survey))
            cell_heading(&table, headings[i]);
    }
    for (size_t i = 0; i < topology->member_count; i++) {
        struct row node;
        uint32_t processes = nodes_merge_row(&survey->rows[i], row_trouble, &node);

        if (processes)
            row_cells(&table, &node, processes);
    }
    output_table(output, &table);
    regions_show_status(survey, NULL);
    links_text(survey, output);
    for (size_t i = 0; i < topology->member_count; i++)
        row_settings(output, &survey->rows[i]);
    for (size_t i = 0; i < topology->member_count; i++)
        row_repair(output, &survey->rows[i]);
    for (size_t i = 0; i < topology->member_count; i++)
        row_clock(output, &survey->rows[i]);
    for (size_t i = 0; i < topology->member_count; i++)
        row_waits(output, &survey->rows[i]);
    security_text(survey);
    moves_text(survey, moves);
    if (topology->epoch > 0 && survey_degraded(survey)) {
        output_painted(output, COLOUR_RED, "degraded");
        output_format(output, "\n");
    }
}

// In "repair" without that word in front.
static const char *short_name(const char *name)
{
    return strncmp(name, "repair_", 7) == 0 ? name + 7 : name;
}

enum json_part { PART_NONE, PART_NODE, PART_CLOCK, PART_REPAIR };

// The counters that this part of a member's JSON has.
static void status_json(struct buffer *out, const struct quorate_status *status,
                        enum json_part part)
{
#define JSON_ID                  json_id
#define JSON_ERR(out, name, err) json_text(out, name, (err) ? err_code(err) : "")
#define JSON_U32                 json_number
#define JSON_U64                 json_number
#define JSON_TOTAL               json_number
#define JSON_TEXT                json_text
#define JSON_WORD                json_text
#define X(name, type, unit, json, text)                                                            \
    if (part == PART_##json)                                                                       \
        JSON_##type(out, short_name(#name), status->name);
    STATUS_MAP(X)
#undef X
}

static void repair_json(struct buffer *out, const struct quorate_status *status)
{
    json_open(out, "repair", '{');
    json_text(out, "state", status->repair_state);
    json_number(out, "age_ms", status->repair_age_ms);
    status_json(out, status, PART_REPAIR);
    json_close(out, '}');
}

static void row_json(struct buffer *out, const struct row *row)
{
    json_open(out, NULL, '{');
    json_id(out, "id", row->member.id);
    json_text(out, "name", row->member.name);
    json_text(out, "state", row->member.state);
    if (*row->region)
        json_text(out, "region", row->region);
    json_text(out, "zone", row->member.zone);
    json_text(out, "address", row->member.client_address);
    json_bool(out, "owner", row->member.owner);
    json_bool(out, "linked", row->member.linked);
    json_bool(out, "reachable", !row->err);
    json_number(out, "shards", row->member.shards);
    json_number(out, "epoch", row->err ? row->member.epoch : row->status.epoch);
    if (!row->err) {
        status_json(out, &row->status, PART_NODE);
        status_json(out, &row->status, PART_CLOCK);
        repair_json(out, &row->status);
        links_json(row, out);
    }
    json_number(out, "weight", row->member.weight);
    json_text(out, "not_in_effect", row->not_in_effect);
    json_text(out, "trouble", row_trouble(row));
    json_text(out, "node", row->first->member.name);
    json_close(out, '}');
}

static void survey_json(const struct survey *survey, const struct moves *moves)
{
    struct buffer out = {0};

    json_open(&out, NULL, '{');
    json_id(&out, "cluster", survey->topology.cluster);
    json_number(&out, "epoch", survey->topology.epoch);
    json_number(&out, "shards", survey->topology.shards);
    json_number(&out, "replicas", survey->topology.replicas);
    json_bool(&out, "degraded", survey_degraded(survey));
    json_number(&out, "short_shards", survey_short_shards(survey));
    json_open(&out, "members", '[');
    for (size_t i = 0; i < survey->topology.member_count; i++)
        row_json(&out, &survey->rows[i]);
    json_close(&out, ']');
    if (survey->record.region_count)
        regions_show_status(survey, &out);
    if (survey->cli->moves)
        moves_json(moves, &out);
    output_object(&survey->cli->output, &out);
}

static bool is_any_cut_off(const struct survey *survey)
{
    for (size_t i = 0; i < survey->topology.member_count; i++) {
        if (survey->rows[i].reach.cut_off)
            return true;
    }
    return false;
}

// Just after a start or cluster init, links are still coming up: they get a moment.
static int survey_settled(struct cli *cli, struct survey *survey)
{
    int code = cli_survey(cli, survey);

    for (int looks = 1; !code && looks < LINK_LOOKS && is_any_cut_off(survey); looks++) {
        cli_survey_done(survey);
        cli_pause(LINK_PAUSE_MS);
        code = cli_survey(cli, survey);
    }
    return code;
}

int command_cluster_status(struct cli *cli)
{
    struct quorate_result *result = NULL;
    struct moves moves = {0};
    struct survey survey;
    int code = survey_settled(cli, &survey);

    if (code)
        return code;
    if (cli->moves)
        code = moves_take(&survey, &result, &moves);
    if (!code && cli->format == FORMAT_JSON)
        survey_json(&survey, &moves);
    else if (!code)
        survey_text(&survey, &moves);
    if (!code)
        code = survey_degraded(&survey) ? err_exit(ERR_UNAVAILABLE) : 0;
    quorate_result_free(result);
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
