// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cli_feed_wait.h"

#include "client/cli/cli_survey.h"
#include "node/report/diagnosis_text.h"

#include <uv.h>

enum { FIRST_MS = 2000, AGAIN_MS = 10000 };

bool feed_wait_is_endless(struct feed_wait *wait, struct cli *cli, const char *command)
{
    uint64_t now_ms = uv_hrtime() / 1000000;
    struct survey survey = {0};
    const struct diagnosis *diagnosis = &survey.report.diagnosis;
    bool is_paused = false, is_endless = false, has_survey;

    if (!wait->next_ms)
        wait->next_ms = now_ms + FIRST_MS;
    if (now_ms < wait->next_ms)
        return false;
    wait->next_ms = now_ms + AGAIN_MS;
    has_survey = cli_survey_briefly(cli, &survey);
    for (uint32_t i = 0; has_survey && i < survey.report.count; i++) {
        const struct cluster_member *member = &survey.report.members[i];

        is_paused |= member->is_expected && member->status.shards_feed_paused;
        is_endless |= member->status.shards_feed_paused && member->status.unfound_writes;
    }
    if (has_survey && diagnosis->lacks_most &&
        (!wait->is_reported || (is_endless && !wait->was_endless)))
        complain("%s: %s: " UNFOUND_ADVICE, command, diagnosis_unfound(diagnosis));
    else if (is_paused && !wait->is_reported)
        complain("%s: waiting, because a replica was catching up from a node that has failed; "
                 "that ends when the node returns, or about 80 s after its replacement or second "
                 "removal",
                 command);
    wait->is_reported |= is_paused || (has_survey && diagnosis->lacks_most);
    wait->was_endless = is_endless;
    cli_survey_done(&survey);
    return is_endless;
}
