// SPDX-License-Identifier: Apache-2.0
// Keys are counted in their order, and changes of those that have been are followed: at the end the
// numbers are those of this moment.
#include "node/store/read/count.h"

#include "base/err.h"
#include "node/store/read/absence.h"
#include "node/store/read/fetch.h"
#include "node/store/read/lookup.h"
#include "node/store/read/read_state.h"
#include "node/store/read/walk.h"

enum { STEP_RECORDS_MIN = 20, STEP_GROWTH = 4, PAUSE_MS_MAX = 50 };

struct replica *count_of_key(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE])
{
    struct count *count = &store->reads->count;

    return count->running && key_tree_shard(tree_key, store->shards) == count->shard &&
                   memcmp(tree_key, count->left.first, TREE_KEY_SIZE) < 0
               ? &count->so_far
               : NULL;
}

// Counts the next record of a range into a replica. ERR_NOT_FOUND at the end, ERR_IO.
static int record_count(struct store *store, struct key_range *left, struct replica *into)
{
    struct object nothing = {0};
    struct walk_item walk;
    struct store_item item;
    int err = walk_next(store, left, &walk);

    if (err)
        return err;
    arena_reset(&store->arena);
    if (!walk.damaged &&
        object_read(store, walk.tree_key, &walk.found, &store->arena, &item) == 0) {
        struct key key = key_of_tree(walk.tree_key, store->shards);

        key.bucket = item.bucket;
        key.key = item.key;
        replica_account(into, &key, &nothing, &item.object);
        into->rests += walk.found.rest;
    } else {
        into->keys += 1;
    }
    return 0;
}

static void counts_adopt(struct replica *replica, const struct replica *counted)
{
    replica->keys = counted->keys;
    replica->bytes = counted->bytes;
    replica->expiring = counted->expiring;
    replica->digest = counted->digest;
    replica->rests = counted->rests;
    replica->uncounted = false;
    replica->changed = true;
}

// If it finds corrupt records, the old counts remain. The last rebuild causes another count.
void shard_recount(struct store *store, uint32_t shard)
{
    struct replica *replica = &store->replicas[shard];
    struct key_range left = shard_range(shard, store->shards);
    struct replica counted = {0};
    uint64_t damaged = store->damaged;

    while (!replica->unlisted && record_count(store, &left, &counted) == 0)
        continue;
    replica->timetable.survey_ms = 0;
    if (!replica->unlisted && store->damaged == damaged)
        counts_adopt(replica, &counted);
}

// ---------------------------------------------------------------- while nobody asks

void count_begin_pass(struct store *store, enum pass_kind kind)
{
    struct pass_size size = {0};

    for (uint32_t shard = 0; shard < store->shards; shard++) {
        const struct replica *replica = &store->replicas[shard];

        // The estimates of an uncounted replica can be negative.
        if ((kind != PASS_COUNT || replica->uncounted) &&
            !((replica->keys | replica->bytes) >> 63)) {
            size.work += replica->keys;
            size.bytes += replica->bytes;
        }
    }
    passes_begin(store->passes, kind, size, store->now_ms);
}

void count_restart(struct store *store)
{
    passes_end(store->passes, PASS_COUNT);
    store->reads->count = (struct count){0};
}

// A running count continues and is then repeated. If each repair restarted it, it would read the
// beginning of the shard once for every corrupt record that it finds.
bool shard_recount_later(struct store *store, uint32_t shard)
{
    enum { RECORD_BYTES = 100 }; // besides its value
    struct replica *replica = &store->replicas[shard];
    struct count *count = &store->reads->count;

    if (!store_cache(store)->is_partial ||
        replica->bytes + replica->keys * RECORD_BYTES < store->settings.step_bytes / 2)
        return false;
    replica->uncounted = replica->changed = true;
    replica->timetable.survey_ms = 0;
    count->is_outdated |= count->shard == shard;
    count->over = false;
    return true;
}

// A hidden record would count as none. The repair of its block causes another count.
static void count_verify(struct store *store, struct key_range passed, bool has_ended)
{
    const struct key_range *left = &store->reads->count.left;
    uint32_t broken;

    if (!has_ended && !range_is_empty(left))
        memcpy(passed.last, left->first, TREE_KEY_SIZE);
    (void)absence_check_range(store, &passed, &broken);
}

static void count_begin(struct store *store)
{
    struct count *count = &store->reads->count;

    for (uint32_t shard = 0; shard < store->shards; shard++) {
        if (!store->replicas[shard].uncounted)
            continue;
        if (!store->passes->each[PASS_COUNT].is_running)
            count_begin_pass(store, PASS_COUNT);
        *count = (struct count){.more = count->more,
                                .running = true,
                                .shard = shard,
                                .left = shard_range(shard, store->shards)};
        return;
    }
    count->over = true;
    passes_end(store->passes, PASS_COUNT);
}

static void count_end(struct store *store)
{
    struct count *count = &store->reads->count;
    struct replica *replica = &store->replicas[count->shard];

    count->running = false;
    replica->unlisted &= count->has_overflowed;
    if (replica->uncounted && !count->is_outdated) // not erased, nor counted for another reason
        counts_adopt(replica, &count->so_far);
}

// A step takes some tenths of a millisecond, or many where its pages have to be read. A request
// needs several turns, and would wait for such a step in each: so a long step makes the next one
// smaller, and is followed by a pause that is much longer.
static void count_pause(struct count *count, uint64_t now_ms)
{
    uint64_t took_ms = now_ms - count->due_ms + 1;

    if (took_ms > 2)
        count->more /= 2;
    else
        count->more += STEP_GROWTH;
    count->stepped = false;
    count->due_ms = now_ms + (took_ms < PAUSE_MS_MAX / took_ms ? took_ms * took_ms : PAUSE_MS_MAX);
}

void count_turn(struct store *store)
{
    struct count *count = &store->reads->count;
    uint32_t most, done = 0;
    struct key_range from;
    int err = 0;

    if (count->over || !store->shards || store->now_ms < count->due_ms)
        return;
    if (count->stepped) {
        count_pause(count, store->now_ms);
        return;
    }
    if (!count->running)
        count_begin(store);
    most = passes_next(store->passes, PASS_COUNT, store->now_ms).work;
    if (STEP_RECORDS_MIN + count->more > most)
        count->more = most - STEP_RECORDS_MIN;
    if (count->running && !fetch_step(store, &store->passes->each[PASS_COUNT].reads, &count->left,
                                      STEP_RECORDS_MIN + count->more, PASS_BYTES_MAX)) {
        passes_advance(store->passes, PASS_COUNT, 0);
        count->due_ms = store->now_ms + 1;
        return;
    }
    from = count->left;
    count->stepped = true;
    count->due_ms = store->now_ms + 1;
    for (; done < STEP_RECORDS_MIN + count->more && count->running && !err; done++)
        err = record_count(store, &count->left, &count->so_far);
    passes_advance(store->passes, PASS_COUNT, done);
    if (done)
        count_verify(store, from, err == ERR_NOT_FOUND);
    if (err == ERR_NOT_FOUND)
        count_end(store);
}

uint64_t count_due(const struct store *store)
{
    return store->reads->count.over || !store->shards ? UINT64_MAX : store->reads->count.due_ms;
}
