// SPDX-License-Identifier: Apache-2.0
// Reads a group without its expired members and deleted counters, which stay stored while an owner
// is unreachable. Each run of them becomes a gap (index_gaps.h), and later reads seek past it.
//
// A write splits the gaps at its record. A group's gaps apply only while the reader's expiry
// register has the same digest, so a late renewal discards them and an ordinary EXPIRE does not.
//
//     name of a position      u64 serial number of the group, u8 order, position
#include "base/check.h"
#include "node/data/counter.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/hash.h"
#include "node/data/sorted/score.h"
#include "node/store/index/index_state.h"
#include "node/store/read/lookup.h"

enum { PREFIX_SIZE = 9 };
enum { CHUNK_MIN = 2, CHUNK_MAX = 256, LOOKS_MAX = 1024 }; // the last is in addition to a page
// No program purges resets as it does expired members, so shorter runs of them become gaps.
enum { RESET_WEIGHT = 8 };
enum order { BY_HASH, BY_NAME, BY_SCORE };

struct reading {
    struct store *store;
    struct store_omit *omit;
    struct arena *arena;
    enum order order;
    struct store_range range;    // its span is what remains to be read
    struct expired_group *group; // NULL: no gap is known
    struct slice run_start;      // a bound, after which all members so far have expired
    uint32_t run_length;
    uint32_t run_passed; // the members of the run that were read
    size_t bytes, arena_max;
    uint32_t looks;
    bool is_full;
    struct store_page page;
};

// ---- gaps ---------------------------------------------------------------------------------------

// Removals omit only resets. They have their own gaps, or they would discard those of other reads.
static uint64_t id_of(const struct key *key, uint64_t wall_ms)
{
    return wall_ms == STORE_RESETS_MS ? ~key->low : key->low;
}

static struct expired_group *slot_of(struct index_expired *all, uint64_t id)
{
    return &all->groups[(id >> 32) % EXPIRED_GROUPS];
}

static struct index_gaps *gaps_of(const struct store *store, const struct expired_group *group)
{
    return &store->index->expired->gaps[group->serial % EXPIRED_GAP_SETS];
}

static struct expired_group *group_find(const struct store *store, uint64_t id)
{
    struct expired_group *group = store->index->expired ? slot_of(store->index->expired, id) : NULL;

    return group && group->serial && group->id == id ? group : NULL;
}

// A zero byte follows the result in memory.
static struct slice name_of(struct arena *arena, const struct expired_group *group,
                            enum order order, struct slice position)
{
    uint8_t *name = arena_new(arena, PREFIX_SIZE + position.size + 1);

    bytes_put_u64(name, group->serial);
    name[PREFIX_SIZE - 1] = (uint8_t)order;
    if (position.size)
        memcpy(name + PREFIX_SIZE, position.data, position.size);
    return slice_of(name, PREFIX_SIZE + position.size);
}

static struct slice position_of(enum order order, struct slice key, const uint8_t *tree_key)
{
    struct slice group, rest = slice_of(tree_key, TREE_KEY_SIZE);

    if (order != BY_HASH)
        (void)group_decode(key, &group, &rest);
    return rest;
}

static void gaps_split(struct store *store, const struct expired_group *group, struct slice name)
{
    index_gaps_split(gaps_of(store, group), slice_of(name.data, name.size + 1));
}

void index_expired_note(struct store *store, const struct key *key, const uint8_t *tree_key,
                        const struct object *next, struct arena *arena)
{
    const struct expired_group *group;
    struct aliases aliases;

    if (!store->index->expired || !object_has_value(next))
        return;
    group = group_find(store, id_of(key, STORE_RESETS_MS));
    if (group) // counters have no other order
        gaps_split(store, group, name_of(arena, group, BY_HASH, slice_of(tree_key, TREE_KEY_SIZE)));
    group = group_find(store, id_of(key, UINT64_MAX));
    if (!group)
        return;
    aliases = aliases_of(arena, key->bucket, key->key, next);
    for (uint32_t i = 0; i < BY_SCORE + aliases.count; i++) {
        enum order order = i < BY_SCORE ? (enum order)i : BY_SCORE;
        struct slice text = i < BY_SCORE ? key->key : aliases.keys[i - BY_SCORE];

        gaps_split(store, group, name_of(arena, group, order, position_of(order, text, tree_key)));
    }
}

static uint64_t digest_of(const struct reading *self, uint64_t ended_ms)
{
    return hash_128(self->range.group, hash_64(self->range.bucket)).low ^
           lifetime_digest(self->arena, self->omit->lifetime, ended_ms);
}

static struct slice *near_bound(struct reading *self)
{
    return self->range.span.reverse ? &self->range.span.to : &self->range.span.from;
}

static void run_end(struct reading *self, struct slice end)
{
    struct index *index = self->store->index;
    bool reverse = self->range.span.reverse;
    struct slice from = reverse ? end : self->run_start, to = reverse ? self->run_start : end;
    struct expired_group *group = self->group;
    uint64_t id = id_of(self->omit->key, self->omit->wall_ms);

    if (self->run_length < self->store->settings.rank_members || slice_compare(from, to) >= 0)
        return;
    if (self->run_passed > CHUNK_MIN) // so many can lie in a known gap
        self->omit->remembered += self->run_passed;
    if (!index->expired)
        index->expired = memory_new(sizeof *index->expired);
    if (!group) {
        group = self->group = slot_of(index->expired, id);
        *group = (struct expired_group){id, ++index->expired->serials, 0, 0};
    }
    if (group->ended_ms < self->omit->ended_ms) {
        group->ended_ms = self->omit->ended_ms;
        group->digest = digest_of(self, group->ended_ms);
    }
    index_gaps_add(gaps_of(self->store, group), name_of(self->arena, group, self->order, from),
                   name_of(self->arena, group, self->order, to));
}

static void run_extend(struct reading *self, uint32_t members, uint64_t ended_ms)
{
    self->run_length += members;
    if (self->omit->ended_ms < ended_ms)
        self->omit->ended_ms = ended_ms;
}

// Returns the far end of the gap in which the read continues, or NULL.
static const struct slice *gap_find(struct reading *self)
{
    const struct index_gap *gap;
    const struct slice *end;
    struct slice name;

    if (!self->group)
        return NULL;
    name = name_of(self->arena, self->group, self->order, *near_bound(self));
    gap = index_gaps_find(gaps_of(self->store, self->group), name);
    end = !gap ? NULL : self->range.span.reverse ? &gap->low : &gap->high;
    return end && !slice_equal(*end, name) ? end : NULL;
}

static bool gap_skip(struct reading *self)
{
    const struct slice *end = gap_find(self);

    if (!end)
        return false;
    *near_bound(self) =
        arena_copy(self->arena, slice_of(end->data + PREFIX_SIZE, end->size - PREFIX_SIZE));
    run_extend(self, self->store->settings.rank_members, self->group->ended_ms);
    return true;
}

// ---- reading ------------------------------------------------------------------------------------

// When a member of this group has expired; 0 for any other item.
static uint64_t item_end(const struct reading *self, const struct store_item *item)
{
    struct slice prefix = self->range.group;
    uint64_t end_ms = lifetime_end(self->omit->lifetime, &item->object);

    if (self->order == BY_HASH && item->object.count && !object_has_value(&item->object))
        end_ms = STORE_RESETS_MS;
    else if (self->omit->wall_ms == STORE_RESETS_MS)
        return 0;
    if (!end_ms || end_ms > self->omit->wall_ms || item->key.size < prefix.size ||
        !slice_equal(item->bucket, self->range.bucket) ||
        !slice_equal(slice_of(item->key.data, prefix.size), prefix))
        return 0;
    return self->order == BY_SCORE || record_is_member(item->bucket, item->key) ? end_ms : 0;
}

// A bound in hash order is empty, a tree key, or a tree key followed by a zero byte.
static int chunk_read(const struct reading *self, uint32_t size, struct store_page *out)
{
    struct store_range range = self->range;
    struct store_scan scan = {range.shard, NULL, size, range.bytes_max};
    uint8_t after[TREE_KEY_SIZE], tree_key[TREE_KEY_SIZE];

    range.items_max = size;
    if (self->order != BY_HASH)
        return store_range(self->store, &range, self->arena, out);
    if (range.span.from.size) {
        memcpy(after, range.span.from.data, TREE_KEY_SIZE);
        scan.after = range.span.from.size > TREE_KEY_SIZE || key_down(after) ? after : NULL;
    }
    key_tree(self->omit->key, tree_key);
    return store_scan_group(self->store, &scan, tree_key, self->arena, out);
}

// `is_last`: the page must end here. Returns false if the rest of the chunk is not needed.
static bool item_take(struct reading *self, const struct store_item *item, bool is_last)
{
    struct slice position = position_of(self->order, item->key, item->tree_key);
    struct key_span back = {.reverse = !self->range.span.reverse};
    uint64_t end_ms = item_end(self, item);

    *near_bound(self) = span_cursor(&self->range.span, position, self->arena);
    memcpy(self->page.reached, item->tree_key, TREE_KEY_SIZE);
    if (end_ms) {
        run_extend(self, end_ms == STORE_RESETS_MS ? RESET_WEIGHT : 1, end_ms);
        self->omit->passed += 1;
        self->run_passed += 1;
    } else {
        run_end(self, span_cursor(&back, position, self->arena));
        self->run_start = *near_bound(self);
        self->run_length = self->run_passed = 0;
        self->bytes += item->key.size + object_bytes(&item->object);
    }
    if (!end_ms || (is_last && self->order != BY_HASH)) // such a page ends with its last item
        self->page.items[self->page.count++] = *item;
    self->is_full =
        is_last || self->page.count == self->range.items_max || self->bytes > self->range.bytes_max;
    return !self->is_full && !(end_ms && gap_find(self));
}

static void chunk_take(struct reading *self, const struct store_page *chunk, uint32_t size)
{
    bool is_last;
    uint32_t at = 0;

    self->looks += chunk->count;
    is_last = chunk->more && (chunk->count < size || self->arena->total > self->arena_max ||
                              self->looks > self->range.items_max + LOOKS_MAX);
    for (bool goes_on = true; goes_on && at < chunk->count; at++)
        goes_on = item_take(self, &chunk->items[at], is_last && at + 1 == chunk->count);
    self->page.more = chunk->more || at < chunk->count;
}

static bool has_expired(const struct reading *self, const struct store_page *chunk)
{
    for (uint32_t i = 0; i < chunk->count; i++) {
        if (item_end(self, &chunk->items[i]))
            return true;
    }
    return false;
}

// A corrupt record can receive a write that splits no gap, so a read must not skip it.
static bool may_be_corrupt(const struct store *store, const struct key *key)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    struct key_range keys;

    key_tree(key, tree_key);
    keys = group_range(tree_key);
    return store->replicas[key->shard].unlisted || key_set_next(&store->damaged_keys, &keys);
}

static int page_read(struct reading *self, struct store_page *out)
{
    const struct key_span *span = &self->range.span;
    struct expired_group *group =
        group_find(self->store, id_of(self->omit->key, self->omit->wall_ms));
    uint32_t size = self->range.items_max;

    if (group && group->ended_ms <= self->omit->wall_ms &&
        group->digest == digest_of(self, group->ended_ms) &&
        !may_be_corrupt(self->store, self->omit->key))
        self->group = group;
    self->run_start = *near_bound(self);
    self->arena_max = self->arena->total + PAGE_MEMORY_MAX;
    do {
        int err;

        size = gap_skip(self) ? CHUNK_MIN : size;
        self->page.more = slice_compare(span->from, span->to) < 0;
        if (!self->page.more)
            break;
        err = chunk_read(self, size, out);
        if (err || out->broken || out->has_corrupt ||
            (!self->omit->ended_ms && !has_expired(self, out)))
            return err;
        if (!self->page.items) // most reads have returned by now
            self->page.items = arena_alloc(self->arena, self->range.items_max * sizeof *out->items);
        chunk_take(self, out, size);
        size = 2 * size < CHUNK_MAX ? 2 * size : CHUNK_MAX;
    } while (self->page.more && !self->is_full);
    run_end(self, self->page.more ? *near_bound(self) : span->reverse ? span->from : span->to);
    *out = self->page;
    return 0;
}

int store_scan_live(struct store *store, const struct store_scan *scan, struct store_omit *omit,
                    struct arena *arena, struct store_page *out)
{
    uint8_t first[TREE_KEY_SIZE + 1] = {0}, last[TREE_KEY_SIZE + 1];
    struct reading self = {.store = store, .omit = omit, .arena = arena, .order = BY_HASH};
    struct slice group, rest = {0};

    (void)group_decode(omit->key->key, &group, &rest);
    if (scan->after)
        memcpy(first, scan->after, TREE_KEY_SIZE);
    self.range = (struct store_range){
        .shard = scan->shard,
        .bucket = omit->key->bucket,
        .group = slice_of(omit->key->key.data, omit->key->key.size - rest.size),
        .span.from = slice_of(first, scan->after ? sizeof first : 0),
        .span.to = slice_of(memset(last, 0xff, sizeof last), sizeof last),
        .items_max = scan->items_max,
        .bytes_max = scan->bytes_max};
    return page_read(&self, out);
}

int store_range_live(struct store *store, const struct store_range *range, struct store_omit *omit,
                     struct arena *arena, struct store_page *out)
{
    struct reading self = {.store = store,
                           .omit = omit,
                           .arena = arena,
                           .order = range->by_score ? BY_SCORE : BY_NAME,
                           .range = *range};

    return range->span.to.size ? page_read(&self, out) : store_range(store, range, arena, out);
}
