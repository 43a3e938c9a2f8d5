// SPDX-License-Identifier: Apache-2.0
#include "node/store/checkpoint/reclaim.h"

#include "node/store/checkpoint/checkpointer.h"
#include "node/store/checkpoint/compact.h"

enum {
    LOOK_MS = 1000,
    IDLE_LOOKS = 10,
    IDLE_BYTES = 64,  // between two looks; an idle node still tests its disk with tiny writes
    BUSY_SHARE = 128, // of a memtable; a busy store logs more between two looks
    BUSY_MS = 5000,   // after such a look, because expiring data dips whenever its writers pause
    KEY_BYTES = 128,  // of the data file for a record, besides its value

    PERIOD_RETRIES = 15, // the length of a period, in units of settings.retry_ms
    STEADY_SHARE = 4096, // of the data; a smaller change in a period is ignored (6% per hour)
    STEADY_BYTES = 1024,
    GAIN_SHARE = 8,    // of the packed size; a smaller gain is not worth a copy
    SURVEY_SHARE = 32, // of the pages in use; a survey is outdated when that many were written
    SPARE_BYTES = 128 << 20,
};

static uint64_t data_weight(const struct store *store)
{
    uint64_t weight = 0;

    for (uint32_t shard = 0; shard < store->shards; shard++)
        weight += store->replicas[shard].bytes + store->replicas[shard].keys * KEY_BYTES;
    return weight;
}

// Deletes take little space in the memtable, so they could stay there indefinitely. A busy store
// gets its next checkpoint soon anyway, and would use the freed pages again.
static void deletes_look(struct store *store, struct reclaim *reclaim, uint64_t weight)
{
    if (log_end(&store->log) - reclaim->position > store->settings.memtable_bytes / BUSY_SHARE)
        reclaim->busy_until_ms = store->now_ms + BUSY_MS;
    if (weight > reclaim->weight)
        reclaim->weight = weight;
    if (reclaim->weight - weight < reclaim->weight / 4 || store->now_ms < reclaim->busy_until_ms ||
        store->tree_bytes < store->settings.reclaim_bytes || weight == reclaim->weight)
        return;
    reclaim->weight = weight;
    store->checkpoint.requested = true;
}

static uint64_t tree_written(const struct store *store)
{
    return atomic_load(&store->tree->written_bytes);
}

// Savings are limited, so that past writes cannot pay for a series of compactions.
static void budget_earn(const struct store *store, struct reclaim *reclaim)
{
    uint64_t earned = (log_end(&store->log) + tree_written(store)) / RECLAIM_BUDGET_SHARE;

    if (reclaim->due_ms) // the log position includes the writes before this start
        reclaim->budget += (int64_t)(earned - reclaim->earned);
    reclaim->earned = earned;
    if (reclaim->budget > (int64_t)(store->room.file + store->settings.memtable_bytes))
        reclaim->budget = (int64_t)(store->room.file + store->settings.memtable_bytes);
}

// Classifies the period that has just ended, and requests a survey if the last one is outdated.
static void period_look(struct store *store, struct reclaim *reclaim, uint64_t weight)
{
    struct reclaim_period *period = &reclaim->period;
    uint64_t noise = weight / STEADY_SHARE + STEADY_BYTES;
    uint64_t end = log_end(&store->log);

    if (store->now_ms < period->end_ms)
        return;
    period->is_settled =
        period->end_ms && weight <= period->weight + noise && period->weight <= weight + noise;
    period->is_quiet = end - period->position <= noise;
    if (period->is_quiet) // pacing protects no writer now, and would delay the survey
        store->checkpointer->checkpoint.urgent = true;
    period->weight = weight;
    period->position = end;
    period->end_ms = store->now_ms + (uint64_t)PERIOD_RETRIES * store->settings.retry_ms;
    if (period->is_settled && store->room.file >= store->settings.reclaim_bytes &&
        tree_written(store) >= reclaim->survey_at) {
        reclaim->survey_at = tree_written(store) + store->room.live / SURVEY_SHARE;
        store->checkpointer->compact.wants_survey = true;
    }
}

// Deleted data was written at least twice, so deleting two thirds pays for a copy of the rest.
static bool shrinking_pays(const struct store *store, const struct reclaim *reclaim)
{
    uint64_t live = store->room.live;

    return live <= reclaim->peak / (reclaim->budget < 0 ? 3 : 2) &&
           reclaim->peak - live >= store->settings.reclaim_bytes;
}

static bool packing_pays(const struct store *store, const struct reclaim *reclaim)
{
    const struct room *room = &store->room;
    bool is_quiet = reclaim->period.is_quiet;
    uint64_t slack = store->checkpointer->compact.slack;
    uint64_t packed = room->live > slack ? room->live - slack : room->live;
    uint64_t gain = (is_quiet ? room->file : room->live) - packed;

    return gain >= packed / GAIN_SHARE && gain >= store->settings.reclaim_bytes &&
           reclaim->budget >= (is_quiet ? 0 : (int64_t)packed);
}

// Packing is optional, so it leaves the disk space that the log, the key index and the change log
// may need meanwhile.
static void packing_look(struct store *store, struct reclaim *reclaim)
{
    uint64_t spare = SPARE_BYTES + LOG_MEMTABLES * store->settings.memtable_bytes;

    if (!reclaim->period.is_settled || store->checkpointer->compact.wants_survey)
        return;
    reclaim->period.is_settled = false;
    if (packing_pays(store, reclaim) && !room_is_short(store) &&
        store->tree->calls->disk_free(store->tree) >= store->room.live + spare)
        compact_start_automatic(store, spare);
}

static void file_look(struct store *store, struct reclaim *reclaim)
{
    if (!reclaim->peak)
        reclaim->peak = store->room.file;
    if (store->room.live > reclaim->peak)
        reclaim->peak = store->room.live;
    if (store->now_ms < reclaim->retry_at_ms || store->checkpointer->compact.phase != COMPACT_NONE)
        return;
    if (shrinking_pays(store, reclaim) || store->checkpointer->compression.wants_compaction)
        compact_start_automatic(store, 0);
    else
        packing_look(store, reclaim);
}

static void log_look(struct store *store, struct reclaim *reclaim)
{
    uint64_t end = log_end(&store->log);

    reclaim->idle_looks = end - reclaim->position <= IDLE_BYTES ? reclaim->idle_looks + 1 : 0;
    reclaim->position = end;
    if (reclaim->idle_looks == IDLE_LOOKS && end - store->covered > store->settings.segment_bytes)
        store->checkpoint.requested = true;
}

void reclaim_load(struct store *store, int64_t budget)
{
    store->checkpointer->reclaim.budget = budget;
}

uint64_t reclaim_due(const struct store *store)
{
    return store->settings.reclaim_bytes ? store->checkpointer->reclaim.due_ms : UINT64_MAX;
}

void reclaim_turn(struct store *store)
{
    struct reclaim *reclaim = &store->checkpointer->reclaim;
    uint64_t weight;

    if (!store->settings.reclaim_bytes ||
        (store->now_ms < reclaim->due_ms && store->checkpoints == reclaim->checkpoints))
        return;
    budget_earn(store, reclaim);
    reclaim->checkpoints = store->checkpoints;
    reclaim->due_ms = store->now_ms + LOOK_MS;
    weight = data_weight(store);
    deletes_look(store, reclaim, weight);
    period_look(store, reclaim, weight);
    file_look(store, reclaim);
    log_look(store, reclaim);
}
