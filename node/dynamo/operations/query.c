// SPDX-License-Identifier: Apache-2.0
// Query: the records of a group are read in order, from the first that can match, until the page is
// full. Those of a global index are entries, whose items are read then.
//
// The store's order does not help with a local index, or with a global one that release 0.2
// created. Then the whole group is read and sorted.
#include "base/err.h"
#include "node/dynamo/expressions/legacy.h"
#include "node/dynamo/operations/gather.h"
#include "node/dynamo/operations/item.h"
#include "node/dynamo/operations/marks.h"
#include "node/dynamo/operations/operations.h"
#include "node/dynamo/operations/page.h"
#include "node/dynamo/operations/params.h"
#include "node/dynamo/schema/key_condition.h"

enum {
    GATHER_SIZE_MAX = 4 * PAGE_SIZE_MAX, // bytes of JSON, which are more than an item's
    RANGE_SIZE_MAX = 256 << 10,          // bytes in one answer
};

struct query {
    struct page page;
    const char *filter_name;
    struct expression *condition;
    struct key_condition keys;
    struct gather gather;
    struct gathered start; // the page begins behind it
    bool has_start;
    const struct table_index *global; // whose entries are read; NULL: the items themselves
    struct dynamo_question question;  // the next one
    bool more;                        // records follow those that were read
    struct slice tie;                 // that the gathered records end in, unfinished (place.h)
    uint64_t now_ms;
    struct arena scratch; // of one answer, one lookup or one item
    struct lookup lookup;
    uint32_t fed; // records of `gather` that the page has seen
};

static void query_end(struct operation *op, struct query *query)
{
    if (op->scope.fault)
        page_refuse(op, &query->page);
    else
        page_respond(op, &query->page);
    gather_done(&query->gather);
    arena_done(&query->scratch);
}

static void query_fail(struct operation *op, struct query *query, int err)
{
    operation_store_fault(&op->scope, err);
    query_end(op, query);
}

// ---- the page -----------------------------------------------------------------------------------

static void feed(struct operation *op, struct query *query);
static void range_ask(struct operation *op, struct query *query);

// All gathered records have been used, or the page is full.
static void feed_end(struct operation *op, struct query *query)
{
    struct gather *gather = &query->gather;
    struct attribute last;

    if (!query->page.full && !gather->cut && query->more) {
        gather_clear(gather);
        query->fed = 0;
        range_ask(op, query);
        return;
    }
    if (!query->page.full && gather->cut && gather->count &&
        attribute_read_stored(&op->arena, gather->records[gather->count - 1].value, &last) == 0)
        page_close(op, &query->page, &last);
    query_end(op, query);
}

static void looked_up(struct operation *op, struct lookup *lookup)
{
    struct query *query = lookup->what;

    if (lookup->err) {
        query_fail(op, query, lookup->err);
        return;
    }
    page_add_found(op, &query->page, lookup);
    feed(op, query);
}

static int entries_feed(struct operation *op, struct query *query)
{
    struct lookup *lookup = &query->lookup;
    uint32_t wanted = query->page.limit < LOOKUP_MAX ? query->page.limit : LOOKUP_MAX;
    int err = 0;

    arena_reset(lookup->arena);
    lookup->count = 0;
    while (lookup->count < wanted && query->fed < query->gather.count && err == 0)
        err = attribute_read_stored(lookup->arena, query->gather.records[query->fed++].value,
                                    &lookup->entries[lookup->count++]);
    if (err == 0)
        lookup_begin(op, lookup);
    return err;
}

static int items_feed(struct operation *op, struct query *query)
{
    struct attribute item;
    int err = 0;

    while (!query->page.full && query->fed < query->gather.count && err == 0) {
        arena_reset(&query->scratch);
        err = attribute_read_stored(&query->scratch, query->gather.records[query->fed++].value,
                                    &item);
        if (err == 0)
            page_add(op, &query->page, &item);
    }
    if (err == 0)
        feed_end(op, query);
    return err;
}

static void feed(struct operation *op, struct query *query)
{
    int err;

    if (query->page.full || query->fed == query->gather.count) {
        feed_end(op, query);
        return;
    }
    err = query->global ? entries_feed(op, query) : items_feed(op, query);
    if (err)
        query_fail(op, query, err);
}

// ---- records ------------------------------------------------------------------------------------

// Of the table's own records the range key stands in their names, unless it was cut. Otherwise it
// is in the item, or in the entry of an index.
static int sorted_of(struct query *query, const struct dynamo_record *record, struct slice *out,
                     bool *out_fits)
{
    struct slice range = page_keys(&query->page)->range.name;
    const struct table *table = query->page.table;
    struct attribute item;
    int err;

    *out = (struct slice){0};
    *out_fits = true;
    if (!query->page.index && table->time_to_live.size == 0 &&
        record->rest.size < PLACE_REST_SIZE_MAX) {
        if (record->rest.size)
            *out = slice_of(record->rest.data + 1, record->rest.size - 1);
        return 0;
    }
    err = attribute_read_stored(&query->scratch, record->value, &item);
    if (err)
        return err;
    *out_fits = table_has_keys(page_keys(&query->page), &item) &&
                !item_is_over(table, &item, query->now_ms);
    if (*out_fits && range.size)
        *out = place_sorted(&query->scratch, attribute_member(&item, range));
    return 0;
}

static int record_add(struct query *query, const struct dynamo_record *record)
{
    struct gathered one = {.rest = record->rest, .value = record->value};
    bool fits = false;
    int err = record->value.size ? sorted_of(query, record, &one.sorted, &fits) : 0;

    if (err || !fits || !key_condition_has(&query->keys, one.sorted))
        return err;
    if (!query->has_start || gather_compare(&query->gather, &query->start, &one) < 0)
        gather_add(&query->gather, &one);
    return 0;
}

static bool is_in_tie(const struct query *query, const struct dynamo_record *record,
                      struct slice tie)
{
    return slice_equal(place_tie(query->global, record->rest), tie);
}

// The records of a tie must be sorted together. One that may be unfinished is left for the next
// answer, unless nothing precedes it: then it is gathered, and reading continues. Returns how many
// records to take.
static uint32_t tie_cut(struct operation *op, struct query *query,
                        const struct dynamo_answer *answer)
{
    struct slice tie = place_tie(query->global, answer->records[answer->count - 1].rest);
    struct slice open = query->tie;
    uint32_t count = answer->count;

    query->tie = (struct slice){0};
    while (tie.size && count > 0 && is_in_tie(query, &answer->records[count - 1], tie))
        count--;
    if (count > 0 || (open.size && !slice_equal(open, tie)))
        return count;
    query->tie = open.size ? open : arena_copy(&op->arena, tie);
    return answer->count;
}

static void question_advance(struct operation *op, struct query *query, struct slice rest)
{
    struct dynamo_question *question = &query->question;

    if (question->is_ordered) {
        span_resume(&question->span, span_cursor(&question->span, rest, &op->arena));
        return;
    }
    question->rest = arena_copy(&query->scratch, rest);
    question->behind = true;
}

static void range_read(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct query *query = what;
    bool is_ordered = query->question.is_ordered;
    uint32_t count = is_ordered && answer->more ? tie_cut(op, query, answer) : answer->count;
    int err = answer->err;

    for (uint32_t i = 0; i < count && err == 0; i++)
        err = record_add(query, &answer->records[i]);
    if (err) {
        query_fail(op, query, err);
        return;
    }
    arena_reset(&query->scratch);
    query->more = answer->more;
    if (answer->more && count > 0)
        question_advance(op, query, answer->records[count - 1].rest);
    if (answer->more && (!is_ordered || query->tie.size)) {
        range_ask(op, query);
        return;
    }
    gather_sort(&query->gather);
    feed(op, query);
}

static void range_ask(struct operation *op, struct query *query)
{
    if (query->question.is_ordered)
        query->question.count_max = page_next_count(&query->page);
    marks_ask(op, &query->question, range_read, query);
}

// ---- beginning ----------------------------------------------------------------------------------

static int start_read(struct operation *op, struct query *query)
{
    const struct page *page = &query->page;
    const struct table_keys *keys = page_keys(page);
    const struct attribute *range;
    struct place place;

    if (page->start.count == 0)
        return 0;
    if (!attribute_equal(attribute_member(&page->start, keys->hash.name), query->keys.hash))
        return scope_invalid(&op->scope, "The provided starting key is outside query boundaries "
                                         "based on provided conditions");
    place = page->index && page->index->is_global
                ? place_of_entry(&op->arena, page->table, page->index, &page->start)
                : place_of_item(&op->arena, page->table, &page->start);
    range = keys->range.name.size ? attribute_member(&page->start, keys->range.name) : NULL;
    query->start.rest = place.rest;
    if (range)
        query->start.sorted = place_sorted(&op->arena, range);
    query->has_start = true;
    return 0;
}

// A starting key within a tie does not tell which of the tie's records follow it.
static struct key_span span_of(struct operation *op, const struct query *query)
{
    struct key_span span = key_condition_span(&op->arena, &query->keys, query->global,
                                              page_keys(&query->page)->range.type);
    struct slice tie = place_tie(query->global, query->start.rest);

    span.reverse = query->gather.backwards;
    if (tie.size)
        span_resume(&span, span.reverse ? span_prefix_end(tie, &op->arena) : tie);
    else if (query->has_start)
        span_resume(&span, span_cursor(&span, query->start.rest, &op->arena));
    return span;
}

static void question_make(struct operation *op, struct query *query)
{
    const struct page *page = &query->page;
    struct place place = {.bucket = place_bucket(&op->arena, page->table, query->global),
                          .group = place_group(&op->arena, page->table, query->keys.hash)};
    struct dynamo_question *question = &query->question;

    *question = operation_question(DYNAMO_RANGE, &place);
    question->level = page->consistent ? DYNAMO_QUORUM : DYNAMO_DEFAULT;
    question->size_max = RANGE_SIZE_MAX;
    question->is_ordered = page->index == query->global && place_is_sorted(query->global);
    if (question->is_ordered)
        question->span = span_of(op, query);
}

static void query_in(struct operation *op, void *what, const struct table *table)
{
    struct query *query = what;
    struct page *page = &query->page;

    if (!table) {
        params_no_table(op);
        return;
    }
    if (page_set_table(op, table, page) ||
        key_condition_read(&op->scope, query->condition, page_keys(page), &query->keys) ||
        (page->filter && key_condition_check_filter(&op->scope, page_keys(page), page->filter,
                                                    query->filter_name)) ||
        start_read(op, query)) {
        operation_reject(op, &op->scope);
        return;
    }
    query->global = page->index && page->index->is_global ? page->index : NULL;
    query->now_ms = op->expiry_ms;
    question_make(op, query);
    query->gather.limit = query->question.is_ordered ? UINT32_MAX : page->limit;
    query->gather.size_max = GATHER_SIZE_MAX;
    query->lookup =
        (struct lookup){.table = table, .index = query->global, .arena = &query->scratch};
    query->lookup.then = looked_up;
    query->lookup.what = query;
    range_ask(op, query);
}

static int filter_read(struct operation *op, struct terms *terms, struct query *query)
{
    struct read how = {&op->scope, terms, "FilterExpression"};

    query->filter_name = "Filter Expression";
    if (json_member(op->request, how.parameter))
        return read_condition(&how, json_member_text(op->request, how.parameter),
                              &query->page.filter);
    query->filter_name = "QueryFilter";
    return legacy_filter(&op->scope, op->request, "QueryFilter", &query->page.filter);
}

static int condition_read(struct operation *op, struct terms *terms, struct query *query)
{
    struct read how = {&op->scope, terms, "KeyConditionExpression"};
    bool legacy = !json_member(op->request, how.parameter);
    int err = 0;

    if (legacy && !json_member(op->request, "KeyConditions"))
        return scope_invalid(&op->scope, "Either the KeyConditions or KeyConditionExpression "
                                         "parameter must be specified in the request.");
    err = legacy ? legacy_filter(&op->scope, op->request, "KeyConditions", &query->condition)
                 : read_condition(&how, json_member_text(op->request, how.parameter),
                                  &query->condition);
    if (err)
        return err;
    if (!query->condition)
        return scope_invalid(&op->scope, "Conditions can be of length 1 or 2 only");
    return key_condition_check(&op->scope, query->condition, legacy);
}

void query_begin(struct operation *op)
{
    // KeyConditions conflicts only with the expression that replaces it.
    const struct params_style style = {
        {"AttributesToGet", "QueryFilter", "ConditionalOperator",
         json_member(op->request, "KeyConditionExpression") ? "KeyConditions" : NULL},
        {"ProjectionExpression", "FilterExpression", "KeyConditionExpression"},
        "FilterExpression and KeyConditionExpression are null"};
    struct query *query = arena_new(&op->arena, sizeof *query);
    const struct json *forward = json_member(op->request, "ScanIndexForward");
    struct terms terms;

    query->gather.backwards = forward && forward->type == JSON_FALSE;
    if (params_begin(&op->scope, op->request, &style, &terms) ||
        page_prepare(op, &terms, &query->page) || filter_read(op, &terms, query) ||
        condition_read(op, &terms, query) || terms_check_used(&op->scope, &terms))
        operation_reject(op, &op->scope);
    else
        operation_table(op, json_member_text(op->request, "TableName"), query_in, query);
}
