// SPDX-License-Identifier: Apache-2.0
// What is written is gathered on the loop's thread, cheaply: the memtable is exchanged for a new
// one, its entries are listed, and the few small things are encoded. Sorting, sums and the
// transaction are the job's.
//
// A commit that failed for want of room left the tree as it was, so it may be tried again. Any
// other failure is fatal: the log has everything, and the next start goes on from it.
#include "node/store/checkpoint.h"

#include "base/check.h"
#include "base/err.h"
#include "base/expect.h"
#include "node/store/lookup.h"
#include "node/store/split.h"
#include "node/store/state.h"

#include <stdlib.h>

// The tail holds the dots of a few seconds, and this share of the dot log at most.
enum { TAIL_MAX = 1 << 16, TAIL_SHARE = 16 };

// Records of an erased shard that one transaction removes.
enum { PURGE_STEP = 10000 };

// A checkpoint of so many frees megabytes: a transaction more costs little beside it.
enum { LARGE_OBJECTS = 1024 };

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

// The position comes last, see pages_free.
static void metas_gather(struct store *store, struct checkpoint_load *load)
{
    uint8_t index[INDEX_HEAD_SIZE];
    struct slice head = index_head(store, load->position, index);
    uint8_t position[17];
    uint8_t shards[4];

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
    if (head.size)
        meta_gather(load, INDEX_HEAD_NAME, head);
    acceptors_gather(store, load);
    store->shards_changed = false;
    store->damaged_keys.changed = false;
    bytes_put_u64(position, load->position);
    bytes_put_u64(position + 8, store->id);
    position[16] = store->checkpoint.clean;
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

static void voids_gather(struct store *store, struct checkpoint_load *load)
{
    for (uint32_t shard = 0; shard < store->shards; shard++) {
        const struct replica *replica = &store->replicas[shard];

        if (!replica->tree_void)
            continue;
        load->voids = memory_grow(load->voids, (load->void_count + 1) * sizeof *load->voids);
        load->voids[load->void_count++] =
            (struct checkpoint_void){shard_range(shard, store->shards), replica->erasures};
    }
}

static void objects_gather(struct store *store, struct checkpoint_load *load)
{
    load->objects = memory_new(memtable_keys(store->frozen) * sizeof *load->objects);
    load->object_count = memtable_list(store->frozen, load->objects);
}

void checkpoint_freeze(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpoint;
    struct checkpoint_load *load = &checkpoint->load;

    check(checkpoint->state == CHECKPOINT_IDLE && !store->frozen);
    borders_cut(store, UINT32_MAX);
    views_end(store);
    *load = (struct checkpoint_load){.position = log_cut(&store->log)};
    store->frozen = store->active;
    store->active = memtable_new();
    voids_gather(store, load);
    objects_gather(store, load);
    dots_gather(store, load);
    replicas_gather(store, load);
    index_gather(store, &load->index);
    metas_gather(store, load);
    sums_gather(store);
    checkpoint->state = CHECKPOINT_FROZEN;
    checkpoint->requested = false;
    checkpoint->tree = store->tree;
}

void checkpoint_done(struct checkpoint *checkpoint)
{
    free(checkpoint->load.objects);
    free(checkpoint->load.dots);
    buffer_done(&checkpoint->load.gone);
    free(checkpoint->load.voids);
    buffer_done(&checkpoint->load.records);
    buffer_done(&checkpoint->load.sums_head);
    buffer_done(&checkpoint->load.broken);
    index_load_done(&checkpoint->load.index);
    checkpoint->load = (struct checkpoint_load){0};
}

// ---------------------------------------------------------------- the job

static int object_write(struct tree *tree, struct memtable_entry *entry)
{
    struct slice key = slice_of(entry->tree_key, TREE_KEY_SIZE);
    int err;

    if (entry->record)
        err = record_put(tree, TREE_OBJECTS, key, entry->record, entry->size);
    else
        err = tree->calls->remove(tree, TREE_OBJECTS, key);
    if (err)
        return err;
    if (entry->record && entry->has_rest)
        return tree->calls->put(tree, TREE_RESTS, key, slice_of("", 0));
    return tree->calls->remove(tree, TREE_RESTS, key);
}

// In the order of their keys entries lie far apart: those that come next are fetched meanwhile, and
// the records of the nearer ones.
static int objects_write(struct tree *tree, const struct memtable_order *objects, size_t count)
{
    enum { AHEAD = 4 };
    int err = 0;

    for (size_t i = 0; i < count && !err; i++) {
        if (i + 2 * AHEAD < count) {
            expect_bytes(objects[i + 2 * AHEAD].entry, sizeof(struct memtable_entry));
            memtable_expect_record(objects[i + AHEAD].entry);
        }
        err = object_write(tree, objects[i].entry);
    }
    return err;
}

// Of dots, with or without what stands behind their keys.
static int dot_compare_keys(const void *left, const void *right)
{
    return memcmp(left, right, DOT_KEY_SIZE);
}

static int dots_write(struct tree *tree, struct checkpoint_load *load)
{
    int err = 0;

    if (load->dot_count)
        qsort(load->dots, load->dot_count, sizeof *load->dots, dot_compare_keys);
    if (load->gone.size)
        qsort(load->gone.data, load->gone.size / DOT_KEY_SIZE, DOT_KEY_SIZE, dot_compare_keys);
    for (size_t at = 0; at < load->gone.size && !err; at += DOT_KEY_SIZE)
        err = tree->calls->remove(tree, TREE_DOTS, slice_of(load->gone.data + at, DOT_KEY_SIZE));
    for (size_t i = 0; i < load->dot_count && !err; i++) {
        uint8_t record[TREE_RECORD_HEADER_SIZE + TREE_KEY_SIZE] = {[8] = STORE_FORMAT};

        memcpy(record + TREE_RECORD_HEADER_SIZE, load->dots[i].tree_key, TREE_KEY_SIZE);
        err = record_put(tree, TREE_DOTS, slice_of(load->dots[i].key, DOT_KEY_SIZE), record,
                         sizeof record);
    }
    return err;
}

static int records_write(struct tree *tree, struct checkpoint_load *load)
{
    size_t at = 0;
    int err = 0;

    while (at < load->records.size && !err) {
        uint8_t *head = load->records.data + at;
        enum tree_table table = head[0];
        struct slice key = slice_of(head + 6, head[1]);
        uint32_t size = bytes_u32(head + 2);

        err = size ? record_put(tree, table, key, head + 6 + key.size, size)
                   : tree->calls->remove(tree, table, key);
        at += 6 + key.size + size;
    }
    return err;
}

// In transactions of their own, so that the pages which one changes stay few. A crash between them
// leaves a tree that lacks some of an erased shard's records at a position before the erasing; the
// log has that erasing on stable storage, and whatever its replay makes of the rest before, it
// makes nothing of it then.
static int void_purge(const struct checkpoint *checkpoint, const struct checkpoint_void *gone,
                      enum tree_table table)
{
    struct tree *tree = checkpoint->tree;
    uint32_t removed;
    int err;

    do {
        err = tree->calls->begin(tree);
        if (err)
            return err;
        err = tree->calls->remove_some(tree, table, &gone->range, PURGE_STEP, &removed);
        if (!err && removed && table == TREE_OBJECTS)
            err = sums_purge(tree, checkpoint->sums, &checkpoint->load);
        if (!err && removed)
            err = tree->calls->commit(tree);
        if (err || !removed)
            tree->calls->abort(tree);
    } while (!err && removed == PURGE_STEP);
    return err;
}

static int voids_purge(const struct checkpoint *checkpoint)
{
    const struct checkpoint_load *load = &checkpoint->load;
    int err = 0;

    for (size_t i = 0; i < load->void_count && !err; i++) {
        err = void_purge(checkpoint, &load->voids[i], TREE_OBJECTS);
        if (!err)
            err = void_purge(checkpoint, &load->voids[i], TREE_RESTS);
    }
    return err;
}

// LMDB uses pages that a transaction freed again from the second one after it on, so here is one
// that changes nothing. Where there is little room the next checkpoint needs those pages; and the
// file would keep room for two large checkpoints, where one is enough.
static int pages_free(struct tree *tree, struct checkpoint_load *load)
{
    struct slice key = slice_of_text("position");
    struct slice position =
        slice_of(load->records.data + load->record_at, load->records.size - load->record_at);
    int err = tree->calls->begin(tree);

    if (err)
        return err;
    err = tree->calls->put(tree, TREE_META, key, position);
    if (!err)
        err = tree->calls->commit(tree);
    if (err)
        tree->calls->abort(tree);
    return err == ERR_DISK_FULL || err == ERR_MAP_FULL ? 0 : err; // all is in the tree
}

static int checkpoint_work(struct tree_job *job)
{
    struct checkpoint *checkpoint = (struct checkpoint *)job;
    struct checkpoint_load *load = &checkpoint->load;
    struct tree *tree = checkpoint->tree;
    int err = voids_purge(checkpoint);

    index_write(&load->index);
    if (!err)
        err = tree->calls->begin(tree);
    if (err)
        return err;
    memtable_sort(load->objects, load->object_count);
    err = objects_write(tree, load->objects, load->object_count);
    if (!err)
        err = dots_write(tree, load);
    if (!err)
        err = records_write(tree, load);
    if (!err)
        err = sums_write(tree, checkpoint->sums, load);
    if (!err)
        err = tree->calls->commit(tree);
    if (err)
        tree->calls->abort(tree);
    if (!err && (checkpoint->tight || load->object_count >= LARGE_OBJECTS))
        err = pages_free(tree, load);
    return err;
}

// ---------------------------------------------------------------- the states

// Whether the tree lacks anything at all.
bool checkpoint_is_behind(const struct store *store)
{
    return log_end(&store->log) > store->covered || memtable_keys(store->active) > 0 ||
           sums_behind(store) || index_is_behind(store);
}

bool checkpoint_due(const struct store *store)
{
    if (store->checkpoint.state != CHECKPOINT_IDLE || compact_copying(store))
        return false;
    return checkpoint_presses(store) || checkpoint_pages(store) > 0 ||
           (store->checkpoint.requested && checkpoint_is_behind(store)) ||
           store->now_ms >= room_due_ms(store);
}

static void run(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpoint;

    check(store->frozen && checkpoint->load.position <= store->log.synced);
    checkpoint->state = CHECKPOINT_RUNNING;
    checkpoint->tight = room_is_short(store);
    checkpoint->job.work = checkpoint_work;
    store->tree->calls->submit(store->tree, &checkpoint->job);
}

static void finish(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpoint;

    check(checkpoint->load.position >= store->covered);
    if (store->sums)
        sums_adopt(store->sums);
    store->covered = checkpoint->load.position;
    store->marked_clean = checkpoint->clean;
    store->checkpoints += 1;
    store->rests_empty = false;
    store->strip_again = true;
    for (size_t i = 0; i < checkpoint->load.void_count; i++) {
        const struct checkpoint_void *gone = &checkpoint->load.voids[i];
        struct key_range left = gone->range;

        while (!range_is_empty(&left)) {
            struct replica *replica = &store->replicas[range_pass_shard(&left, store->shards)];

            if (replica->erasures == gone->erasures)
                replica->tree_void = false;
        }
    }
    broken_take(store, buffer_slice(&checkpoint->load.broken));
    store->tree_bytes = store->tree->calls->used(store->tree);
    index_written(store, &checkpoint->load.index);
    memtable_free(store->frozen);
    store->frozen = NULL;
    relax_later(store, checkpoint->load.object_count);
    checkpoint_done(checkpoint);
    checkpoint->state = CHECKPOINT_IDLE;
    log_drop(&store->log, store->covered);
    store->log.yields = false;
    store->replayed_bytes = 0;
    room_look(store);
}

static int ended(struct store *store, uint64_t now_ms)
{
    struct checkpoint *checkpoint = &store->checkpoint;
    int err = checkpoint->job.err;

    if (err == ERR_MAP_FULL)
        err = store->tree->calls->grow(store->tree);
    else if (!err) {
        finish(store);
        return 0;
    }
    if (err == ERR_DISK_FULL)
        index_yield(store);
    if (err == ERR_DISK_FULL && !log_release_reserve(&store->log)) {
        checkpoint->state = CHECKPOINT_WAITING;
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
    struct checkpoint *checkpoint = &store->checkpoint;
    int err = 0;

    if (checkpoint->state == CHECKPOINT_RUNNING && store->tree->calls->poll(store->tree))
        err = ended(store, now_ms);
    if (checkpoint->state == CHECKPOINT_WAITING && now_ms >= checkpoint->retry_at_ms)
        run(store);
    return err;
}

void checkpoint_begin(struct store *store)
{
    struct checkpoint *checkpoint = &store->checkpoint;

    if (checkpoint_due(store))
        checkpoint_freeze(store);
    if (checkpoint->state != CHECKPOINT_FROZEN)
        return;
    store->log.want_sync = true;
    if (store->log.synced >= checkpoint->load.position)
        run(store);
}

void store_checkpoint(struct store *store)
{
    store->checkpoint.requested = true;
}
