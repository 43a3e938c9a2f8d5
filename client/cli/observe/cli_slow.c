// SPDX-License-Identifier: Apache-2.0
// slow: the latest slow requests of all members.
#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "client/cli/cli_json.h"
#include "client/cli/cli_reports.h"
#include "client/cli/observe/cli_observe.h"
#include "node/report/names.h"
#include "node/report/slow.h"

#include <inttypes.h>
#include <stdlib.h>

static struct slow_options {
    uint32_t limit;
    bool reset;
} options;

#define AT(field) OPTION_AT(struct slow_options, field)

static const struct option_row rows[] = {
    {"limit", "COUNT", "Number of requests to show, the newest first", option_number, AT(limit),
     "20", 1, MEMBERS_MAX *SLOW_REQUESTS_MAX, .repeat = OPTION_LAST},
    {"reset", NULL, "Empty the slow-request log of every member", option_on, AT(reset)},
    {0},
};

const struct option_table slow_table = {.rows = rows, .into = &options};

static void cell_ms(struct cell_table *table, uint64_t us)
{
    cell_add(table, COLOUR_PLAIN, "%.1f", (double)us / 1000);
}

static void cell_cause(struct cell_table *table, const struct slow_row *row)
{
    const struct slow_request *request = &row->request;
    enum slow_cause cause = slow_cause_of(row);
    struct buffer text = {0};

    buffer_add_format(&text, "%s ", slow_cause_names[cause]);
    if (cause == SLOW_REPLICA || (cause == SLOW_FORWARD && row->coordinator == row->node)) {
        text_add_shown(&text, request->replica);
        buffer_add_format(&text, "%s", request->replica_answered ? "" : " (no answer)");
    } else {
        buffer_add_format(&text, "%s", row->coordinator);
    }
    cell_take(table, &text);
}

static void cell_client(struct cell_table *table, const struct slow_request *request)
{
    struct buffer text = {0};

    if (request->api.size) {
        names_add_client(&text, request->host, request->user);
        buffer_add_format(&text, ":%" PRIu32 " ", request->port);
        text_add_shown(&text, request->api);
    } else if (request->forwarded_by.size) {
        buffer_add_format(&text, "forwarded by ");
        text_add_shown(&text, request->forwarded_by);
    } else {
        buffer_add_format(&text, "-");
    }
    cell_take(table, &text);
}

static void row_add(struct cell_table *table, const struct slow_row *row)
{
    const struct slow_request *request = &row->request;
    struct buffer text = {0};

    time_text(&text, request->at_ms);
    cell_take(table, &text);
    cell_add(table, COLOUR_PLAIN, "%s", row->node);
    cell_ms(table, request->total_us);
    cell_ms(table, request->queue_us);
    cell_ms(table, request->disk_us);
    cell_ms(table, request->replica_us);
    cell_cause(table, row);
    text_add_shown(&text, request->method);
    cell_take(table, &text);
    text_add_shown(&text, request->bucket);
    cell_take(table, &text);
    names_add_key(&text, request->bucket, request->key);
    cell_take(table, &text);
    cell_add(table, request->err ? COLOUR_RED : COLOUR_PLAIN, "%s",
             request->err ? err_code(request->err) : "OK");
    cell_client(table, request);
}

static void table_show(struct output *output, const struct slow_row *slow, size_t count)
{
    static const char *const headings[] = {"TIME",   "NODE",    "MS",     "QUEUE",
                                           "DISK",   "REPLICA", "CAUSE",  "METHOD",
                                           "BUCKET", "KEY",     "RESULT", "CLIENT"};
    struct cell_table table = {0};

    for (size_t i = 0; i < sizeof headings / sizeof *headings; i++)
        cell_heading(&table, headings[i]);
    for (size_t i = 0; i < count; i++)
        row_add(&table, &slow[i]);
    output_table(output, &table);
}

static void reports_show(struct cli *cli, const struct survey *reports)
{
    uint32_t members = reports->report.topology->member_count;
    struct slow_row *slow = memory_new((size_t)members * SLOW_REQUESTS_MAX * sizeof *slow);
    uint64_t threshold_us = 0;
    size_t count = 0;

    for (uint32_t member = 0; member < members; member++) {
        const struct reply *reply = survey_reply(reports, member);

        for (uint32_t i = 0; reply && i < reply->slow.count; i++)
            slow[count++] =
                (struct slow_row){.node = reports->report.topology->members[member].name,
                                  .request = reply->slow.requests[i]};
        if (reply && reply->slow.threshold_us > threshold_us)
            threshold_us = reply->slow.threshold_us;
    }
    count = slow_rows_merge(slow, count);
    count = count < options.limit ? count : options.limit;
    for (size_t i = 0; i < count && cli->format == FORMAT_JSON; i++)
        slow_row_json(&slow[i], &cli->output.buffer);
    if (cli->format != FORMAT_JSON && count)
        table_show(&cli->output, slow, count);
    else if (cli->format != FORMAT_JSON)
        complain("no slow requests are logged; the threshold is %" PRIu64 " ms",
                 threshold_us / 1000);
    free(slow);
}

int command_slow(struct cli *cli)
{
    struct quorate_client *client = cli_open(cli);
    struct survey reports;
    int code = reports_ask(client, METHOD_SLOW, options.reset, &reports);

    quorate_close(client);
    if (code)
        return code;
    if (!options.reset)
        reports_show(cli, &reports);
    output_write(&cli->output);
    code = reports_complain(&reports, options.reset ? "its log may not have been emptied"
                                                    : "its slow requests are not included");
    cli_survey_done(&reports);
    return code;
}
