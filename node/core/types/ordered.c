// SPDX-License-Identifier: Apache-2.0
// The coordinator of an ordered read (data/span.h). It cuts the pages at the earliest end.
//
// The index proposes names, and is never evidence of absence. A key that one page has and another
// lacks cannot be merged: the second replica may have deleted it, or never have received it. In
// that case the coordinator asks again with the list of all names, and each replica reads them as
// it would for a get, with proof of absence and each key's full context.
#include "node/core/types/ordered.h"

#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/data/sorted/score.h"
#include "node/data/typed.h"

#include <stdlib.h>

// ---- asking -------------------------------------------------------------------------------------

static struct key_span span_of(const struct request *request)
{
    struct key_span span = {request->list.from, request->list.to, request->list.reverse};

    span_resume(&span, request->list.after);
    return span;
}

// The key of a table's read has the hash of the first position, so it follows a doubling.
int ordered_locate(const struct node *node, const struct request *request, struct key *out)
{
    uint8_t first[TREE_KEY_SIZE];
    int err = range_locate(node, request->bucket, request->key, (struct slice){0}, out);

    if (err || request->key.size)
        return err;
    span_tree_key(span_of(request).from, first);
    *out = key_of_tree(first, node->topology->shards);
    out->bucket = request->bucket;
    return 0;
}

int request_locate(const struct node *node, const struct request *request, struct key *out)
{
    if (request_is_ordered(request))
        return ordered_locate(node, request, out);
    if (request->method == METHOD_GROUP)
        return range_locate(node, request->bucket, request->key, request->list.after, out);
    return key_locate(node, request->bucket, request->key, out);
}

uint64_t ordered_fetch_request(struct node *node, const struct request *request,
                               const struct key *key, uint32_t items_max)
{
    struct key_span span = span_of(request);

    (void)ordered_clamp(node, key, &span);
    return ordered_fetch_span(node, key, span, items_max);
}

static void question_keep(struct node *node, struct poll *poll,
                          const struct span_question *question, struct buffer *kept)
{
    kept->size = 0;
    span_question_encode(question, kept);
    op_account(node, &poll->op, kept->size);
    poll->range.question = buffer_slice(kept);
}

void ordered_begin(struct node *node, struct poll *poll, const struct request *request,
                   struct buffer *kept)
{
    struct span_question question = {.span = span_of(request)};

    poll->sloppy = false;
    poll->range.has_after = !poll->key.key.size; // it names the shard
    span_tree_key(question.span.from, poll->range.after);
    question_keep(node, poll, &question, kept);
}

static struct page *page_of(struct node *node, const struct answer *answer)
{
    struct reader reader = reader_of(arena_copy(&node->arena, buffer_slice(&answer->object)));
    struct page *page = arena_alloc(&node->arena, sizeof *page);

    check(page_decode(&reader, &node->arena, page) == 0);
    return page;
}

struct slice ordered_ask(struct node *node, const struct poll *poll, const struct answer *answer)
{
    struct span_question question = ordered_question(node, &poll->range);

    (void)ordered_clamp(node, &poll->key, &question.span);
    if (!question.page && answer->object.size)
        question.page = page_of(node, answer);
    node->scratch.size = 0;
    span_question_encode(&question, &node->scratch);
    return arena_copy(&node->arena, buffer_slice(&node->scratch));
}

// ---- merging ------------------------------------------------------------------------------------

struct side {
    const struct page *page;
    uint32_t at;           // the next item
    struct slice position; // of that item
};

struct merge {
    struct node *node;
    const struct poll *poll;
    struct key_span span;
    struct side sides[ANSWERS_MAX];
    uint32_t count;
    bool is_cut;      // a side has said nothing of what follows the last name
    bool is_disputed; // a side lacks a key that has versions
    struct slice last;
    struct page names; // all that were merged
    struct lifetime lifetime;
};

static void side_settle(struct merge *merge, struct side *side)
{
    const struct page *page = side->page;

    if (side->at == page->count)
        merge->is_cut |= page->more;
    else if (!ordered_position(merge->node, &merge->poll->key, &page->items[side->at],
                               &side->position) ||
             !span_has(&merge->span, side->position))
        side->at = page->count; // beyond the shard, which has been split since
}

// The side whose next item comes first; NULL at the end.
static const struct side *side_first(const struct merge *merge)
{
    const struct side *first = NULL;

    for (uint32_t i = 0; i < merge->count && !merge->is_cut; i++) {
        const struct side *side = &merge->sides[i];

        if (side->at < side->page->count &&
            (!first || span_order(&merge->span, side->position, first->position) < 0))
            first = side;
    }
    return first;
}

// Takes the last name from every side that has it.
static struct object name_merge(struct merge *merge, bool *out_is_stored)
{
    struct node *node = merge->node;
    struct object merged = {0};
    uint32_t sides = 0;
    bool has_versions = false;

    for (uint32_t i = 0; i < merge->count; i++) {
        struct side *side = &merge->sides[i];
        struct object object;

        if (side->at == side->page->count || !slice_equal(side->position, merge->last))
            continue;
        object = side->page->items[side->at].object;
        object.rest = clock_in(&node->arena);
        clock_copy(&object.rest, &side->page->context);
        clock_join(&object.rest, &side->page->items[side->at++].object.rest);
        has_versions |= object.count > 0;
        if (sides++)
            answer_merge_into(node, &merged, &object);
        else
            merged = object;
        side_settle(merge, side);
    }
    merge->is_disputed |= has_versions && sides < merge->count;
    *out_is_stored = has_versions;
    return merged;
}

static void item_add(struct merge *merge, const struct side *first, struct reply *reply)
{
    struct node *node = merge->node;
    const struct page_item *item = &first->page->items[first->at];
    struct slice key = alias_resolve(&node->arena, item->bucket, item->key);
    bool lists_gone = merge->poll->range.lists_gone && record_is_scored(item->bucket, key);
    struct typed_view view;
    struct object merged;
    bool is_stored;

    merge->last = first->position;
    merge->names.items[merge->names.count++] =
        (struct page_item){.bucket = item->bucket, .key = item->key};
    merged = name_merge(merge, &is_stored);
    if (record_is_member(item->bucket, key))
        merged = lifetime_apply(&node->arena, &merge->lifetime, &merged);
    object_expire(&merged, node->expiry_ms);
    counter_flatten(&node->arena, &merged);
    typed_view(merged.versions, merged.count, &view);
    if ((view.kind != TYPED_NOTHING || (lists_gone && is_stored)) && !merge->is_disputed)
        reply->scan.items[reply->scan.item_count++] =
            (struct scan_item){.bucket = item->bucket,
                               .key = key,
                               .versions = merged.versions,
                               .version_count = merged.count,
                               .token = context_token(node, item->bucket, key, &merged.rest)};
}

static void sides_merge(struct merge *merge, struct reply *reply)
{
    struct node *node = merge->node;
    const struct poll *poll = merge->poll;
    uint32_t items_max = poll->range.items_max;
    const struct side *first;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (poll->answers[rank].state != ANSWER_OK)
            continue;
        merge->sides[merge->count].page = page_of(node, &poll->answers[rank]);
        side_settle(merge, &merge->sides[merge->count++]);
    }
    reply->scan.items = arena_alloc(&node->arena, items_max * sizeof *reply->scan.items);
    merge->names.items = arena_alloc(&node->arena, items_max * sizeof *merge->names.items);
    while ((first = side_first(merge)) && merge->names.count < items_max)
        item_add(merge, first, reply);
    merge->names.more = merge->is_cut || first;
}

struct placed_item {
    struct slice position;
    struct scan_item item;
};

static int position_compare(const void *a, const void *b)
{
    return slice_compare(((const struct placed_item *)a)->position,
                         ((const struct placed_item *)b)->position);
}

// An alias only proposes a member. The member belongs at the score that has won the merge, which
// may lie outside the page. Members that are gone have no score and come first.
static void members_place(const struct merge *merge, struct reply *reply)
{
    struct arena *arena = &merge->node->arena;
    struct placed_item *placed = arena_alloc(arena, (reply->scan.item_count + 1) * sizeof *placed);
    struct slice previous = {0};
    uint32_t count = 0, kept = 0;

    for (uint32_t i = 0; i < reply->scan.item_count; i++) {
        struct scan_item item = reply->scan.items[i];
        struct typed_view view;
        struct slice position;

        typed_view(item.versions, item.version_count, &view);
        position = member_position(arena, item.key, view.text);
        if (view.kind == TYPED_NOTHING)
            reply->scan.items[kept++] = item;
        else if (span_has(&merge->span, position) &&
                 (!merge->names.more || span_order(&merge->span, position, merge->last) <= 0))
            placed[count++] = (struct placed_item){position, item};
    }
    qsort(placed, count, sizeof *placed, position_compare);
    for (uint32_t i = 0; i < count; i++) {
        const struct placed_item *next = &placed[merge->span.reverse ? count - 1 - i : i];

        if (!slice_equal(next->position, previous))
            reply->scan.items[kept++] = next->item;
        previous = next->position;
    }
    reply->scan.item_count = kept;
}

bool ordered_merge(struct node *node, struct poll *poll, struct buffer *kept, struct reply *reply)
{
    struct span_question question = ordered_question(node, &poll->range);
    struct merge merge = {.node = node, .poll = poll, .span = question.span};
    bool is_clamped = ordered_clamp(node, &poll->key, &merge.span);
    struct object lifetime = deadlines_merge(node, poll);

    merge.lifetime = lifetime_decode(&node->arena, &lifetime);
    sides_merge(&merge, reply);
    if ((merge.is_disputed && question.page) || (merge.names.more && !merge.names.count)) {
        reply->err = ERR_INTERNAL;
        reply->text = slice_of_text("group: a replica has sent a malformed page");
    } else if (merge.is_disputed) {
        question.page = &merge.names;
        question_keep(node, poll, &question, kept);
        return false;
    } else if (merge.names.more) {
        reply->after = span_cursor(&merge.span, merge.last, &node->arena);
    } else if (is_clamped) {
        reply->after = merge.span.to;
    }
    if (record_is_alias(poll->key.bucket, poll->key.key))
        members_place(&merge, reply);
    reply->more = reply->after.size > 0;
    return true;
}
