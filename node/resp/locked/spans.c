// SPDX-License-Identifier: Apache-2.0
#include "node/resp/locked/spans.h"

#include "base/check.h"
#include "node/data/sorted/score.h"
#include "node/resp/locked/draft.h"

#include <stdlib.h>

enum {
    PAGE_MIN = 16,  // it doubles with each page, so a script that loops needs few runs
    PAGES_MAX = 32, // then the whole key is read
    SORT_STEPS = 4
};

struct known_span {
    struct key_span span;
    struct known_span *next;
};

struct placed_record {
    struct slice position;
    struct draft_record *record;
};

// Returns the bound up to which the span is known, or an empty slice if its beginning is not.
static struct slice known_end(const struct draft *draft, const struct key_span *span)
{
    struct slice start = span->reverse ? span->to : span->from;
    struct slice end = span->reverse ? span->from : span->to;

    if (draft->is_whole)
        return end;
    for (const struct known_span *known = draft->spans.known; known; known = known->next) {
        struct slice near = span->reverse ? known->span.to : known->span.from;
        struct slice far = span->reverse ? known->span.from : known->span.to;

        if (span_order(span, near, start) <= 0 && span_order(span, start, far) < 0)
            return span_order(span, far, end) < 0 ? far : end;
    }
    return (struct slice){0};
}

static void miss_note(struct draft *draft, const struct key_span *span, uint32_t items)
{
    struct draft_spans *spans = &draft->spans;
    struct arena *arena = &draft->task->arena;
    uint64_t size = items + ((uint64_t)PAGE_MIN << spans->pages);

    if (spans->wanted_items)
        return;
    spans->wanted = (struct key_span){arena_copy(arena, span->from), arena_copy(arena, span->to),
                                      span->reverse};
    spans->wanted_items = size < SCAN_ITEMS_MAX ? (uint32_t)size : SCAN_ITEMS_MAX;
    draft->wants_whole |= spans->pages == PAGES_MAX;
}

static struct slice position_of(struct draft *draft, struct draft_record *record, bool by_score)
{
    struct draft_value *value = &record->is;
    struct slice group, rest = {0};

    if (!by_score) {
        (void)group_decode(record->key, &group, &rest);
        return rest;
    }
    if (!value->position.size)
        value->position = member_position(&draft->task->pages, record->key,
                                          slice_of(value->bytes.data + 1, value->bytes.size - 1));
    return value->position;
}

static int position_compare(const void *a, const void *b)
{
    return slice_compare(((const struct placed_record *)a)->position,
                         ((const struct placed_record *)b)->position);
}

// Stores the members within the span in ascending order, and returns their number.
static uint32_t members_find(struct draft *draft, const struct key_span *span,
                             struct placed_record *out)
{
    uint32_t count = 0;

    for (struct draft_record *record = draft->first; record; record = record->next) {
        if (record->kind != GROUP_SORTED || !record->is.bytes.size)
            continue;
        out[count].record = record;
        out[count].position = position_of(draft, record, span->from.data[0] == GROUP_ALIAS);
        count += span_has(span, out[count].position);
    }
    qsort(out, count, sizeof *out, position_compare);
    (void)budget_spend(draft->budget, draft->count + (uint64_t)count * SORT_STEPS);
    return count;
}

void spans_serve(struct draft *draft, const struct request *request, struct reply *reply)
{
    struct key_span span = {request->list.from, request->list.to, request->list.reverse};
    struct slice *bound = span.reverse ? &span.from : &span.to;
    struct slice end = known_end(draft, &span);
    struct placed_record *placed;
    uint32_t count;

    if (!end.size) {
        miss_note(draft, &span, request->list.items_max);
        return;
    }
    if (!slice_equal(end, *bound))
        reply->after = *bound = end;
    placed = memory_grow(NULL, (draft->count + 1) * sizeof *placed);
    count = members_find(draft, &span, placed);
    draft->items.size = 0;
    for (uint32_t i = 0; i < count && i < request->list.items_max; i++) {
        const struct placed_record *next = &placed[span.reverse ? count - 1 - i : i];
        struct scan_item item = draft_item(draft, next->record);

        buffer_add(&draft->items, &item, sizeof item);
        if (++reply->scan.item_count == request->list.items_max && i + 1 < count)
            reply->after = span_cursor(&span, next->position, &draft->task->pages);
    }
    free(placed);
    reply->scan.items = (void *)draft->items.data;
    reply->more = reply->after.size > 0;
}

void spans_request(struct draft *draft, struct request *out)
{
    const struct key_span *span = &draft->spans.wanted;

    task_record(draft->task, METHOD_GROUP, draft->key, slice_of(span->from.data, 1), out);
    out->list.from = span->from;
    out->list.to = span->to;
    out->list.reverse = span->reverse;
    out->list.items_max = draft->spans.wanted_items;
}

void spans_learn(struct draft *draft, const struct reply *reply)
{
    struct known_span *known = arena_alloc(&draft->task->arena, sizeof *known);

    *known = (struct known_span){draft->spans.wanted, draft->spans.known};
    if (reply->more)
        *(known->span.reverse ? &known->span.from : &known->span.to) =
            arena_copy(&draft->task->arena, reply->after);
    draft->spans.known = known;
    draft->spans.pages += 1;
}
