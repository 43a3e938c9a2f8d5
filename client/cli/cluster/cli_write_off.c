// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_write_off.h"

#include "base/err.h"
#include "client/cli/cluster/cli_moves.h"

enum { POLL_MS = 500, IDLE_POLLS = 120, QUIET_POLLS = 20 };

// The operator has not given up the writes of a member that was removed during the wait.
static bool was_removed(const struct loss_summary *summary, uint64_t id)
{
    const struct topology *topology = summary->report->topology;
    int member = topology_member(topology, id);

    return member >= 0 && topology->members[member].role == ROLE_DEAD;
}

// Returns NULL once no replica moves and all old disks are written off.
static const char *obstacle_of(const struct survey *survey, const struct loss_summary *summary,
                               uint64_t *out_progress)
{
    const struct cluster_report *report = &survey->report;
    const char *obstacle = NULL;

    *out_progress = report->topology->epoch;
    for (const struct cluster_member *at = report->members; at < report->members + report->count;
         at++) {
        *out_progress += at->status.pulled_items;
        if (at->is_expected && (at->err || at->status.disk_is_new))
            obstacle = arena_text(report->arena, "%s %s", cluster_member_name(at),
                                  at->err ? "does not answer" : "is still filling its new disk");
        else if (!obstacle && at->view.owner && !at->is_expected &&
                 was_removed(summary, at->view.member.id))
            obstacle = arena_text(report->arena, "%s has not been removed a second time",
                                  cluster_member_name(at));
    }
    return copies_moving(survey_record(survey)) || report->topology->handover_count
               ? "replicas are moving"
               : obstacle;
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
        obstacle = obstacle_of(&survey, summary, &progress);
        idle_polls = progress == last_progress ? idle_polls + 1 : 0;
        last_progress = progress;
        if (obstacle && idle_polls == IDLE_POLLS) {
            complain("cluster accept-loss: no progress for a minute, and %s", obstacle);
            code = err_exit(ERR_UNAVAILABLE);
        } else if (obstacle && polls == QUIET_POLLS) {
            complain("cluster accept-loss: waiting to write off the old disks, because %s",
                     obstacle);
        }
        cli_survey_done(&survey);
        if (code || !obstacle)
            return code;
        cli_pause(POLL_MS);
    }
}
