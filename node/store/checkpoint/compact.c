// SPDX-License-Identifier: Apache-2.0
// A failed copy changed nothing, so it is reported and forgotten. Only when nobody knows whether
// the copy got its place the store stops, as after a failed commit: either file has what the tree
// had, and the next start goes on from it.
#include "node/store/checkpoint/compact.h"

#include "base/err.h"
#include "node/store/checkpoint/checkpoint.h"
#include "node/store/checkpoint/checkpointer.h"
#include "node/store/checkpoint/compression.h"

// After a failure, automatic compaction waits for a minute and a multiple of the time that was
// lost.
enum { RETRY_MS = 60000, RETRY_TIMES = 20 };

// A request restarts an automatic compaction, whose copy may have held data that is deleted by now.
void store_compact(struct store *store)
{
    struct compact *compact = &store->checkpointer->compact;

    if ((compact->phase != COMPACT_NONE && !compact->is_automatic) || store->fatal)
        return;
    compact_cancel(store);
    compact->is_automatic = false;
    compact->spare_bytes = 0;
    compact->phase = COMPACT_WANTED;
    compact->position = log_end(&store->log);
    compact->asked_ms = store->now_ms;
    compact->reported = (struct compaction){
        .state = COMPACTION_RUNNING,
        .bytes_before = store->tree->calls->used(store->tree),
    };
    if (store->covered < compact->position)
        store->checkpoint.requested = true;
}

void compact_start_automatic(struct store *store, uint64_t spare_bytes)
{
    struct compact *compact = &store->checkpointer->compact;

    store_compact(store);
    compact->is_automatic = true;
    compact->spare_bytes = spare_bytes;
    compact->written = atomic_load(&store->tree->written_bytes);
    compact->copied = atomic_load(&store->tree->copied_bytes);
    compact->forced = 0;
}

void store_compaction(const struct store *store, struct compaction *out)
{
    *out = store->checkpointer->compact.reported;
    if (out->state == COMPACTION_RUNNING)
        out->elapsed_ms = store->now_ms - store->checkpointer->compact.asked_ms;
}

bool store_compaction_take(struct store *store, struct compaction *out)
{
    *out = store->checkpointer->compact.ended;
    store->checkpointer->compact.ended.state = COMPACTION_IDLE;
    return out->state != COMPACTION_IDLE;
}

// What is reported of a copy that failed; the last one of all other errors.
static const struct failure {
    int err;
    const char *text;
} failures[] = {
    {ERR_DISK_FULL,
     "there is not enough free space for a copy of the data file: free some disk space, then try "
     "again; new writes reuse the space of deleted keys even without compaction"},
    {ERR_SHUTDOWN, "the node is shutting down: start it, then try again"},
    {ERR_DAMAGED,
     "the data file is corrupt and cannot be copied: if other nodes have intact replicas of its "
     "shards, restart the node once with its usual settings and --rebuild"},
    {ERR_READ_ONLY,
     "cannot create the copy beside the data file: give the node's user write permission there"},
    {ERR_PRECONDITION,
     "the data file is a mount point and cannot be replaced: mount its directory instead"},
    {ERR_TOO_LARGE, "there is no address space to map a copy of the data file: remove the limit on "
                    "virtual memory (ulimit -v, LimitAS), and restart the node"},
    {ERR_IO, "reading the data file or writing its copy failed: check the disk"},
};

static void budget_charge(struct store *store, const struct compact *compact)
{
    struct reclaim *reclaim = &store->checkpointer->reclaim;
    uint64_t copied = atomic_load(&store->tree->copied_bytes) - compact->copied;

    reclaim->budget -= (int64_t)(compact->forced + copied);
    reclaim->is_unsaved = true;
}

static void end(struct store *store, int err)
{
    struct compact *compact = &store->checkpointer->compact;
    const struct failure *failure = failures;

    compact->phase = COMPACT_NONE;
    compact_cancel(store);
    compact->reported.state = err ? COMPACTION_FAILED : COMPACTION_DONE;
    compact->reported.elapsed_ms = store->now_ms - compact->asked_ms;
    if (compact->is_automatic && err != ERR_SHUTDOWN) // the next start may repeat it
        budget_charge(store, compact);
    if (err) {
        store->checkpointer->reclaim.retry_at_ms =
            store->now_ms + RETRY_MS + RETRY_TIMES * compact->reported.elapsed_ms;
        while (failure->err != ERR_IO && failure->err != err)
            failure += 1;
        compact->reported.err = err == ERR_TOO_LARGE ? ERR_IO : failure->err;
        compact->reported.text = slice_of_text(failure->text);
    }
    compact->ended = compact->reported;
}

// ---------------------------------------------------------------- the job

// A rest is as long as its step, which leaves half of the disk's time to requests.
static int compact_work(struct tree_job *job)
{
    struct compact *compact = (struct compact *)job;
    struct tree *tree = compact->tree;
    uint64_t began_us = compact->rests ? tree->pause(0, 0) : 0;
    int err = tree->calls->compact(tree, compact->is_first);

    if (err == ERR_AGAIN && compact->rests)
        tree->pause(began_us, 1);
    return err;
}

static int survey_work(struct tree_job *job)
{
    struct compact *compact = (struct compact *)job;

    compact->slack = compact->tree->calls->slack(compact->tree);
    return 0;
}

static void copy_begin(struct store *store)
{
    struct compact *compact = &store->checkpointer->compact;

    log_trim(&store->log);
    compact->phase = COMPACT_COPYING;
    compact->is_first = true;
    compact->live = store->room.live;
    compact->reported.bytes_before =
        store->tree->calls->used(store->tree); // the checkpoint is in it
    compact->forced = atomic_load(&store->tree->written_bytes) - compact->written;
    compact->forced += compact->forced / RECLAIM_BUDGET_SHARE; // which these writes have earned
    store->tree->copy_spare_bytes = compact->spare_bytes;
    atomic_store(&store->tree->is_copy_cancelled, false);
}

static void step_submit(struct store *store, int (*work)(struct tree_job *job))
{
    struct compact *compact = &store->checkpointer->compact;

    compact->tree = store->tree;
    compact->job.work = work;
    compact->rests = store->tree->pause && !checkpoint_due(store);
    store->checkpoint.is_copying = true;
    store->checkpoint.moved_ms = store->now_ms;
    store->tree->calls->submit(store->tree, &compact->job);
}

static int step_ended(struct store *store)
{
    struct compact *compact = &store->checkpointer->compact;
    int err = compact->job.err;

    store->checkpoint.is_copying = compact->is_first = false;
    if (compact->job.work == survey_work) {
        compact->wants_survey = false;
        return 0;
    }
    if (!err && store->tree->calls->adopt(store->tree)) {
        end(store, ERR_IO);
        return ERR_IO;
    }
    if (!err) {
        store->tree_bytes = store->tree->calls->used(store->tree);
        room_look(store);
        compact->slack = 0;
        // Deletes during the copy count towards the next compaction.
        store->checkpointer->reclaim.peak =
            compact->live < store->room.file ? compact->live : store->room.file;
    }
    if (err == ERR_AGAIN || compact->phase == COMPACT_WANTED) // it goes on, or was restarted
        return 0;
    if (!err)
        compression_compacted(store);
    compact->reported.bytes_after = err ? 0 : store->tree_bytes;
    end(store, err);
    return 0;
}

// ---------------------------------------------------------------- the states

int compact_turn(struct store *store)
{
    struct compact *compact = &store->checkpointer->compact;

    if (compact_copying(store)) {
        int err = store->tree->calls->poll(store->tree) ? step_ended(store) : 0;

        if (err || compact_copying(store) || checkpoint_due(store))
            return err;
    }
    if (compact->phase != COMPACT_NONE && store->checkpoint.state == CHECKPOINT_WAITING)
        end(store, ERR_DISK_FULL);
    if (store->checkpoint.state != CHECKPOINT_IDLE)
        return 0;
    if (compact->phase == COMPACT_WANTED && store->covered >= compact->position &&
        !store->checkpointer->purge.is_unfinished)
        copy_begin(store);
    if (compact->phase == COMPACT_COPYING)
        step_submit(store, compact_work);
    else if (compact->wants_survey)
        step_submit(store, survey_work);
    return 0;
}

void compact_cancel(struct store *store)
{
    atomic_store(&store->tree->is_copy_cancelled, true);
}

int compact_stop(struct store *store)
{
    int err = 0;

    store->checkpointer->compact.wants_survey = false;
    compact_cancel(store);
    if (compact_copying(store)) {
        store->tree->calls->wait(store->tree);
        store->tree->calls->poll(store->tree);
        err = step_ended(store);
    }
    if (store->checkpointer->compact.phase != COMPACT_NONE)
        end(store, ERR_SHUTDOWN);
    return err;
}
