// SPDX-License-Identifier: Apache-2.0
// The regions in `cluster status` and in the preview of a plan. Both add nothing to the text of a
// cluster without regions.
#ifndef CLIENT_CLI_CLUSTER_CLI_REGIONS_H
#define CLIENT_CLI_CLUSTER_CLI_REGIONS_H

#include "client/cli/cli_survey.h"

// Whether any row has a region. Rows are sorted by it, so the last one tells.
static inline bool regions_are_shown(const struct survey *survey)
{
    return survey->topology.member_count && *survey->rows[survey->topology.member_count - 1].region;
}

// With `json`, these add to that open object instead of the output.
void regions_show_status(const struct survey *survey, struct buffer *json);
void regions_show_plan(struct output *output, const struct quorate_record *record,
                       struct buffer *json);

#endif
