// SPDX-License-Identifier: Apache-2.0
#include "node/store/checkpoint/relax.h"

#include "node/store/checkpoint/checkpointer.h"

enum {
    LOOK_MS = 10000,     // how often
    SHRINK_MS = 5,       // between two extents that are given back
    LARGE_KEYS = 4096,   // that a checkpoint writes: some ten MiB of pages
    CALM_KEYS = 1000,    // so many new ones between two looks are hardly any,
    CALM_BYTES = 8 << 20 // and so much of the log
};

// A larger one takes too long to open: its pages in memory are let go one by one.
static const uint64_t TREE_BYTES_MAX = UINT64_C(2) << 30;

static void look_later(struct store *store)
{
    store->checkpointer->relax.due_ms = store->now_ms + LOOK_MS;
    store->checkpointer->relax.keys = memtable_keys(store->active);
    store->checkpointer->relax.position = log_end(&store->log);
}

void relax_later(struct store *store, size_t keys)
{
    struct relax *relax = &store->checkpointer->relax;

    if (keys >= LARGE_KEYS || relax->reopens)
        relax->reopens = store->tree_bytes <= TREE_BYTES_MAX;
    if (relax->reopens || store->extents.spare.size > 0 ||
        store->covered >= relax->trimmed + store->settings.segment_bytes)
        relax->state = RELAX_WATCHING;
    look_later(store);
}

uint64_t relax_due(const struct store *store)
{
    return store->checkpointer->relax.state == RELAX_IDLE ? UINT64_MAX
                                                          : store->checkpointer->relax.due_ms;
}

static bool is_busy(const struct store *store)
{
    return store->checkpoint.state != CHECKPOINT_IDLE || compact_copying(store) ||
           memtable_keys(store->active) >= store->checkpointer->relax.keys + CALM_KEYS ||
           log_end(&store->log) >= store->checkpointer->relax.position + CALM_BYTES;
}

int relax_turn(struct store *store)
{
    struct relax *relax = &store->checkpointer->relax;
    bool reopens = relax->reopens;

    if (store->now_ms < relax_due(store))
        return 0;
    if (relax->state == RELAX_WATCHING) {
        if (is_busy(store)) {
            look_later(store);
            return 0;
        }
        log_trim(&store->log);
        relax->trimmed = store->covered;
    }
    relax->state = extent_pool_shrink(&store->extents) ? RELAX_GIVING : RELAX_IDLE;
    relax->reopens = false;
    relax->due_ms = store->now_ms + SHRINK_MS;
    return reopens ? store->tree->calls->reopen(store->tree) : 0;
}
