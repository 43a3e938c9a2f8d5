// SPDX-License-Identifier: Apache-2.0
// The cluster's record as the application sees it: members point to each other instead of counting.
#include "client/lib/machine/result.h"
#include "node/data/planner/next.h"
#include "node/data/region.h"

static const char *const roles[] = {
    [ROLE_MEMBER] = "member", [ROLE_LEAVING] = "leaving", [ROLE_DEAD] = "dead"};

static void heirs_follow(struct topology *topology)
{
    for (uint32_t i = 0; i < topology->handover_count; i++) {
        const struct handover *handover = &topology->handovers[i];

        if (handover->heir != MEMBER_NONE)
            topology->owners[handover->place] = handover->heir;
    }
    topology->handover_count = 0;
}

// Each shard has one copy more, or one less, and nobody's word is needed any more. False: that is
// not planned.
static bool rows_follow(struct topology *topology)
{
    bool planned;

    for (uint32_t shard = 0; topology->rows && shard < topology->shards; shard++)
        next_ready(topology, shard);
    planned = next_resize(topology);
    topology->handover_count = 0;
    return planned;
}

// The record when all that is planned is done. Copies of a shard are added, or go, one at a time,
// and the second is planned when the first is there: so it is done here as the nodes will do it.
static struct topology *record_end(const struct topology *topology)
{
    struct topology *end = topology_clone(topology);

    heirs_follow(end);
    while (rows_follow(end) && end->copies && next_plan(end, NULL) == 0)
        heirs_follow(end);
    return end;
}

static size_t places_count(const struct topology *topology)
{
    return (size_t)topology->shards * topology->replicas;
}

static struct quorate_share *record_members(struct result_box *box, const struct topology *topology)
{
    struct quorate_share *shares = arena_new(&box->arena, topology->member_count * sizeof *shares);
    struct topology *end = record_end(topology);

    for (uint32_t i = 0; i < topology->member_count; i++) {
        const struct member *member = &topology->members[i];

        shares[i] = (struct quorate_share){.id = member->id,
                                           .name = result_text(box, slice_of_text(member->name)),
                                           .zone = result_text(box, slice_of_text(member->zone)),
                                           .host = result_text(box, slice_of_text(member->host)),
                                           .role = roles[member->role],
                                           .weight = member->weight};
    }
    for (size_t place = 0; place < places_count(topology); place++)
        shares[topology->owners[place]].copies += 1;
    for (size_t place = 0; place < places_count(end); place++)
        shares[end->owners[place]].copies_after += 1;
    topology_free(end);
    return shares;
}

static const struct quorate_share *const *
move_needs(struct result_box *box, const struct handover *handover, const struct quorate_share *of)
{
    const struct quorate_share **needs =
        arena_new(&box->arena, handover->need_count * sizeof *needs);

    for (uint32_t i = 0; i < handover->need_count; i++)
        needs[i] = &of[handover->needs[i]];
    return needs;
}

static const struct quorate_row *
record_rows(struct result_box *box, const struct topology *topology, const struct quorate_share *of)
{
    struct quorate_row *rows;

    if (!topology->rows)
        return NULL;
    rows = arena_new(&box->arena, topology->shards * sizeof *rows);
    for (uint32_t shard = 0; shard < topology->shards; shard++)
        rows[shard] = (struct quorate_row){.member = &of[topology->rows[shard].member],
                                           .ready = topology->rows[shard].ready};
    return rows;
}

// The planned regions, then those that are to lose all their replicas.
static void record_regions(struct result_box *box, const struct topology *topology,
                           struct quorate_record *record)
{
    const struct regions *after = &topology->regions;
    struct regions now = after->count ? regions_now(topology) : *after;
    struct quorate_region *regions = arena_new(&box->arena, 2 * REGIONS_MAX * sizeof *regions);
    const char **names = arena_new(&box->arena, topology->member_count * sizeof *names);
    size_t count = 0;

    for (; count < after->count; count++) {
        regions[count].name = result_text(box, slice_of_text(after->at[count].name));
        regions[count].copies_after = after->at[count].copies;
    }
    for (uint32_t i = 0; i < now.count; i++) {
        int at = regions_find(after, now.at[i].name);
        struct quorate_region *region = at < 0 ? &regions[count++] : &regions[at];

        region->name = result_text(box, slice_of_text(now.at[i].name));
        region->copies = now.at[i].copies;
    }
    for (uint32_t i = 0; i < topology->member_count; i++)
        names[i] = result_text(box, slice_of_text(topology->members[i].region));
    record->regions = regions;
    record->region_count = count;
    record->member_regions = names;
}

const struct quorate_record *result_record(struct result_box *box, const struct topology *topology)
{
    struct quorate_record *record;
    struct quorate_share *members;
    struct quorate_move *moves;

    if (!topology || topology->epoch == 0)
        return NULL;
    record = arena_new(&box->arena, sizeof *record);
    members = record_members(box, topology);
    moves = arena_new(&box->arena, topology->handover_count * sizeof *moves);
    for (uint32_t i = 0; i < topology->handover_count; i++) {
        const struct handover *handover = &topology->handovers[i];

        moves[i] = (struct quorate_move){
            .shard = handover->place / topology->replicas,
            .owner = &members[topology->owners[handover->place]],
            .heir = handover->heir == MEMBER_NONE ? NULL : &members[handover->heir],
            .needs = move_needs(box, handover, members),
            .need_count = handover->need_count};
    }
    *record =
        (struct quorate_record){.epoch = topology->epoch,
                                .shards = topology->shards,
                                .replicas = topology->replicas,
                                .members = members,
                                .member_count = topology->member_count,
                                .owners = topology->owners,
                                .moves = moves,
                                .move_count = topology->handover_count,
                                .copies = topology->copies ? topology->copies : topology->replicas,
                                .rows = record_rows(box, topology, members)};
    record_regions(box, topology, record);
    return record;
}
