// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_forecast.h"

#include "base/check.h"
#include "node/data/repair.h"

#include <stdlib.h>

// All keys of the cluster, once.
struct stock {
    uint64_t keys;
    uint64_t bytes;
};

// While copies move a member holds more than it owns: what it receives, or has yet to purge. So the
// one that holds least for each of its copies tells best, unless it is still being filled.
static struct stock stock_guess(const struct survey *survey)
{
    struct stock least = {0};
    bool told = false;

    for (size_t i = 0; i < survey->report.count; i++) {
        const struct status *status = &survey->report.sorted[i]->status;
        uint64_t owned = survey->report.sorted[i]->view.shards,
                 shards = survey->report.topology->shards;

        if (survey->report.sorted[i]->err || !owned || status->shards_born < owned)
            continue;
        if (!told || status->keys * shards / owned < least.keys)
            least = (struct stock){status->keys * shards / owned, status->bytes * shards / owned};
        told = true;
    }
    return least;
}

uint64_t forecast_keys(const struct survey *survey, uint32_t member)
{
    const struct quorate_record *record = survey_record(survey);

    return stock_guess(survey).keys * record->members[member].copies_after / record->shards;
}

// Members receive side by side, each within a budget of its own.
static uint64_t seconds_guess(const struct quorate_record *record, struct stock stock)
{
    uint64_t most = 0, by_keys, by_bytes;

    for (size_t i = 0; i < record->member_count; i++) {
        const struct quorate_share *share = &record->members[i];
        uint64_t count = 0;

        for (size_t k = 0; k < record->move_count; k++)
            count += record->moves[k].heir == share;
        if (share->copies_after > share->copies + count)
            count = share->copies_after - share->copies;
        most = count > most ? count : most;
    }
    by_keys = stock.keys * most / record->shards / REPAIR_KEYS_DEFAULT;
    by_bytes = stock.bytes * most / record->shards / ((uint64_t)REPAIR_MIB_DEFAULT << 20);
    return by_keys > by_bytes ? by_keys : by_bytes;
}

// NULL among them: nobody.
static bool zone_is_shared(const struct quorate_record *record,
                           const struct quorate_share *const *owners, size_t count)
{
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; owners[i] && *owners[i]->zone && k < i; k++)
            if (owners[k] && strcmp(owners[i]->zone, owners[k]->zone) == 0 &&
                (!record->region_count ||
                 strcmp(record->member_regions[owners[i] - record->members],
                        record->member_regions[owners[k] - record->members]) == 0))
                return true;
    return false;
}

static void owner_swap(const struct quorate_share **owners, size_t count,
                       const struct quorate_share *old, const struct quorate_share *new)
{
    for (size_t i = 0; i < count; i++)
        if (owners[i] == old)
            owners[i] = new;
}

static uint32_t zones_shared(const struct quorate_record *record)
{
    size_t width = record->replicas + 1; // room for a copy more
    const struct quorate_share **all = memory_new(record->shards * width * sizeof *all);
    uint32_t shared = 0;

    for (size_t shard = 0; shard < record->shards; shard++) {
        const struct quorate_share **owners = &all[shard * width];

        for (size_t rank = 0; rank < record->replicas; rank++)
            owners[rank] = &record->members[record->owners[shard * record->replicas + rank]];
        owners[record->replicas] = NULL;
        if (record->rows && record->copies > record->replicas)
            owners[record->replicas] = record->rows[shard].member;
        else if (record->rows)
            owner_swap(owners, width, record->rows[shard].member, NULL);
    }
    for (size_t i = 0; i < record->move_count; i++) {
        const struct quorate_move *move = &record->moves[i];

        if (move->heir)
            owner_swap(&all[move->shard * width], width, move->owner, move->heir);
    }
    for (size_t shard = 0; shard < record->shards; shard++)
        shared += zone_is_shared(record, &all[shard * width], width);
    free(all);
    return shared;
}

static void change_add(struct forecast *forecast, size_t shards, uint32_t now, uint32_t after)
{
    if (after > now)
        forecast->added += shards * (after - now);
    else
        forecast->given += shards * (now - after);
}

struct forecast forecast_make(const struct quorate_record *record, const struct survey *survey)
{
    struct stock stock = stock_guess(survey);
    struct forecast forecast = {.seconds = seconds_guess(record, stock),
                                .shared_zones = zones_shared(record)};

    for (size_t i = 0; i < record->move_count; i++)
        forecast.moved += record->moves[i].heir != NULL;
    if (!record->region_count)
        change_add(&forecast, record->shards, record->replicas, record->copies);
    for (size_t i = 0; i < record->region_count; i++)
        change_add(&forecast, record->shards, record->regions[i].copies,
                   record->regions[i].copies_after);
    forecast.bytes = stock.bytes * (forecast.moved + forecast.added) / record->shards;
    return forecast;
}
