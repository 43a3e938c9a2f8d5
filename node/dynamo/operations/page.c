// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/page.h"

#include "base/check.h"
#include "base/err.h"
#include "base/json.h"
#include "node/dynamo/expressions/judge.h"
#include "node/dynamo/operations/capacity.h"
#include "node/dynamo/operations/item.h"
#include "node/dynamo/operations/params.h"

enum {
    WORK_MAX = 2 << 20,  // of one page
    WORK_UNIT_SIZE = 64, // bytes of values that count as one unit
};

// ---- what is wanted -----------------------------------------------------------------------------

static int select_check(struct operation *op, struct page *page)
{
    struct slice select = json_member_text(op->request, "Select");
    const char *projection =
        json_member(op->request, "AttributesToGet") ? "AttributesToGet" : "ProjectionExpression";
    bool specific = select.size == 0 || slice_is(select, "SPECIFIC_ATTRIBUTES");

    page->counts = slice_is(select, "COUNT");
    if (page->projection.count && !specific)
        return scope_invalid(&op->scope, "Cannot specify the %s when choosing to get %s",
                             projection,
                             page->counts ? "only the Count" : scope_shown(&op->scope, select));
    if (page->projection.count == 0 && select.size && specific)
        return scope_invalid(&op->scope, "Must specify the AttributesToGet or ProjectionExpression "
                                         "when choosing to get SPECIFIC_ATTRIBUTES");
    if (slice_is(select, "ALL_PROJECTED_ATTRIBUTES") && !json_member(op->request, "IndexName"))
        return scope_invalid(&op->scope, "ALL_PROJECTED_ATTRIBUTES can be used only when Querying "
                                         "using an IndexName");
    return 0;
}

int page_prepare(struct operation *op, struct terms *terms, struct page *out)
{
    const struct json *limit = json_member(op->request, "Limit");
    int64_t count = 0;

    out->limit = UINT32_MAX;
    if (limit && limit->type == JSON_NUMBER && json_to_integer(limit, &count) && count < UINT32_MAX)
        out->limit = (uint32_t)count;
    out->consistent = params_flag(op->request, "ConsistentRead");
    if (params_projection(&op->scope, terms, op->request, &out->projection) ||
        select_check(op, out))
        return ERR_INVALID;
    return json_member(op->request, "ExclusiveStartKey")
               ? params_attributes(&op->scope, op->request, "ExclusiveStartKey", &out->start)
               : 0;
}

const struct table_keys *page_keys(const struct page *page)
{
    return page->index ? &page->index->keys : &page->table->keys;
}

static bool is_projected(const struct page *page, struct slice name)
{
    const struct table_index *index = page->index;

    for (const struct json *one = index->included ? index->included->first : NULL; one;
         one = one->next) {
        if (slice_equal(one->text, name))
            return true;
    }
    return index->projection == PROJECTION_ALL || table_is_key(&index->keys, name) ||
           table_is_key(&page->table->keys, name);
}

static int projection_check(struct scope *scope, const struct page *page)
{
    for (uint32_t i = 0; i < page->projection.count; i++) {
        struct slice name = page->projection.paths[i]->steps[0].name;

        if (!is_projected(page, name))
            return scope_invalid(scope,
                                 "One or more parameter values were invalid: Global secondary "
                                 "index %s does not project [%s]",
                                 scope_shown(scope, page->index->name), scope_shown(scope, name));
    }
    return 0;
}

static int index_check(struct scope *scope, const struct page *page, struct slice select)
{
    const struct table_index *index = page->index;

    if (!index->is_global)
        return 0;
    if (page->consistent)
        return scope_invalid(scope, "Consistent reads are not supported on global secondary "
                                    "indexes");
    if (index->status != INDEX_ACTIVE)
        return scope_invalid(scope, "Cannot read from backfilling global secondary index: %s",
                             scope_shown(scope, index->name));
    if (slice_is(select, "ALL_ATTRIBUTES") && index->projection != PROJECTION_ALL)
        return scope_invalid(scope,
                             "One or more parameter values were invalid: Select type "
                             "ALL_ATTRIBUTES is not supported for global secondary index %s "
                             "because its projection type is not ALL",
                             scope_shown(scope, index->name));
    return projection_check(scope, page);
}

// The key to go on behind has the keys of the table, and those of the index.
static int start_check(struct scope *scope, const struct page *page)
{
    const struct table_keys *keys[] = {&page->table->keys, page_keys(page)};
    struct attribute rest = page->start;

    for (int i = 0; i < 2; i++) {
        if (!table_has_keys(keys[i], &page->start))
            return ERR_INVALID;
        rest = attribute_with(scope->arena, &rest, keys[i]->hash.name, NULL);
        if (keys[i]->range.name.size)
            rest = attribute_with(scope->arena, &rest, keys[i]->range.name, NULL);
    }
    return rest.count ? ERR_INVALID : 0;
}

static void filter_weigh(struct page *page, const struct expression *expression)
{
    page->item_work++;
    page->operators += expression->first && expression->first->kind <= OPERAND_SIZE;
    if (expression->value && page->item_work < WORK_MAX)
        page->item_work += attribute_size(expression->value) / WORK_UNIT_SIZE;
    for (const struct expression *one = expression->first; one; one = one->next)
        filter_weigh(page, one);
}

int page_set_table(struct operation *op, const struct table *table, struct page *page)
{
    struct slice name = json_member_text(op->request, "IndexName");

    page->table = table;
    page->index = name.size ? table_index(table, name) : NULL;
    if (page->filter)
        filter_weigh(page, page->filter);
    if (name.size && (!page->index || page->index->status == INDEX_DELETING))
        return scope_invalid(&op->scope, "The table does not have the specified index: %s",
                             scope_shown(&op->scope, name));
    if (page->index && index_check(&op->scope, page, json_member_text(op->request, "Select")))
        return ERR_INVALID;
    if (page->start.type == ATTRIBUTE_M && start_check(&op->scope, page))
        return scope_invalid(&op->scope, "The provided starting key is invalid%s",
                             json_member(op->request, "KeyConditions") ||
                                     json_member(op->request, "KeyConditionExpression")
                                 ? ""
                                 : ": The provided key element does not match the schema");
    return 0;
}

// ---- what there is ------------------------------------------------------------------------------

// What an index has of an item.
// A local index has the whole item at hand, and gives of it what is asked for.
static struct attribute visible(struct operation *op, struct page *page,
                                const struct attribute *item)
{
    struct slice select = json_member_text(op->request, "Select");
    bool whole = !page->index || (!page->index->is_global &&
                                  (page->projection.count || slice_is(select, "ALL_ATTRIBUTES")));

    return whole ? *item : table_project(&page->scratch, page->table, page->index, item);
}

uint32_t page_next_count(struct page *page)
{
    uint64_t count = (uint64_t)(page->limit - page->scanned)
                     << (page->reads < 16 ? page->reads : 16);

    page->reads++;
    return count < UINT32_MAX ? (uint32_t)count : 0;
}

void page_close(struct operation *op, struct page *page, const struct attribute *item)
{
    page->full = true;
    page->last = (struct attribute){.type = ATTRIBUTE_M};
    table_add_keys(&op->arena, &page->table->keys, item, &page->last);
    table_add_keys(&op->arena, page_keys(page), item, &page->last);
}

void page_add(struct operation *op, struct page *page, const struct attribute *item)
{
    struct attribute seen = visible(op, page, item);
    size_t size = attribute_item_size(&seen);

    check(!page->full);
    page->scanned++;
    page->size += size;
    page->work += page->item_work + page->operators * (size / WORK_UNIT_SIZE);
    if (page->index)
        page->work += attribute_item_size(item) / WORK_UNIT_SIZE;
    if (!page->filter || judge_condition(&page->scratch, page->filter, &seen)) {
        if (page->count++)
            buffer_add_u8(&page->items, ',');
        if (!page->counts)
            item_project(&page->scratch, &page->projection, &seen, &page->items);
    }
    arena_reset(&page->scratch);
    if (page->scanned >= page->limit || page->size >= PAGE_SIZE_MAX || page->work >= WORK_MAX)
        page_close(op, page, item);
}

void page_add_found(struct operation *op, struct page *page, const struct lookup *lookup)
{
    for (uint32_t i = 0; i < lookup->count && !page->full; i++) {
        if (table_has_keys(&page->index->keys, &lookup->items[i]))
            page_add(op, page, &lookup->items[i]);
    }
}

void page_respond(struct operation *op, struct page *page)
{
    struct capacity capacity = {.table = page->table};

    json_open(&op->body, NULL, '{');
    if (!page->counts) {
        json_open(&op->body, "Items", '[');
        buffer_add_slice(&op->body, buffer_slice(&page->items));
        json_close(&op->body, ']');
    }
    json_number(&op->body, "Count", page->count);
    json_number(&op->body, "ScannedCount", page->scanned);
    if (page->full) {
        json_name(&op->body, "LastEvaluatedKey");
        attribute_write_members(&page->last, &op->body);
    }
    capacity_count_read(op, &capacity, page->index, page->size, page->consistent);
    capacity_add_member(op, &capacity);
    json_close(&op->body, '}');
    buffer_done(&page->items);
    arena_done(&page->scratch);
    operation_respond(op);
}

void page_refuse(struct operation *op, struct page *page)
{
    buffer_done(&page->items);
    arena_done(&page->scratch);
    operation_reject(op, &op->scope);
}
