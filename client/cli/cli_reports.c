// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cli_reports.h"

#include "base/err.h"

int reports_ask(struct quorate_client *client, enum method method, bool reset, struct survey *out)
{
    const struct quorate_result *failure = NULL;
    int code = survey_members(client, method, reset, out);

    if (code)
        return code;
    for (uint32_t member = 0; member < out->report.topology->member_count; member++) {
        if (survey_reply(out, member))
            return 0;
        failure = failure ? failure : out->results[member];
    }
    if (!failure)
        complain("this node belongs to no cluster yet: see quorate cluster status");
    code = failure ? complain_result(failure) : err_exit(ERR_NO_CLUSTER);
    cli_survey_done(out);
    return code;
}

void reports_top(const struct survey *reports, struct arena *arena, struct top *out)
{
    uint32_t count = reports->report.topology->member_count;
    struct member_report *loads = arena_new(arena, count * sizeof *loads);

    for (uint32_t member = 0; member < count; member++) {
        loads[member].err = reports->report.members[member].err;
        if (!loads[member].err)
            loads[member].load = survey_reply(reports, member)->load;
    }
    top_merge(reports->report.topology, loads, arena, out);
}

int reports_complain(const struct survey *reports, const char *consequence)
{
    int code = 0;

    for (uint32_t member = 0; member < reports->report.topology->member_count; member++) {
        const struct quorate_result *result = reports->results[member];

        if (!result || !result->err)
            continue;
        complain("%s: %s (%s)", reports->report.topology->members[member].name, consequence,
                 failure_text(result));
        code = err_exit(ERR_UNAVAILABLE);
    }
    return code;
}

void cell_take(struct cell_table *table, struct buffer *text)
{
    cell_add(table, COLOUR_PLAIN, "%.*s", (int)text->size, text->size ? (char *)text->data : "");
    buffer_done(text);
}
