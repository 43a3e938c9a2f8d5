// SPDX-License-Identifier: Apache-2.0
#include "client/cli/observe/cli_reports.h"

#include "base/check.h"
#include "base/err.h"
#include "client/lib/api.h"

#include <stdlib.h>

struct asking {
    enum method method;
    bool reset;
    const struct topology *topology;
    uint32_t members[MEMBERS_MAX];
};

static struct ask ask_make(const void *data, size_t index)
{
    const struct asking *asking = data;
    struct ask ask =
        ask_member(asking->method, asking->topology->members[asking->members[index]].id, 0);

    ask.request.reset = asking->reset;
    return ask;
}

static int topology_fetch(struct quorate_client *client, struct topology **out)
{
    struct quorate_result *result;
    int code = quorate_topology(client, &result) ? complain_result(result) : 0;

    quorate_result_free(result);
    if (!code && !client_topology(client)) {
        complain("this node belongs to no cluster yet: form one with quorate cluster init");
        return err_exit(ERR_NO_CLUSTER);
    }
    if (!code)
        *out = topology_clone(client_topology(client));
    return code;
}

// If the user lacks the permission, that is the failure to report.
static const struct quorate_result *failure_of(struct quorate_result **results, size_t count)
{
    const struct quorate_result *failure = NULL;

    for (size_t i = 0; i < count; i++) {
        if (!results[i]->err)
            return NULL;
        if (!failure || results[i]->err == ERR_DENIED)
            failure = results[i];
    }
    return failure;
}

int reports_ask(struct quorate_client *client, enum method method, bool reset, struct reports *out)
{
    struct asking asking = {.method = method, .reset = reset};
    struct quorate_result *results[MEMBERS_MAX];
    const struct quorate_result *failure;
    size_t count = 0;
    int code = topology_fetch(client, &out->topology);

    if (code)
        return code;
    asking.topology = out->topology;
    for (uint32_t member = 0; member < out->topology->member_count; member++) {
        if (out->topology->members[member].role != ROLE_DEAD)
            asking.members[count++] = member;
    }
    (void)ask_wait_all(client, (struct ask_series){ask_make, &asking, count}, results);
    out->results = memory_new(out->topology->member_count * sizeof(void *));
    for (size_t i = 0; i < count; i++)
        out->results[asking.members[i]] = results[i];
    failure = failure_of(results, count);
    code = failure ? complain_result(failure) : 0;
    if (code)
        reports_done(out);
    return code;
}

void reports_done(struct reports *reports)
{
    for (uint32_t member = 0; member < reports->topology->member_count; member++)
        quorate_result_free(reports->results[member]);
    free(reports->results);
    topology_free(reports->topology);
}

int reports_err(const struct reports *reports, uint32_t member)
{
    return reports->results[member] ? reports->results[member]->err : ERR_CONNECT;
}

const struct reply *reports_reply(const struct reports *reports, uint32_t member)
{
    if (reports_err(reports, member))
        return NULL;
    return &((const struct result_box *)reports->results[member])->keys;
}

void reports_top(const struct reports *reports, struct arena *arena, struct top *out)
{
    uint32_t count = reports->topology->member_count;
    struct member_report *loads = arena_new(arena, count * sizeof *loads);

    for (uint32_t member = 0; member < count; member++) {
        loads[member].err = reports_err(reports, member);
        if (!loads[member].err)
            loads[member].load = reports_reply(reports, member)->load;
    }
    top_merge(reports->topology, loads, arena, out);
}

int reports_complain(const struct reports *reports, const char *consequence)
{
    int code = 0;

    for (uint32_t member = 0; member < reports->topology->member_count; member++) {
        const struct quorate_result *result = reports->results[member];

        if (!result || !result->err)
            continue;
        complain("%s: %s (%s)", reports->topology->members[member].name, consequence,
                 result->message[0] ? result->message : err_text(result->err));
        code = err_exit(ERR_UNAVAILABLE);
    }
    return code;
}

void cell_take(struct cell_table *table, struct buffer *text)
{
    cell_add(table, COLOUR_PLAIN, "%.*s", (int)text->size, text->size ? (char *)text->data : "");
    buffer_done(text);
}
