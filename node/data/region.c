// SPDX-License-Identifier: Apache-2.0
#include "node/data/region.h"

#include <assert.h>

static_assert(REGION_SIZE_MAX == 31 && REPLICAS_MAX == 7, "the messages name these limits");

bool region_name_valid(struct slice name)
{
    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i], lower = c | 0x20;

        if (!(lower >= 'a' && lower <= 'z') && !(c >= '0' && c <= '9') && c != '-' && c != '_' &&
            c != '.')
            return false;
    }
    return name.size >= 1 && name.size <= REGION_SIZE_MAX;
}

// Adds "eu=3".
static const char *region_read(struct slice text, struct regions *regions)
{
    const uint8_t *equals = text.size ? memchr(text.data, '=', text.size) : NULL;
    struct slice name = slice_of(text.data, equals ? (size_t)(equals - text.data) : 0);
    struct region region = {0};

    if (!equals)
        return "give replica counts as REGION=NUMBER, separated by commas: eu=3,us=3,ap=1";
    if (!region_name_valid(name))
        return REGION_NAME_RULE;
    if (text.size != name.size + 2 || equals[1] < '1' || equals[1] > '0' + REPLICAS_MAX)
        return "a region has 1..7 replicas; leave out a region that is to have none";
    memcpy(region.name, name.data, name.size);
    region.copies = (uint32_t)(equals[1] - '0');
    if (regions_find(regions, region.name) >= 0)
        return "a region is named twice";
    if (regions_copies(regions) + region.copies > REPLICAS_MAX)
        return "all regions together can have at most 7 replicas, such as 3+3+1 or 2+2+1";
    regions->at[regions->count++] = region;
    return NULL;
}

const char *regions_read(struct slice text, struct regions *out)
{
    struct regions regions = {0};
    size_t start = 0;

    for (size_t end = 0; end <= text.size; end++) {
        const char *why;

        if (end < text.size && text.data[end] != ',')
            continue;
        why = region_read(slice_of(start ? text.data + start : text.data, end - start), &regions);
        if (why)
            return why;
        start = end + 1;
    }
    *out = regions;
    return NULL;
}

void regions_write(const struct regions *regions, struct buffer *out)
{
    for (uint32_t i = 0; i < regions->count; i++)
        buffer_add_format(out, "%s%s=%u", i ? "," : "", regions->at[i].name, regions->at[i].copies);
}

bool regions_valid(const struct regions *regions)
{
    if (regions->count > REGIONS_MAX)
        return false;
    for (uint32_t i = 0; i < regions->count; i++) {
        const struct region *region = &regions->at[i];

        if (!region_name_valid(slice_of_text(region->name)) || region->copies < 1 ||
            regions_find(regions, region->name) != (int)i)
            return false;
    }
    return regions_copies(regions) <= REPLICAS_MAX;
}

uint32_t regions_copies(const struct regions *regions)
{
    uint32_t copies = 0;

    for (uint32_t i = 0; i < regions->count; i++)
        copies += regions->at[i].copies;
    return copies;
}

int regions_find(const struct regions *regions, const char *name)
{
    for (uint32_t i = 0; i < regions->count; i++) {
        if (strcmp(regions->at[i].name, name) == 0)
            return (int)i;
    }
    return -1;
}

bool topology_names_regions(const struct topology *topology)
{
    bool named = topology->regions.count > 0;

    for (uint32_t i = 0; i < topology->member_count && !named; i++)
        named = topology->members[i].region[0];
    return named;
}

uint32_t topology_region_ranks(const struct topology *topology, uint32_t shard, const char *region)
{
    const uint16_t *owners;
    uint32_t ranks = 0;

    if (!topology->regions.count)
        return (1u << topology->replicas) - 1;
    owners = topology_owners(topology, shard);
    for (uint32_t rank = 0; rank < topology->replicas; rank++)
        ranks |= (uint32_t)(strcmp(topology->members[owners[rank]].region, region) == 0) << rank;
    return ranks;
}

uint32_t topology_region_groups(const struct topology *topology, uint32_t shard,
                                uint8_t out[REGIONS_MAX])
{
    const uint16_t *owners = topology_owners(topology, shard);
    uint32_t count = 0, seen = 0;

    for (uint32_t rank = 0; rank < topology->replicas; rank++) {
        if (seen >> rank & 1)
            continue;
        out[count] =
            (uint8_t)topology_region_ranks(topology, shard, topology->members[owners[rank]].region);
        seen |= out[count++];
    }
    return count;
}

bool ranks_have_region_majority(const struct topology *topology, uint32_t shard, uint32_t ranks)
{
    uint8_t groups[REGIONS_MAX];

    for (uint32_t i = topology_region_groups(topology, shard, groups); i-- > 0;) {
        if (2 * __builtin_popcount(groups[i] & ranks) > __builtin_popcount(groups[i]))
            return true;
    }
    return false;
}

struct regions regions_now(const struct topology *topology)
{
    uint8_t groups[REGIONS_MAX];
    struct regions now = {.count = topology_region_groups(topology, 0, groups)};

    for (uint32_t i = 0; i < now.count; i++) {
        const struct member *first = &topology->members[topology->owners[__builtin_ctz(groups[i])]];

        memcpy(now.at[i].name, first->region, sizeof first->region);
        now.at[i].copies = (uint32_t)__builtin_popcount(groups[i]);
    }
    return now;
}
