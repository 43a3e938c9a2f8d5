// SPDX-License-Identifier: Apache-2.0
#include "sim/scenario/story/cast.h"

#include "sim/cluster/world/inside.h"
#include "sim/scenario/story/stage.h"

#include <stdio.h>
#include <stdlib.h>

static int member_compare(const void *a, const void *b)
{
    uint64_t left = ((const struct member *)a)->id;
    uint64_t right = ((const struct member *)b)->id;

    return left < right ? -1 : left > right;
}

// What table cluster init would make of these members: n1, n2, n3 are the owners, in this order.
static bool owns_in_order(const struct sim_settings *settings, uint32_t replicas)
{
    struct member members[STAGE_NODES_MAX] = {0};
    uint64_t ids[STAGE_NODES_MAX] = {0};
    uint32_t founders = settings->founders ? settings->founders : settings->nodes;
    uint16_t owners[REPLICAS_MAX];
    uint32_t shared;
    struct topology topology = {.epoch = 1,
                                .cluster = 1,
                                .shards = 1,
                                .replicas = replicas,
                                .members = members,
                                .member_count = founders,
                                .owners = owners};

    for (uint32_t i = 0; i < founders; i++) {
        host_describe(settings, i, &members[i]);
        ids[i] = members[i].id;
    }
    qsort(members, topology.member_count, sizeof *members, member_compare);
    if (plan_table(&topology, NULL, &shared))
        return true; // let cluster init refuse it
    for (uint32_t i = 0; i < replicas; i++) {
        if (members[owners[i]].id != ids[i])
            return false;
    }
    return true;
}

// The others stand in in the order of their numbers, which the seed of the hash decides.
static bool stands_in_order(struct sim *sim)
{
    const struct topology *topology = node_topology(host_node(sim, 0));
    uint16_t guests[MEMBERS_MAX];
    uint32_t count = topology_stand_ins(topology, 0, guests);

    for (uint32_t i = 0; i < count; i++) {
        if (topology->members[guests[i]].id != host_member(sim, topology->replicas + i)->id)
            return false;
    }
    return true;
}

bool cast_reads_well(const struct sim_settings *settings, uint32_t replicas)
{
    struct sim_settings silent = *settings;
    struct sim *sim;
    bool well;

    if (!owns_in_order(settings, replicas)) // most seeds fail here, before any node starts
        return false;
    if (settings->founders == replicas) // there are no fallback nodes
        return true;
    silent.calls = (struct sim_calls){0};
    sim = sim_new(&silent);
    well = sim_init(sim, 1, replicas) == 0 && stands_in_order(sim);

    sim_free(sim);
    return well;
}

void cast_regions(struct stage *stage, struct phrase *words, struct sim_settings *settings)
{
    const char *list = phrase_value(words, "regions", NULL);
    char *name = stage->region_text;
    uint32_t count = 0, wan_us;

    if (!list)
        return;
    snprintf(stage->region_text, sizeof stage->region_text, "%s", list);
    for (; name && count < STAGE_NODES_MAX; count++) {
        stage->regions[count] = name;
        name = strchr(name, ',');
        if (name)
            *name++ = 0;
    }
    if (name)
        stage_wrong(stage, "regions= names more than %d nodes", STAGE_NODES_MAX);
    wan_us = (uint32_t)stage_time(stage, phrase_value(words, "wan", "5ms"));
    for (uint32_t i = 0; i < count * count; i++) {
        const char *from = stage->regions[i / count], *to = stage->regions[i % count];

        stage->apart_us[i] = strcmp(from, to) ? wan_us : 0;
    }
    settings->nodes = count;
    settings->regions = stage->regions;
    settings->apart_us = stage->apart_us;
    settings->copies = phrase_value(words, "copies", NULL);
}

void cast_tell(struct stage *stage)
{
    const struct topology *topology = stage->topology;

    buffer_add_format(stage->out, "own the shard:");
    for (uint32_t rank = 0; rank < topology->replicas; rank++)
        buffer_add_format(stage->out, " %s", topology->members[topology->owners[rank]].name);
    buffer_add_format(stage->out, "\n");
}
