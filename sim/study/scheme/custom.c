// SPDX-License-Identifier: Apache-2.0
#include "sim/study/scheme/custom.h"

#include "sim/study/scheme/kinds.h"

#include <stdlib.h>

uint32_t owner_table_shards(const struct owner_table *table)
{
    return (uint32_t)(table->sizes.size / sizeof(double));
}

const struct owner_table *owner_table_find(const struct owner_tables *tables, uint32_t nodes)
{
    for (uint32_t i = 0; i < tables->count; i++) {
        if (tables->list[i].nodes == nodes)
            return &tables->list[i];
    }
    return NULL;
}

void owner_tables_done(struct owner_tables *tables)
{
    for (uint32_t i = 0; i < tables->count; i++) {
        buffer_done(&tables->list[i].owners);
        buffer_done(&tables->list[i].sizes);
    }
    buffer_done(&tables->notes);
    free(tables->list);
}

// ---- the scheme ---------------------------------------------------------------------------------

static const char *custom_refuse(const struct scheme_setup *setup)
{
    if (!setup->tables)
        return "the scheme custom needs a table of owners: give --owners FILE";
    if (setup->replicas != setup->tables->replicas)
        return "--replicas must be the number of owners that each shard has in --owners";
    for (uint32_t i = 0; i < setup->node_count; i++) {
        if (setup->nodes[i].weight == 0)
            return "a table of owners does not say what happens when a node leaves";
    }
    if (!owner_table_find(setup->tables, setup->node_count))
        return "--owners has no table for this number of nodes: add one after a line 'nodes N'";
    return NULL;
}

static void custom_build(struct scheme *scheme)
{
    const struct owner_table *table =
        owner_table_find(scheme->setup.tables, scheme->setup.node_count);
    const double *sizes = (const double *)(const void *)table->sizes.data;
    struct ranges *ranges = ranges_new(owner_table_shards(table), scheme->width);
    double total = 0, sum = 0;

    memcpy(ranges->owners, table->owners.data, table->owners.size);
    for (uint32_t i = 0; i < ranges->count; i++)
        total += sizes[i];
    for (uint32_t i = 0; i < ranges->count; i++) {
        sum += sizes[i];
        ranges->ends[i] = sum / total < 1 ? (uint64_t)(sum / total * 0x1p64) : UINT64_MAX;
    }
    scheme_map(scheme, ranges);
}

static uint64_t custom_metadata(const struct scheme *scheme)
{
    return scheme_list_bytes(scheme) +
           (uint64_t)scheme->ranges->count *
               (SCHEME_POSITION_BYTES + scheme->width * SCHEME_OWNER_BYTES);
}

const struct scheme_kind scheme_custom = {
    .name = "custom",
    .text = "your own table of owners, from --owners",
    .paper = "the user's",
    .refuse = custom_refuse,
    .build = custom_build,
    .metadata = custom_metadata,
};
