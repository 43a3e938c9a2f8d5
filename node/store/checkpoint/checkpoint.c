// SPDX-License-Identifier: Apache-2.0
// What is written is gathered on the loop's thread, cheaply: the memtable is exchanged for a new
// one, its entries are listed, and the few small things are encoded. Sorting, sums and the
// transactions are the job's.
//
// A commit that failed for want of room left the tree as it was, so it may be tried again. Any
// other failure is fatal: log and spool have everything, and the next start goes on from them.
#include "node/store/checkpoint/checkpoint.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/checkpoint/checkpoint_job.h"
#include "node/store/checkpoint/compression.h"
#include "node/store/checkpoint/purge.h"
#include "node/store/checkpoint/reclaim.h"
#include "node/store/checkpoint/relax.h"
#include "node/store/feed/feed_log.h"
#include "node/store/memory/state.h"
#include "node/store/read/absence.h"
#include "node/store/read/lookup.h"
#include "node/store/read/recount.h"
#include "node/store/write/acceptors.h"
#include "node/store/write/provisional.h"
#include "node/store/write/split.h"
#include "node/store/write/strip.h"

#include <stdlib.h>

// The tail holds the dots of a few seconds, and this share of the dot log at most.
enum { TAIL_MAX = 1 << 16, TAIL_SHARE = 16 };

// ---------------------------------------------------------------- gathering

// A record to write: u8 table, u8 key size, u32 size, key, record (not yet sealed; an empty one is
// removed).
static void load_begin(struct checkpoint_load *load, enum tree_table table, struct slice key)
{
    buffer_add_u8(&load->records, (uint8_t)table);
    buffer_add_u8(&load->records, (uint8_t)key.size);
    load->size_at = load->records.size;
    buffer_add_u32(&load->records, 0);
    buffer_add_slice(&load->records, key);
    load->record_at = record_begin(&load->records);
}

static void load_end(struct checkpoint_load *load)
{
    size_t size = load->records.size - load->record_at;

    check(size <= UINT32_MAX);
    bytes_put_u32(load->records.data + load->size_at, (uint32_t)size);
}

static void replicas_gather(struct store *store, struct checkpoint_load *load)
{
    for (uint32_t shard = 0; shard < store->shards; shard++) {
        struct replica *replica = &store->replicas[shard];
        uint8_t key[4];

        if (!replica->changed)
            continue;
        replica->changed = false;
        bytes_put_u32_big(key, shard);
        load_begin(load, TREE_CLOCKS, slice_of(key, sizeof key));
        replica_record_encode(replica, &load->records);
        load_end(load);
    }
}

static void meta_gather(struct checkpoint_load *load, const char *name, struct slice value)
{
    load_begin(load, TREE_META, slice_of_text(name));
    buffer_add_slice(&load->records, value);
    load_end(load);
}

static void acceptors_gather(struct store *store, struct checkpoint_load *load)
{
    struct buffer body = {0};
    char name[ACCEPTOR_NAME_SIZE];

    for (uint32_t shard = 0; store->acceptors && shard < store->shards; shard++) {
        body.size = 0;
        if (!acceptor_gather(store, shard, &body))
            continue;
        acceptor_name(shard, name);
        meta_gather(load, name, buffer_slice(&body));
    }
    buffer_done(&body);
}

static void dictionaries_gather(struct store *store, struct checkpoint_load *load)
{
    struct buffer body = {0};
    uint32_t removed = compression_gather(store, &body);
    char name[DICTIONARY_NAME_SIZE];

    if (body.size)
        meta_gather(load, COMPRESSION_NAME, buffer_slice(&body));
    buffer_done(&body);
    for (int slot = 0; slot < DICTIONARY_SLOTS; slot++) {
        for (int copy = 0; copy < DICTIONARY_COPIES && removed >> slot & 1; copy++) {
            load_begin(load, TREE_META, dictionary_name(slot, copy, name));
            load->records.size = load->record_at;
            load_end(load);
        }
    }
}

// The position comes last, see pages_free.
static void metas_gather(struct store *store, struct checkpoint_load *load)
{
    uint8_t index[INDEX_HEAD_SIZE];
    struct slice head = index_head(store, load->position, index);
    struct slice scrub = recount_gather(store);
    struct buffer provisional = {0};
    uint8_t position[17];
    uint8_t shards[4];
    uint8_t budget[8];

    for (uint32_t i = 0; i < store->meta_count; i++) {
        struct meta_value *meta = store->metas[i];
        char name[2 + META_NAME_MAX + 1] = "m:";

        if (!meta->changed)
            continue;
        meta->changed = false;
        memcpy(name + 2, meta->name, sizeof meta->name);
        meta_gather(load, name, buffer_slice(&meta->value));
    }
    if (store->shards_changed) {
        bytes_put_u32(shards, store->shards);
        meta_gather(load, "shards", slice_of(shards, sizeof shards));
    }
    if (store->damaged_keys.changed)
        meta_gather(load, "unknown", buffer_slice(&store->damaged_keys.keys));
    if (provisional_gather(store, &provisional))
        meta_gather(load, PROVISIONAL_NAME, buffer_slice(&provisional));
    buffer_done(&provisional);
    if (head.size)
        meta_gather(load, INDEX_HEAD_NAME, head);
    if (scrub.size)
        meta_gather(load, SCRUB_NAME, scrub);
    acceptors_gather(store, load);
    if (store->settings.reclaim_bytes) {
        bytes_put_u64(budget, (uint64_t)store->checkpointer->reclaim.budget);
        meta_gather(load, RECLAIM_NAME, slice_of(budget, sizeof budget));
        store->checkpointer->reclaim.is_unsaved = false;
    }
    store->shards_changed = false;
    store->damaged_keys.changed = false;
    bytes_put_u64(position, load->position);
    bytes_put_u64(position + 8, store->id);
    position[16] = store->checkpointer->checkpoint.clean;
    meta_gather(load, "position", slice_of(position, sizeof position));
}

// How many of the unsaved dots are written one by one: none while all fit the tail, else enough to
// leave room in it for some time.
static uint32_t dots_grown_old(const struct dot_log *log)
{
    uint32_t share = log->count_max / TAIL_SHARE;
    uint32_t tail_max = share < TAIL_MAX ? share : TAIL_MAX;
    uint32_t unsaved = log->count - log->saved;

    return unsaved > tail_max ? unsaved - tail_max / 2 : 0;
}

// The oldest of the unsaved dots get records of their own, the others are the tail.
static void dots_gather(struct store *store, struct checkpoint_load *load)
{
    const struct dot_entry *entry = NULL;
    size_t old = dots_grown_old(&store->dot_log);

    dot_log_index_all(&store->dot_log);
    load->dots = memory_new(old * sizeof *load->dots);
    load_begin(load, TREE_DOTS, slice_of_text(DOT_TAIL_NAME));
    while ((entry = dot_log_unsaved(&store->dot_log, entry))) {
        struct checkpoint_dot dot;

        dot_key(entry->shard, entry->dot, dot.key);
        memcpy(dot.tree_key, entry->tree_key, TREE_KEY_SIZE);
        if (load->dot_count < old)
            load->dots[load->dot_count++] = dot;
        else
            buffer_add(&load->records, &dot, sizeof dot);
    }
    if (load->records.size == load->record_at + TREE_RECORD_HEADER_SIZE)
        load->records.size = load->record_at; // there is no tail
    load_end(load);
    dot_log_saved(&store->dot_log, (uint32_t)old);
    load->gone = store->dot_log.gone;
    store->dot_log.gone = (struct buffer){0};
}

static void objects_gather(const struct memtable *table, struct checkpoint_load *load)
{
    load->objects = memory_new(memtable_keys(table) * sizeof *load->objects);
    load->object_count = memtable_list(table, load->objects);
}

// A spool has the records once more. That pays where they are less than the pages that one
// transaction would have to hold.
static bool is_for_steps(const struct store *store)
{
    const struct checkpoint *checkpoint = &store->checkpointer->checkpoint;
    uint64_t copied = room_copied(store, store->frozen);

    return checkpoint->load.object_count > 0 && copied > 2 * store->settings.step_bytes &&
           (copied > compression_estimate(store, memtable_record_bytes(store->frozen)) ||
            (checkpoint->is_stopping && room_may_postpone(store, copied, 0)));
}

void checkpoint_freeze(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpointer->checkpoint;
    struct checkpoint_load *load = &checkpoint->load;

    check(store->checkpoint.state == CHECKPOINT_IDLE && !store->frozen);
    borders_cut(store, UINT32_MAX);
    views_end(store);
    *load = (struct checkpoint_load){.position = log_cut(&store->log)};
    store->frozen = store->active;
    store->active = memtable_new(&store->extents);
    objects_gather(store->frozen, load);
    dots_gather(store, load);
    replicas_gather(store, load);
    index_gather(store, &load->index);
    load->feed = feed_log_gather(store);
    dictionaries_gather(store, load);
    metas_gather(store, load);
    sums_gather(store, load->position, &load->sums);
    purge_gather(store, load);
    checkpoint->sums = store->sums;
    load->spool.side = !store->spool.side;
    store->checkpoint.state = CHECKPOINT_FROZEN;
    checkpoint->step = is_for_steps(store) ? STEP_HEAD : STEP_WHOLE;
    store->checkpoint.spread = checkpoint->step == STEP_HEAD ? &checkpoint->spread : NULL;
    checkpoint->spread.step_bytes = store->settings.step_bytes;
    checkpoint->spread.step_us = 0;
    atomic_store(&checkpoint->spread.done, 0);
    checkpoint->done = 0;
    store->checkpoint.moved_ms = store->now_ms;
    checkpoint_hurry(store);
    store->has_spools |= checkpoint->step == STEP_HEAD;
    checkpoint->urgent = store->checkpoint.requested;
    store->checkpoint.requested = store->checkpoint.is_wanted = false;
    checkpoint->tree = store->tree;
}

static void checkpoint_done(struct checkpoint *checkpoint)
{
    free(checkpoint->load.objects);
    free(checkpoint->load.dots);
    buffer_done(&checkpoint->load.gone);
    free(checkpoint->load.voids);
    buffer_done(&checkpoint->load.records);
    buffer_done(&checkpoint->load.sums.head);
    buffer_done(&checkpoint->load.sums.broken);
    buffer_done(&checkpoint->load.sums.cuts);
    compressor_done(&checkpoint->load.compressor);
    index_load_done(&checkpoint->load.index);
    checkpoint->load = (struct checkpoint_load){0};
}

// ---------------------------------------------------------------- the states

void checkpoint_state_init(struct store *store)
{
    store->checkpointer = memory_new(sizeof *store->checkpointer);
}

void checkpoint_state_done(struct store *store)
{
    checkpoint_done(&store->checkpointer->checkpoint);
    free(store->checkpointer);
}

// Whether the tree lacks anything at all.
bool checkpoint_is_behind(const struct store *store)
{
    return log_end(&store->log) > store->covered || memtable_keys(store->active) > 0 ||
           (store->spool.bytes && !store->frozen) || sums_behind(store) || index_is_behind(store) ||
           compression_is_behind(store) || recount_is_behind(store) ||
           store->checkpointer->reclaim.is_unsaved;
}

// A full memtable waits for a running sweep, so that its expired keys never reach the data file.
static bool memtable_is_due(const struct store *store)
{
    return checkpoint_presses(store) &&
           (store_sweep_status(store)->state != SWEEP_RUNNING || checkpoint_is_overdue(store));
}

bool checkpoint_due(const struct store *store)
{
    if (store->checkpoint.state != CHECKPOINT_IDLE || compact_copying(store) ||
        store->checkpointer->checkpoint.is_stopping)
        return false;
    return memtable_is_due(store) || feed_log_presses(store) ||
           ((store->checkpoint.requested || store->checkpoint.is_wanted) &&
            checkpoint_is_behind(store)) ||
           store->now_ms >= room_due_ms(store) || store->now_ms >= purge_due(store);
}

static void run(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpointer->checkpoint;

    check(store->frozen && checkpoint->load.needs_synced <= store->log.synced);
    store->checkpoint.state = CHECKPOINT_RUNNING;
    checkpoint->tight = room_is_short(store);
    checkpoint->load.prefetches = store_cache(store)->is_partial && store->tree->calls->prefetch;
    checkpoint->job.work = checkpoint_work;
    store->tree->calls->submit(store->tree, &checkpoint->job);
}

// The tree has its new position: with the objects, or with their spool.
static void position_adopt(struct store *store)
{
    struct checkpoint_load *load = &store->checkpointer->checkpoint.load;

    check(load->position >= store->covered);
    store->covered = load->position;
    store->spool = load->spool;
    store->marked_clean = store->checkpointer->checkpoint.clean;
    purge_adopt(store, load);
    index_written(store, &load->index);
    feed_log_written(store);
    log_drop(&store->log, store->covered);
}

// Moves a spooled object that is not yet in its place to the active memtable, unless that has a
// newer state or the shard was erased. The result is what a start would load.
static void object_carry(struct store *store, const uint8_t *tree_key)
{
    const struct memtable_entry *old = entry_find(store, store->frozen, tree_key);
    struct memtable_entry *entry = entry_find(store, store->active, tree_key);

    if (!old)
        return;
    if (!entry) {
        entry = memtable_set(store->active, tree_key, old->erasures,
                             slice_of(old->record, old->size), old->position);
        entry->has_rest = old->has_rest;
    }
    entry->beneath = entry->is_spooled = true;
}

// Returns true if a closing store leaves the remaining objects in the spool. The last checkpoint
// replaces any earlier spool, so it takes over that spool's objects.
static bool spool_leave(struct store *store)
{
    const struct checkpoint *checkpoint = &store->checkpointer->checkpoint;
    const struct checkpoint_load *load = &checkpoint->load;
    uint64_t all = load->object_count, left = all - load->from;
    uint64_t bytes = memtable_bytes(store->frozen) * left / all + memtable_bytes(store->active);

    if (!checkpoint->is_stopping ||
        !room_may_postpone(store, room_copied(store, store->frozen) * left / all,
                           checkpoint->clean ? 0 : bytes))
        return false;
    for (size_t i = load->from; i < all && !checkpoint->clean; i++)
        object_carry(store, load->objects[i].entry->tree_key);
    return true;
}

static void objects_adopt(struct store *store, struct checkpoint_load *load)
{
    broken_take(store, buffer_slice(&load->sums.broken));
    absence_adopt_all(store, &load->sums.cuts);
    absence_adopt_deferred(store);
    if (store->sums && !key_set_count(&store->broken))
        sums_merge(store->sums, store->shards);
    load->from = load->to;
}

// Takes over what a job has done. Returns whether another one follows, which is prepared then.
static bool step_adopt(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpointer->checkpoint;
    struct checkpoint_load *load = &checkpoint->load;

    if (checkpoint->step == STEP_TIDY) {
        store->has_spools = !load->is_tidy;
        return false;
    }
    if (store->sums)
        sums_adopt(store->sums);
    if (checkpoint->step != STEP_OBJECTS)
        position_adopt(store);
    objects_adopt(store, load);
    if (load->from < load->object_count) {
        if (spool_leave(store))
            return false;
        checkpoint->step = STEP_OBJECTS;
        sums_gather_more(store, &load->sums);
        return true;
    }
    store->spool.bytes = 0;
    checkpoint->step = STEP_TIDY;
    atomic_store(&checkpoint->spread.done, SPREAD_WHOLE);
    return store->has_spools;
}

static void finish(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpointer->checkpoint;

    store->checkpoints += 1;
    checkpoint->ended_ms = store->now_ms;
    strip_again(store);
    store->tree_bytes = store->tree->calls->used(store->tree);
    compression_written(store);
    memtable_free(store->frozen);
    store->frozen = NULL;
    absence_adopt_deferred(store);
    store->checkpoint.spread = NULL;
    relax_later(store, checkpoint->load.object_count);
    checkpoint_done(checkpoint);
    store->checkpoint.state = CHECKPOINT_IDLE;
    store->log.yields = false;
    store->replayed_bytes = 0;
    room_look(store);
}

static int ended(struct store *store, uint64_t now_ms)
{
    struct checkpoint *checkpoint = &store->checkpointer->checkpoint;
    int err = checkpoint->job.err;

    if (err == ERR_MAP_FULL)
        err = store->tree->calls->grow(store->tree);
    else if (!err && !step_adopt(store)) {
        finish(store);
        return 0;
    }
    if (err == ERR_DISK_FULL) {
        index_yield(store);
        feed_log_yield(store);
    }
    if (err == ERR_DISK_FULL && !log_release_reserve(&store->log)) {
        store->checkpoint.state = CHECKPOINT_WAITING;
        checkpoint->retry_at_ms = now_ms + store->settings.retry_ms;
        return 0;
    }
    if (err && err != ERR_DISK_FULL)
        return ERR_IO;
    run(store);
    return 0;
}

int checkpoint_poll(struct store *store, uint64_t now_ms)
{
    struct checkpoint *checkpoint = &store->checkpointer->checkpoint;
    int err = 0;

    if (store->checkpoint.state == CHECKPOINT_RUNNING && store->tree->calls->poll(store->tree))
        err = ended(store, now_ms);
    if (store->checkpoint.state == CHECKPOINT_WAITING && now_ms >= checkpoint->retry_at_ms)
        run(store);
    return err;
}

void checkpoint_begin(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpointer->checkpoint;

    if (checkpoint_due(store))
        checkpoint_freeze(store);
    if (store->checkpoint.state != CHECKPOINT_FROZEN)
        return;
    store->log.want_sync = true;
    if (store->log.synced >= checkpoint->load.needs_synced)
        run(store);
}

static int place_step(struct store *store, struct checkpoint *checkpoint)
{
    struct tree *tree = store->tree;

    checkpoint->load.sums.head.size = 0;
    sums_gather(store, store->covered, &checkpoint->load.sums);
    tree->calls->submit(tree, &checkpoint->job);
    do
        tree->calls->wait(tree);
    while (!tree->calls->poll(tree));
    if (checkpoint->job.err) {
        sums_cancel(store->sums);
        return checkpoint->job.err == ERR_MAP_FULL ? tree->calls->grow(tree) : checkpoint->job.err;
    }
    sums_adopt(store->sums);
    objects_adopt(store, &checkpoint->load);
    return 0;
}

int checkpoint_place_spooled(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpointer->checkpoint;
    struct checkpoint_load *load = &checkpoint->load;
    int err = 0;

    views_end(store);
    *checkpoint = (struct checkpoint){
        .job.work = checkpoint_work,
        .tree = store->tree,
        .sums = store->sums,
        .step = STEP_OBJECTS,
        .spread = {.step_bytes = store->settings.step_bytes, .filled = SPREAD_WHOLE},
        .load = {.is_part = true, .prefetches = store->tree->calls->prefetch != NULL}};
    objects_gather(store->active, load);
    memtable_sort(load->objects, load->object_count);
    while (!err && load->from < load->object_count)
        err = place_step(store, checkpoint);
    for (size_t i = 0; err && i < load->object_count; i++)
        load->objects[i].entry->beneath = true;
    checkpoint_done(checkpoint);
    if (err)
        return err;
    index_drop_notes(store);
    memtable_free(store->active);
    store->active = memtable_new(&store->extents);
    return 0;
}

void checkpoint_hurry(struct store *store)
{
    atomic_store(&store->checkpointer->checkpoint.spread.filled, SPREAD_WHOLE);
}

void checkpoint_spread(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpointer->checkpoint;
    uint32_t done;

    if (store->checkpoint.state != CHECKPOINT_RUNNING)
        return;
    done = atomic_load(&checkpoint->spread.done) + atomic_load(&store->tree->read_aheads);
    if (done != checkpoint->done)
        store->checkpoint.moved_ms = store->now_ms;
    checkpoint->done = done;
    if (checkpoint->urgent || store->checkpoint.requested || room_is_short(store))
        checkpoint_hurry(store);
    else
        atomic_store(&checkpoint->spread.filled, room_filled(store, checkpoint->load.position));
}

uint64_t checkpoint_position(const struct store *store)
{
    return store->checkpointer->checkpoint.load.needs_synced;
}

uint64_t checkpoint_retry_due(const struct store *store)
{
    return store->checkpoint.state == CHECKPOINT_WAITING
               ? store->checkpointer->checkpoint.retry_at_ms
               : UINT64_MAX;
}

void checkpoint_stop(struct store *store)
{
    store->checkpointer->checkpoint.is_stopping = true;
}

void checkpoint_mark_clean(struct store *store)
{
    store->checkpointer->checkpoint.clean = true;
}
