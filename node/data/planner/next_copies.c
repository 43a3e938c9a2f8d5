// SPDX-License-Identifier: Apache-2.0
// One copy of each shard more, or one less. All shards get there together, once the copies are
// there that it takes:
//
//     more:  for each shard somebody is filled ─▶ all are ready ─▶ one record: a place more, whose
//            owner needs the word of all the others
//     less:  of each shard somebody is to go ─▶ the others have nearly everything of it ─▶ one
//            record: a place less; all who stay need its word
//
// So after a place more all of the row have what was acknowledged by as many as it took, and after
// one less no write is in fewer of those who stay than before: a quorum before the change and one
// behind it share an owner that has it.
#include "node/data/planner/next.h"

#include "base/check.h"
#include "node/data/planner/regional.h"

#include <stdlib.h>

void next_ready(struct topology *next, uint32_t shard)
{
    check(next->rows);
    next->rows[shard].ready = true;
}

// One that was declared dead may go, and cannot say so. Nothing else changes beside it.
static bool row_is_ready(const struct topology *next, uint32_t shard)
{
    const struct row_change *row = &next->rows[shard];
    bool ready = row->ready;

    for (uint32_t place = shard * next->replicas; place < (shard + 1) * next->replicas; place++)
        ready &= !topology_is_orphan(next, place);
    return ready || (next->copies < next->replicas && next->members[row->member].role == ROLE_DEAD);
}

// A dead owner that had not taken over yet waits for nothing. Others need those words in its place.
static bool handover_may_stay(const struct topology *next, const struct handover *handover)
{
    return handover->heir == MEMBER_NONE && topology_is_orphan(next, handover->place);
}

// How many words are needed in the shard beside those of its owners, at most.
static uint32_t row_needs(const struct topology *next, uint32_t shard)
{
    uint32_t count = 0;

    for (uint32_t rank = 0; rank < next->replicas; rank++) {
        const struct handover *handover = topology_handover(next, shard, rank);

        for (uint32_t i = 0; handover && i < handover->need_count; i++)
            count += topology_rank(next, shard, handover->needs[i]) < 0;
    }
    return count;
}

bool next_may_resize(const struct topology *next)
{
    bool ready = next->rows;

    for (uint32_t i = 0; i < next->handover_count && ready; i++)
        ready = handover_may_stay(next, &next->handovers[i]);
    for (uint32_t shard = 0; shard < next->shards && ready; shard++)
        ready = row_is_ready(next, shard) && row_needs(next, shard) + next->replicas <= NEEDS_MAX;
    return ready;
}

struct table {
    uint16_t *owners;
    uint64_t *since;
    uint32_t replicas;
    const struct topology *before;
};

static void row_lengthen(struct topology *next, const struct table *table, uint32_t shard)
{
    const uint16_t *before = topology_owners(next, shard);
    uint32_t place = shard * table->replicas + next->replicas;

    memcpy(&table->owners[shard * table->replicas], before, next->replicas * sizeof *before);
    memcpy(&table->since[shard * table->replicas], &next->since[shard * next->replicas],
           next->replicas * sizeof *next->since);
    table->owners[place] = next->rows[shard].member;
    table->since[place] = next->epoch;
    for (uint32_t rank = 0; rank < next->replicas; rank++)
        next_need(next, place, before[rank]);
}

// The word of who goes. Where that one is dead those of the others, who have what it had not alone,
// and all that the dead still needed.
static void row_need(struct topology *next, const struct table *table, uint32_t place,
                     uint16_t goes)
{
    uint32_t shard = place / table->replicas;
    const uint16_t *owners = topology_owners(table->before, shard);

    if (next->members[goes].role != ROLE_DEAD) {
        next_need(next, place, goes);
        return;
    }
    for (uint32_t rank = 0; rank < table->before->replicas; rank++) {
        const struct handover *handover = topology_handover(table->before, shard, rank);

        if (owners[rank] != table->owners[place])
            next_need(next, place, owners[rank]);
        for (uint32_t i = 0; handover && i < handover->need_count; i++) {
            if (handover->needs[i] != table->owners[place])
                next_need(next, place, handover->needs[i]);
        }
    }
}

static void row_shorten(struct topology *next, const struct table *table, uint32_t shard)
{
    const uint16_t *before = topology_owners(next, shard);
    uint32_t place = shard * table->replicas;
    uint16_t goes = next->rows[shard].member;

    for (uint32_t rank = 0; rank < next->replicas; rank++) {
        if (before[rank] == goes)
            continue;
        table->owners[place] = before[rank];
        table->since[place] = next->epoch;
        row_need(next, table, place++, goes);
    }
}

bool next_resize(struct topology *next)
{
    bool more = next->copies > next->replicas;
    struct table table = {.replicas = more ? next->replicas + 1 : next->replicas - 1};
    size_t places = (size_t)next->shards * table.replicas;
    struct topology *before;

    if (!next_may_resize(next))
        return false;
    table.before = before = topology_clone(next);
    next->handover_count = 0;
    table.owners = memory_new(places * sizeof *table.owners);
    table.since = memory_new(places * sizeof *table.since);
    for (uint32_t shard = 0; shard < next->shards; shard++) {
        if (more)
            row_lengthen(next, &table, shard);
        else
            row_shorten(next, &table, shard);
    }
    topology_free(before);
    free(next->owners);
    free(next->since);
    next->owners = table.owners;
    next->since = table.since;
    next->replicas = table.replicas;
    next_set_copies(next, next->copies);
    if (next->regions.count) {
        next_order_by_region(next);
        next_aim_at_regions(next);
    }
    return true;
}

void next_set_copies(struct topology *next, uint32_t copies)
{
    free(next->rows);
    next->rows = NULL;
    next->copies = copies == next->replicas ? 0 : copies;
}
