// SPDX-License-Identifier: Apache-2.0
// A rank is the sum of the earlier ranges (rank_tree.h), plus the members that the index shows at
// the beginning of its own range. If those fill a page, the range is split after that page. So only
// reads split ranges, and a write never reads the index.
//
// An exact tree answers alone. A sample of its answers is compared with the index.
#include "base/check.h"
#include "base/err.h"
#include "node/data/sorted/score.h"
#include "node/store/index/index.h"
#include "node/store/memory/state.h"
#include "node/store/read/lookup.h"
#include "node/store/write/tallies.h"
#include "node/store/write/write_state.h"

enum { SPLIT_MEMBERS_MAX = 1024 }; // that one call reads in order to split ranges
enum { VERIFY_EVERY = 512 };       // lookups in exact trees

struct ranking {
    struct store *store;
    const struct store_rank *ask;
    struct arena *arena;
    enum rank_order order;
    struct key_span all; // the positions of that order
    struct lifetime lifetime;
    struct rank_tree *tree;
    uint32_t page_size;
    uint32_t split_members;
    bool is_exact;
};

struct counted_page {
    struct store_ranked ranked;
    struct slice cursor; // empty if the page has reached the limit or the end of the span
};

static struct store_range range_of(const struct ranking *self, struct key_span span)
{
    const struct key *key = self->ask->key;

    return (struct store_range){.seed = self->ask->seed,
                                .shard = key->shard,
                                .bucket = key->bucket,
                                .group = key->key,
                                .span = span,
                                .items_max = self->page_size,
                                .bytes_max = SIZE_MAX,
                                .by_score = self->order == RANK_BY_SCORE};
}

static struct key_span span_of(const struct ranking *self, struct rank_range range)
{
    return (struct key_span){range.from.size ? range.from : self->all.from,
                             range.to.size ? range.to : self->all.to, false};
}

static int page_count(const struct ranking *self, struct key_span span, uint64_t limit,
                      struct counted_page *out)
{
    const struct store_range range = range_of(self, span);
    struct slice group, position = {0};
    struct store_page page;
    int err = store_range(self->store, &range, self->arena, &page);

    if (err)
        return err;
    *out = (struct counted_page){0};
    for (const struct store_item *item = page.items; item < page.items + page.count; item++) {
        struct slice name = alias_resolve(self->arena, range.bucket, item->key);
        struct object live =
            lifetime_surviving(self->arena, &self->lifetime, &item->object, self->ask->wall_ms);

        check(group_decode(item->key, &group, &position) == 0);
        if (!slice_equal(position, rank_position(self->arena, self->order, name, &live)))
            continue; // the version has expired, or lost to a sibling
        if (out->ranked.count == limit) {
            out->ranked.next = position;
            return 0;
        }
        out->ranked.count += 1;
    }
    if (page.more)
        out->cursor = span_cursor(&span, position, self->arena);
    return 0;
}

// Counts a page from the beginning of a range, and splits the range there if more is to be read.
// ERR_STALE: the index contradicts the counts.
static int range_count(struct ranking *self, struct rank_range range, uint64_t limit,
                       struct counted_page *out)
{
    int err = page_count(self, span_of(self, range), limit, out);

    if (err || out->ranked.count > range.count)
        return err ? err : ERR_STALE;
    if (!out->cursor.size)
        return 0;
    rank_tree_split(self->tree, out->cursor, out->ranked.count);
    self->split_members += self->page_size;
    return self->split_members < SPLIT_MEMBERS_MAX ? 0 : ERR_AGAIN;
}

// Whether a range of an exact tree may be used. Errors are those of range_count.
static int exact_verify(const struct ranking *self, struct rank_range range)
{
    const struct store_range ask = range_of(self, span_of(self, range));
    struct counted_page page;
    int err;

    check(range.count == (range.from.size > 0));
    if (++self->store->writes->tallies.lookups % VERIFY_EVERY)
        return index_range_is_damaged(self->store, &ask) ? ERR_DAMAGED : 0;
    err = page_count(self, ask.span, UINT64_MAX, &page);
    return err || page.ranked.count == range.count ? err : ERR_STALE;
}

// The number of members before a bound.
static int bound_rank(struct ranking *self, struct slice bound, uint64_t *out)
{
    struct counted_page page = {0};
    struct rank_range range;
    int err;

    if (bound.size == 1) { // one end of the order
        *out = slice_equal(bound, self->all.to) ? rank_tree_total(self->tree) : 0;
        return 0;
    }
    if (self->is_exact) {
        range = rank_tree_find(self->tree, bound);
        *out = range.before + (slice_equal(range.from, bound) ? 0 : range.count);
        return exact_verify(self, range);
    }
    do {
        range = rank_tree_find(self->tree, bound);
        range.to = bound;
        err = range_count(self, range, UINT64_MAX, &page);
    } while (!err && page.cursor.size);
    *out = range.before + page.ranked.count;
    return err;
}

static int member_select(struct ranking *self, uint64_t rank, struct slice *out)
{
    struct counted_page page = {0};
    int err;

    if (self->is_exact) {
        struct rank_range range = rank_tree_select(self->tree, rank);

        *out = arena_copy(self->arena, range.from);
        return exact_verify(self, range);
    }
    do {
        struct rank_range range = rank_tree_select(self->tree, rank);

        err = range_count(self, range, rank - range.before, &page);
    } while (!err && page.cursor.size);
    *out = page.ranked.next;
    return err || out->size ? err : ERR_STALE;
}

static int span_rank(struct ranking *self, struct store_ranked *out)
{
    const struct store_rank *ask = self->ask;
    uint64_t first, end;
    int err = bound_rank(self, ask->span.from, &first);

    if (!err)
        err = bound_rank(self, ask->span.to, &end);
    if (err)
        return err;
    check(first <= end);
    *out = (struct store_ranked){.count = end - first};
    if (out->count <= ask->limit)
        return 0;
    out->count = ask->limit;
    return member_select(self, ask->span.reverse ? end - 1 - ask->limit : first + ask->limit,
                         &out->next);
}

static int counts_use(struct ranking *self, struct store_ranked *out)
{
    struct followed *followed;
    int err = tallies_count(self->store, self->ask, 1u << self->order, self->arena, &followed);

    if (err)
        return err;
    self->lifetime = followed->lifetime;
    self->tree = &followed->ranks[self->order];
    self->page_size = followed->range_members;
    self->is_exact = followed->is_exact;
    err = span_rank(self, out);
    out->is_from_memory = self->is_exact;
    if (err && err != ERR_AGAIN)
        tallies_drop(&self->store->writes->tallies, followed);
    else
        tallies_trim(self->store, followed);
    return err == ERR_STALE ? ERR_OVERLOADED : err;
}

// A question that one page answers neither builds the counts nor waits for them.
int store_rank(struct store *store, const struct store_rank *ask, struct arena *arena,
               struct store_ranked *out)
{
    const struct followed *followed = tallies_find(&store->writes->tallies, ask->key);
    const uint8_t ends[2] = {ask->span.from.data[0], (uint8_t)(ask->span.from.data[0] + 1)};
    struct ranking self = {.store = store,
                           .ask = ask,
                           .arena = arena,
                           .order = ends[0] == GROUP_ALIAS ? RANK_BY_SCORE : RANK_BY_NAME,
                           .all = {slice_of(ends, 1), slice_of(ends + 1, 1), false},
                           .page_size = store->settings.rank_members};
    struct counted_page page;
    int err;

    check(slice_compare(ask->span.from, ask->span.to) < 0);
    if (followed && followed->whole && followed->ranks[self.order].root)
        return counts_use(&self, out);
    err = lifetime_load(store, ask->key, arena, &self.lifetime);
    if (!err)
        err = page_count(&self, ask->span, ask->limit, &page);
    if (err || page.cursor.size)
        return err ? err : counts_use(&self, out);
    *out = page.ranked;
    return 0;
}
