// SPDX-License-Identifier: Apache-2.0
// Runs of checkpoints are numbered as they come, from 1. While an index is made they begin with a
// number far above, so that the objects that were there before are written in front of them. The
// last of those parts has all numbers up to there: an index without a gap is whole.
#include "node/store/index/index.h"

#include "base/check.h"
#include "base/err.h"
#include "base/rng.h"
#include "node/data/sorted/score.h"
#include "node/store/index/index_state.h"
#include "node/store/memory/room.h"
#include "node/store/read/absence.h"
#include "node/store/read/count.h"
#include "node/store/read/dictionaries.h"
#include "node/store/read/fetch.h"
#include "node/store/read/lookup.h"
#include "node/store/read/walk.h"

#include <stdlib.h>

enum {
    PART_NAMES = 1 << 17,
    STEP_MS = 5,
    AWAY_MS = 600000, // after a full disk
    STALE_MAX = 4096,
    // The pause between two purges. Merging a block takes about a hundredth of its share.
    PURGE_PAUSE_MS = 10000,
    PURGE_BLOCK_MS = 2
};

static const uint64_t PARTS_LAST = UINT64_C(1) << 32;

// Stands for an object of the tree in a note.
static uint8_t some;
static struct memtable_entry there = {.record = &some};

// ---------------------------------------------------------------- the beginning

static int head_read(struct store *store)
{
    struct index *index = store->index;
    struct slice head;
    int err = record_get(store->tree, TREE_META, slice_of_text(INDEX_HEAD_NAME), &head);

    if (!err && (head.size != INDEX_HEAD_SIZE || bytes_u64(head.data) != store->covered))
        err = ERR_STALE;
    if (err)
        return err;
    index->folder.id = bytes_u64(head.data + 8);
    index->last = bytes_u64(head.data + 16);
    return index_runs_open(&index->runs, &index->folder, index->last);
}

void index_open(struct store *store)
{
    struct index *index = store->index;

    index->folder = (struct index_folder){.fd = store->settings.index_folder,
                                          .no_sync = store->settings.index_no_sync};
    if (store->settings.indexed)
        index->state = head_read(store) ? INDEX_AWAY : INDEX_WHOLE;
    if (index->state != INDEX_WHOLE && index->folder.fd >= 0)
        (void)index_runs_open(&index->runs, &index->folder, 0); // all go
    index->threaded = index->state != INDEX_OFF && index->folder.fd >= 0;
    if (index->threaded)
        workers_start(&index->workers, 1, NULL, NULL);
}

// What is not adopted yet the next start finds, and removes or takes.
void index_state_init(struct store *store)
{
    store->index = memory_new(sizeof *store->index);
}

static void expired_clear(struct index *index)
{
    for (int i = 0; index->expired && i < EXPIRED_GAP_SETS; i++)
        index_gaps_clear(&index->expired->gaps[i]);
    free(index->expired);
    index->expired = NULL;
}

void index_state_done(struct store *store)
{
    struct index *index = store->index;

    atomic_store(&index->job.stop, true);
    if (index->threaded)
        workers_stop(&index->workers);
    if (index->busy && index->job.last && !index->job.err)
        index_run_close(&index->job.made);
    index_runs_remove(&index->gone, &index->folder);
    index_runs_close(&index->runs);
    index_notes_done(&index->job.notes);
    index_notes_done(&index->part);
    index_notes_done(&index->active);
    index_notes_done(&index->frozen);
    index_notes_done(&index->stale);
    index_gaps_clear(&index->gaps);
    index_maps_clear(&index->maps);
    expired_clear(index);
    for (int i = 0; i < INDEX_RUNS_MAX; i++)
        free(index->cursors[i]);
    free(index);
}

// ---------------------------------------------------------------- its end

// A job may still read it: then that comes to nothing.
static void run_drop(struct index *index, struct index_run *run)
{
    if (index->gone.count < INDEX_RUNS_MAX)
        index->gone.each[index->gone.count++] = *run;
    else
        index_run_remove(&index->folder, run);
}

static void away(struct store *store, uint64_t ms)
{
    struct index *index = store->index;

    if (index->state < INDEX_MADE)
        return;
    index->state = INDEX_AWAY;
    index->purge = PURGE_NONE;
    index->check.is_running = false;
    passes_end(store->passes, PASS_INDEX_CHECK);
    passes_end(store->passes, PASS_INDEX);
    index_gaps_clear(&index->gaps);
    index_maps_clear(&index->maps);
    expired_clear(index);
    index->idle = false;
    index->due_ms = store->now_ms;
    index->again_ms = store->now_ms + ms;
    atomic_store(&index->job.stop, true);
    index_notes_done(&index->part);
    for (uint32_t i = 0; i < index->runs.count; i++)
        run_drop(index, &index->runs.each[i]);
    index->runs.count = 0;
}

void index_give_up(struct store *store)
{
    away(store, 0);
}

void index_yield(struct store *store)
{
    away(store, AWAY_MS);
}

static void run_add(struct store *store, struct index_run *run)
{
    struct index *index = store->index;

    index->idle = false;
    if (index->purge == PURGE_WANTED) // waiting for it must not delay the usual merges
        index->due_ms = store->now_ms;
    if (index->state >= INDEX_MADE && index_runs_add(&index->runs, run, &index->gone))
        return;
    run_drop(index, run);
    index_yield(store);
}

// ---------------------------------------------------------------- changes

void index_note(struct store *store, const struct key *key, struct memtable_entry *entry)
{
    enum index_noted noted = entry->record ? NOTED_NAME : NOTED_REMOVAL;

    if (entry->record)
        index_maps_note(&store->index->maps, key, entry->tree_key);
    if (store->index->state == INDEX_OFF || entry->noted >= noted || !key_is_named(key))
        return;
    entry->noted = (uint8_t)noted;
    if (entry->record)
        index_notes_add(&store->index->active, key, entry->tree_key, entry);
    else
        index_notes_add_removal(&store->index->active, key, entry->tree_key);
}

void index_note_scores(struct store *store, const struct key *key, const struct object *old,
                       const struct object *next, struct arena *arena)
{
    struct index *index = store->index;
    struct aliases before = aliases_of(arena, key->bucket, key->key, old);
    struct aliases after = aliases_of(arena, key->bucket, key->key, next);
    struct slice front = index_name_front(arena, key->bucket, key->key);

    if (index->state == INDEX_OFF)
        return;
    if (next->count)
        index_gaps_split(&index->gaps, slice_of(front.data, front.size + 1));
    for (uint32_t i = 0; i < before.count; i++) {
        if (!aliases_have(after, before.keys[i]))
            (void)index_notes_add_alias(&index->active, key->bucket, before.keys[i], false);
    }
    for (uint32_t i = 0; i < after.count; i++) {
        if (!aliases_have(before, after.keys[i]))
            index_gaps_split(&index->gaps, index_notes_add_alias(&index->active, key->bucket,
                                                                 after.keys[i], true));
    }
    store->checkpoint.requested |= index->active.churn_bytes > store->settings.memtable_bytes / 2;
}

// Notes all names of a stored record. A record that a spool or a memtable has replaced, or whose
// shard was erased, can outlive its dictionary. Only a lookup can tell whether its key is corrupt.
static void record_note(struct store *store, struct index_notes *notes, const struct key *key,
                        const uint8_t *tree_key, struct slice body)
{
    uint32_t dictionary = dictionary_needed(body);
    struct lookup found = {.body = body};
    struct aliases aliases = {0};
    struct arena arena = {0};
    struct store_item item;

    index_notes_add(notes, key, tree_key, &there);
    if (!record_is_scored(key->bucket, key->key))
        return;
    if (dictionary && dictionaries_find(store->dictionaries, dictionary) < 0)
        (void)object_find(store, tree_key, &found);
    else if (object_read(store, tree_key, &found, &arena, &item) == 0)
        aliases = aliases_of(&arena, key->bucket, key->key, &item.object);
    for (uint32_t i = 0; i < aliases.count; i++)
        (void)index_notes_add_alias(notes, key->bucket, aliases.keys[i], true);
    arena_done(&arena);
}

void index_note_range(struct store *store, const struct key_range *range)
{
    struct key_range left = *range;
    struct walk_item walk;
    struct key key;

    index_gaps_clear(&store->index->gaps);
    index_maps_clear(&store->index->maps);
    expired_clear(store->index);
    while (store->index->state != INDEX_OFF && walk_next(store, &left, &walk) == 0) {
        if (!walk.damaged && object_record_names(walk.found.body, &key).size && key_is_named(&key))
            record_note(store, &store->index->active, &key, walk.tree_key, walk.found.body);
    }
}

void index_drop_notes(struct store *store)
{
    index_notes_done(&store->index->active);
}

void index_stale(struct store *store, struct slice name)
{
    if (store->index->stale.count < STALE_MAX)
        index_notes_add_stale(&store->index->stale, name);
}

void index_purge(struct store *store)
{
    struct index *index = store->index;

    if (index->state == INDEX_WHOLE && index->purge == PURGE_NONE)
        index->purge = PURGE_WANTED;
    index->idle = false;
}

void index_relied_on(struct store *store)
{
    struct index_check *check = &store->index->check;

    if (!check->due_ms)
        check->due_ms = store->now_ms + store->settings.recount_ms;
    check->is_wanted = true;
}

// ---------------------------------------------------------------- a checkpoint

void index_gather(struct store *store, struct index_load *load)
{
    struct index *index = store->index;

    if (room_is_short(store))
        index_yield(store);
    *load = (struct index_load){.folder = index->folder, .told = index->state >= INDEX_MADE};
    for (size_t i = 0; i < index->stale.count; i++)
        index_notes_add_stale(&index->active, index->stale.items[i].name);
    index_notes_done(&index->stale);
    index_notes_settle(&index->active);
    index->frozen = index->active;
    index->active = (struct index_notes){0};
    if (index->purge == PURGE_NOTES)
        index->purge = PURGE_FROZEN;
    if (!load->told || index_notes_total(&index->frozen) == 0)
        return;
    load->notes = &index->frozen;
    load->number = ++index->last;
}

struct slice index_head(const struct store *store, uint64_t position, uint8_t out[INDEX_HEAD_SIZE])
{
    const struct index *index = store->index;

    if (index->state < INDEX_MADE)
        return (struct slice){0};
    bytes_put_u64(out, position);
    bytes_put_u64(out + 8, index->folder.id);
    bytes_put_u64(out + 16, index->last);
    return slice_of(out, INDEX_HEAD_SIZE);
}

bool index_is_behind(const struct store *store)
{
    return store->index->state == INDEX_WHOLE && store->index->behind;
}

// What cannot be written fails no checkpoint.
void index_write(struct index_load *load)
{
    struct index_writer writer;

    if (!load->notes || load->written || load->failed)
        return;
    index_writer_begin(&writer, &load->folder, load->number, load->number);
    index_notes_write(load->notes, &writer);
    load->failed = index_writer_end(&writer, &load->run) != 0;
    load->written = !load->failed;
}

void index_written(struct store *store, struct index_load *load)
{
    struct index *index = store->index;

    index_notes_done(&index->frozen);
    index->behind &= !load->told;
    if (index->purge == PURGE_FROZEN) {
        index->purge = PURGE_RUNS;
        index->idle = false;
    }
    if (load->failed)
        index_yield(store);
    if (load->written)
        run_add(store, &load->run);
    load->written = false;
}

void index_load_done(struct index_load *load)
{
    if (load->written)
        index_run_close(&load->run);
    load->written = false;
}

// ---------------------------------------------------------------- making it

// While no checkpoint is under way: what is in the memtable is noted, and all else is in the tree.
static void begin(struct store *store)
{
    struct index *index = store->index;

    index->state = INDEX_MADE;
    index->behind = true;
    index->folder.id = rng_mix(store->settings.actor ^ rng_mix(index->folder.id));
    index->last = PARTS_LAST;
    index->parts = 0;
    index->left = shard_range(0, 1);
    count_begin_pass(store, PASS_INDEX);
}

// Takes the next object of the tree. ERR_NOT_FOUND at the end. A corrupt or hidden record has no
// name to take, so the store must know of it: ordered reads fail there until it is rebuilt.
static int object_gather(struct store *store)
{
    struct index *index = store->index;
    struct key_range passed = index->left;
    uint8_t before[TREE_KEY_SIZE];
    struct slice after = {0};
    struct slice record[2];
    struct slice body;
    struct lookup found;
    struct key key;
    uint32_t broken;
    int err;

    if (store->shards && replica_of(store, passed.first)->tree_void) {
        (void)range_pass_shard(&index->left, store->shards);
        return range_is_empty(&index->left) ? ERR_NOT_FOUND : 0;
    }
    memcpy(before, index->left.first, TREE_KEY_SIZE);
    if (key_down(before))
        after = slice_of(before, TREE_KEY_SIZE);
    err = store->tree->calls->next(store->tree, TREE_OBJECTS, after, record);
    if (err && err != ERR_NOT_FOUND)
        return err;
    if (!err) {
        memcpy(passed.last, record[0].data, TREE_KEY_SIZE);
        if (record_open(TREE_OBJECTS, record[0], record[1], &body) ||
            !object_record_names(body, &key).size)
            (void)object_find(store, passed.last, &found);
        else if (key_is_named(&key))
            record_note(store, &index->part, &key, passed.last, body);
    }
    range_pass(&index->left, passed.last);
    if (store->sums)
        (void)absence_check_range(store, &passed, &broken);
    return range_is_empty(&index->left) ? ERR_NOT_FOUND : 0;
}

// ---------------------------------------------------------------- while nobody asks

static void job_give(struct index *index, uint64_t first, uint64_t last)
{
    struct index_job *job = &index->job;

    job->folder = index->folder;
    job->gone = index->gone;
    index->gone.count = 0;
    job->first = first;
    job->last = last;
    atomic_store(&job->stop, false);
    index->busy = true;
    if (index->threaded)
        index_job_give(job, &index->workers);
    else
        index_job_do(job);
}

// Until a part is full, or all is gathered.
static void part_gather(struct store *store)
{
    struct index *index = store->index;
    struct pass_step step = passes_next(store->passes, PASS_INDEX, store->now_ms);
    bool may_read = fetch_step(store, &store->passes->each[PASS_INDEX].reads, &index->left,
                               step.work, PASS_BYTES_MAX);
    uint32_t done = 0;
    int err = 0;

    for (; may_read && done < step.work && !err; done++)
        err = object_gather(store);
    passes_advance(store->passes, PASS_INDEX, done);
    index->due_ms = store->now_ms + step.interval_ms;
    arena_reset(&store->arena);
    if (err != ERR_NOT_FOUND && index->part.count < PART_NAMES)
        return;
    index->job.notes = index->part;
    index->part = (struct index_notes){0};
    index->parts += 1;
    job_give(index, index->parts, err == ERR_NOT_FOUND ? PARTS_LAST : index->parts);
}

static void purge_begin(struct store *store)
{
    struct index *index = store->index;

    index->purge_ms = store->now_ms + PURGE_PAUSE_MS;
    for (uint32_t i = 0; i < index->runs.count; i++)
        index->purge_ms += (uint64_t)PURGE_BLOCK_MS * index->runs.each[i].blocks;
    index->purge = index_notes_total(&index->active)   ? PURGE_NOTES
                   : index_notes_total(&index->frozen) ? PURGE_FROZEN
                                                       : PURGE_RUNS;
    store->checkpoint.requested |= index->purge == PURGE_NOTES;
}

static void purge_step(struct store *store)
{
    struct index *index = store->index;

    if (index->purge == PURGE_WANTED && store->now_ms < index->purge_ms) {
        index->due_ms = index->purge_ms;
    } else if (index->purge == PURGE_WANTED) {
        purge_begin(store);
    } else if (index->purge == PURGE_RUNS && index->runs.count > 1) {
        index->purge = PURGE_NONE;
        index->job.merged = index->runs;
        job_give(index, 1, index->runs.each[index->runs.count - 1].last);
    } else {
        index->purge = index->purge == PURGE_RUNS ? PURGE_NONE : index->purge;
        index->idle = true;
    }
}

static void job_begin(struct store *store)
{
    struct index *index = store->index;
    struct index_runs *merged = &index->job.merged;

    if (index->state >= INDEX_MADE && index_runs_due(&index->runs, merged))
        job_give(index, merged->each[0].first, merged->each[merged->count - 1].last);
    else if (index->state == INDEX_MADE)
        part_gather(store);
    else if (index->gone.count > 0)
        job_give(index, 0, 0);
    else if (index->state == INDEX_WHOLE)
        purge_step(store);
    else if (store->now_ms < index->again_ms)
        index->due_ms = index->again_ms;
    else if (room_is_short(store))
        index->again_ms = store->now_ms + AWAY_MS;
    else if (store->checkpoint.state == CHECKPOINT_IDLE)
        begin(store);
}

static void job_end(struct store *store)
{
    struct index *index = store->index;
    struct index_job *job = &index->job;

    if (index->threaded && !workers_poll(&index->workers))
        return;
    index->busy = false;
    job->gone.count = job->merged.count = 0;
    index_notes_done(&job->notes);
    if (job->last && !job->err)
        run_add(store, &job->made);
    else if (job->last && job->err != ERR_AGAIN)
        away(store, job->err == ERR_DAMAGED ? 0 : AWAY_MS);
    if (index->state == INDEX_MADE && job->last == PARTS_LAST) {
        index->state = INDEX_WHOLE;
        passes_end(store->passes, PASS_INDEX);
        store->checkpoint.requested = true;
    }
}

void index_turn(struct store *store)
{
    struct index *index = store->index;

    if (index_due(store) > store->now_ms)
        return;
    index->due_ms = store->now_ms + STEP_MS;
    if (index->busy)
        job_end(store);
    else
        job_begin(store);
}

uint64_t index_due(const struct store *store)
{
    const struct index *index = store->index;

    return index->state == INDEX_OFF || (index->idle && !index->busy) ? UINT64_MAX : index->due_ms;
}
