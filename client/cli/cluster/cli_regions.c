// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_regions.h"

#include "node/data/region_report.h"

#include <stdio.h>

// The counts that the shards are to have.
static struct regions counts_of(const struct quorate_record *record)
{
    struct regions counts = {0};

    for (size_t i = 0; i < record->region_count && counts.count < REGIONS_MAX; i++) {
        const struct quorate_region *from = &record->regions[i];
        struct region *to = &counts.at[counts.count];

        (void)snprintf(to->name, sizeof to->name, "%s", from->name);
        to->copies = from->copies_after;
        counts.count += to->copies > 0;
    }
    return counts;
}

static void losses_show(struct output *output, const struct region_report *report)
{
    for (uint32_t i = 0; report->count > 1 && i < report->count; i++) {
        bool is_grave = report->rows[i].has_half_of_copies || report->rows[i].has_half_of_members;

        output_painted(output, is_grave ? COLOUR_RED : COLOUR_DIM, "loss    ");
        region_add_loss(report, i, &output->buffer);
        output_format(output, "\n");
    }
}

void regions_show_status(const struct cluster_report *report, struct output *output)
{
    struct region_report regions = cluster_report_regions(report);

    for (uint32_t i = 0; i < regions.count; i++) {
        output_painted(output, COLOUR_DIM, "region  ");
        region_add_state(&regions, i, &output->buffer);
        output_format(output, "\n");
    }
    losses_show(output, &regions);
}

static void counts_show(struct output *output, const struct quorate_record *record)
{
    for (size_t i = 0; i < record->region_count; i++) {
        const struct quorate_region *region = &record->regions[i];

        output_painted(output, COLOUR_DIM, "region  ");
        output_format(output, "%s%s: %u replica%s", region->name, i ? "" : " (home)",
                      region->copies_after, region->copies_after == 1 ? "" : "s");
        if (region->copies != region->copies_after)
            output_format(output, " instead of %u", region->copies);
        output_format(output, "\n");
    }
}

// A member that was meant to take replicas gets none until its region has a count.
static void idle_show(struct output *output, const struct quorate_record *record,
                      const struct regions *counts)
{
    for (size_t i = 0; i < record->member_count; i++) {
        const struct quorate_share *share = &record->members[i];
        const char *region = record->member_regions[i];

        if (!*region || !share->weight || share->copies_after ||
            regions_find(counts, region) >= 0 || strcmp(share->role, "member") != 0)
            continue;
        output_painted(output, COLOUR_DIM, "note    ");
        output_format(output, "%s will own nothing until the step copies gives region %s a count\n",
                      share->name, region);
    }
}

void regions_show_plan(struct output *output, const struct quorate_record *record,
                       struct buffer *json)
{
    struct regions counts = counts_of(record);
    struct arena arena = {0};
    struct region_member *members = arena_new(&arena, record->member_count * sizeof *members);
    struct region_report report;
    uint32_t count = 0;

    for (size_t i = 0; i < record->member_count; i++) {
        if (strcmp(record->members[i].role, "member") == 0)
            members[count++] = (struct region_member){.id = record->members[i].id,
                                                      .region = record->member_regions[i]};
    }
    report = region_report_make(&counts, members, count, &arena);
    if (json) {
        region_report_json(&report, false, json);
    } else {
        counts_show(output, record);
        losses_show(output, &report);
        idle_show(output, record, &counts);
    }
    arena_done(&arena);
}
