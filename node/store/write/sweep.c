// SPDX-License-Identifier: Apache-2.0
// What expires is found by a cursor that goes round over all keys, some of them each time.
#include "node/store/write/sweep.h"

#include "base/err.h"
#include "node/data/counter.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/group.h"
#include "node/store/read/fetch.h"
#include "node/store/read/lookup.h"
#include "node/store/read/walk.h"
#include "node/store/write/change.h"
#include "node/store/write/registry.h"
#include "node/store/write/write_state.h"

enum { RECHECK_MS = 60000, MISSES_MAX = 25, LAPSED_BYTES_MAX = 2 << 20 };

uint32_t expire_apply(struct store *store, const uint8_t tree_key[TREE_KEY_SIZE], uint64_t wall_ms,
                      uint64_t position)
{
    struct key key = key_of_tree(tree_key, store->shards);
    struct change change;
    struct object next;
    uint32_t dropped;

    if (change_begin(store, &key, &store->arena, &change) || !change.found)
        return 0;
    object_copy(&store->arena, &change.old, &next);
    dropped = object_drop_expired(&next, wall_ms);
    if (dropped)
        change_put(store, &change, &next, position);
    return dropped;
}

static bool item_is_due(const struct store_item *item, uint64_t wall_ms)
{
    for (uint32_t i = 0; i < item->object.count; i++) {
        uint64_t expires_ms = version_deadline(&item->object, &item->object.versions[i]);

        if (expires_ms && expires_ms <= wall_ms)
            return true;
    }
    return false;
}

static uint64_t time_before(uint64_t wall_ms, uint64_t delay_ms)
{
    return wall_ms > delay_ms ? wall_ms - delay_ms : 0;
}

static uint64_t sweep_time(struct store *store, const struct store_item *item, uint64_t wall_ms)
{
    struct replica *replica = replica_of(store, item->tree_key);

    if (!bucket_class_of(item->bucket)->is_lockable)
        return wall_ms;
    replica->has_renewable |= item_is_due(item, wall_ms);
    if (replica->horizon_ms && replica->horizon_ms < wall_ms)
        wall_ms = replica->horizon_ms;
    return time_before(wall_ms, STORE_LOCKABLE_DELAY_MS);
}

bool store_limit_sweep(struct store *store, uint32_t shard, uint64_t horizon_ms, uint64_t wall_ms)
{
    struct replica *replica = &store->replicas[shard];

    replica->horizon_ms = horizon_ms ? horizon_ms : 1;
    return replica->has_renewable && replica->expiring && replica->due_ms <= wall_ms;
}

static uint32_t sweep_item(struct store *store, const struct store_item *item, uint64_t wall_ms)
{
    struct log_record record = {
        .type = LOG_EXPIRE, .key = key_of_tree(item->tree_key, store->shards), .wall_ms = wall_ms};
    uint64_t position;

    if (!item_is_due(item, wall_ms) || record_append(store, &record, &position))
        return 0;
    return expire_apply(store, item->tree_key, wall_ms, position);
}

// ---- sets and hashes ----------------------------------------------------------------------------

// When the last version of a member expires; 0: never.
static uint64_t member_deadline(const struct lifetime *lifetime, const struct object *member)
{
    uint64_t last_ms = 0;

    for (uint32_t i = 0; i < member->count; i++) {
        uint64_t deadline_ms = lifetime_deadline(lifetime, member, &member->versions[i]);

        if (version_is_reset(&member->versions[i]))
            continue;
        if (!deadline_ms)
            return 0;
        last_ms = deadline_ms > last_ms ? deadline_ms : last_ms;
    }
    return last_ms;
}

static bool group_has_members(struct store *store, const struct store_item *item)
{
    const struct store_scan scan = {key_tree_shard(item->tree_key, store->shards), NULL,
                                    STORE_GLANCE_ITEMS, SIZE_MAX};
    struct store_page page;

    if (store_scan_group(store, &scan, item->tree_key, &store->arena, &page) || page.broken ||
        page.has_corrupt)
        return true;
    for (uint32_t i = 0; i < page.count; i++)
        page.more |= record_is_member(page.items[i].bucket, page.items[i].key);
    return page.more;
}

static void lapsed_note(struct write_state *state, struct store_lapsed record, size_t bytes,
                        bool is_due)
{
    bool continues = record.records && state->lapsed && state->lapsed->records &&
                     state->lapsed->key.low == record.key.low;

    if (state->lapsed_bytes > LAPSED_BYTES_MAX || !(continues || is_due))
        return;
    state->lapsed_bytes += bytes;
    if (!continues) {
        record.key.bucket = arena_copy(&state->lapsed_arena, record.key.bucket);
        record.key.key = arena_copy(&state->lapsed_arena, record.key.key);
        record.next = state->lapsed;
        state->lapsed = arena_alloc(&state->lapsed_arena, sizeof record);
        *state->lapsed = record;
    }
    state->lapsed->records += continues;
}

// A reset that a wrong clock has dated far ahead is due as well. The shard stays due until the
// delete, because the reports that one attempt requests would be outdated after RECHECK_MS.
static void resets_check(struct store *store, const struct store_item *item, uint64_t wall_ms)
{
    struct replica *replica = replica_of(store, item->tree_key);
    struct store_lapsed record = {.key = key_of_tree(item->tree_key, store->shards)};

    record.key.bucket = item->bucket;
    record.key.key = item->key;
    for (uint32_t i = 0; i < item->object.count; i++) {
        const struct version *version = &item->object.versions[i];
        uint64_t stamp_ms = version->stamp >> STAMP_LOGICAL_BITS;
        uint64_t due_ms =
            stamp_ms < wall_ms + RECHECK_MS ? stamp_ms + STORE_LOCKABLE_DELAY_MS : wall_ms;

        if (!version_is_reset(version) || reset_is_needed(&item->object, version))
            continue;
        if (due_ms < replica->seen_due_ms)
            replica->seen_due_ms = due_ms;
        if (due_ms > wall_ms)
            continue;
        record.deadline_ms = stamp_ms;
        lapsed_note(store->writes, record, item->key.size + sizeof record, true);
        return;
    }
}

// Returns false for a record that this replica may drop by itself.
static bool lapsed_check(struct store *store, const struct store_item *item, uint64_t wall_ms)
{
    struct replica *replica = replica_of(store, item->tree_key);
    struct store_lapsed record = {.key = key_of_tree(item->tree_key, store->shards), .records = 1};
    uint64_t due_ms = time_before(wall_ms, STORE_LOCKABLE_DELAY_MS);
    struct lifetime lifetime;

    record.key.bucket = item->bucket;
    record.key.key = item->key;
    resets_check(store, item, wall_ms);
    if (record_is_lifetime(item->bucket, item->key)) {
        record.deadline_ms = item->object.count && !group_has_members(store, item) ? due_ms : 0;
    } else if (!record_is_member(item->bucket, item->key)) {
        return false;
    } else if (lifetime_load(store, &record.key, &store->arena, &lifetime) == 0) {
        if (!replica->horizon_ms && !lifetime.count) // the cluster is not finalized
            return false;
        record.deadline_ms = member_deadline(&lifetime, &item->object);
    }
    if (record.deadline_ms && record.deadline_ms < replica->seen_due_ms)
        replica->seen_due_ms = record.deadline_ms;
    lapsed_note(store->writes, record, object_bytes(&item->object),
                !deadline_outlasts(record.deadline_ms, due_ms));
    return true;
}

const struct store_lapsed *store_lapsed(const struct store *store)
{
    return store->writes->lapsed;
}

// ---- the cursor ---------------------------------------------------------------------------------

// Puts the cursor on the next shard in the order of tree keys. False behind the last one.
static bool sweep_pass(struct store *store)
{
    key_shard_last(key_tree_shard(store->writes->sweep_at, store->shards), store->shards,
                   store->writes->sweep_at);
    return key_up(store->writes->sweep_at);
}

// shard_seen postpones a shard by at most RECHECK_MS. A much later due time means that the wall
// clock has since been set back. A wall_ms of 0 means that the time is unknown.
static bool shard_is_due(const struct replica *replica, uint64_t wall_ms)
{
    return replica->expiring &&
           (replica->due_ms <= wall_ms || (wall_ms && replica->due_ms - wall_ms > 2 * RECHECK_MS));
}

// Moves the cursor on until it stands in a shard in which something may be due. False at the end
// of a round.
static bool sweep_seek(struct store *store, uint64_t wall_ms)
{
    const struct replica *replica = replica_of(store, store->writes->sweep_at);

    while (!shard_is_due(replica, wall_ms)) {
        if (!sweep_pass(store))
            return false;
        replica = replica_of(store, store->writes->sweep_at);
    }
    return true;
}

// The whole shard was seen: it is left alone until the first of its versions expires, but not for
// longer than RECHECK_MS, since what could not be read may be back.
static void shard_seen(struct replica *replica, uint64_t wall_ms)
{
    uint64_t recheck_ms = wall_ms < UINT64_MAX - RECHECK_MS ? wall_ms + RECHECK_MS : UINT64_MAX;

    replica->due_ms = replica->seen_due_ms < recheck_ms ? replica->seen_due_ms : recheck_ms;
    replica->seen_due_ms = UINT64_MAX;
}

// One key; false when there is none left in this round, or none can be read.
static bool sweep_step(struct store *store, uint64_t wall_ms, uint32_t *dropped)
{
    while (sweep_seek(store, wall_ms)) {
        struct replica *replica = replica_of(store, store->writes->sweep_at);
        struct key_range left =
            shard_range(key_tree_shard(store->writes->sweep_at, store->shards), store->shards);
        struct store_item item;
        struct walk_item walk;
        int err;

        memcpy(left.first, store->writes->sweep_at, TREE_KEY_SIZE);
        err = walk_step(store, &left, &walk);
        if (err == ERR_NOT_FOUND) {
            shard_seen(replica, wall_ms);
            if (!sweep_pass(store))
                return false;
            continue;
        }
        if (err)
            return false;
        memcpy(store->writes->sweep_at, left.first, TREE_KEY_SIZE);
        arena_reset(&store->arena);
        if (!walk.damaged && walk.found.body.size &&
            object_read(store, walk.tree_key, &walk.found, &store->arena, &item) == 0 &&
            !lapsed_check(store, &item, wall_ms)) {
            uint32_t gone = sweep_item(store, &item, sweep_time(store, &item, wall_ms));

            *dropped += gone;
            if (!gone)
                replica_expect(replica, &item.object);
        }
        return true;
    }
    return false;
}

// Whether the next records can be read at once. Otherwise they are fetched for the next call.
// *checked is the shard for which this is known already.
static bool sweep_is_cached(struct store *store, uint64_t wall_ms, uint32_t items_max,
                            uint32_t *checked)
{
    const uint8_t *at = store->writes->sweep_at;
    struct key_range left;

    if (!store_cache(store)->is_partial)
        return true;
    if (!sweep_seek(store, wall_ms)) // the round has ended, and the cursor is at its start
        return false;
    if (key_tree_shard(at, store->shards) == *checked)
        return true;
    *checked = key_tree_shard(at, store->shards);
    left = shard_range(*checked, store->shards);
    memcpy(left.first, at, TREE_KEY_SIZE);
    // A small cache can evict the pages before each next call, which must not stop the sweep.
    if (!range_is_cached(store, &left, items_max) && ++store->writes->sweep_misses < MISSES_MAX)
        return false;
    store->writes->sweep_misses = 0;
    return true;
}

// Goes round: behind the last key it begins again with the first.
uint32_t store_sweep(struct store *store, uint64_t wall_ms, uint32_t items_max)
{
    uint32_t checked = UINT32_MAX;
    uint32_t dropped = 0;
    uint32_t left = store->shards ? items_max : 0;

    store->writes->lapsed = NULL;
    store->writes->lapsed_bytes = 0;
    arena_reset(&store->writes->lapsed_arena);
    for (; left && sweep_is_cached(store, wall_ms, left, &checked); left--) {
        if (!sweep_step(store, wall_ms, &dropped)) {
            memset(store->writes->sweep_at, 0, TREE_KEY_SIZE);
            break;
        }
    }
    if (store->shards && !left)
        (void)sweep_is_cached(store, wall_ms, items_max, &(uint32_t){UINT32_MAX});
    arena_reset(&store->arena);
    return dropped;
}
