// SPDX-License-Identifier: Apache-2.0
// A job that fails for want of room is done again from its beginning, so each may be: what it has
// committed until then it writes or removes once more.
#include "node/store/checkpoint/checkpoint_job.h"

#include "base/err.h"
#include "node/store/checkpoint/spool.h"
#include "node/store/feed/feed_log.h"
#include "node/store/wal/record.h"

#include <stdlib.h>

// Records of an erased shard that one transaction removes.
enum { PURGE_STEP = 10000 };

// A checkpoint of so many frees megabytes: a transaction more costs little beside it.
enum { LARGE_OBJECTS = 1024 };

// A sum of no keys reports only whether there is one, and does not go on to the next page.
static int beneath_find(struct tree *tree, struct memtable_entry *entry)
{
    struct tree_sum shown = {0};
    struct key_range key;
    int err;

    memcpy(key.first, entry->tree_key, TREE_KEY_SIZE);
    memcpy(key.last, entry->tree_key, TREE_KEY_SIZE);
    err = tree->calls->sum_next(tree, &key, 0, &shown);
    entry->beneath = shown.more;
    return err;
}

static int object_write(struct tree *tree, struct memtable_entry *entry)
{
    struct slice key = slice_of(entry->tree_key, TREE_KEY_SIZE);
    int err = entry->is_spooled ? beneath_find(tree, entry) : 0;

    if (err)
        return err;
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

// The page that a write has read may have been evicted before its checkpoint.
static void objects_prefetch(struct tree *tree, struct checkpoint_load *load)
{
    enum { AHEAD = 64 };

    while (load->prefetched < load->object_count && load->prefetched < load->to + AHEAD)
        tree->calls->prefetch(tree, load->objects[load->prefetched++].entry->tree_key);
}

// From load->from on, until the transaction has changed so much; one at least.
static int objects_write(struct tree *tree, struct checkpoint_load *load, uint64_t changed_max)
{
    int err = 0;

    load->to = load->from;
    while (!err && load->to < load->object_count && tree->calls->changed(tree) < changed_max) {
        if (load->prefetches)
            objects_prefetch(tree, load);
        memtable_expect_next(&load->objects[load->to], load->object_count - load->to);
        compressor_apply(&load->compressor, &load->objects[load->to]);
        err = object_write(tree, load->objects[load->to++].entry);
    }
    return err;
}

// Of dots, with or without what stands behind their keys.
static int dot_compare_keys(const void *left, const void *right)
{
    return memcmp(left, right, DOT_KEY_SIZE);
}

// The dots of one shard mostly come and go in order.
static void dots_sort(void *dots, size_t count, size_t size)
{
    const uint8_t *bytes = dots;
    size_t sorted = 1;

    while (sorted < count &&
           dot_compare_keys(bytes + (sorted - 1) * size, bytes + sorted * size) <= 0)
        sorted += 1;
    if (sorted < count)
        qsort(dots, count, size, dot_compare_keys);
}

static int dots_write(struct tree *tree, struct checkpoint_load *load)
{
    int err = 0;

    dots_sort(load->dots, load->dot_count, sizeof *load->dots);
    dots_sort(load->gone.data, load->gone.size / DOT_KEY_SIZE, DOT_KEY_SIZE);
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
static struct sums_change change_of(const struct checkpoint *checkpoint)
{
    const struct checkpoint_load *load = &checkpoint->load;

    return (struct sums_change){
        load->objects + load->from, load->to - load->from, load->voids,
        load->void_count,           load->from == 0,       checkpoint->tight};
}

static int sums_commit(struct checkpoint *checkpoint)
{
    struct sums_change change = change_of(checkpoint);

    return sums_write(checkpoint->tree, checkpoint->sums, &change, &checkpoint->load.sums);
}

// After a crash, records that have outlived their checksums count as strays. So a slice takes one
// transaction, which leaves the checksums of later voids alone.
static int void_purge(const struct checkpoint *checkpoint, const struct checkpoint_void *gone,
                      enum tree_table table)
{
    struct sums_change change = change_of(checkpoint);
    struct tree *tree = checkpoint->tree;
    uint32_t step = gone->is_slice ? UINT32_MAX : PURGE_STEP, removed;
    int err;

    change.void_count = (size_t)(gone - change.voids) + 1;
    do {
        err = tree->calls->begin(tree);
        if (err)
            return err;
        err = tree->calls->remove_some(tree, table, &gone->range, step, &removed);
        if (!err && removed && table == TREE_OBJECTS)
            err = sums_purge(tree, checkpoint->sums, &change);
        if (!err && removed)
            err = tree->calls->commit(tree);
        if (err || !removed)
            tree->calls->abort(tree);
    } while (!err && removed == step);
    return err;
}

static int voids_verify(const struct checkpoint *checkpoint)
{
    const struct sums_change change = change_of(checkpoint);
    struct tree *tree = checkpoint->tree;
    int err = tree->calls->begin(tree);

    if (!err)
        err = sums_before_purge(tree, checkpoint->sums, &change);
    tree->calls->abort(tree);
    return err;
}

static int voids_purge(const struct checkpoint *checkpoint)
{
    const struct checkpoint_load *load = &checkpoint->load;
    int err = load->void_count ? voids_verify(checkpoint) : 0;

    for (size_t i = 0; i < load->void_count && !err; i++) {
        err = void_purge(checkpoint, &load->voids[i], TREE_OBJECTS);
        if (!err)
            err = void_purge(checkpoint, &load->voids[i], TREE_RESTS);
    }
    return err;
}

// The last of the records. With a spool it names that, and so is refused by programs that would
// miss its objects.
static int position_write(struct tree *tree, const struct checkpoint_load *load,
                          const struct spool *spool)
{
    struct buffer record = {0};
    int err;

    buffer_add(&record, load->records.data + load->record_at, load->records.size - load->record_at);
    if (spool) {
        record.data[TREE_RECORD_HEADER_SIZE - 1] = SPOOLED_FORMAT;
        buffer_add_u8(&record, spool->side);
        buffer_add_u64(&record, spool->bytes);
    }
    err = record_put(tree, TREE_META, slice_of_text("position"), record.data, record.size);
    buffer_done(&record);
    return err;
}

static bool lacks_room(int err)
{
    return err == ERR_DISK_FULL || err == ERR_MAP_FULL;
}

// LMDB uses pages that a transaction freed again from the second one after it on, so here is one
// that changes nothing. Where there is little room the next checkpoint needs those pages; and the
// file would keep room for two large checkpoints, where one is enough.
static int pages_free(struct tree *tree, const struct checkpoint_load *load)
{
    int err = tree->calls->begin(tree);

    if (!err)
        err = tree_end(tree, position_write(tree, load, NULL));
    return lacks_room(err) ? 0 : err; // all is in the tree
}

// The transaction that moves the tree's position.
static int position_move(struct checkpoint *checkpoint, const struct spool *spool)
{
    struct checkpoint_load *load = &checkpoint->load;
    struct tree *tree = checkpoint->tree;
    int err = tree->calls->begin(tree);

    if (err)
        return err;
    if (!spool)
        err = objects_write(tree, load, UINT64_MAX);
    if (!err)
        err = dots_write(tree, load);
    if (!err)
        err = records_write(tree, load);
    if (!err && spool)
        err = position_write(tree, load, spool);
    if (!err)
        err = sums_commit(checkpoint);
    return tree_end(tree, err);
}

static int first_step(struct checkpoint *checkpoint)
{
    struct checkpoint_load *load = &checkpoint->load;
    struct tree *tree = checkpoint->tree;
    int err = voids_purge(checkpoint);

    index_write(&load->index);
    feed_log_write(load->feed);
    if (err)
        return err;
    memtable_sort(load->objects, load->object_count);
    err = compressor_prepare(&load->compressor, tree, load->objects, load->object_count);
    if (err)
        return err;
    if (checkpoint->step == STEP_HEAD) {
        err = spool_write(tree, load, &checkpoint->spread);
        return err ? err : position_move(checkpoint, &load->spool);
    }
    err = position_move(checkpoint, NULL);
    if (!err && (checkpoint->tight || load->object_count >= LARGE_OBJECTS))
        err = pages_free(tree, load);
    return err;
}

static int objects_step(struct checkpoint *checkpoint)
{
    struct checkpoint_load *load = &checkpoint->load;
    struct tree *tree = checkpoint->tree;
    uint32_t done = spread_placed(load->from, load->object_count);
    uint64_t step_bytes = spread_step(&checkpoint->spread, tree, done);
    int err = tree->calls->begin(tree);

    if (err)
        return err;
    err = objects_write(tree, load, step_bytes);
    if (!err && load->to == load->object_count && !load->is_part)
        err = position_write(tree, load, NULL);
    if (!err)
        err = sums_commit(checkpoint);
    return tree_end(tree, err);
}

// What finds no room is left to the next checkpoint.
static int tidy_step(struct checkpoint *checkpoint)
{
    int err = spools_remove(checkpoint->tree);

    checkpoint->load.is_tidy = !err;
    if (err)
        return lacks_room(err) ? 0 : err;
    return pages_free(checkpoint->tree, &checkpoint->load);
}

int checkpoint_work(struct tree_job *job)
{
    struct checkpoint *checkpoint = (struct checkpoint *)job;

    if (checkpoint->step == STEP_OBJECTS)
        return objects_step(checkpoint);
    return checkpoint->step == STEP_TIDY ? tidy_step(checkpoint) : first_step(checkpoint);
}
