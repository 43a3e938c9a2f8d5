// SPDX-License-Identifier: Apache-2.0
// cluster plan: steps are staged, looked at, committed. What they lead to the node says; what that
// costs follows from what the members hold.
#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_json.h"
#include "client/cli/cluster/cli_forecast.h"
#include "client/cli/cluster/cli_moves.h"
#include "client/cli/cluster/cli_nodes.h"
#include "client/cli/cluster/cli_regions.h"
#include "node/data/planner/step.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

enum {
    POLL_MS = 250,
    QUIET_POLLS = 40, // without a change, before it is said what is waited for
    SILENCES_MAX = 40 // answers that may be missing in a row
};

// ---- what it would lead to ----------------------------------------------------------------------

static int share_order(const void *a, const void *b)
{
    const struct quorate_share *const *left = a, *const *right = b;

    return strverscmp((*left)->name, (*right)->name);
}

// A host that nobody named is the member's id.
static void share_cells(struct cell_table *table, const struct quorate_share *share)
{
    bool changes = share->copies != share->copies_after;
    char id[17];

    (void)snprintf(id, sizeof id, "%016" PRIx64, share->id);
    cell_add(table, COLOUR_BOLD, "%s", share->name);
    cell_add(table, COLOUR_PLAIN, "%s", *share->zone ? share->zone : "-");
    cell_add(table, COLOUR_PLAIN, "%s", strcmp(share->host, id) == 0 ? "-" : share->host);
    cell_add(table, COLOUR_PLAIN, "%u", share->weight);
    cell_add(table, COLOUR_PLAIN, "%u", share->copies);
    cell_add(table, changes ? COLOUR_BOLD : COLOUR_PLAIN, "%u", share->copies_after);
    cell_add(table, COLOUR_PLAIN, "%s", strcmp(share->role, "member") == 0 ? "" : share->role);
}

static void members_show(struct output *output, const struct quorate_record *record)
{
    static const char *const headings[] = {"NODE", "ZONE", "HOST", "WEIGHT", "COPIES", "AFTER", ""};
    const struct quorate_share **sorted = memory_new(record->member_count * sizeof *sorted);
    struct cell_table table = {0};

    for (int i = 0; i < 7; i++)
        cell_heading(&table, headings[i]);
    for (size_t i = 0; i < record->member_count; i++)
        sorted[i] = &record->members[i];
    qsort(sorted, record->member_count, sizeof *sorted, share_order);
    for (size_t i = 0; i < record->member_count; i++) {
        struct quorate_share node;

        if (nodes_merge_share(record, sorted[i], &node))
            share_cells(&table, &node);
    }
    free(sorted);
    output_table(output, &table);
}

static void moved_show(struct output *output, const struct quorate_record *record,
                       const struct forecast *forecast)
{
    output_format(output, "%zu of %" PRIu64 " replicas move", forecast->moved,
                  (uint64_t)record->shards * record->replicas);
    if (forecast->added)
        output_format(output, ", %zu are added", forecast->added);
    if (forecast->given)
        output_format(output, ", %zu are removed", forecast->given);
    if (forecast->bytes) {
        output_format(output, ", about ");
        text_add_bytes(&output->buffer, forecast->bytes);
    }
}

static void seconds_show(struct output *output, uint64_t seconds)
{
    if (seconds < 2 * 60)
        output_format(output, "; %" PRIu64 " s", seconds ? seconds : 1);
    else if (seconds < 5 * 3600)
        output_format(output, "; %" PRIu64 " min", (seconds + 30) / 60);
    else
        output_format(output, "; %" PRIu64 " h", (seconds + 1800) / 3600);
    output_format(output, " at the default repair budget");
}

static void preview_show(struct cli *cli, const struct quorate_plan *plan,
                         const struct survey *survey)
{
    struct output *output = &cli->output;
    struct forecast forecast = forecast_make(plan->record, survey);
    const char *line = plan->steps;

    while (*line) {
        int size = (int)strcspn(line, "\n");

        output_painted(output, COLOUR_DIM, "staged  ");
        output_format(output, "%.*s\n", size, line);
        line += size + (line[size] == '\n');
    }
    if (plan->record->shards != survey->report.topology->shards)
        output_format(output, "%u shards instead of %u\n", plan->record->shards,
                      survey->report.topology->shards);
    if (plan->record->copies != plan->record->replicas && !plan->record->region_count)
        output_format(output, "replication factor: %u instead of %u\n", plan->record->copies,
                      plan->record->replicas);
    members_show(output, plan->record);
    nodes_warn(plan->record, &output->buffer);
    regions_show_plan(output, plan->record, NULL);
    moved_show(output, plan->record, &forecast);
    if (forecast.bytes)
        seconds_show(output, forecast.seconds);
    if (plan->shared_hosts)
        output_format(output, "; %u shards have two replicas on one host", plan->shared_hosts);
    if (forecast.shared_zones)
        output_format(output, "; %u shards have two replicas in one zone", forecast.shared_zones);
    output_format(
        output,
        "\nto apply: quorate cluster plan commit; to discard: quorate cluster plan abort\n");
}

static void steps_json(struct buffer *out, const char *line)
{
    json_open(out, "steps", '[');
    while (*line) {
        size_t size = strcspn(line, "\n");

        json_comma(out);
        text_add_json(out, slice_of(line, size));
        line += size + (line[size] == '\n');
    }
    json_close(out, ']');
}

static void record_json(struct buffer *out, const struct quorate_record *record)
{
    json_open(out, "members", '[');
    for (size_t i = 0; i < record->member_count; i++) {
        const struct quorate_share *share = &record->members[i];

        json_open(out, NULL, '{');
        json_id(out, "id", share->id);
        json_text(out, "name", share->name);
        if (*record->member_regions[i])
            json_text(out, "region", record->member_regions[i]);
        json_text(out, "zone", share->zone);
        json_text(out, "host", share->host);
        json_text(out, "role", share->role);
        json_number(out, "weight", share->weight);
        json_number(out, "copies", share->copies);
        json_number(out, "copies_after", share->copies_after);
        json_close(out, '}');
    }
    json_close(out, ']');
    json_open(out, "moves", '[');
    for (size_t i = 0; i < record->move_count; i++) {
        const struct quorate_move *move = &record->moves[i];

        if (!move->heir)
            continue;
        json_open(out, NULL, '{');
        json_number(out, "shard", move->shard);
        json_text(out, "from", move->owner->name);
        json_text(out, "to", move->heir->name);
        json_close(out, '}');
    }
    json_close(out, ']');
}

static void plan_json(struct cli *cli, const struct quorate_plan *plan, const struct survey *survey)
{
    struct buffer json = {0};
    struct forecast forecast = forecast_make(plan->record, survey);

    json_open(&json, NULL, '{');
    json_number(&json, "epoch", plan->record->epoch);
    steps_json(&json, plan->steps);
    json_number(&json, "copies", forecast.moved);
    json_number(&json, "bytes", forecast.bytes);
    json_number(&json, "seconds", forecast.seconds);
    json_number(&json, "shared_hosts", plan->shared_hosts);
    json_number(&json, "shared_zones", forecast.shared_zones);
    json_number(&json, "replicas", plan->record->replicas);
    json_number(&json, "replicas_after",
                plan->record->replicas + forecast.added / plan->record->shards -
                    forecast.given / plan->record->shards);
    if (plan->record->region_count)
        regions_show_plan(&cli->output, plan->record, &json);
    record_json(&json, plan->record);
    output_object(&cli->output, &json);
}

static int plan_told(struct cli *cli, const struct quorate_plan *plan, const struct survey *survey)
{
    size_t moving = cli->wait ? 0 : copies_moving(plan->record);

    if (*plan->steps && plan->record->epoch <= survey->report.topology->epoch) {
        complain("cluster plan: the cluster has changed and the staged plan is no longer valid: "
                 "quorate cluster plan commit shows why, and abort discards the plan");
        return err_exit(ERR_PRECONDITION);
    }
    if (cli->format == FORMAT_JSON)
        plan_json(cli, plan, survey);
    else if (*plan->steps)
        preview_show(cli, plan, survey);
    else if (moving)
        output_format(
            &cli->output,
            "nothing is staged; %zu replicas are moving: quorate cluster status --moves\n", moving);
    else
        output_format(&cli->output, "nothing is staged\n");
    return 0;
}

// ---- waiting ------------------------------------------------------------------------------------

struct watch {
    struct cli *cli;
    uint64_t epoch; // of the record that was committed
    size_t most;    // copies that were to change hands
    size_t left;
    uint32_t quiet; // looks without a change
    int silences;
    struct buffer said; // what it waits for, as it was told last
};

// Members that are to leave are waited for as well.
static size_t record_left(const struct quorate_record *record)
{
    size_t left = copies_moving(record);

    for (size_t i = 0; i < record->member_count; i++)
        left += strcmp(record->members[i].role, "leaving") == 0;
    return left;
}

static void progress_clear(const struct cli *cli)
{
    if (cli->output.error_terminal)
        (void)fprintf(stderr, "\r\33[K");
}

// What does not go on by itself; told once, until it is something else.
static void watch_complain(struct watch *watch)
{
    struct buffer text = {0};
    struct survey survey;
    struct moves moves;

    if (cli_survey(watch->cli, &survey))
        return;
    moves = cli_moves(&survey);
    for (size_t i = 0; i < moves.count; i++) {
        if (!moves.items[i].stuck)
            continue;
        buffer_add_format(&text, "quorate: ");
        moving_text(&moves.items[i], &text);
        buffer_add_u8(&text, '\n');
    }
    if (!slice_equal(buffer_slice(&text), buffer_slice(&watch->said))) {
        progress_clear(watch->cli);
        (void)fwrite(text.data, 1, text.size, stderr);
    }
    buffer_done(&watch->said);
    watch->said = text;
    cli_survey_done(&survey);
}

// True when nothing moves any more.
static bool watch_look(struct watch *watch, const struct quorate_record *record)
{
    size_t left = record_left(record);

    if (record->epoch < watch->epoch)
        return false; // this node has not heard of it yet
    watch->quiet = left == watch->left ? watch->quiet + 1 : 0;
    watch->left = left;
    watch->most = left > watch->most ? left : watch->most;
    if (watch->cli->output.error_terminal)
        (void)fprintf(stderr, "\r\33[K%zu of %zu replicas have moved", watch->most - left,
                      watch->most);
    if (left && watch->quiet % QUIET_POLLS == QUIET_POLLS - 1)
        watch_complain(watch);
    return left == 0 && record->copies == record->replicas;
}

static int moves_await(struct cli *cli, struct quorate_client *client, uint64_t epoch)
{
    struct watch watch = {.cli = cli, .epoch = epoch};
    bool quiet = false;
    int code = 0;

    while (!quiet && !code) {
        struct quorate_result *result;

        if (quorate_topology(client, &result) == 0 && result->topology->record) {
            watch.silences = 0;
            quiet = watch_look(&watch, result->topology->record);
        } else if (++watch.silences > SILENCES_MAX) {
            progress_clear(cli);
            code = complain_result(result);
        }
        quorate_result_free(result);
        if (!quiet && !code)
            cli_pause(POLL_MS);
    }
    progress_clear(cli);
    buffer_done(&watch.said);
    return code;
}

// ---- the command --------------------------------------------------------------------------------

static int plan_committed(struct cli *cli, const struct quorate_plan *plan,
                          const struct survey *survey)
{
    struct forecast forecast = forecast_make(plan->record, survey);

    if (cli->format == FORMAT_JSON) {
        plan_json(cli, plan, survey);
        return 0;
    }
    output_format(&cli->output, "epoch %" PRIu64 ": ", plan->record->epoch);
    moved_show(&cli->output, plan->record, &forecast);
    output_format(&cli->output, cli->wait ? "; done\n" : ": quorate cluster status --moves\n");
    return 0;
}

// In quotes where it has blanks. False: it has a line's end, and no name has that.
static bool word_write(const char *word, struct buffer *out)
{
    bool plain = word[0] && !word[strcspn(word, " \"\\")];

    if (plain) {
        buffer_add_format(out, "%s", word);
        return !word[strcspn(word, "\r\n")];
    }
    buffer_add_u8(out, '"');
    for (const char *at = word; *at; at++) {
        if (*at == '"' || *at == '\\')
            buffer_add_u8(out, '\\');
        buffer_add_u8(out, (uint8_t)*at);
    }
    buffer_add_u8(out, '"');
    return !word[strcspn(word, "\r\n")];
}

// As it was typed: the node reads it, and says what is wrong with it. False: a word is no word.
static bool step_write(const struct cli *cli, struct buffer *out)
{
    const char *const options[][2] = {
        {" --zone ", cli->zone}, {" --host ", cli->host}, {" --region ", cli->region}};
    bool words = true;

    for (int i = 0; i < cli->argument_count; i++) {
        buffer_add_format(out, "%s", i ? " " : "");
        words &= word_write(cli->arguments[i], out);
    }
    for (int i = 0; i < 3; i++) {
        if (!options[i][1])
            continue;
        buffer_add_format(out, "%s", options[i][0]);
        words &= word_write(options[i][1], out);
    }
    if (cli->dead)
        buffer_add_format(out, " --dead");
    buffer_add_u8(out, 0);
    return words;
}

// A node that has just started is first unknown to the node that was asked, and then not connected.
static int step_stage(struct quorate_client *client, const char *step, struct quorate_result **out)
{
    enum { PAUSE_MS = 100, PATIENCE_MS = 5000 };
    uint64_t until_ns = uv_hrtime() + PATIENCE_MS * UINT64_C(1000000);
    int err = quorate_plan_add(client, step, out);

    while ((err == ERR_UNAVAILABLE || (err && strstr((*out)->message, STEP_NOT_IN_POOL))) &&
           uv_hrtime() < until_ns) {
        quorate_result_free(*out);
        cli_pause(PAUSE_MS);
        err = quorate_plan_add(client, step, out);
    }
    return err;
}

static int step_add(struct cli *cli, struct quorate_client *client, struct quorate_result **out)
{
    struct buffer step = {0};
    int code = 0;

    if (!step_write(cli, &step)) {
        complain("cluster plan: a name or label must not contain a line break");
        code = err_exit(ERR_INVALID);
    } else if (step_stage(client, (const char *)step.data, out)) {
        code = complain_result(*out);
    }
    buffer_done(&step);
    return code;
}

int command_cluster_plan(struct cli *cli)
{
    const char *word = cli->argument_count ? cli->arguments[0] : "show";
    bool commit = strcmp(word, "commit") == 0;
    struct quorate_result *result = NULL;
    struct quorate_client *client;
    struct survey survey;
    int code = cli_survey(cli, &survey); // before: an older epoch than that of the plan

    if (code)
        return code;
    client = cli_open(cli);
    if (commit)
        (void)quorate_plan_commit(client, cli->timeout_ms, &result);
    else if (strcmp(word, "abort") == 0)
        (void)quorate_plan_abort(client, &result);
    else if (strcmp(word, "show") == 0)
        (void)quorate_plan_show(client, &result);
    else
        code = step_add(cli, client, &result);
    if (!code && result->err)
        code = complain_result(result);
    else if (!code && cli->wait) // without a commit: for what moves already
        code = moves_await(cli, client, commit ? result->plan->record->epoch : 0);
    if (!code)
        code = commit ? plan_committed(cli, result->plan, &survey)
                      : plan_told(cli, result->plan, &survey);
    quorate_result_free(result);
    quorate_close(client);
    cli_survey_done(&survey);
    return code;
}
