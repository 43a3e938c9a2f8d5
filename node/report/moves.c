// SPDX-License-Identifier: Apache-2.0
#include "node/report/moves.h"

#include <stdlib.h>

const char *const move_names[] = {"copy", "word", "more", "less", "leave", NULL};

// The move needs these members. The first one that is down is blamed for the delay, or else one
// whose disk is stalled.
static void move_require(const struct cluster_report *report, const uint16_t *members,
                         uint32_t count, struct move *move)
{
    for (uint32_t i = 0; i < count && move->down == MEMBER_NONE; i++) {
        if (members[i] != MEMBER_NONE && cluster_member_is_down(&report->members[members[i]]))
            move->down = members[i];
        else if (members[i] != MEMBER_NONE && report->members[members[i]].is_expected &&
                 report->members[members[i]].status.disk_stalled)
            move->stalled = members[i];
    }
}

static struct move move_make(const struct cluster_report *report, enum move_kind kind,
                             uint16_t from, uint16_t to)
{
    struct move move = {kind, from, to, MEMBER_NONE, MEMBER_NONE, .copies = kind != MOVE_LEAVE};

    move_require(report, (uint16_t[]){to, from}, 2, &move);
    return move;
}

static struct move move_of_handover(const struct cluster_report *report,
                                    const struct handover *handover)
{
    uint16_t owner = report->topology->owners[handover->place];
    struct move move = handover->need_count
                           ? move_make(report, MOVE_WORD, handover->needs[0], owner)
                           : move_make(report, MOVE_COPY, owner, handover->heir);

    move_require(report, handover->needs, handover->need_count, &move);
    return move;
}

// A change of the replication factor needs all owners of the shard.
static struct move move_of_row(const struct cluster_report *report, uint32_t shard)
{
    const struct topology *topology = report->topology;
    struct row_change row = topology->rows[shard];
    struct move move = topology->copies > topology->replicas
                           ? move_make(report, MOVE_MORE, MEMBER_NONE, row.member)
                           : move_make(report, MOVE_LESS, row.member, MEMBER_NONE);

    move_require(report, topology_owners(topology, shard), topology->replicas, &move);
    move.is_ready = row.ready;
    return move;
}

static uint64_t group_of(const struct move *move)
{
    return (uint64_t)move->kind << 32 | (uint64_t)move->from << 16 | move->to;
}

// The first move of a group describes it, so unfinished and delayed moves come first.
static int by_group(const void *a, const void *b)
{
    const struct move *left = a, *right = b;

    if (group_of(left) != group_of(right))
        return group_of(left) < group_of(right) ? -1 : 1;
    if (left->is_ready != right->is_ready)
        return left->is_ready - right->is_ready;
    return left->down != right->down ? left->down - right->down : left->stalled - right->stalled;
}

uint32_t moves_list(const struct cluster_report *report, struct move **out)
{
    const struct topology *topology = report->topology;
    size_t most = topology->handover_count + topology->shards + topology->member_count + 1;
    struct move *moves = *out = arena_alloc(report->arena, most * sizeof *moves);
    uint32_t count = 0, groups = 0;

    for (uint32_t i = 0; i < topology->handover_count; i++)
        moves[count++] = move_of_handover(report, &topology->handovers[i]);
    for (uint32_t shard = 0; topology->rows && shard < topology->shards; shard++) {
        if (topology->rows[shard].member != MEMBER_NONE)
            moves[count++] = move_of_row(report, shard);
    }
    for (uint32_t i = 0; i < topology->member_count; i++) {
        if (topology->members[i].role == ROLE_LEAVING && !topology_owned(topology, (int)i))
            moves[count++] = move_make(report, MOVE_LEAVE, (uint16_t)i, MEMBER_NONE);
    }
    qsort(moves, count, sizeof *moves, by_group);
    for (uint32_t i = 0; i < count; i++) {
        if (!groups || group_of(&moves[groups - 1]) != group_of(&moves[i]))
            moves[groups++] = moves[i];
        else if (moves[groups - 1].is_ready == moves[i].is_ready)
            moves[groups - 1].copies += moves[i].copies;
    }
    return groups;
}
