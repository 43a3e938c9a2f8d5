// SPDX-License-Identifier: Apache-2.0
// What the node notes about itself: the number of shards, birth marks, folds, named records. Few
// and small, so they live in memory as a whole and in log and tree as everything else does.
#include "node/store/write/registry.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/feed/feed_log.h"
#include "node/store/read/absence.h"
#include "node/store/read/lookup.h"
#include "node/store/read/sums.h"
#include "node/store/write/acceptors.h"
#include "node/store/write/split.h"
#include "node/store/write/write_state.h"

#include <stdlib.h>

void write_state_init(struct store *store)
{
    store->writes = memory_new(sizeof *store->writes);
    tallies_init(&store->writes->tallies);
    store->writes->queue_budget.free_bytes = store->settings.expiry_bytes;
}

void write_state_done(struct store *store)
{
    for (uint32_t i = 0; i < store->meta_count; i++) {
        buffer_done(&store->metas[i]->value);
        free(store->metas[i]);
    }
    acceptors_done(store);
    tallies_done(&store->writes->tallies);
    key_set_done(&store->writes->provisional);
    arena_done(&store->writes->lapsed_arena);
    free(store->writes);
}

static bool is_shards(uint32_t shards)
{
    return shards > 0 && shards <= SHARDS_MAX && (shards & (shards - 1)) == 0;
}

int shards_set(struct store *store, uint32_t shards, uint64_t position)
{
    if (shards <= store->shards || !is_shards(shards))
        return ERR_INVALID;
    if (!store->shards) {
        store->shards = shards;
        store->replicas = memory_new(shards * sizeof *store->replicas);
        store->sums = sums_new(shards, store->settings.sum_pieces, store->settings.chunk_blocks);
    }
    while (store->shards < shards)
        shards_double(store);
    store->shards_position = position;
    store->shards_changed = true;
    return 0;
}

int record_append(struct store *store, const struct log_record *record, uint64_t *out)
{
    int err = store_admit(store, LOG_USE_RESERVE);

    return err ? err : log_append(&store->log, record, LOG_USE_RESERVE, out);
}

int store_set_shards(struct store *store, uint32_t shards, uint64_t *out_position)
{
    struct log_record record = {.type = LOG_SHARDS, .number = shards};
    uint64_t position;
    int err = is_shards(shards) && shards >= store->shards ? 0 : ERR_INVALID;

    if (!err && shards > store->shards) {
        err = record_append(store, &record, &position);
        if (!err)
            err = shards_set(store, shards, position);
    }
    if (!err)
        *out_position = store->shards_position;
    return err;
}

uint32_t store_shards(const struct store *store)
{
    return store->shards;
}

void born_apply(struct store *store, uint32_t shard)
{
    store->replicas[shard].born = true;
    store->replicas[shard].changed = true;
    store->replicas[shard].changes += 1; // so that the names of deleted keys are stripped
    store->clock_changes += 1;
    // Its dots may go from the dot log for want of room from now on.
    dot_log_keep_none(&store->dot_log);
}

int store_set_born(struct store *store, uint32_t shard, uint64_t *out_position)
{
    struct log_record record = {.type = LOG_BORN, .number = shard};
    struct replica *replica = &store->replicas[shard];
    int err;

    check(shard < store->shards);
    if (replica->born) {
        *out_position = log_end(&store->log);
        return 0;
    }
    err = record_append(store, &record, out_position);
    if (err)
        return err;
    born_apply(store, shard);
    return 0;
}

int fold_apply(struct store *store, const struct log_record *record, uint64_t position)
{
    if (record->number >= store->shards || record->clock.count != 1 ||
        !clock_folded(&record->clock))
        return ERR_DAMAGED;
    feed_log_note_fold(store, record->number, record->clock.runs[0], position);
    replica_gain(&store->replicas[record->number], &store->dot_log, record->number, &record->clock);
    replica_drop_fills(&store->replicas[record->number]);
    store->clock_changes += 1;
    return 0;
}

int store_fold(struct store *store, uint32_t shard, struct run fold, uint64_t *out_position)
{
    struct log_record record = {.type = LOG_FOLD, .number = shard, .clock = {&fold, 1, 1, NULL}};
    int err;

    check(shard < store->shards && store->replicas[shard].born && era_is_first(fold.actor));
    err = record_append(store, &record, out_position);
    return err ? err : fold_apply(store, &record, *out_position);
}

static struct meta_value *meta_find(const struct store *store, struct slice name)
{
    for (uint32_t i = 0; i < store->meta_count; i++) {
        if (slice_is(name, store->metas[i]->name))
            return store->metas[i];
    }
    return NULL;
}

static int meta_admit(const struct store *store, struct slice name, struct slice value)
{
    if (name.size == 0 || memchr(name.data, 0, name.size))
        return ERR_INVALID;
    if (name.size > META_NAME_MAX || value.size > META_VALUE_MAX)
        return ERR_TOO_LARGE;
    return store->meta_count == META_COUNT_MAX && !meta_find(store, name) ? ERR_TOO_LARGE : 0;
}

int meta_set(struct store *store, struct slice name, struct slice value)
{
    struct meta_value *meta = meta_find(store, name);
    int err = meta_admit(store, name, value);

    if (err)
        return err;
    if (!meta) {
        meta = memory_new(sizeof *meta);
        memcpy(meta->name, name.data, name.size);
        store->metas[store->meta_count++] = meta;
    }
    meta->value.size = 0;
    buffer_add_slice(&meta->value, value);
    meta->changed = true;
    return 0;
}

int store_meta_put(struct store *store, const char *name, struct slice value,
                   uint64_t *out_position)
{
    struct log_record record = {.type = LOG_META, .name = slice_of_text(name), .value = value};
    uint64_t position;
    int err = meta_admit(store, record.name, value);

    if (!err)
        err = record_append(store, &record, &position);
    if (!err)
        err = meta_set(store, record.name, value);
    if (!err)
        *out_position = position;
    return err;
}

int store_meta_get(const struct store *store, const char *name, struct buffer *out)
{
    const struct meta_value *meta = meta_find(store, slice_of_text(name));

    if (!meta)
        return ERR_NOT_FOUND;
    buffer_add_slice(out, buffer_slice(&meta->value));
    return 0;
}

// ---------------------------------------------------------------- erasing

// A replica made blank in bounded time, however large it is. No record is touched: a number of the
// replica goes up, and every record in a memtable that carries an older one is void, and no longer
// among those in order; so is all that the tree has of the shard (tree_void), until a checkpoint
// has purged it.
//
//     erase ─▶ tree_void ─▶ frozen: what is void is left out ─▶ purged, then written ─▶ finish
//
// Records of a fresh replica of the same shard carry the new number. Whoever reads goes through
// entry_find, memtable_next and walk_key.

// Dots that leave the dot log in one call. The last ones do with the record of the erasing: where
// that is refused, all can still be told of the replica.
enum { ERASE_DOTS = 4096 };

// A smaller shard fits into one slice of a purge (checkpoint/purge.h).
enum { PURGE_KEYS_MIN = 4096 };

void erase_apply(struct store *store, uint32_t shard)
{
    struct replica *replica = &store->replicas[shard];
    struct replica blank = {.counter = replica->counter,
                            .changes = replica->changes + 1,
                            .erasures = replica->erasures + 1,
                            .tree_void = true,
                            .changed = true};
    struct key_range range = shard_range(shard, store->shards);

    replica_prune(replica, &store->dot_log, shard, NULL, UINT64_MAX);
    check(replica->dots == 0);
    key_set_remove_range(&store->damaged_keys, &range);
    key_set_remove_range(&store->broken, &range);
    key_set_remove_range(&store->writes->provisional, &range);
    absence_forget(store, &range);
    tallies_forget(&store->writes->tallies, &range);
    for (int kind = 0; kind < EXPIRY_KINDS; kind++) // a running sweep must not lose its limits
        blank.sweep_limit_ms[kind] = replica->sweep_limit_ms[kind] ? 1 : 0;
    replica_done(replica);
    *replica = blank;
    memtable_void(store->active, &range);
    if (store->frozen)
        memtable_void(store->frozen, &range);
    check(replica_is_blank(replica));
    lookup_forget(store);
    store->clock_changes += 1;
}

int store_erase(struct store *store, uint32_t shard, uint64_t *out_position)
{
    struct log_record record = {.type = LOG_ERASE, .number = shard};
    struct replica *replica = &store->replicas[shard];
    struct key_range range = shard_range(shard, store->shards);
    int err;

    check(shard < store->shards);
    if (replica_is_blank(replica) && !key_set_next(&store->damaged_keys, &range)) {
        *out_position = log_end(&store->log);
        return 0;
    }
    if (replica->dots > ERASE_DOTS) {
        replica_prune(replica, &store->dot_log, shard, NULL, ERASE_DOTS);
        return ERR_AGAIN;
    }
    err = record_append(store, &record, out_position);
    if (err)
        return err;
    // A long purge starts now, so that the node reports it even if it gets no writes.
    store->checkpoint.is_wanted |= store_cache(store)->is_partial && replica->keys > PURGE_KEYS_MIN;
    erase_apply(store, shard);
    replica->forgotten = replica->counter;
    return 0;
}
