// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_plan_wait.h"

#include "base/plural.h"
#include "client/cli/cli_suggest.h"
#include "client/cli/cluster/cli_moves.h"
#include "client/cli/cluster/cli_plan_goals.h"
#include "client/lib/api.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    POLL_MS = 250,
    QUIET_POLLS = 40, // without a change, before it is said what is waited for
    SILENCES_MAX = 40 // answers that may be missing in a row
};

struct watch {
    struct cli *cli;
    const struct survey *survey;
    uint64_t epoch; // the newest that is known to be committed
    size_t most;    // copies that were to change hands
    size_t left;
    uint32_t quiet; // looks without a change
    int silences;
    uint32_t stale;      // polls since the last current topology
    uint32_t next;       // index of the member to try next
    const char *address; // of the member to ask; NULL: an endpoint
    struct buffer said;  // what it waits for, as it was told last
    struct goals goals;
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
    if (survey.report.diagnosis.lost)
        buffer_add_format(&text,
                          "quorate: some shards have no complete replica, so their moves cannot "
                          "finish, and this command keeps waiting; to list them: %s\n",
                          suggest_command("cluster accept-loss"));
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
static bool watch_look(struct watch *watch, const struct quorate_result *result)
{
    const struct quorate_record *record = result->topology->record;
    size_t left = record_left(record);

    goals_update(&watch->goals, record, result_reply_of(result)->cluster.topology);
    watch->epoch = record->epoch;
    watch->stale = 0;
    watch->quiet = left == watch->left ? watch->quiet + 1 : 0;
    watch->left = left;
    watch->most = left > watch->most ? left : watch->most;
    if (watch->cli->output.error_terminal)
        (void)fprintf(stderr, "\r\33[K%zu of %s moved", watch->most - left,
                      count_of(watch->most, "replica").text);
    if (left && watch->quiet % QUIET_POLLS == QUIET_POLLS - 1)
        watch_complain(watch);
    return left == 0 && record->copies == record->replicas;
}

// An endpoint that is cut off stays behind, so the wait alternates between it and the members.
static void watch_skip_stale(struct watch *watch)
{
    const struct cluster_report *report = &watch->survey->report;
    bool asks_member = !watch->address && !cli_stays_with_endpoints(watch->cli);

    watch->address = NULL;
    for (uint32_t i = 0; asks_member && !watch->address && i < report->count; i++) {
        const struct cluster_member *member = &report->members[watch->next++ % report->count];

        if (member->is_expected && !member->err)
            watch->address = member->view.member.client_address;
    }
    if (++watch->stale != QUIET_POLLS)
        return;
    progress_clear(watch->cli);
    complain("waiting for a node that has epoch %" PRIu64 "; the endpoint may be cut off",
             watch->epoch);
}

static int watch_run(struct watch *watch, struct quorate_client *client)
{
    bool quiet = false;
    int code = 0;

    while (!quiet && !code) {
        struct quorate_result *result;
        bool answered = !ask_wait(client, ask_node(METHOD_TOPOLOGY, watch->address, 0), &result) &&
                        result->topology->record;

        watch->silences = answered ? 0 : watch->silences + 1;
        if (answered && result->topology->record->epoch >= watch->epoch) {
            quiet = watch_look(watch, result);
        } else if (answered || watch->address) {
            watch_skip_stale(watch);
        } else if (watch->silences > SILENCES_MAX) {
            progress_clear(watch->cli);
            code = complain_result(result);
        }
        quorate_result_free(result);
        if (!quiet && !code)
            cli_pause(POLL_MS);
    }
    return code;
}

// A reply with staged steps has the topology that their commit would produce.
static uint64_t epoch_committed(const struct cluster_report *report,
                                const struct quorate_result *reply)
{
    uint64_t epoch = reply ? reply->plan->record->epoch - (*reply->plan->steps != 0) : 0;

    epoch = report->topology->epoch > epoch ? report->topology->epoch : epoch;
    for (uint32_t i = 0; i < report->count; i++) {
        const struct cluster_member *member = &report->members[i];

        if (member->is_expected && !member->err && member->status.epoch > epoch)
            epoch = member->status.epoch;
    }
    return epoch;
}

int plan_wait(struct cli *cli, struct quorate_client *client, const struct survey *survey,
              const struct quorate_result *reply, struct plan_waiter waiter)
{
    enum plan_action action = waiter.action;
    const char *lines = arena_text(survey->report.arena, "\n%s", waiter.steps);
    struct watch watch = {.cli = cli,
                          .survey = survey,
                          .epoch = epoch_committed(&survey->report, reply),
                          .goals.before = action == PLAN_COMMIT ? survey->report.topology : NULL,
                          .goals.has_join =
                              strstr(lines, "\njoin ") || strstr(lines, "\nreplace ")};
    int code;

    if (reply && !*reply->plan->steps && reply->plan->record->epoch == watch.epoch)
        goals_update(&watch.goals, reply->plan->record, result_reply_of(reply)->cluster.topology);
    code = watch_run(&watch, client);
    progress_clear(cli);
    if (!code && (action == PLAN_COMMIT || action == PLAN_SHOW))
        code = goals_complain(&watch.goals);
    goals_done(&watch.goals);
    buffer_done(&watch.said);
    return code;
}
