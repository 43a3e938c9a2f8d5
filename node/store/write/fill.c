// SPDX-License-Identifier: Apache-2.0
// What a replica is filled with: a merge-join in tree order of a stream and what is here.
//
//      stream:        c        f           k
//      here:      a b c      e             k   m
//                 └┬┘ │      │ └┬─┘        │   │
//         with nothing│ with nothing       │   with nothing, at the end
//                   merged               merged
//
// Each item is one record of the log, and so is each stretch of keys that are here alone: it says
// under which context, and where the cursor stands afterwards. So a crash leaves a prefix.
//
// What the start clock has does not enter the shard's clock with an item: it counts for the keys
// that the cursor has passed, this one included, and joins at the end. Otherwise the clock would
// hold one run for every second version of the shard. Everything else that a key then holds, be it
// left by an earlier fill, enters with it, so that no version stays outside of clock and start.
// A record that `defers` adds no dot at all, and leaves them in the key's extra context.
#include "node/store/write/fill.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/read/absence.h"
#include "node/store/read/walk.h"
#include "node/store/write/change.h"
#include "node/store/write/provisional.h"
#include "node/store/write/registry.h"

#include <assert.h>

static_assert((int)FILLS_MAX == (int)STORE_FILLS_MAX, "what is promised is what is stored");

// A key here and what the stream has of it: object, dots and the page's context of a record.
struct meeting {
    struct change change;
    struct clock context; // all that comes with it
    struct object next;   // what the key will hold
};

static bool is_behind(const struct fill *fill, const uint8_t *tree_key)
{
    return !fill_has_passed(fill, tree_key);
}

// The keys between the cursor and `upto`, which is included.
static struct key_range stretch_of(const struct store *store, const uint8_t *upto)
{
    uint32_t shard = key_tree_shard(upto, store->shards);
    const struct fill *fill = replica_fill(&store->replicas[shard]);
    struct key_range stretch = shard_range(shard, store->shards);

    memcpy(stretch.last, upto, TREE_KEY_SIZE);
    range_pass(&stretch, fill->moved ? fill->cursor : NULL);
    return stretch;
}

// A transfer cannot remove hidden keys, so it verifies each block that the cursor leaves. The pages
// are still cached then.
static void blocks_pass(struct store *store, const uint8_t *upto)
{
    struct key_range left = stretch_of(store, upto);
    struct sum_range block;

    while (!range_is_empty(&left)) {
        sums_find(store->sums, left.first, &block);
        if (!range_has(&left, block.keys.last))
            return;
        (void)absence_look(store, &left);
    }
}

// Reading an uncached shard again could block the loop for minutes. Only its last block may be
// unverified, if that reaches into another shard after a doubling.
static void shard_verify(struct store *store, struct key_range range)
{
    uint32_t broken;

    if (store_cache(store)->is_partial)
        memcpy(range.first, range.last, TREE_KEY_SIZE);
    (void)absence_check_range(store, &range, &broken);
}

static void cursor_set(struct store *store, const uint8_t *tree_key)
{
    struct replica *replica = replica_of(store, tree_key);
    struct fill *fill = replica_fill(replica);

    blocks_pass(store, tree_key);
    check(!fill->moved || memcmp(fill->cursor, tree_key, TREE_KEY_SIZE) <= 0);
    memcpy(fill->cursor, tree_key, TREE_KEY_SIZE);
    fill->moved = true;
    replica->changed = true;
}

static void versions_add(struct clock *clock, const struct object *object)
{
    for (uint32_t i = 0; i < object->count; i++)
        clock_add(clock, object->versions[i].dot);
}

// What enters the shard's clock: what the item stands for and what the key then holds, less what
// joins at the end.
static void came_dots(const struct replica *replica, const struct log_record *came,
                      const struct object *next, struct clock *out)
{
    clock_copy(out, &came->dots);
    versions_add(out, &came->object);
    versions_add(out, next);
    clock_subtract(out, &replica_fill(replica)->start);
    clock_subtract(out, &replica->clock);
}

// Merges what came with what is here, of which the change has been begun. Nothing changes yet.
static void came_merge(const struct store *store, const struct log_record *came,
                       struct meeting *meeting)
{
    struct change *change = &meeting->change;
    const struct replica *replica = replica_of(store, change->tree_key);
    struct clock seen = clock_in(change->arena);
    struct merge_side ours = {change->old.versions, change->old.count, &replica->clock, &seen};
    struct merge_side theirs = {came->object.versions, came->object.count, &meeting->context, NULL};

    meeting->context = clock_in(change->arena);
    clock_copy(&meeting->context, &came->clock);
    clock_join(&meeting->context, &came->object.rest);
    clock_join(&meeting->context, &came->dots);
    versions_add(&meeting->context, &came->object);
    clock_copy(&seen, &change->old.rest);
    clock_join(&seen, &change->passed);
    meeting->next = (struct object){0};
    if (!change->damaged)
        object_merge(change->arena, &ours, &theirs, &meeting->next);
    meeting->next.rest = clock_in(change->arena); // see came_rest
    if (!came->defers)
        came_dots(replica, came, &meeting->next, &change->dots);
}

// What the key remembers by itself. With dots that enter the clock all of its context goes into
// the rest, also what clocks of fills say: those dots are given away with the clock, where a key
// that is empty is not mentioned. Without any, the fill's clock need not be remembered twice.
static void came_rest(const struct replica *replica, struct meeting *meeting)
{
    const struct change *change = &meeting->change;
    struct clock *rest = &meeting->next.rest;
    struct clock passed = clock_in(change->arena);

    clock_copy(rest, &meeting->context);
    if (change->dots.count) {
        clock_join(rest, &change->passed);
    } else {
        replica_join_passed(replica, change->tree_key, &passed);
        clock_subtract(rest, &passed);
    }
    clock_join(rest, &change->old.rest);
    object_trim(&meeting->next, &replica->clock);
}

// Puts what was merged. The cursor has not moved yet; afterwards it stands on this key or behind
// it. Of a damaged key the clock learns what the item stands for, and the key stays damaged until
// the other owners' copies replace it.
static void came_apply(struct store *store, struct meeting *meeting, uint64_t position)
{
    struct change *change = &meeting->change;
    struct replica *replica = replica_of(store, change->tree_key);

    check(replica_fill(replica) && is_behind(replica_fill(replica), change->tree_key));
    cursor_set(store, change->tree_key);
    if (!change->damaged)
        provisional_classify(store, change, &meeting->next);
    dots_enter(store, change, position);
    if (change->damaged)
        return;
    came_rest(replica, meeting);
    change_put(store, change, &meeting->next, position);
}

// ---------------------------------------------------------------- what is here alone

// Merges a key here with nothing, in the store's arena. Whatever is empty by now, though it may
// still be stored, is passed by: whether it is stored depends on when it was stripped.
static bool alone_merge(struct store *store, const struct walk_item *walk,
                        const struct log_record *record, struct meeting *out)
{
    struct key key = key_of_tree(walk->tree_key, store->shards);

    arena_reset(&store->arena);
    if (walk->damaged || change_begin(store, &key, &store->arena, &out->change) ||
        object_is_empty(&out->change.old))
        return false;
    came_merge(store, &(struct log_record){.clock = record->clock, .defers = record->defers}, out);
    return true;
}

// Merges all keys here up to `upto` with nothing. A replay does the same, so this has no limit.
static int stretch_apply(struct store *store, const uint8_t *upto, const struct log_record *record,
                         uint64_t position)
{
    struct key_range left = stretch_of(store, upto);
    struct walk_item walk;
    int err;

    while (!(err = walk_next(store, &left, &walk))) {
        struct meeting meeting;

        if (alone_merge(store, &walk, record, &meeting))
            came_apply(store, &meeting, position);
    }
    if (err != ERR_NOT_FOUND)
        return err;
    cursor_set(store, upto);
    return 0;
}

// One logged step towards the key wanted, which passes so many of those here. ERR_AGAIN: not there
// yet. When no key lies in between, `always` decides whether the cursor moves.
static int stretch_step(struct store *store, const struct log_record *wanted, bool always,
                        uint64_t *out_position)
{
    struct key_range left = stretch_of(store, wanted->tree_key);
    struct log_record record = *wanted;
    struct walk_item walk;
    uint32_t count = 0;
    int end;
    int err;

    record.defers = store_would_scatter(store, &replica_of(store, record.tree_key)->clock, 1);
    for (; !(end = walk_next(store, &left, &walk)) && count < STORE_FILL_STEP; count++)
        memcpy(record.tree_key, walk.tree_key, TREE_KEY_SIZE);
    if (end && end != ERR_NOT_FOUND)
        return end;
    if (end)
        memcpy(record.tree_key, wanted->tree_key, TREE_KEY_SIZE);
    if (count == 0 && !always)
        return 0;
    err = record_append(store, &record, out_position);
    if (!err)
        err = stretch_apply(store, record.tree_key, &record, *out_position);
    return err || end ? err : ERR_AGAIN;
}

// ---------------------------------------------------------------- begin

int fill_begin_replay(struct store *store, const struct log_record *record)
{
    if (record->number >= store->shards || !replica_has_fill_room(&store->replicas[record->number]))
        return ERR_DAMAGED;
    replica_begin_fill(&store->replicas[record->number], &record->clock);
    // Its dots may go from the dot log for want of room from now on.
    dot_log_keep_none(&store->dot_log);
    return 0;
}

int store_fill_begin(struct store *store, uint32_t shard, const struct clock *start,
                     uint64_t *out_position)
{
    struct log_record record = {.type = LOG_FILL_BEGIN, .number = shard, .clock = *start};
    const struct replica *replica = &store->replicas[shard];
    const struct fill *fill = replica_fill(replica);
    int err;

    check(shard < store->shards);
    if (fill && clock_equal(&fill->start, start)) {
        *out_position = log_end(&store->log);
        return 0;
    }
    if (start->count > store_runs_limit(store, CLOCK_RUNS_MAX / 4))
        return ERR_TOO_LARGE;
    if (!replica_has_fill_room(replica))
        return ERR_OVERLOADED;
    err = record_append(store, &record, out_position);
    if (!err)
        err = fill_begin_replay(store, &record);
    return err;
}

// ---------------------------------------------------------------- items

// The last key in front of an item's. False: nothing can lie between the cursor, or the shard's
// first key, and the item.
static bool front_of(const struct store *store, uint32_t shard, const uint8_t *tree_key,
                     uint8_t out[TREE_KEY_SIZE])
{
    memcpy(out, tree_key, TREE_KEY_SIZE);
    return key_down(out) && key_tree_shard(out, store->shards) == shard &&
           is_behind(replica_fill(&store->replicas[shard]), out);
}

// 0 when the fill that goes on may take what comes with this context.
static int fill_admit(const struct replica *replica, const uint8_t *tree_key,
                      const struct clock *context)
{
    const struct fill *fill = replica_fill(replica);

    if (!fill || (tree_key && !is_behind(fill, tree_key)))
        return ERR_PRECONDITION;
    return clock_covers(context, &fill->start) ? 0 : ERR_INVALID;
}

// Merges an item that was admitted, in the store's arena. ERR_TOO_LARGE, ERR_INVALID (it stands for
// a fold), ERR_COLLISION, ERR_IO.
static int item_merge(struct store *store, const struct log_record *came, struct meeting *out)
{
    int err;

    arena_reset(&store->arena);
    err = change_begin_anyway(store, &came->key, &store->arena, &out->change);
    if (err)
        return err;
    came_merge(store, came, out);
    if (clock_folded(&out->change.dots))
        return ERR_INVALID;
    return clock_size(&out->change.dots) > DELTA_DOTS_MAX ? ERR_TOO_LARGE : 0;
}

// What lies in front of the item has been passed before, by a record of its own. But where the tree
// hid something then, and shows it now, that was passed with nothing, too.
static int hidden_replay(struct store *store, const struct log_record *record,
                         const uint8_t *tree_key, uint64_t position)
{
    uint8_t before[TREE_KEY_SIZE];

    return front_of(store, record->key.shard, tree_key, before)
               ? stretch_apply(store, before, record, position)
               : 0;
}

int fill_item_replay(struct store *store, const struct log_record *record, uint64_t position)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    struct meeting meeting;
    int err;

    key_tree(&record->key, tree_key);
    if (fill_admit(&store->replicas[record->key.shard], tree_key, &record->clock))
        return ERR_DAMAGED;
    err = hidden_replay(store, record, tree_key, position);
    if (!err)
        err = item_merge(store, record, &meeting);
    if (!err)
        came_apply(store, &meeting, position);
    return err == ERR_TOO_LARGE ? ERR_DAMAGED : err;
}

// What is here alone in front of the item.
static int item_approach(struct store *store, const struct store_filled *filled,
                         uint64_t *out_position)
{
    struct log_record record = {.type = LOG_FILL_PASS, .clock = *filled->context};

    return front_of(store, filled->shard, filled->item->tree_key, record.tree_key)
               ? stretch_step(store, &record, false, out_position)
               : 0;
}

int store_fill_item(struct store *store, const struct store_filled *filled, uint64_t *out_position)
{
    const struct store_item *item = filled->item;
    struct log_record record = {.type = LOG_FILL_ITEM,
                                .key = key_of_tree(item->tree_key, store->shards),
                                .object = item->object,
                                .clock = *filled->context,
                                .dots = *filled->dots,
                                .defers = filled->defers};
    struct meeting meeting;
    int err = fill_admit(&store->replicas[filled->shard], item->tree_key, filled->context);

    record.key.bucket = item->bucket;
    record.key.key = item->key;
    if (!err &&
        (record.key.shard != filled->shard || (!key_is_named(&record.key) && item->object.count)))
        err = ERR_INVALID;
    if (!err)
        err = item_approach(store, filled, out_position);
    if (!err)
        err = item_merge(store, &record, &meeting);
    if (!err && context_too_large(store, &meeting.change, &meeting.context))
        err = ERR_TOO_LARGE;
    if (!err && item->object.count > 0)
        err = room_refusal(store);
    if (!err)
        err = record_append(store, &record, out_position);
    if (!err)
        came_apply(store, &meeting, *out_position);
    return err;
}

// ---------------------------------------------------------------- pass and end

int fill_pass_replay(struct store *store, const struct log_record *record, uint64_t position)
{
    if (store->shards == 0 ||
        fill_admit(replica_of(store, record->tree_key), record->tree_key, &record->clock))
        return ERR_DAMAGED;
    return stretch_apply(store, record->tree_key, record, position);
}

int store_fill_pass(struct store *store, uint32_t shard, const uint8_t upto[TREE_KEY_SIZE],
                    const struct clock *context, uint64_t *out_position)
{
    struct log_record record = {.type = LOG_FILL_PASS, .clock = *context};
    const struct replica *replica = &store->replicas[shard];
    int err;

    check(shard < store->shards);
    memcpy(record.tree_key, upto, TREE_KEY_SIZE);
    if (key_tree_shard(upto, store->shards) != shard)
        return ERR_INVALID;
    err = fill_admit(replica, NULL, context);
    if (err)
        return err;
    // The last item stood there already.
    if (!is_behind(replica_fill(replica), upto)) {
        *out_position = log_end(&store->log);
        return 0;
    }
    return stretch_step(store, &record, true, out_position);
}

// What the tree hides was passed over, and still counts in the digest, under a clock that now says
// that it has ended. So it is looked for here, and all is counted anew when the others have told
// what they have. What was found and counted since the last checkpoint a crash undoes: a start that
// replays the end of the fill has to look again.
int fill_end_replay(struct store *store, const struct log_record *record)
{
    struct key_range range;
    struct replica *replica;
    struct fill *fill;

    if (record->number >= store->shards)
        return ERR_DAMAGED;
    range = shard_range(record->number, store->shards);
    replica = &store->replicas[record->number];
    fill = replica_fill(replica);
    if (!fill || !fill_has_passed(fill, range.last))
        return ERR_DAMAGED;
    // Dots of this life that came back with a start clock were given out, whoever says so.
    store_skip(store, record->number, clock_last(&fill->start, store->actor));
    replica_end_fill(replica, &store->dot_log, record->number);
    born_apply(store, record->number);
    shard_verify(store, range);
    return 0;
}

int store_fill_end(struct store *store, uint32_t shard, const struct clock *context,
                   uint64_t *out_position)
{
    struct log_record record = {.type = LOG_FILL_END, .number = shard};
    int err;

    check(shard < store->shards);
    err = store_fill_pass(store, shard, shard_range(shard, store->shards).last, context,
                          out_position);
    if (!err)
        err = record_append(store, &record, out_position);
    if (err)
        return err;
    store->replicas[shard].deleted = *out_position;
    return fill_end_replay(store, &record);
}

// After a crash the fill goes on with nothing left to pass: then it is left once more, and what the
// tree hides is looked for again.
int store_fill_leave(struct store *store, uint32_t shard, const struct clock *context,
                     uint64_t *out_position)
{
    struct key_range range = shard_range(shard, store->shards);
    int err;

    check(shard < store->shards);
    err = store_fill_pass(store, shard, range.last, context, out_position);
    if (!err)
        err = store_set_born(store, shard, out_position);
    if (err)
        return err;
    store->replicas[shard].filling = false;
    store->replicas[shard].changed = true;
    replica_drop_fills(&store->replicas[shard]);
    shard_verify(store, range);
    return 0;
}

bool store_fill(const struct store *store, uint32_t shard, struct store_fill *out)
{
    const struct replica *replica = &store->replicas[shard];

    return replica->filling && store_fill_at(store, shard, replica->fill_count - 1, out);
}

bool store_fill_at(const struct store *store, uint32_t shard, uint32_t index,
                   struct store_fill *out)
{
    const struct replica *replica = &store->replicas[shard];
    const struct fill *fill;

    check(shard < store->shards);
    if (index >= replica->fill_count)
        return false;
    fill = &replica->fills[index];
    *out = (struct store_fill){&fill->start, fill->moved ? fill->cursor : NULL};
    return true;
}
