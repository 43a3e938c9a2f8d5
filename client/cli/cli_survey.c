// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cli_survey.h"

#include "base/err.h"
#include "client/cli/cli_suggest.h"
#include "client/lib/api.h"

#include <uv.h>

// Each node makes a slow hash of a password before it answers for the first time.
enum { STATUS_WAIT_MS = 1000, LOGIN_WAIT_MS = 3000, TOPOLOGY_TRIES = 3 };

struct asking {
    struct ask ask;
    const struct cluster_member **members;
};

static struct ask ask_make(const void *data, size_t index)
{
    const struct asking *asking = data;
    struct ask ask = asking->ask;

    ask.request.about = asking->members[index]->view.member.id;
    return ask;
}

const struct reply *result_reply_of(const struct quorate_result *result)
{
    return result && !result->err ? &((const struct result_box *)result)->keys : NULL;
}

const struct reply *survey_reply(const struct survey *survey, uint32_t member)
{
    return result_reply_of(survey->results[member]);
}

// Returns the first result of a member that refuses this user or is in another cluster, or NULL.
static const struct quorate_result *members_ask(struct quorate_client *client, enum method method,
                                                bool reset, struct survey *survey)
{
    struct cluster_report *report = &survey->report;
    size_t size = report->count * sizeof(void *), count = 0;
    struct asking asking = {ask_of(method, 0), arena_new(&survey->arena, size)};
    struct quorate_result **results = arena_new(&survey->arena, size);
    const struct quorate_result *refusal = NULL;

    if (method == METHOD_SLOW)
        asking.ask.request.slow.reset = reset;
    for (uint32_t i = 0; i < report->count; i++) {
        if (report->members[i].is_expected || method == METHOD_STATUS)
            asking.members[count++] = &report->members[i];
    }
    (void)ask_wait_all(client, (struct ask_series){ask_make, &asking, count}, results);
    survey->results = arena_new(&survey->arena, size);
    for (size_t i = 0; i < count; i++) {
        ptrdiff_t index = asking.members[i] - report->members;
        int err = report->members[index].err = results[i]->err;

        report->members[index].was_asked = true;
        survey->results[index] = results[i];
        if (!err && method == METHOD_STATUS)
            report->members[index].status = *result_reply_of(results[i])->status;
        if (!refusal && (err == ERR_DENIED || err == ERR_WRONG_CLUSTER))
            refusal = results[i];
    }
    return refusal;
}

// Returns the result that has made the survey fail, or NULL. cli_survey_done follows either way.
static const struct quorate_result *survey_take(struct quorate_client *client, enum method method,
                                                bool reset, struct survey *out)
{
    const struct quorate_result *failure;
    const struct reply *reply;
    int tries = 0;

    *out = (struct survey){0};
    // After a timeout, the client prefers another endpoint.
    while (quorate_topology(client, &out->topology) == ERR_TIMEOUT && ++tries < TOPOLOGY_TRIES)
        quorate_result_free(out->topology);
    reply = result_reply_of(out->topology);
    if (reply)
        out->report = cluster_report_begin(reply->cluster.topology, reply->cluster.members,
                                           reply->cluster.member_count, &out->arena);
    failure = reply ? members_ask(client, method, reset, out) : out->topology;
    out->report.wall_ms = cli_wall_ms();
    if (!failure && method == METHOD_STATUS)
        cluster_report_evaluate(&out->report);
    return failure;
}

int survey_members(struct quorate_client *client, enum method method, bool reset,
                   struct survey *out)
{
    const struct quorate_result *failure = survey_take(client, method, reset, out);
    int code = failure ? complain_result(failure) : 0;

    if (failure)
        cli_survey_done(out);
    return code;
}

struct quorate_client *survey_client_open(struct cli *cli)
{
    uint32_t timeout_ms = cli->timeout_ms;
    struct quorate_client *client;

    if (cli->timeout_ms == 0)
        cli->timeout_ms = cli->user ? LOGIN_WAIT_MS : STATUS_WAIT_MS;
    client = cli_open(cli);
    cli->timeout_ms = timeout_ms;
    return client;
}

int cli_survey(struct cli *cli, struct survey *out)
{
    struct quorate_client *client = survey_client_open(cli);
    int code = survey_members(client, METHOD_STATUS, false, out);

    quorate_close(client);
    return code;
}

bool cli_survey_briefly(struct cli *cli, struct survey *out)
{
    uint32_t timeout_ms = cli->timeout_ms;
    struct quorate_client *client;
    bool has_failed;

    cli->timeout_ms = 0;
    client = survey_client_open(cli);
    cli->timeout_ms = timeout_ms;
    has_failed = survey_take(client, METHOD_STATUS, false, out);
    quorate_close(client);
    return !has_failed;
}

static bool any_is_catching_up(struct cli *cli)
{
    struct survey survey;
    bool has_result = cli_survey_briefly(cli, &survey), is_behind = false;

    for (uint32_t i = 0; has_result && i < survey.report.count; i++)
        is_behind |= survey.report.members[i].is_catching_up;
    cli_survey_done(&survey);
    return is_behind;
}

int survey_await_repair(struct cli *cli, const char *command)
{
    enum { WAIT_MS = 30000, POLL_MS = 250 };
    uint32_t wait_ms = cli->timeout_ms ? cli->timeout_ms : WAIT_MS;
    uint64_t start_ns = uv_hrtime();

    while (any_is_catching_up(cli)) {
        if ((uv_hrtime() - start_ns) / 1000000 >= wait_ms) {
            complain("members are still fetching missed writes, so %s may miss keys; repeat it "
                     "after: %s",
                     command, suggest_command("verify --wait 10m"));
            return err_exit(ERR_UNAVAILABLE);
        }
        uv_sleep(POLL_MS);
    }
    return 0;
}

void cli_survey_done(struct survey *survey)
{
    for (uint32_t i = 0; i < survey->report.count; i++)
        quorate_result_free(survey->results[i]);
    quorate_result_free(survey->topology);
    arena_done(&survey->arena);
}
