// SPDX-License-Identifier: Apache-2.0
// A replica's part in an ordered read. It answers with a page of records in the order of the span;
// with `more`, the page covers the span only up to its last item. The keys come from one of these:
//
//     the index      a seek, whose cost follows the page
//     the question   the coordinator names them, and each is answered even if it is absent
//     the tree       without an index, the group is read in parts. The answer to each part has
//                    `has_upto` and the first keys so far. The coordinator sends it back, so that
//                    the replica keeps no state.
#include "node/core/quorum/deadlines.h"
#include "node/core/runtime/owners.h"
#include "node/core/types/api.h"
#include "node/core/types/ordered.h"
#include "node/core/types/range.h"
#include "node/data/group.h"
#include "node/data/sorted/score.h"

#include <stdlib.h>

enum { PAGE_BYTES = 256 << 10, PART_BYTES = 4 << 20 };

struct candidate {
    struct slice position; // first, for sorting
    struct slice key;
};

struct reading {
    struct node *node;
    const struct key *key;
    struct key_span span;
    uint32_t items_max;
    struct candidate *candidates;
    uint32_t count;
    struct page page;
};

bool ordered_position(struct node *node, const struct key *key, const struct page_item *item,
                      struct slice *out)
{
    struct slice group;
    struct key located;

    if (!range_includes(key, item->bucket, item->key))
        return false;
    if (key->key.size)
        return group_decode(item->key, &group, out) == 0;
    if (key_locate(node, item->bucket, item->key, &located))
        return false;
    *out = span_table_position(&located, &node->arena);
    return true;
}

bool ordered_clamp(struct node *node, const struct key *key, struct key_span *span)
{
    uint32_t shards = node->topology->shards;
    uint32_t next = key->key.size ? UINT32_MAX : key_shard_behind(key->shard, shards);
    uint8_t first[TREE_KEY_SIZE];
    struct slice end = slice_of(first, SPAN_HALF);

    if (next == UINT32_MAX)
        return false;
    key_shard_first(next, shards, first);
    if (span->to.size && slice_compare(span->to, end) <= 0)
        return false;
    span->to = arena_copy(&node->arena, end);
    return true;
}

struct span_question ordered_question(struct node *node, const struct range *range)
{
    struct reader reader = reader_of(arena_copy(&node->arena, range->question));
    struct span_question question;

    check(span_question_decode(&reader, &node->arena, &question) == 0);
    return question;
}

static void page_add(struct reading *reading, struct slice key, const struct object *object)
{
    reading->page.items[reading->page.count++] =
        (struct page_item){.bucket = reading->key->bucket, .key = key, .object = *object};
}

// ---- from the index -----------------------------------------------------------------------------

static struct store_range index_range(const struct node *node, const struct key *key,
                                      struct key_span span, uint32_t items_max)
{
    struct store_range range = {.seed = node->topology->seed,
                                .shard = key->shard,
                                .bucket = key->bucket,
                                .group = key->key,
                                .span = span,
                                .items_max = items_max,
                                .bytes_max = PAGE_BYTES,
                                .by_score = record_is_alias(key->bucket, key->key)};
    struct slice group, rest;

    if (group_decode(range.group, &group, &rest) == 0)
        range.group.size -= rest.size;
    return range;
}

// `lifetime` is NULL unless the page may omit expired members.
static int index_read(struct reading *reading, const struct lifetime *lifetime)
{
    struct node *node = reading->node;
    struct store_range range = index_range(node, reading->key, reading->span, reading->items_max);
    struct store_omit omit = {
        .key = reading->key, .lifetime = lifetime, .wall_ms = node->expiry_ms};
    struct store_page found;
    int err = lifetime ? store_range_live(node->store, &range, &omit, &node->arena, &found)
                       : store_range(node->store, &range, &node->arena, &found);

    if (err)
        return err;
    for (uint32_t i = 0; i < found.count; i++)
        page_add(reading, found.items[i].key, &found.items[i].object);
    reading->page.more = found.more;
    reading->page.omitted_ms = omit.ended_ms;
    return 0;
}

// ---- by name ------------------------------------------------------------------------------------

static int name_locate(struct node *node, struct slice bucket, struct slice name, struct key *out)
{
    return key_locate(node, bucket, alias_resolve(&node->arena, bucket, name), out);
}

static void candidate_add(struct reading *reading, const struct page_item *item)
{
    struct candidate *next = &reading->candidates[reading->count];

    next->key = item->key;
    reading->count += ordered_position(reading->node, reading->key, item, &next->position) &&
                      span_has(&reading->span, next->position);
}

static void candidates_begin(struct reading *reading, const struct page *given, uint32_t room)
{
    uint32_t count = given ? given->count : 0;

    reading->candidates =
        arena_alloc(&reading->node->arena, (count + room + 1) * sizeof *reading->candidates);
    for (uint32_t i = 0; i < count; i++)
        candidate_add(reading, &given->items[i]);
}

// `has_more`: the span may have keys beyond the last candidate.
static int candidates_read(struct reading *reading, bool has_more)
{
    struct node *node = reading->node;
    size_t bytes = 0;
    uint32_t at = 0;

    for (; at < reading->count && at < reading->items_max && bytes <= PAGE_BYTES; at++) {
        struct store_view view;
        struct key key;
        int err = name_locate(node, reading->key->bucket, reading->candidates[at].key, &key);

        if (!err)
            err = store_read(node->store, &key, &node->arena, &view);
        if (err)
            return err;
        page_add(reading, reading->candidates[at].key, &view.object);
        bytes += key.key.size;
        for (uint32_t i = 0; i < view.object.count; i++)
            bytes += view.object.versions[i].value.size;
    }
    reading->page.more = has_more || at < reading->count;
    return 0;
}

// Names beyond the span belong to a shard that has been split off since they were found.
static int names_read(struct reading *reading, const struct page *names)
{
    candidates_begin(reading, names, 0);
    return candidates_read(reading, names->more && reading->count == names->count);
}

// ---- from the tree ------------------------------------------------------------------------------

static int forwards(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

static int backwards(const void *a, const void *b)
{
    return forwards(b, a);
}

static void candidates_add(struct reading *reading, const struct store_item *item)
{
    struct slice key = item->key;
    struct aliases names = {&key, item->object.count > 0};

    if (record_is_alias(reading->key->bucket, reading->key->key))
        names = aliases_of(&reading->node->arena, item->bucket, key, &item->object);
    for (uint32_t i = 0; i < names.count; i++)
        candidate_add(reading, &(struct page_item){.bucket = item->bucket, .key = names.keys[i]});
}

static int part_read(struct reading *reading, const struct page *previous, struct store_page *out)
{
    struct node *node = reading->node;
    struct store_scan scan = {.shard = reading->key->shard,
                              .items_max = node->settings.ordered_part_items,
                              .bytes_max = PART_BYTES};
    uint8_t before[TREE_KEY_SIZE];
    uint32_t versions = 0;
    uint64_t half;
    int err;

    span_tree_key(reading->span.from, before);
    half = bytes_u64_big(before);
    bytes_put_u64_big(before, half - 1);
    memset(before + SPAN_HALF, 0xff, SPAN_HALF);
    scan.after = previous ? previous->upto : half && !reading->key->key.size ? before : NULL;
    err = range_scan(node, reading->key, &scan, out);
    if (err)
        return err;
    for (uint32_t i = 0; i < out->count; i++)
        versions += out->items[i].object.count;
    candidates_begin(reading, previous, versions);
    for (uint32_t i = 0; i < out->count; i++)
        candidates_add(reading, &out->items[i]);
    qsort(reading->candidates, reading->count, sizeof *reading->candidates,
          reading->span.reverse ? backwards : forwards);
    return 0;
}

// One key more than a page is kept, which shows whether anything follows the page.
static int tree_read(struct reading *reading, const struct page *previous)
{
    uint32_t kept = reading->items_max + (reading->items_max < PAGE_ITEMS_MAX);
    struct slice end = reading->span.to; // nothing from here on is needed
    struct store_page part;
    int err = part_read(reading, previous, &part);

    if (err)
        return err;
    if (reading->count >= kept) {
        reading->count = kept;
        end = reading->candidates[kept - 1].position;
    }
    if (!part.more || (!reading->key->key.size && end.size &&
                       slice_compare(slice_of(part.reached, SPAN_HALF), end) > 0))
        return candidates_read(reading, reading->count == kept);
    if (previous) // lock_awaits_local needs only the writes that preceded the first part
        reading->page.context = previous->context;
    reading->page.has_upto = true;
    memcpy(reading->page.upto, part.reached, TREE_KEY_SIZE);
    for (uint32_t i = 0; i < reading->count; i++)
        page_add(reading, reading->candidates[i].key, &(struct object){0});
    return 0;
}

// ---- the answer ---------------------------------------------------------------------------------

// A coordinator that has not yet learnt of a doubling asks for more than one shard.
static bool is_within_shard(struct node *node, const struct key *key, struct key_span span)
{
    uint8_t first[TREE_KEY_SIZE];

    span_tree_key(span.from, first);
    return key->key.size || (key_tree_shard(first, node->topology->shards) == key->shard &&
                             !ordered_clamp(node, key, &span));
}

int ordered_read(struct node *node, const struct key *key, const struct range *range,
                 struct slice *out, uint64_t *out_position)
{
    struct span_question question = ordered_question(node, range);
    struct reading reading = {
        .node = node,
        .key = key,
        .span = question.span,
        .items_max = range->items_max,
        .page = {.shard = key->shard, .context = *store_clock(node->store, key->shard)}};
    bool has_kinds = bucket_class_of(key->bucket)->has_kinds;
    struct buffer bytes = {0}, attached = {0};
    struct lifetime lifetime;
    int err;

    if (!key->key.size && (question.span.reverse || !bucket_class_of(key->bucket)->is_walkable))
        return ERR_INVALID;
    if (!is_within_shard(node, key, question.span))
        return ERR_STALE;
    reading.page.items =
        arena_alloc(&node->arena, (range->items_max + 1) * sizeof(struct page_item));
    *out_position = store_data_end(node->store); // an absence depends on the log too
    err = has_kinds ? deadlines_attach(node, key, &attached, out_position) : 0;
    if (err)
        return err;
    lifetime = deadlines_attached(node, &attached);
    err = question.page && !question.page->has_upto
              ? names_read(&reading, question.page)
              : index_read(&reading, range->omits && has_kinds && key->key.size ? &lifetime : NULL);
    if (err == ERR_NOT_SERVING)
        err = tree_read(&reading, question.page);
    if (!err) {
        page_encode(&reading.page, &bytes);
        buffer_add_slice(&bytes, buffer_slice(&attached));
        *out = arena_copy(&node->arena, buffer_slice(&bytes));
    }
    buffer_done(&bytes);
    buffer_done(&attached);
    return err;
}

// ---- uncached pages -----------------------------------------------------------------------------

uint64_t ordered_fetch_span(struct node *node, const struct key *key, struct key_span span,
                            uint32_t items_max)
{
    struct store_range range = index_range(node, key, span, items_max);

    return store_fetch_range(node->store, &range, &node->arena);
}

uint64_t ordered_fetch(struct node *node, const struct key *key, const struct range *range)
{
    struct span_question question = ordered_question(node, range);
    const struct page *names = question.page;
    uint64_t ticket = 0;
    size_t bytes = 0;

    if (!names || names->has_upto)
        return ordered_fetch_span(node, key, question.span, range->items_max);
    for (uint32_t i = 0; i < names->count && bytes <= PAGE_BYTES; i++) {
        struct key named;
        size_t size = 0;

        if (name_locate(node, key->bucket, names->items[i].key, &named) == 0)
            ticket = ticket_join(ticket, store_fetch_item(node->store, &named, &size));
        bytes += size;
    }
    return ticket;
}
