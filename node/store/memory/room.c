// SPDX-License-Identifier: Apache-2.0
#include "node/store/memory/room.h"

#include "base/err.h"
#include "node/data/hash.h"
#include "node/store/memory/state.h"
#include "node/store/tree/cache.h"

enum {
    FEW_SHARE = 4,    // of a memtable's budget: with fewer free bytes puts are refused,
    ENOUGH_TIMES = 2, // and taken again with so many times that
    SMALL_TIMES = 2,  // what a checkpoint writes beside the objects may have grown by then
    USE_SHARE = 2,    // of the free bytes all memtables may need together,
    BEGIN_SHARE = 6   // and the active one before it is checkpointed
};

void room_look(struct store *store)
{
    struct room *room = &store->room;
    uint64_t few = store->settings.memtable_bytes / FEW_SHARE;
    struct tree_room found;
    uint64_t small;

    store->tree->calls->room(store->tree, &found);
    small = SMALL_TIMES * found.small;
    room->tree = found.free > small ? found.free - small : 0;
    room->live = found.live;
    room->file = found.live + found.free;
    room->few = room->tree < (room->few ? ENOUGH_TIMES * few : few);
    room->look_ms = store->now_ms + store->settings.retry_ms;
}

// The reserve starts to grow at an eighth of its small size, and puts wait for that at half of it.
enum { RESERVE_SMALL = 32 << 20 };

static uint64_t memtables_bytes(const struct store *store)
{
    return memtable_bytes(store->active) + (store->frozen ? memtable_bytes(store->frozen) : 0);
}

uint64_t room_reserve_limit(const struct store *store)
{
    bool is_small = store->tree_bytes + memtables_bytes(store) < RESERVE_SMALL / 8;

    return is_small && 2 * store->settings.memtable_bytes > RESERVE_SMALL ? RESERVE_SMALL : 0;
}

bool room_is_short(const struct store *store)
{
    return store->log.full || store->log.reserve_short;
}

bool store_is_nearly_full(const struct store *store)
{
    uint64_t wanted = store->room.live / 9 + store->settings.memtable_bytes;

    return room_is_short(store) ||
           (store->room.tree < wanted &&
            store->tree->calls->disk_free(store->tree) < wanted - store->room.tree);
}

// Keys are hashes, so k of them fall on about k * n / (k + n) of a tree's n pages: in a large tree
// on one page each.
uint64_t room_copied(const struct store *store, const struct memtable *table)
{
    uint64_t page_bytes = store->tree->page_bytes;
    uint64_t pages = store->tree_bytes / page_bytes + 1;
    uint64_t keys = memtable_keys(table);

    return keys * pages / (keys + pages) * page_bytes;
}

uint64_t store_disk_free(const struct store *store)
{
    uint64_t bytes = store->tree->calls->disk_free(store->tree);

    return bytes == UINT64_MAX ? 0 : bytes + !bytes;
}

bool room_fits_start(const struct store *store, uint64_t bytes)
{
    return bytes <= 2 * store->settings.memtable_bytes + store->settings.memtable_bytes / 4;
}

// The next memtable then comes on top of two, which the reserve for a full disk does not cover.
bool room_may_postpone(const struct store *store, uint64_t copied, uint64_t bytes)
{
    enum { CACHED_BYTES_MIN = 64 << 20, FREE_MEMTABLES = 16 };
    uint64_t budget = store->settings.memtable_bytes;
    struct tree *tree = store->tree;

    return copied > (tree_is_partial(tree) ? 2 * store->settings.step_bytes : CACHED_BYTES_MIN) &&
           room_fits_start(store, bytes) && !room_is_short(store) &&
           tree->calls->disk_free(tree) / FREE_MEMTABLES > budget;
}

// What a checkpoint of the table takes at most: its values, in pages of their own where they are
// large, and copies of the pages that its keys fall on, or a spool that is smaller than those.
static uint64_t need(const struct store *store, const struct memtable *table)
{
    return table ? 2 * memtable_bytes(table) + room_copied(store, table) : 0;
}

int room_refusal(const struct store *store)
{
    bool under_way = store->checkpoint.state == CHECKPOINT_FROZEN ||
                     store->checkpoint.state == CHECKPOINT_RUNNING;

    if (store->checkpoint.state == CHECKPOINT_WAITING)
        return ERR_DISK_FULL;
    if (!room_is_short(store))
        return store->log.reserve_small && memtables_bytes(store) > RESERVE_SMALL / 2
                   ? ERR_OVERLOADED
                   : 0;
    if (store->room.few) // it may have deletes, and leave more
        return under_way ? ERR_OVERLOADED : ERR_DISK_FULL;
    return need(store, store->active) + need(store, store->frozen) > store->room.tree / USE_SHARE
               ? ERR_OVERLOADED
               : 0;
}

uint64_t room_due_ms(const struct store *store)
{
    bool anything = log_end(&store->log) > store->covered || memtable_keys(store->active) > 0;

    if (!anything || !room_is_short(store) || store->checkpoint.state != CHECKPOINT_IDLE ||
        compact_copying(store))
        return UINT64_MAX;
    return need(store, store->active) > store->room.tree / BEGIN_SHARE && !store->room.few
               ? 0
               : store->room.look_ms;
}

// ---------------------------------------------------------------- with all else

// How often the log may outgrow the memtable before the tree catches up, and how large a memtable
// counts as at least.
enum { LOG_MEMTABLE_MIN = 32 << 20 };

// Large values have pages of their own in the tree, so more of them at once save little. Their
// checkpoint is mostly one transaction, which memory must hold and writers may have to wait for.
enum { LARGE_BYTES_MAX = 32 << 20 };

// Whether the memtable has so many thousandths of what it may have.
static bool is_filled(const struct store *store, uint64_t share)
{
    const struct store_settings *settings = &store->settings;
    uint64_t keys = memtable_keys(store->active);

    return memtable_bytes(store->active) * SPREAD_WHOLE >= settings->memtable_bytes * share ||
           keys * SPREAD_WHOLE >= settings->memtable_keys * share ||
           memtable_large_bytes(store->active) * SPREAD_WHOLE >= LARGE_BYTES_MAX * share;
}

// A checkpoint costs what the memtable holds, not what it may hold. So where few keys are written
// again and again the log stays short, and its segments are used again.
static uint64_t log_max(const struct store *store)
{
    uint64_t budget = store->settings.memtable_bytes;
    uint64_t held = memtable_bytes(store->active);

    held = held > LOG_MEMTABLE_MIN ? held : LOG_MEMTABLE_MIN;
    return LOG_MEMTABLES * (held < budget ? held : budget);
}

bool checkpoint_presses(const struct store *store)
{
    return is_filled(store, SPREAD_WHOLE) ||
           log_end(&store->log) - store->covered >= log_max(store);
}

bool checkpoint_is_overdue(const struct store *store)
{
    return is_filled(store, SPREAD_WHOLE + SPREAD_WHOLE / 16) ||
           log_end(&store->log) - store->covered >= log_max(store);
}

uint32_t room_filled(const struct store *store, uint64_t position)
{
    uint64_t bytes = memtable_bytes(store->active) * SPREAD_WHOLE / store->settings.memtable_bytes;
    uint64_t keys =
        (uint64_t)memtable_keys(store->active) * SPREAD_WHOLE / store->settings.memtable_keys;
    uint64_t log = (log_end(&store->log) - position) * SPREAD_WHOLE / log_max(store);
    uint64_t large = memtable_large_bytes(store->active) * SPREAD_WHOLE / LARGE_BYTES_MAX;
    uint64_t most = bytes > keys ? bytes : keys;

    most = large > most ? large : most;
    most = log > most ? log : most;
    return most < SPREAD_WHOLE ? (uint32_t)most : SPREAD_WHOLE;
}

// Deletes and repairs go on for a while, so that a full disk or a slow checkpoint can be left
// again; and so do puts during a step of a compaction.
static bool is_over(const struct store *store)
{
    uint64_t budget = store->settings.memtable_bytes;

    return memtable_bytes(store->active) >= store->replayed_bytes + budget + budget / 2 &&
           (store->frozen || compact_copying(store));
}

// The memtable may have so many thousandths while the one before it is written.
static int refusal_from(const struct store *store, uint32_t share)
{
    int refusal;

    if (store->fatal || store->log.fatal)
        return ERR_IO;
    refusal = room_refusal(store);
    if (refusal)
        return refusal;
    return (store->frozen && is_filled(store, share)) || is_over(store) ? ERR_OVERLOADED : 0;
}

// Of a checkpoint in one transaction nobody knows how far it is.
static uint32_t share_allowed(const struct store *store)
{
    const struct spread *spread = store->checkpoint.spread;

    return spread ? spread_allows(spread) : SPREAD_WHOLE;
}

int store_refusal(const struct store *store)
{
    return refusal_from(store, share_allowed(store));
}

bool room_is_spare(const struct store *store)
{
    return !(store->frozen || compact_copying(store)) ||
           !is_filled(store, share_allowed(store) / 2);
}

int room_trouble(const struct store *store)
{
    enum { STEP_MS_MAX = 1000 };

    return store->now_ms < store->checkpoint.moved_ms + STEP_MS_MAX
               ? refusal_from(store, SPREAD_WHOLE)
               : store_refusal(store);
}

struct store_job store_job(const struct store *store, enum store_job_kind kind)
{
    const struct checkpoint_status *checkpoint = &store->checkpoint;
    bool is_running = checkpoint->state == CHECKPOINT_RUNNING || checkpoint->is_copying;

    if (kind == STORE_JOB_SEGMENT)
        return (struct store_job){store->log.preparing ? store->log.next_id : 0,
                                  log_is_short(&store->log)};
    return (struct store_job){is_running ? checkpoint->moved_ms + 1 : 0,
                              store_refusal(store) == ERR_OVERLOADED};
}

int store_admit(const struct store *store, enum log_use use)
{
    int refusal = store_refusal(store);

    if (refusal == ERR_IO || use == LOG_USE_PUT)
        return refusal;
    return is_over(store) ? ERR_OVERLOADED : 0;
}

// ---------------------------------------------------------------- light writers

void room_sample(struct room *room, struct slice bucket)
{
    uint8_t *written = &room->written[hash_64(bucket) % ROOM_WRITERS];

    for (; room->unsampled >= ROOM_SAMPLE_BYTES; room->unsampled -= ROOM_SAMPLE_BYTES) {
        if (++*written > room->written_most)
            room->written_most = *written;
        if (room->written_most < UINT8_MAX)
            continue;
        room->written_most /= 2;
        for (size_t i = 0; i < ROOM_WRITERS; i++)
            room->written[i] /= 2;
    }
}

bool store_favors(const struct store *store, struct slice bucket)
{
    enum { RATIO = 16 };

    return store->room.written[hash_64(bucket) % ROOM_WRITERS] < store->room.written_most / RATIO;
}

int room_admit_put(const struct store *store, struct slice bucket)
{
    int err = store_refusal(store);

    if (err == ERR_OVERLOADED && !room_refusal(store) && store_favors(store, bucket))
        return store_admit(store, LOG_USE_RESERVE);
    return err;
}

int room_append_refusal(const struct store *store, int err)
{
    bool soon = store->checkpoint.state != CHECKPOINT_WAITING;

    return err == ERR_DISK_FULL && soon ? ERR_OVERLOADED : err;
}
