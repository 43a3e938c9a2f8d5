// SPDX-License-Identifier: Apache-2.0
// The regions in `cluster status` and in the preview of a plan. Both add nothing to the text of a
// cluster without regions.
#ifndef CLIENT_CLI_CLUSTER_CLI_REGIONS_H
#define CLIENT_CLI_CLUSTER_CLI_REGIONS_H

#include "client/cli/cli_survey.h"

// Whether any row has a region. Rows are sorted by it, so the last one tells.
static inline bool regions_are_shown(const struct cluster_report *report)
{
    return report->count && *report->sorted[report->count - 1]->view.member.region;
}

void regions_show_status(const struct cluster_report *report, struct output *output);

// With `json`, it adds to that open object instead of the output.
void regions_show_plan(struct output *output, const struct quorate_record *record,
                       struct buffer *json);

#endif
