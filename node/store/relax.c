// SPDX-License-Identifier: Apache-2.0
#include "node/store/relax.h"

#include "node/store/state.h"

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
    store->relax.due_ms = store->now_ms + LOOK_MS;
    store->relax.keys = memtable_keys(store->active);
    store->relax.position = log_end(&store->log);
}

void relax_later(struct store *store, size_t keys)
{
    struct relax *relax = &store->relax;

    if (keys >= LARGE_KEYS || relax->reopens)
        relax->reopens = store->tree_bytes <= TREE_BYTES_MAX;
    relax->wanted = relax->reopens || store->extents.spare.size > 0;
    relax->is_calm = false;
    look_later(store);
}

static bool is_busy(const struct store *store)
{
    return store->checkpoint.state != CHECKPOINT_IDLE || compact_copying(store) ||
           memtable_keys(store->active) >= store->relax.keys + CALM_KEYS ||
           log_end(&store->log) >= store->relax.position + CALM_BYTES;
}

int relax_turn(struct store *store)
{
    struct relax *relax = &store->relax;
    bool reopens = relax->reopens;

    if (!relax->wanted || store->now_ms < relax->due_ms)
        return 0;
    if (!relax->is_calm && is_busy(store)) {
        look_later(store);
        return 0;
    }
    if (!relax->is_calm)
        log_trim(&store->log);
    relax->is_calm = true;
    relax->reopens = false;
    relax->wanted = extent_pool_shrink(&store->extents);
    relax->due_ms = store->now_ms + SHRINK_MS;
    return reopens ? store->tree->calls->reopen(store->tree) : 0;
}
