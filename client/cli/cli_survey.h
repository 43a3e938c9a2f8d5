// SPDX-License-Identifier: Apache-2.0
// The members of the cluster and what each says about itself, for the commands that tell how it
// stands.
#ifndef CLIENT_CLI_CLI_SURVEY_H
#define CLIENT_CLI_CLI_SURVEY_H

#include "base/arena.h"
#include "client/cli/cli_options.h"
#include "client/quorate_plan.h"
#include "node/data/standing.h"

// A member and what it says about itself.
struct row {
    struct survey *survey;
    struct quorate_member member; // zone, host and weight: those in effect
    const char *not_in_effect;    // the member's settings that differ from them; "": none
    const struct row *first;      // the first process of its node, which may be this row
    const char *region;           // in effect; "": none
    struct reach reach;
    struct quorate_status status;
    int err;      // 0, or why it did not say
    bool removed; // declared dead: nobody expects it
    bool leaving;
};

struct survey {
    struct cli *cli;
    struct quorate_client *client;
    uint32_t tries; // to learn the topology
    int err;        // of the last
    int code;
    struct quorate_topology topology; // without members and record
    struct quorate_record record;     // owners, regions and the members' ids; no cluster yet: zero
    size_t moving;                    // copies_moving
    struct row *rows;                 // topology.member_count, by region and name
    struct arena arena; // the texts of rows: a result's are gone when its callback returns
    uint32_t waiting;
};

// Asks one node for the topology, then every member at once how it is; who does not answer in time
// is among the rows all the same. 0, or the exit code for a failure that it has told, and then
// there is nothing to free.
int cli_survey(struct cli *cli, struct survey *out);
void cli_survey_done(struct survey *survey);

// Copies that have yet to change hands, to be added or to go.
size_t copies_moving(const struct quorate_record *record);

// Shards of which half of the owners or more do not answer, or reach no other member.
uint32_t survey_short_shards(const struct survey *survey);

// NULL: nobody knows of such a member.
const struct row *survey_find(const struct survey *survey, uint64_t id);

#endif
