// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_write_off.h"

#include "base/err.h"
#include "client/cli/cluster/cli_moves.h"
#include "client/cli/cluster/cli_plan_inline.h"
#include "node/data/planner/step.h"

#include <inttypes.h>

enum { POLL_MS = 500, IDLE_POLLS = 120, QUIET_POLLS = 20 };

static int steps_commit(struct cli *cli, const struct survey *survey, const char *steps)
{
    struct quorate_result *preview = NULL, *result = NULL;
    int code = inline_send(cli, survey, steps, NULL, &preview);

    if (!code) {
        uint64_t id = steps_inline_id(slice_of_text(preview->plan->steps),
                                      result_reply_of(preview)->cluster.topology);

        code = inline_send(cli, survey, steps, arena_text(survey->report.arena, "%016" PRIx64, id),
                           &result);
    }
    quorate_result_free(preview);
    quorate_result_free(result);
    return code;
}

// Returns NULL once no replica moves and the topology names all disks.
static const char *obstacle_of(const struct survey *survey, uint64_t *out_progress)
{
    const struct cluster_report *report = &survey->report;
    const char *obstacle = copies_moving(survey_record(survey)) || report->topology->handover_count
                               ? "replicas are moving"
                               : NULL;

    *out_progress = report->topology->epoch;
    for (const struct cluster_member *at = report->members; at < report->members + report->count;
         at++) {
        *out_progress += at->status.pulled_items;
        if (at->is_expected && (at->err || at->status.disk_is_new))
            obstacle = arena_text(report->arena, "%s %s", cluster_member_name(at),
                                  at->err ? "does not answer" : "is still filling its new disk");
    }
    return obstacle;
}

// The operator has not given up the writes of a member that was removed during the wait.
static bool was_removed(const struct loss_summary *summary, uint64_t id)
{
    const struct topology *topology = summary->report->topology;
    int member = topology_member(topology, id);

    return member >= 0 && topology->members[member].role == ROLE_DEAD;
}

static int removals_commit(struct cli *cli, const struct survey *survey,
                           const struct loss_summary *summary)
{
    const struct cluster_report *report = &survey->report;
    struct buffer steps = {0};
    int code;

    for (const struct cluster_member *at = report->members; at < report->members + report->count;
         at++) {
        // One step removes all processes of a node.
        if (!at->view.owner || at->is_expected || at->first != at ||
            !was_removed(summary, at->view.member.id))
            continue;
        buffer_add_format(&steps, "remove ");
        step_word_quote(cluster_member_name(at), &steps);
        buffer_add_format(&steps, " --dead;");
    }
    buffer_add_format(&steps, "%s%c", loss_has_replaced_owner(summary) ? "fold" : "", 0);
    code = steps.size > 1 ? steps_commit(cli, survey, (const char *)steps.data) : 0;
    buffer_done(&steps);
    return code;
}

int write_off_run(struct cli *cli, const struct loss_summary *summary)
{
    uint64_t progress, last_progress = 0;

    for (uint32_t polls = 1, idle_polls = 0;; polls++) {
        struct survey survey;
        int code = cli_survey(cli, &survey);
        const char *obstacle;

        if (code)
            return code;
        obstacle = obstacle_of(&survey, &progress);
        idle_polls = progress == last_progress ? idle_polls + 1 : 0;
        last_progress = progress;
        if (!obstacle) {
            code = removals_commit(cli, &survey, summary);
        } else if (idle_polls == IDLE_POLLS) {
            complain("cluster accept-loss: no progress for a minute, and %s", obstacle);
            code = err_exit(ERR_UNAVAILABLE);
        } else if (polls == QUIET_POLLS) {
            complain("cluster accept-loss: waiting to write off the old disks, because %s",
                     obstacle);
        }
        cli_survey_done(&survey);
        if (code || !obstacle)
            return code;
        cli_pause(POLL_MS);
    }
}
