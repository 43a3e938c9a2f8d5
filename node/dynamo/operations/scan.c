// SPDX-License-Identifier: Apache-2.0
// Scan: the records of a table or an index in the order of the store, which stays the same, so that
// a page begins where the last one ended. Partitions come in the order of their hashes, and the
// items of each in the order of their range keys.
#include "base/err.h"
#include "node/dynamo/expressions/legacy.h"
#include "node/dynamo/operations/item.h"
#include "node/dynamo/operations/marks.h"
#include "node/dynamo/operations/operations.h"
#include "node/dynamo/operations/page.h"
#include "node/dynamo/operations/params.h"

enum {
    WALK_SIZE_MAX = 256 << 10, // bytes in one answer
    WALK_SIZE_FEW = 32 << 10,  // when few items are wanted
    FEW = 50,
};

struct scan {
    struct page page;
    int64_t segment;
    int64_t segments;
    struct place place; // of the last record seen
    bool behind;
    bool more;
    struct arena arena; // of one answer
    // Entries of a global index whose items are to be read.
    struct attribute *entries;
    uint32_t count;
    uint32_t fed;
    struct lookup lookup;
    struct arena items; // of one lookup
};

static void walk(struct operation *op, struct scan *scan);

static void scan_end(struct operation *op, struct scan *scan)
{
    if (op->scope.fault)
        page_refuse(op, &scan->page);
    else
        page_respond(op, &scan->page);
    arena_done(&scan->arena);
    arena_done(&scan->items);
}

static void scan_fail(struct operation *op, struct scan *scan, int err)
{
    operation_store_fault(&op->scope, err);
    scan_end(op, scan);
}

static void scan_go_on(struct operation *op, struct scan *scan)
{
    if (scan->page.full || !scan->more)
        scan_end(op, scan);
    else
        walk(op, scan);
}

// ---- entries of a global index ------------------------------------------------------------------

static void entries_feed(struct operation *op, struct scan *scan)
{
    struct lookup *lookup = &scan->lookup;

    lookup->count = 0;
    while (lookup->count < LOOKUP_MAX && scan->fed < scan->count)
        lookup->entries[lookup->count++] = scan->entries[scan->fed++];
    if (lookup->count == 0 || scan->page.full) {
        scan_go_on(op, scan);
        return;
    }
    arena_reset(&scan->items);
    lookup_begin(op, lookup);
}

static void looked_up(struct operation *op, struct lookup *lookup)
{
    struct scan *scan = lookup->what;

    if (lookup->err) {
        scan_fail(op, scan, lookup->err);
        return;
    }
    page_add_found(op, &scan->page, lookup);
    entries_feed(op, scan);
}

// ---- records ------------------------------------------------------------------------------------

// Whether a record is the table's.
static bool is_wanted(const struct scan *scan, const struct dynamo_record *record)
{
    return record->value.size && place_is_of(scan->page.table, record->group);
}

static int record_add(struct operation *op, struct scan *scan, const struct dynamo_record *record)
{
    const struct table_index *index = scan->page.index;
    struct attribute item;
    int err = attribute_read_stored(&scan->arena, arena_copy(&scan->arena, record->value), &item);

    if (err)
        return err;
    if (index && index->is_global)
        scan->entries[scan->count++] = item;
    else if ((!index || table_has_keys(&index->keys, &item)) &&
             !item_is_over(scan->page.table, &item, op->expiry_ms))
        page_add(op, &scan->page, &item);
    return 0;
}

static void walked(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct scan *scan = what;
    int err = answer->err;

    arena_reset(&scan->arena);
    scan->count = scan->fed = 0;
    scan->entries = arena_alloc(&scan->arena, (answer->count + 1) * sizeof *scan->entries);
    for (uint32_t i = 0; i < answer->count && err == 0 && !scan->page.full; i++) {
        if (is_wanted(scan, &answer->records[i]))
            err = record_add(op, scan, &answer->records[i]);
    }
    if (err) {
        scan_fail(op, scan, err);
        return;
    }
    scan->more = answer->more;
    if (answer->count) {
        scan->place.group = arena_copy(&scan->arena, answer->records[answer->count - 1].group);
        scan->place.rest = arena_copy(&scan->arena, answer->records[answer->count - 1].rest);
        scan->behind = true;
    }
    entries_feed(op, scan);
}

static void walk(struct operation *op, struct scan *scan)
{
    struct dynamo_question question = operation_question(DYNAMO_WALK, &scan->place);

    question.behind = scan->behind;
    question.level = scan->page.consistent ? DYNAMO_QUORUM : DYNAMO_DEFAULT;
    question.size_max = scan->page.limit > FEW ? WALK_SIZE_MAX : WALK_SIZE_FEW;
    question.is_ordered = true;
    question.segment = (uint32_t)scan->segment;
    question.segments = (uint32_t)scan->segments;
    question.count_max = page_next_count(&scan->page);
    marks_ask(op, &question, walked, scan);
}

// ---- beginning ----------------------------------------------------------------------------------

static void scan_in(struct operation *op, void *what, const struct table *table)
{
    struct scan *scan = what;
    struct page *page = &scan->page;
    const struct table_index *index;

    if (!table) {
        params_no_table(op);
        return;
    }
    if (page_set_table(op, table, page)) {
        operation_reject(op, &op->scope);
        return;
    }
    index = page->index && page->index->is_global ? page->index : NULL;
    scan->behind = page->start.count > 0;
    if (scan->behind)
        scan->place = index ? place_of_entry(&op->arena, table, index, &page->start)
                            : place_of_item(&op->arena, table, &page->start);
    scan->place.bucket = place_bucket(&op->arena, table, index);
    scan->lookup = (struct lookup){.table = table, .index = index, .arena = &scan->items};
    scan->lookup.then = looked_up;
    scan->lookup.what = scan;
    walk(op, scan);
}

static int segments_check(struct operation *op, struct scan *scan)
{
    const struct json *segment = json_member(op->request, "Segment");
    const struct json *segments = json_member(op->request, "TotalSegments");

    if (!segment && !segments)
        return 0;
    if (!segments)
        return scope_invalid(&op->scope, "The TotalSegments parameter is required but was not "
                                         "present in the request when Segment parameter is "
                                         "present");
    if (!segment)
        return scope_invalid(&op->scope, "The Segment parameter is required but was not present in "
                                         "the request when parameter TotalSegments is present");
    if (!json_to_integer(segment, &scan->segment))
        scan->segment = segment->text.data[0] == '-' ? INT64_MIN : INT64_MAX;
    json_to_integer(segments, &scan->segments);
    if (scan->segment >= 0 && scan->segment < scan->segments)
        return 0;
    if (scan->segment < 0)
        return scope_invalid(
            &op->scope,
            "1 validation error detected: Value '%lld' at 'segment' failed to "
            "satisfy constraint: Member must have value greater than or equal to 0",
            (long long)scan->segment);
    return scope_invalid(&op->scope,
                         "The Segment parameter is zero-based and must be less than parameter "
                         "TotalSegments: Segment: %lld is not less than TotalSegments: %lld",
                         (long long)scan->segment, (long long)scan->segments);
}

static int filter_read(struct operation *op, struct terms *terms, struct expression **out)
{
    struct read how = {&op->scope, terms, "FilterExpression"};

    if (json_member(op->request, how.parameter))
        return read_condition(&how, json_member_text(op->request, how.parameter), out);
    return legacy_filter(&op->scope, op->request, "ScanFilter", out);
}

void scan_begin(struct operation *op)
{
    static const struct params_style style = {
        {"AttributesToGet", "ScanFilter", "ConditionalOperator"},
        {"ProjectionExpression", "FilterExpression"},
        "FilterExpression is null"};
    struct scan *scan = arena_new(&op->arena, sizeof *scan);
    struct terms terms;

    if (params_begin(&op->scope, op->request, &style, &terms) ||
        page_prepare(op, &terms, &scan->page) || filter_read(op, &terms, &scan->page.filter) ||
        terms_check_used(&op->scope, &terms) || segments_check(op, scan))
        operation_reject(op, &op->scope);
    else
        operation_table(op, json_member_text(op->request, "TableName"), scan_in, scan);
}
