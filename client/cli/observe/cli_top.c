// SPDX-License-Identifier: Apache-2.0
// top: the busiest keys, shards, buckets, clients and members. On a terminal it is redrawn until it
// is interrupted.
#include "base/text.h"
#include "client/cli/cli_reports.h"
#include "client/cli/cli_suggest.h"
#include "client/cli/observe/cli_observe.h"
#include "node/report/advice.h"
#include "node/report/names.h"
#include "node/report/top_json.h"

#include <inttypes.h>

enum {
    REFRESH_MS = 2000,
    KEYS_SHOWN = 10,
    OTHERS_SHOWN = 3, // so that everything fits a screen
    LIMIT_MAX = 100
};

static struct top_options {
    uint32_t limit; // 0: not given
    bool once;
} options;

#define AT(field) OPTION_AT(struct top_options, field)

static const struct option_row rows[] = {
    {"limit", "COUNT", "Rows in each list (10 keys, 3 of the others; in JSON 10 of each)",
     option_number, AT(limit), NULL, 1, LIMIT_MAX, .repeat = OPTION_LAST},
    {"once", NULL, "Print once and exit, even on a terminal", option_on, AT(once)},
    {0},
};

const struct option_table top_table = {.rows = rows, .into = &options};

// ---- the names in each list ---------------------------------------------------------------------

static void cell_shown(struct cell_table *table, struct slice name)
{
    struct buffer text = {0};

    text_add_shown(&text, name);
    cell_take(table, &text);
}

static void key_cells(struct cell_table *table, const struct top *top, const struct top_item *item)
{
    struct buffer text = {0};

    (void)top;
    names_add_key(&text, item->names[0], item->names[1]);
    cell_take(table, &text);
    cell_shown(table, item->names[0]);
    cell_add(table, COLOUR_PLAIN, "%" PRIu32, item->shard);
}

static void shard_cells(struct cell_table *table, const struct top *top,
                        const struct top_item *item)
{
    const uint16_t *owners = topology_owners(top->topology, item->shard);
    struct buffer text = {0};

    cell_add(table, COLOUR_PLAIN, "%" PRIu32, item->shard);
    for (uint32_t rank = 0; rank < top->topology->replicas; rank++)
        buffer_add_format(&text, "%s%s", rank ? "," : "",
                          top->topology->members[owners[rank]].name);
    cell_take(table, &text);
}

static void bucket_cells(struct cell_table *table, const struct top *top,
                         const struct top_item *item)
{
    (void)top;
    cell_shown(table, item->names[0]);
}

static void client_cells(struct cell_table *table, const struct top *top,
                         const struct top_item *item)
{
    struct buffer text = {0};

    (void)top;
    names_add_client(&text, item->names[1], item->names[2]);
    cell_take(table, &text);
    cell_shown(table, item->names[0]);
}

// ---- text ---------------------------------------------------------------------------------------

struct part {
    const char *headings[4]; // ends with NULL
    void (*cells)(struct cell_table *table, const struct top *top, const struct top_item *item);
    const struct top_list *list;
    uint32_t limit;
};

static void cell_rate(struct cell_table *table, double rate)
{
    cell_add(table, COLOUR_PLAIN, "%.*f", rate > 0 && rate < 10, rate);
}

static void cell_share(struct cell_table *table, const struct top *top, double rate)
{
    cell_add(table, COLOUR_PLAIN, "%.1f%%", 100 * rate / rate_sum(top->total));
}

static void part_show(struct output *output, const struct top *top, const struct part *part)
{
    uint32_t limit = options.limit ? options.limit : part->limit;
    struct cell_table table = {0};

    for (const char *const *heading = part->headings; *heading; heading++)
        cell_heading(&table, *heading);
    cell_heading(&table, "READS/S");
    cell_heading(&table, "WRITES/S");
    cell_heading(&table, "SHARE");
    for (uint32_t i = 0; i < part->list->count && i < limit; i++) {
        const struct top_item *item = &part->list->items[i];

        part->cells(&table, top, item);
        cell_rate(&table, item->rate.reads);
        cell_rate(&table, item->rate.writes);
        cell_share(&table, top, rate_sum(item->rate));
    }
    output_format(output, "\n");
    output_table(output, &table);
}

static void members_show(struct output *output, const struct top *top)
{
    uint32_t limit = options.limit ? options.limit : OTHERS_SHOWN;
    uint32_t count = top->topology->member_count, idlest = 0;
    bool is_shown[MEMBERS_MAX] = {false};
    struct cell_table table = {0};

    cell_heading(&table, "NODE");
    cell_heading(&table, "RECEIVED/S");
    cell_heading(&table, "OWNED/S");
    cell_heading(&table, "SHARE");
    for (uint32_t line = 0; line < top->topology->member_count && line < limit; line++) {
        uint32_t most = MEMBERS_MAX;

        for (uint32_t i = 0; i < top->topology->member_count; i++) {
            if (!is_shown[i] &&
                (most == MEMBERS_MAX || top->members[i].owned > top->members[most].owned))
                most = i;
        }
        is_shown[most] = true;
        cell_add(&table, COLOUR_PLAIN, "%s", top->topology->members[most].name);
        if (top->reports[most].err)
            cell_add(&table, COLOUR_PLAIN, "-");
        else
            cell_rate(&table, top->members[most].received);
        cell_rate(&table, top->members[most].owned);
        cell_share(&table, top, top->members[most].owned);
    }
    output_format(output, "\n");
    output_table(output, &table);
    if (count <= limit)
        return;
    for (uint32_t i = 1; i < count; i++)
        idlest = top->members[i].owned < top->members[idlest].owned ? i : idlest;
    output_format(output,
                  "%" PRIu32 " of %" PRIu32
                  " shown (see --limit); the least busy is %s, with %.1f%%\n",
                  limit, count, top->topology->members[idlest].name,
                  100 * top->members[idlest].owned / rate_sum(top->total));
}

static void text_show(struct output *output, const struct top *top)
{
    const struct part parts[] = {
        {{"KEY", "BUCKET", "SHARD"}, key_cells, &top->lists[HOT_KEYS], KEYS_SHOWN},
        {{"SHARD", "OWNERS"}, shard_cells, &top->shards, OTHERS_SHOWN},
        {{"BUCKET"}, bucket_cells, &top->lists[HOT_BUCKETS], OTHERS_SHOWN},
        {{"CLIENT", "API"}, client_cells, &top->lists[HOT_CLIENTS], OTHERS_SHOWN}};
    struct buffer advice = {0};
    enum advice kind;

    output_format(
        output, "%.0f reads/s and %.0f writes/s (%" PRIu64 " requests in the last %" PRIu64 " s)\n",
        top->total.reads, top->total.writes, top->requests, top->window_ms / 1000);
    if (!top->requests)
        return;
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        part_show(output, top, &parts[i]);
    members_show(output, top);
    kind = advice_add(top, &advice);
    output_format(output, "\n%.*s\n", (int)advice.size, (const char *)advice.data);
    // Only the step's preview offers a commit, because it shows what else is staged.
    if (kind == ADVICE_DOUBLE || kind == ADVICE_BALANCE)
        output_format(output, "  %s\n", suggest_command("cluster plan %s", advice_names[kind]));
    buffer_done(&advice);
}

// ---- the command --------------------------------------------------------------------------------

static void reports_show(struct cli *cli, const struct survey *reports)
{
    struct arena arena = {0};
    struct top top;

    reports_top(reports, &arena, &top);
    if (cli->format == FORMAT_JSON)
        top_json(&top, options.limit ? options.limit : KEYS_SHOWN, true, &cli->output.buffer);
    else
        text_show(&cli->output, &top);
    arena_done(&arena);
}

static int top_show(struct cli *cli, struct quorate_client *client, bool is_live, bool *out_failed)
{
    struct survey reports;
    int code = reports_ask(client, METHOD_TOP, false, &reports);

    *out_failed = code;
    if (code)
        return code;
    if (is_live)
        output_format(&cli->output, "\33[H\33[2J");
    reports_show(cli, &reports);
    output_write(&cli->output);
    code = reports_complain(&reports, "the requests that it received are not included");
    cli_survey_done(&reports);
    return code;
}

int command_top(struct cli *cli)
{
    bool is_live = cli->output.terminal && cli->format != FORMAT_JSON && !options.once;
    struct quorate_client *client = cli_open(cli);
    bool failed;
    int code = top_show(cli, client, is_live, &failed);

    while (is_live && !failed && output_good(&cli->output)) {
        cli_pause(REFRESH_MS);
        code = top_show(cli, client, true, &failed);
    }
    quorate_close(client);
    return code;
}
