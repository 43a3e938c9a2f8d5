// SPDX-License-Identifier: Apache-2.0
// One request to every member of the cluster, and the replies.
#ifndef CLIENT_CLI_CLI_SURVEY_H
#define CLIENT_CLI_CLI_SURVEY_H

#include "client/cli/cli_options.h"
#include "client/quorate_plan.h"
#include "node/report/cluster.h"

struct survey {
    struct quorate_result *topology;
    struct quorate_result **results; // by member of the report; NULL: it was not asked
    struct cluster_report report;
    struct arena arena;
};

// Asks one node for the topology, and then all members at once. A member that does not answer is
// no failure. Returns 0, or prints the failure and returns its exit code with nothing to free.
int survey_members(struct quorate_client *client, enum method method, bool reset,
                   struct survey *out);

// The same for their statuses, with a short timeout.
int cli_survey(struct cli *cli, struct survey *out);
void cli_survey_done(struct survey *survey);

// NULL if the member has not answered.
const struct reply *survey_reply(const struct survey *survey, uint32_t member);

// NULL before there is a cluster.
static inline const struct quorate_record *survey_record(const struct survey *survey)
{
    return survey->topology->topology->record;
}

#endif
