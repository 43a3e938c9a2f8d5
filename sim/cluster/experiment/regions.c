// SPDX-License-Identifier: Apache-2.0
#include "sim/cluster/experiment/regions.h"

#include "base/option.h"
#include "sim/cluster/experiment/script.h"

#include <inttypes.h>

static bool names_regions(const struct script *script)
{
    bool any = false;

    for (unsigned i = 0; script && i < script->zone_count; i++)
        any |= script->zones[i].is_region;
    return any;
}

const char *cluster_region_of(const struct cluster_setup *setup, uint32_t node)
{
    int region;

    if (!names_regions(setup->script))
        return setup->regions.count ? setup->regions.at[node % setup->regions.count].name : "";
    region = script_region(setup->script, node);
    return region < 0 ? "" : setup->script->zones[region].name;
}

// The longest of those that the script gives for the zones and regions of the two nodes.
static uint32_t scripted_us(const struct script *script, uint32_t from, uint32_t to)
{
    const int ends[2][2] = {{script_zone(script, from), script_region(script, from)},
                            {script_zone(script, to), script_region(script, to)}};
    uint32_t longest = 0;

    for (int i = 0; i < 4; i++) {
        int a = ends[0][i / 2], b = ends[1][i % 2];

        if (a >= 0 && b >= 0 && script->delay_us[a][b] > longest)
            longest = script->delay_us[a][b];
    }
    return longest;
}

uint32_t cluster_apart_us(const struct cluster_setup *setup, uint32_t from, uint32_t to)
{
    uint32_t us = setup->script ? scripted_us(setup->script, from, to) : 0;

    if (us || strcmp(cluster_region_of(setup, from), cluster_region_of(setup, to)) == 0)
        return us;
    return (uint32_t)(setup->wan_ms * 1000 + 0.5);
}

int cluster_regions_check(const struct cluster_setup *setup, uint32_t founders, struct buffer *why)
{
    for (uint32_t node = 0; setup->regions.count && node < founders; node++) {
        if (!*cluster_region_of(setup, node))
            return option_refuse(why, "copies: n%" PRIu32 " is in no region", node + 1);
    }
    for (uint32_t i = 0; i < setup->regions.count; i++) {
        const struct region *region = &setup->regions.at[i];
        uint32_t nodes = 0;

        for (uint32_t node = 0; node < founders; node++)
            nodes += strcmp(cluster_region_of(setup, node), region->name) == 0;
        if (nodes < region->copies)
            return option_refuse(
                why, "copies: %s has %" PRIu32 " nodes, too few for %" PRIu32 " replicas",
                region->name, nodes, region->copies);
    }
    return 0;
}
