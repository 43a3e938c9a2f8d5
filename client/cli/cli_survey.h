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

// A client with a short default timeout, so that a silent member causes little delay.
struct quorate_client *survey_client_open(struct cli *cli);

// Surveys the members' statuses with such a client.
int cli_survey(struct cli *cli, struct survey *out);
void cli_survey_done(struct survey *survey);

// For an optional check: ignores the command's timeout, so that a silent member causes little
// delay, and prints no failure. Returns false after one. The caller frees the survey in any case.
bool cli_survey_briefly(struct cli *cli, struct survey *out);

// Waits while members are catching up, because they can form a quorum that lacks a key. Returns 0,
// also if the survey fails, or the exit code for the timeout that it has reported. A repair can be
// stuck, so the caller then still does what it can, and ends with that code.
int survey_await_repair(struct cli *cli, const char *command);

// The reply as the node sent it; NULL after a failure.
const struct reply *result_reply_of(const struct quorate_result *result);
const struct reply *survey_reply(const struct survey *survey, uint32_t member);

// NULL before there is a cluster.
static inline const struct quorate_record *survey_record(const struct survey *survey)
{
    return survey->topology->topology->record;
}

#endif
