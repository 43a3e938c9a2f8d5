// SPDX-License-Identifier: Apache-2.0
#include "node/store/checkpoint/reclaim.h"

#include "node/store/checkpoint/checkpointer.h"
#include "node/store/checkpoint/compact.h"

enum {
    LOOK_MS = 1000,
    IDLE_LOOKS = 10,
    IDLE_BYTES = 64, // between two looks; an idle node still tests its disk with tiny writes
    KEY_BYTES = 128, // of the data file for a record, besides its value
};

// Deletes take little space in the memtable, so they could stay there indefinitely.
static void deletes_look(struct store *store, struct reclaim *reclaim)
{
    uint64_t weight = 0;

    for (uint32_t shard = 0; shard < store->shards; shard++)
        weight += store->replicas[shard].bytes + store->replicas[shard].keys * KEY_BYTES;
    if (weight > reclaim->weight)
        reclaim->weight = weight;
    if (reclaim->weight - weight < reclaim->weight / 4 ||
        store->tree_bytes < store->settings.reclaim_bytes || weight == reclaim->weight)
        return;
    reclaim->weight = weight;
    store->checkpoint.requested = true;
}

static void file_look(struct store *store, struct reclaim *reclaim)
{
    uint64_t live = store->room.live;
    bool pays;

    if (!reclaim->peak)
        reclaim->peak = store->room.file;
    if (live > reclaim->peak)
        reclaim->peak = live;
    pays = live <= reclaim->peak / 2 && reclaim->peak - live >= store->settings.reclaim_bytes;
    if ((pays || store->checkpointer->compression.wants_compaction) &&
        store->now_ms >= reclaim->retry_at_ms && store->checkpointer->compact.phase == COMPACT_NONE)
        compact_start_automatic(store);
}

static void log_look(struct store *store, struct reclaim *reclaim)
{
    uint64_t end = log_end(&store->log);

    reclaim->idle_looks = end - reclaim->position <= IDLE_BYTES ? reclaim->idle_looks + 1 : 0;
    reclaim->position = end;
    if (reclaim->idle_looks == IDLE_LOOKS && end - store->covered > store->settings.segment_bytes)
        store->checkpoint.requested = true;
}

uint64_t reclaim_due(const struct store *store)
{
    return store->settings.reclaim_bytes ? store->checkpointer->reclaim.due_ms : UINT64_MAX;
}

void reclaim_turn(struct store *store)
{
    struct reclaim *reclaim = &store->checkpointer->reclaim;

    if (!store->settings.reclaim_bytes ||
        (store->now_ms < reclaim->due_ms && store->checkpoints == reclaim->checkpoints))
        return;
    reclaim->checkpoints = store->checkpoints;
    reclaim->due_ms = store->now_ms + LOOK_MS;
    deletes_look(store, reclaim);
    file_look(store, reclaim);
    log_look(store, reclaim);
}
