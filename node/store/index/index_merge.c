// SPDX-License-Identifier: Apache-2.0
#include "node/store/index/index_merge.h"

#include "base/check.h"
#include "base/err.h"
#include "node/store/memory/state.h"

static bool is_within(const struct index_span *span, struct slice name)
{
    return slice_compare(name, span->after) > 0 &&
           (!span->before.size || slice_compare(name, span->before) < 0);
}

static bool is_first(const struct index_merge *merge, struct slice name, struct slice first)
{
    int order = slice_compare(name, first);

    return !first.size || (merge->span.reverse ? order > 0 : order < 0);
}

static struct slice stretch_name(const struct index_merge *merge, const struct index_stretch *notes)
{
    if (notes->at == notes->end)
        return (struct slice){0};
    return merge->span.reverse ? notes->end[-1].name : notes->at->name;
}

// Notes are newer than runs, so they win among equal names.
static void name_choose(struct index_merge *merge)
{
    struct slice first = {0};

    merge->gone = false;
    for (size_t i = 0; i < merge->note_count; i++) {
        struct slice name = stretch_name(merge, &merge->notes[i]);

        if (name.size && is_first(merge, name, first))
            first = name;
    }
    for (size_t i = 0; i < merge->run_count; i++) {
        const struct index_cursor *run = merge->runs[i];

        if (!run->name.size || !is_first(merge, run->name, first))
            continue;
        first = run->name;
        merge->gone = run->gone;
    }
    merge->copy.size = is_within(&merge->span, first) ? first.size : 0;
    if (merge->copy.size)
        memcpy(merge->copy.bytes, first.data, first.size);
    merge->name = index_name_slice(&merge->copy);
}

static int step_end(struct index_merge *merge, int err)
{
    if (err) {
        index_give_up(merge->store);
        return ERR_NOT_SERVING;
    }
    name_choose(merge);
    return 0;
}

static void notes_begin(struct index_merge *merge, struct index_notes *notes)
{
    merge->note_count += index_notes_between(notes, merge->span.after, merge->span.before,
                                             merge->span.reverse, merge->notes + merge->note_count);
}

static int run_begin(struct index_merge *merge, uint32_t number)
{
    struct index *index = merge->store->index;
    const struct index_run *run = &index->runs.each[number];
    struct index_cursor *cursor = index->cursors[number];
    int err;

    if (!cursor)
        cursor = index->cursors[number] = memory_new(sizeof *cursor);
    err = merge->span.reverse ? index_cursor_seek_back(cursor, run, merge->span.before)
                              : index_cursor_seek(cursor, run, merge->span.after);
    if (!err && is_within(&merge->span, cursor->name))
        merge->runs[merge->run_count++] = cursor;
    return err;
}

// If a gap continues from the bound in the direction of the span, the span then begins after it.
static bool gap_skip(struct index_merge *merge, struct slice bound)
{
    struct index_span *span = &merge->span;
    const struct index_gap *gap = index_gaps_find(&merge->store->index->gaps, bound);

    if (!gap || slice_equal(bound, span->reverse ? gap->low : gap->high))
        return false;
    if (span->reverse)
        span->before = span_cursor(&(struct key_span){0}, gap->low, merge->arena);
    else
        span->after = arena_copy(merge->arena, gap->high);
    merge->gaps += 1;
    return true;
}

static int seek(struct index_merge *merge)
{
    struct index *index = merge->store->index;
    int err = 0;

    merge->note_count = merge->run_count = 0;
    notes_begin(merge, &index->active);
    notes_begin(merge, &index->frozen);
    for (uint32_t i = index->runs.count; i-- > 0 && !err;)
        err = run_begin(merge, i);
    return step_end(merge, err);
}

int index_merge_begin(struct index_merge *merge, struct store *store, const struct index_span *span,
                      struct arena *arena)
{
    struct index *index = store->index;
    size_t stretches =
        index_notes_stretches(&index->active) + index_notes_stretches(&index->frozen);

    if (index->state != INDEX_WHOLE)
        return ERR_NOT_SERVING;
    merge->store = store;
    merge->span = *span;
    merge->notes = arena_alloc(arena, (stretches + 1) * sizeof *merge->notes);
    merge->arena = arena;
    merge->gaps = 0;
    index_notes_settle(&index->active);
    index_notes_join(&index->active);
    if (span->skips_gaps)
        (void)gap_skip(merge, span->reverse ? index_name_below(span->before) : span->after);
    return seek(merge);
}

int index_merge_next(struct index_merge *merge)
{
    bool reverse = merge->span.reverse;
    int err = 0;

    check(merge->name.size > 0);
    if (merge->span.skips_gaps &&
        gap_skip(merge, reverse ? index_name_below(merge->name) : merge->name))
        return seek(merge);
    for (size_t i = 0; i < merge->note_count; i++) {
        struct index_stretch *notes = &merge->notes[i];

        while (slice_equal(stretch_name(merge, notes), merge->name)) {
            notes->at += !reverse;
            notes->end -= reverse;
        }
    }
    for (size_t i = 0; i < merge->run_count && !err; i++) {
        struct index_cursor *run = merge->runs[i];

        if (slice_equal(run->name, merge->name))
            err = reverse ? index_cursor_previous(run) : index_cursor_next(run);
    }
    return step_end(merge, err);
}
