// SPDX-License-Identifier: Apache-2.0
// BatchGetItem and BatchWriteItem: single reads and writes side by side. What the store could not
// do is given back as unprocessed, which SDKs ask for again. The batch fails if nothing could be
// done, or if a write has an unknown outcome: "unprocessed" says that nothing was written.
#include "base/check.h"
#include "base/err.h"
#include "base/json.h"
#include "node/dynamo/operations/capacity.h"
#include "node/dynamo/operations/item.h"
#include "node/dynamo/operations/marks.h"
#include "node/dynamo/operations/operations.h"
#include "node/dynamo/operations/params.h"
#include "node/dynamo/operations/write.h"

enum { BATCH_SIZE_MAX = 16 << 20, BATCH_GETS_MAX = 100, BATCH_WRITES_MAX = 25 };

// One table's part of the request.
struct part {
    const struct json *json;
    const struct table *table;
    struct projection projection;
    struct buffer items;
    struct buffer left; // unprocessed
    struct capacity capacity;
    uint32_t read; // items in `items`
};

struct batch {
    struct part *parts;
    uint32_t part_count;
    uint32_t found;       // tables
    struct place *places; // of all keys
    uint32_t count;
    uint32_t open;
    uint32_t failed;
    bool is_uncertain;
    size_t size;
    void (*run)(struct operation *op, struct batch *batch);
};

// ---- tables -------------------------------------------------------------------------------------

static void table_next(struct operation *op, struct batch *batch);

static void table_found(struct operation *op, void *what, const struct table *table)
{
    struct batch *batch = what;

    if (!table) {
        params_no_table(op);
        return;
    }
    batch->parts[batch->found].capacity.table = table;
    batch->parts[batch->found++].table = table;
    table_next(op, batch);
}

static void table_next(struct operation *op, struct batch *batch)
{
    if (batch->found == batch->part_count)
        batch->run(op, batch);
    else
        operation_table(op, params_table_name(batch->parts[batch->found].json->name), table_found,
                        batch);
}

static struct batch *batch_new(struct operation *op, uint32_t count_max)
{
    const struct json *items = json_member(op->request, "RequestItems");
    struct batch *batch = arena_new(&op->arena, sizeof *batch);

    batch->parts = arena_new(&op->arena, items->count * sizeof *batch->parts);
    batch->places = arena_new(&op->arena, count_max * sizeof *batch->places);
    for (const struct json *one = items->first; one; one = one->next)
        batch->parts[batch->part_count++].json = one;
    return batch;
}

// Each item once: the order of the requests would decide otherwise, and there is none.
static int place_add(struct operation *op, struct batch *batch, const struct place *place)
{
    for (uint32_t i = 0; i < batch->count; i++) {
        if (place_equal(&batch->places[i], place))
            return scope_invalid(&op->scope, "Provided list of item keys contains duplicates");
    }
    batch->places[batch->count++] = *place;
    return 0;
}

// ---- responses ----------------------------------------------------------------------------------

static void element_add(struct buffer *list, const struct json *element)
{
    if (list->size)
        buffer_add_u8(list, ',');
    json_write_tree(element, list);
}

static void capacities_add(struct operation *op, const struct batch *batch)
{
    if (!capacity_is_wanted(op))
        return;
    json_open(&op->body, "ConsumedCapacity", '[');
    for (uint32_t i = 0; i < batch->part_count; i++)
        capacity_add_element(op, &batch->parts[i].capacity);
    json_close(&op->body, ']');
}

static void batch_end(struct operation *op, struct batch *batch,
                      void (*write)(struct operation *op, const struct batch *batch))
{
    if (batch->failed == batch->count || batch->is_uncertain) {
        operation_reject(op, &op->scope);
    } else {
        json_open(&op->body, NULL, '{');
        write(op, batch);
        capacities_add(op, batch);
        json_close(&op->body, '}');
        operation_respond(op);
    }
    for (uint32_t i = 0; i < batch->part_count; i++) {
        buffer_done(&batch->parts[i].items);
        buffer_done(&batch->parts[i].left);
    }
}

// ---- reading ------------------------------------------------------------------------------------

struct batch_item {
    struct batch *batch;
    struct part *part;
    const struct json *key;
};

// The part as it was asked for, with the keys that are left.
static void keys_left_write(struct operation *op, const struct part *part)
{
    json_name_given(&op->body, part->json->name);
    buffer_add_u8(&op->body, '{');
    for (const struct json *one = part->json->first; one; one = one->next) {
        json_name_given(&op->body, one->name);
        if (!slice_is(one->name, "Keys")) {
            json_write_tree(one, &op->body);
            continue;
        }
        buffer_add_u8(&op->body, '[');
        buffer_add_slice(&op->body, buffer_slice(&part->left));
        buffer_add_u8(&op->body, ']');
    }
    json_close(&op->body, '}');
}

static void responses_write(struct operation *op, const struct batch *batch)
{
    json_open(&op->body, "Responses", '{');
    for (uint32_t i = 0; i < batch->part_count; i++) {
        json_name_given(&op->body, batch->parts[i].json->name);
        buffer_add_u8(&op->body, '[');
        buffer_add_slice(&op->body, buffer_slice(&batch->parts[i].items));
        buffer_add_u8(&op->body, ']');
    }
    json_close(&op->body, '}');
    json_open(&op->body, "UnprocessedKeys", '{');
    for (uint32_t i = 0; i < batch->part_count; i++) {
        if (batch->parts[i].left.size)
            keys_left_write(op, &batch->parts[i]);
    }
    json_close(&op->body, '}');
}

static void item_add(struct operation *op, struct arena *arena, const struct batch_item *one,
                     const struct attribute *item)
{
    struct part *part = one->part;
    size_t size = item->count ? attribute_item_size(item) : 0;

    capacity_count_read(op, &part->capacity, NULL, size, params_flag(part->json, "ConsistentRead"));
    if (item->count == 0)
        return;
    one->batch->size += size;
    if (part->read++)
        buffer_add_u8(&part->items, ',');
    item_project(arena, &part->projection, item, &part->items);
}

// Read and written at once, in memory of its own: there may be a hundred large ones.
static void item_got(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    const struct batch_item *one = what;
    struct batch *batch = one->batch;
    bool fits = batch->size <= BATCH_SIZE_MAX;
    struct arena arena = {0};
    struct attribute item;
    int err = answer->err;

    if (err == 0 && fits)
        err = item_read(&arena, one->part->table, answer, op->expiry_ms, &item);
    if (err) {
        operation_store_fault(&op->scope, err);
        batch->failed++;
    }
    if (err || !fits)
        element_add(&one->part->left, one->key);
    else
        item_add(op, &arena, one, &item);
    arena_done(&arena);
    if (--batch->open == 0)
        batch_end(op, batch, responses_write);
}

static int keys_read(struct operation *op, struct batch *batch, struct part *part)
{
    for (const struct json *key = json_member(part->json, "Keys")->first; key; key = key->next) {
        struct attribute keys;
        struct place place;

        if (attribute_read_members(&op->scope, key, NULL, &keys) ||
            table_check_key(&op->scope, &part->table->keys, &keys))
            return ERR_INVALID;
        place = place_of_item(&op->arena, part->table, &keys);
        if (place_add(op, batch, &place))
            return ERR_INVALID;
    }
    return 0;
}

static void gets_ask(struct operation *op, struct batch *batch)
{
    uint32_t number = 0;

    batch->open = batch->count;
    for (uint32_t i = 0; i < batch->part_count; i++) {
        struct part *part = &batch->parts[i];

        for (const struct json *key = json_member(part->json, "Keys")->first; key;
             key = key->next) {
            struct dynamo_question question =
                operation_question(DYNAMO_GET, &batch->places[number++]);
            struct batch_item *one = arena_new(&op->arena, sizeof *one);

            *one = (struct batch_item){batch, part, key};
            if (params_flag(part->json, "ConsistentRead"))
                question.level = DYNAMO_QUORUM;
            marks_ask(op, &question, item_got, one);
        }
    }
}

static void gets_run(struct operation *op, struct batch *batch)
{
    for (uint32_t i = 0; i < batch->part_count; i++) {
        if (keys_read(op, batch, &batch->parts[i])) {
            operation_reject(op, &op->scope);
            return;
        }
    }
    gets_ask(op, batch);
}

static int part_read(struct operation *op, struct part *part)
{
    static const struct params_style style = {{"AttributesToGet"}, {"ProjectionExpression"}, ""};
    struct terms terms;

    return params_begin(&op->scope, part->json, &style, &terms) ||
           params_projection(&op->scope, &terms, part->json, &part->projection) ||
           terms_check_used(&op->scope, &terms);
}

void batch_get(struct operation *op)
{
    struct batch *batch = batch_new(op, BATCH_GETS_MAX);
    uint32_t keys = 0;

    batch->run = gets_run;
    for (uint32_t i = 0; i < batch->part_count; i++) {
        keys += json_member(batch->parts[i].json, "Keys")->count;
        if (keys > BATCH_GETS_MAX)
            scope_invalid(&op->scope, "Too many items requested for the BatchGetItem call");
        if (op->scope.fault || part_read(op, &batch->parts[i])) {
            operation_reject(op, &op->scope);
            return;
        }
    }
    table_next(op, batch);
}

// ---- writing ------------------------------------------------------------------------------------

struct batch_change {
    struct write write;
    struct batch *batch;
    struct part *part;
    const struct json *request;
};

static void unprocessed_write(struct operation *op, const struct batch *batch)
{
    json_open(&op->body, "UnprocessedItems", '{');
    for (uint32_t i = 0; i < batch->part_count; i++) {
        if (batch->parts[i].left.size == 0)
            continue;
        json_name_given(&op->body, batch->parts[i].json->name);
        buffer_add_u8(&op->body, '[');
        buffer_add_slice(&op->body, buffer_slice(&batch->parts[i].left));
        buffer_add_u8(&op->body, ']');
    }
    json_close(&op->body, '}');
}

static void written(struct operation *op, struct write *write)
{
    struct batch_change *change = (struct batch_change *)(void *)write;
    struct batch *batch = change->batch;

    if (write->is_uncertain && !batch->is_uncertain)
        scope_forgive(&op->scope);
    batch->is_uncertain |= write->is_uncertain;
    if (write->scope.fault) {
        op->scope.of_store |= op->scope.fault == FAULT_NONE && write->scope.of_store;
        scope_refuse(&op->scope, write->scope.fault, "%s", write->scope.message);
        element_add(&change->part->left, change->request);
        batch->failed++;
    }
    capacity_count_write(op, &change->part->capacity, &write->old, &write->new);
    write_done(write);
    if (--batch->open == 0)
        batch_end(op, batch, unprocessed_write);
}

static int change_read(struct operation *op, struct part *part, struct batch_change *change)
{
    const struct json *put = json_member(change->request, "PutRequest");
    const struct json *given =
        put ? json_member(put, "Item")
            : json_member(json_member(change->request, "DeleteRequest"), "Key");
    struct write *write = &change->write;

    write->kind = put ? WRITE_PUT : WRITE_DELETE;
    write->table = part->table;
    write->then = written;
    if (attribute_read_members(&op->scope, given, NULL, &write->given))
        return ERR_INVALID;
    if (put && attribute_item_size(&write->given) > ITEM_SIZE_MAX)
        return scope_invalid(&op->scope, "Item size has exceeded the maximum allowed size");
    if (!table_has_keys(&part->table->keys, &write->given))
        return scope_invalid(&op->scope, "The provided key element does not match the schema");
    return write_check(&op->scope, write);
}

static int changes_read(struct operation *op, struct batch *batch, struct batch_change *changes)
{
    for (uint32_t i = 0; i < batch->part_count; i++) {
        struct part *part = &batch->parts[i];

        for (const struct json *one = part->json->first; one; one = one->next) {
            struct batch_change *change = &changes[batch->count];
            struct place place;

            *change = (struct batch_change){.batch = batch, .part = part, .request = one};
            if (change_read(op, part, change))
                return ERR_INVALID;
            place = place_of_item(&op->arena, part->table, &change->write.given);
            if (place_add(op, batch, &place))
                return ERR_INVALID;
        }
    }
    return 0;
}

static void writes_run(struct operation *op, struct batch *batch)
{
    struct batch_change *changes = arena_new(&op->arena, BATCH_WRITES_MAX * sizeof *changes);

    if (changes_read(op, batch, changes)) {
        operation_reject(op, &op->scope);
        return;
    }
    batch->open = batch->count;
    for (uint32_t i = 0, count = batch->count; i < count; i++)
        write_begin(op, &changes[i].write);
}

static int requests_check(struct operation *op, const struct json *items)
{
    uint32_t count = 0;

    for (const struct json *part = items->first; part; part = part->next) {
        count += part->count;
        for (const struct json *one = part->first; one; one = one->next) {
            if (!json_member(one, "PutRequest") == !json_member(one, "DeleteRequest"))
                return scope_invalid(&op->scope,
                                     json_member(one, "PutRequest")
                                         ? "Supplied AttributeValue has more than one datatypes "
                                           "set, must contain exactly one of the supported "
                                           "datatypes"
                                         : "Supplied AttributeValue is empty, must contain exactly "
                                           "one of the supported datatypes");
        }
    }
    if (count > BATCH_WRITES_MAX)
        return scope_invalid(&op->scope, "Too many items requested for the BatchWriteItem call");
    return 0;
}

void batch_write(struct operation *op)
{
    struct batch *batch;

    if (requests_check(op, json_member(op->request, "RequestItems"))) {
        operation_reject(op, &op->scope);
        return;
    }
    batch = batch_new(op, BATCH_WRITES_MAX);
    batch->run = writes_run;
    table_next(op, batch);
}
