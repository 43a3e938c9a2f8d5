// SPDX-License-Identifier: Apache-2.0
// A listing selects from the loaded records, which include all changed ones. It first extends the
// loaded extent with pages of the local replica, until that has enough records that have a value.
// Pages double in size, so a program that pops in a loop reads each record once.
//
// Counts and offsets load nothing. They come from the local replica, and are corrected for the
// loaded records that a diff or a program has changed.
#include "node/core/overlay/listing.h"

#include "node/core/overlay/index.h"
#include "node/core/types/api.h"
#include "node/data/sorted/score.h"
#include "node/data/tally.h"

enum {
    PAGE_MIN = 8,
    PAGE_DOUBLINGS = 7,
    PAGE_BYTES = 256 << 10,
    RANK_ITEMS = 100, // about what store_rank reads at most
    ITEM_STEPS = 10
};

// It follows every position in each order.
static struct slice last_bound(void)
{
    return slice_of_text("\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff");
}

struct scan_item record_item(struct overlay *overlay, const struct record *record)
{
    struct scan_item item = {overlay->bucket, record->key.key, record->shown.versions,
                             record->shown.count, slice_of_text("overlay")};

    overlay->run.steps += ITEM_STEPS;
    if (record->is.derivation == VALUE_STORED && record_deadline(record) == record->was.expires_ms)
        return item;
    item.versions = arena_alloc(&overlay->node->arena, sizeof *item.versions);
    item.version_count = 1;
    *item.versions = (struct version){.dot = DOT_UNCOMMITTED,
                                      .stamp = record->is.stamp,
                                      .expires_ms = record_deadline(record),
                                      .value = record->is.bytes};
    if (record->shown.count) // the counter orders the records of a plain commit (gathered_sort)
        item.versions->dot.counter = record->shown.versions->dot.counter;
    return item;
}

// ---- loading ------------------------------------------------------------------------------------

static uint32_t page_size(struct extent *extent)
{
    uint32_t doublings = extent->pages++;

    return (uint32_t)PAGE_MIN << (doublings < PAGE_DOUBLINGS ? doublings : PAGE_DOUBLINGS);
}

// Expired members are omitted once as many are loaded as overlay_purge can delete. The merged
// register decides, and the records that other owners have changed are loaded in any case.
// Resets are always omitted, because a commit leaves them as they are.
static struct store_omit omit_of(const struct overlay *overlay, const struct group *group)
{
    bool omits = group->gone_count >= (overlay->only_reads ? 1 : PURGED_MAX);

    return (struct store_omit){.key = &group->key,
                               .lifetime = &group->lifetime,
                               .wall_ms = omits ? overlay->node->expiry_ms : STORE_RESETS_MS};
}

static void page_load(struct overlay *overlay, struct group *group, const struct store_page *page,
                      const struct store_omit *omit)
{
    overlay->run.steps += omit->passed + page->count;
    overlay->passed += omit->passed;
    overlay->remembered += omit->remembered;
    for (uint32_t i = 0; i < page->count && !overlay->run.err; i++) {
        const struct store_item *item = &page->items[i];

        if (slice_equal(item->bucket, overlay->bucket))
            (void)group_record(overlay, group,
                               alias_resolve(&overlay->node->arena, item->bucket, item->key),
                               &item->object);
    }
    if (overlay->passed <= overlay->factor * overlay->node->settings.loaded_records_max ||
        overlay->run.err)
        return;
    // Another attempt gets further, unless the runs are too short or too many for the store.
    overlay->run.is_counting =
        overlay->remembered > overlay->passed / 4 && overlay->records.count <= COMMIT_RECORDS_MAX;
    overlay->run.needs_purge = !overlay->run.is_counting;
    overlay_fail(overlay, overlay->run.is_counting ? ERR_AGAIN : ERR_TOO_LARGE);
}

static bool extent_has(const struct extent *extent, const struct key_span *span, struct slice start)
{
    return extent->reverse == span->reverse && span_order(span, start, extent->near) >= 0 &&
           span_order(span, start, extent->far) <= 0;
}

// Returns the group's extent in this order, after replacing it unless the span begins within it.
// The longest replaced extent is kept, for a program that alternates between two places.
static struct extent *extent_at(struct overlay *overlay, struct group *group, enum order order,
                                const struct key_span *span)
{
    struct slice start = span->reverse ? span->to : span->from;
    struct extent *extent = &group->extents[order], spare = group->spare_extents[order];

    if (extent_has(extent, span, start))
        return extent;
    if (extent_has(&spare, span, start) || extent->pages >= spare.pages)
        group->spare_extents[order] = *extent;
    if (extent_has(&spare, span, start)) {
        *extent = spare;
    } else {
        start = arena_copy(&overlay->node->arena, start);
        *extent = (struct extent){.reverse = span->reverse, .near = start, .far = start};
    }
    return extent;
}

// A bound in hash order is a tree key followed by a zero byte.
static void extend_by_hash(struct overlay *overlay, struct group *group, struct extent *extent)
{
    const struct store_scan scan = {overlay->shard, extent->far.size ? extent->far.data : NULL,
                                    page_size(extent), PAGE_BYTES};
    struct store_omit omit = omit_of(overlay, group);
    struct store_page page;

    overlay_fail(overlay, group_scan_live(overlay->node, &omit, &scan, &page));
    if (overlay->run.err)
        return;
    page_load(overlay, group, &page, &omit);
    extent->far = page.more
                      ? span_cursor(&(struct key_span){0}, slice_of(page.reached, TREE_KEY_SIZE),
                                    &overlay->node->arena)
                      : last_bound();
    group->is_whole = !page.more && !extent->near.size;
}

// Loads one more page, counting from the key's first record. Returns false if there was none.
static bool load_more(struct overlay *overlay, struct group *group)
{
    if (group->is_whole || overlay->run.err)
        return false;
    extend_by_hash(overlay, group, extent_at(overlay, group, ORDER_HASH, &(struct key_span){0}));
    return true;
}

static void load_all(struct overlay *overlay, struct group *group)
{
    while (load_more(overlay, group))
        ;
}

// After a partition a key can have two types, so the first page is always loaded.
void group_probe(struct overlay *overlay, struct group *group)
{
    while ((!group->extents[ORDER_HASH].pages || !group_present_all(group)) &&
           load_more(overlay, group))
        ;
}

static void extend_by_index(struct overlay *overlay, struct group *group, enum order order,
                            struct key_span span)
{
    struct node *node = overlay->node;
    struct extent *extent = &group->extents[order];
    struct store_range range = {.seed = node->topology->seed,
                                .shard = overlay->shard,
                                .bucket = overlay->bucket,
                                .group = group->key.key,
                                .span = span,
                                .items_max = page_size(extent),
                                .bytes_max = PAGE_BYTES,
                                .by_score = order == ORDER_SCORE};
    struct store_omit omit = omit_of(overlay, group);
    struct slice name, last;
    struct store_page page;
    int err;

    span_resume(&range.span, extent->far);
    err = store_range_live(node->store, &range, &omit, &node->arena, &page);
    if (err == ERR_NOT_SERVING) // there is no index
        load_all(overlay, group);
    else
        overlay_fail(overlay, err);
    if (err)
        return;
    page_load(overlay, group, &page, &omit);
    if (!page.more) {
        extent->far = arena_copy(&node->arena, span.reverse ? span.from : span.to);
        return;
    }
    check(page.count && group_decode(page.items[page.count - 1].key, &name, &last) == 0);
    extent->far = span_cursor(&span, last, &node->arena);
}

// ---- counting -----------------------------------------------------------------------------------

// Takes the result of store_tally or store_rank, and returns whether that has succeeded.
static bool count_check(struct overlay *overlay, struct group *group, int err)
{
    overlay->run.is_counting = group->is_counting = err == ERR_AGAIN;
    if (err == ERR_OVERLOADED || err == ERR_NOT_SERVING)
        load_all(overlay, group);
    else
        overlay_fail(overlay, err);
    return !err;
}

// Whether the local replica's counts are needed, and valid for the records that are not loaded.
static bool is_countable(struct overlay *overlay, struct group *group)
{
    group_load_lifetime(overlay, group);
    if (group->is_disputed && !overlay->run.err) {
        load_all(overlay, group);
        // The program is postponed: once this replica has caught up, it need not load the key.
        if (overlay->run.err == ERR_TOO_LARGE && !overlay->run.needs_purge)
            overlay->run.err = ERR_AGAIN;
    }
    return !group->is_whole && !overlay->run.err &&
           count_check(overlay, group, group->is_counting ? ERR_AGAIN : 0);
}

// The records of this kind that have a value and are not loaded.
static uint64_t unloaded_count(struct overlay *overlay, struct group *group, enum group_kind kind)
{
    struct node *node = overlay->node;
    struct tally tally;
    int err;

    if (!is_countable(overlay, group))
        return 0;
    err = store_tally(node->store, &group->key, node->expiry_ms, &node->arena, &tally);
    if (!count_check(overlay, group, err))
        return 0;
    return tally_of(&tally, kind) - group->local[kind_index(kind)];
}

// Returns false if the whole group is loaded instead, or the overlay has failed.
static bool local_rank(struct overlay *overlay, struct group *group, struct key_span span,
                       uint64_t limit, struct store_ranked *out)
{
    struct node *node = overlay->node;
    const struct store_rank ask = {node->topology->seed, &group->key, span, limit, node->expiry_ms};

    if (!is_countable(overlay, group) ||
        !count_check(overlay, group, store_rank(node->store, &ask, &node->arena, out)))
        return false;
    if (!out->is_from_memory)
        overlay->run.steps += ITEM_STEPS * (out->count < RANK_ITEMS ? out->count : RANK_ITEMS);
    return true;
}

static uint64_t span_count(struct overlay *overlay, struct group *group, enum order order,
                           struct key_span span)
{
    struct store_ranked local;
    bool is_ranked = local_rank(overlay, group, span, UINT64_MAX, &local);
    struct index_count loaded;

    if (is_ranked && !group->rescored &&
        *group_present(group, GROUP_SORTED) == group->local[kind_index(GROUP_SORTED)])
        return local.count; // every loaded member is as in the local replica
    loaded = index_span(overlay, group, order, &span);
    return (is_ranked ? local.count - loaded.local : 0) + loaded.present;
}

// Moves the beginning of the span past at most `skip` members, and returns how many remain to be
// skipped. Each changed record may have entered the skipped part, so the move leaves room for all.
static uint64_t span_skip(struct overlay *overlay, struct group *group, enum order order,
                          struct key_span *span, uint64_t skip)
{
    struct key_span passed = *span;
    struct store_ranked local;
    struct index_count loaded;
    uint64_t room = group->rescored > 0;

    while (room < group->rescored) // a power of two, so that a loop seldom leaves its extent
        room *= 2;
    if (skip <= room || !local_rank(overlay, group, *span, skip - room, &local))
        return skip;
    if (!local.next.size)
        span->to = span->from;
    else if (span->reverse)
        span->to = passed.from =
            span_cursor(&(struct key_span){0}, local.next, &overlay->node->arena);
    else
        span->from = passed.to = local.next;
    loaded = index_span(overlay, group, order, &passed);
    return skip - local.count - loaded.present + loaded.local;
}

// ---- selecting ----------------------------------------------------------------------------------

// Counts the loaded beginning of the span. Returns whether that is all of it.
static bool loaded_count(struct overlay *overlay, struct group *group, enum order order,
                         struct key_span span, uint64_t *out)
{
    struct slice far = extent_at(overlay, group, order, &span)->far;
    struct slice *end = span.reverse ? &span.from : &span.to;
    bool is_complete = group->is_whole || span_order(&span, far, *end) >= 0;

    *end = is_complete ? *end : far;
    *out = index_span(overlay, group, order, &span).present;
    return is_complete;
}

static struct key_span span_of(struct arena *arena, const struct request *request, enum order order)
{
    const struct list_params *list = &request->list;
    struct key_span span = {list->from, list->to.size ? list->to : last_bound(), list->reverse};

    if (list->after.size)
        span_resume(&span,
                    order == ORDER_HASH ? span_cursor(&span, list->after, arena) : list->after);
    return span;
}

static enum order order_of(const struct request *request)
{
    if (!request_is_ordered(request))
        return ORDER_HASH;
    return record_is_alias(request->bucket, request->key) ? ORDER_SCORE : ORDER_NAME;
}

static void page_serve(struct overlay *overlay, struct group *group, const struct request *request,
                       struct reply *reply)
{
    enum order order = order_of(request);
    uint64_t skip = request->list.skip, count, first;
    size_t wanted = request->list.items_max ? request->list.items_max : SCAN_ITEMS_MAX;
    struct arena *arena = &overlay->node->arena;
    struct key_span span = span_of(arena, request, order);

    if (skip)
        skip = span_skip(overlay, group, order, &span, skip);
    while (!loaded_count(overlay, group, order, span, &count) && count <= skip + wanted &&
           !overlay->run.err) {
        if (order == ORDER_HASH)
            extend_by_hash(overlay, group, &group->extents[order]);
        else
            extend_by_index(overlay, group, order, span);
    }
    first = index_below(overlay, group, order, span.reverse ? span.to : span.from).present;
    count -= skip < count ? skip : count;
    reply->more = count > wanted;
    reply->scan.item_count = (uint32_t)(reply->more ? wanted : count);
    reply->scan.items = arena_alloc(arena, reply->scan.item_count * sizeof *reply->scan.items);
    for (size_t i = 0; i < count && i < wanted; i++) {
        const struct index_entry *next =
            index_at(overlay, group, order, span.reverse ? first - 1 - skip - i : first + skip + i);

        reply->scan.items[i] = record_item(overlay, next->record);
        if (reply->more && i + 1 == wanted)
            reply->after =
                order == ORDER_HASH ? next->position : span_cursor(&span, next->position, arena);
    }
}

void group_list(struct overlay *overlay, struct group *group, const struct request *request,
                struct reply *reply)
{
    enum group_kind kind = group_kind_of(request->key);
    enum order order = order_of(request);

    if (!request->list.counts) {
        page_serve(overlay, group, request, reply);
        return;
    }
    reply->scan.has_count = true;
    if (order != ORDER_HASH) {
        reply->scan.count = (int64_t)span_count(overlay, group, order,
                                                span_of(&overlay->node->arena, request, order));
        return;
    }
    group_probe(overlay, group);
    reply->scan.count = (int64_t)unloaded_count(overlay, group, kind);
    reply->scan.count += *group_present(group, kind);
    reply->err = !reply->scan.count && group_present_all(group) ? ERR_KIND : 0;
}
