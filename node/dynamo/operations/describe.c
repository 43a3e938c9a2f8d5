// SPDX-License-Identifier: Apache-2.0
// DescribeTable. The stored description has zeros for the sizes of the table and its indexes, which
// are replaced with the sizes of their buckets. A local index has no bucket, so it reports the size
// of its table. A size that is not available is left out; it never fails the operation.
#include "base/err.h"
#include "base/json.h"
#include "node/dynamo/operations/catalog.h"
#include "node/dynamo/operations/operations.h"

#include <inttypes.h>

struct size {
    struct description *description;
    struct slice items, bytes; // as JSON; empty: not available
};

struct description {
    const struct table *table;
    uint32_t open;
    struct size own;
    struct size indexes[]; // as in the table
};

static void indexes_write(const struct description *description, const struct json *list,
                          struct buffer *out)
{
    const struct table *table = description->table;

    if (!list)
        return;
    buffer_add_u8(out, '[');
    for (const struct json *one = list->first; one; one = one->next) {
        const struct table_index *index = table_index(table, json_member_text(one, "IndexName"));
        const struct size *size = index && index->is_global
                                      ? &description->indexes[index - table->indexes]
                                      : &description->own;
        const struct json_change changes[] = {{"ItemCount", size->items},
                                              {"IndexSizeBytes", size->bytes}};

        json_comma(out);
        json_write_changed(one, changes, 2, out);
    }
    buffer_add_u8(out, ']');
}

static void table_write(const struct description *description, const struct json *table,
                        struct buffer *out)
{
    struct json_change changes[] = {{"ItemCount", description->own.items},
                                    {"TableSizeBytes", description->own.bytes},
                                    {.name = "LocalSecondaryIndexes"},
                                    {.name = "GlobalSecondaryIndexes"}};
    struct buffer lists[2] = {0};

    for (int i = 0; i < 2; i++) {
        indexes_write(description, json_member(table, changes[2 + i].name), &lists[i]);
        changes[2 + i].value = buffer_slice(&lists[i]);
    }
    buffer_add_format(out, "{\"Table\":");
    json_write_changed(table, changes, 4, out);
    buffer_add_u8(out, '}');
    buffer_done(&lists[0]);
    buffer_done(&lists[1]);
}

static void respond(struct operation *op, const struct description *description)
{
    struct buffer text = {0};
    struct json *plain;

    table_describe(description->table, "Table", NULL, &text);
    if (json_read(&op->arena, buffer_slice(&text), &plain)) {
        operation_fail(op, ERR_DAMAGED);
    } else {
        table_write(description, plain->first, &op->body);
        operation_respond(op);
    }
    buffer_done(&text);
}

static void measured(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct size *size = what;

    if (!answer->err) {
        size->items = slice_of_text(arena_text(&op->arena, "%" PRIu64, answer->total_records));
        size->bytes = slice_of_text(arena_text(&op->arena, "%" PRIu64, answer->total_bytes));
    }
    if (--size->description->open == 0)
        respond(op, size->description);
}

static void measure(struct operation *op, struct description *description,
                    const struct table_index *index)
{
    const struct table *table = description->table;
    const struct place place = {.bucket = place_bucket(&op->arena, table, index)};
    const struct dynamo_question question = operation_question(DYNAMO_SIZE, &place);
    struct size *size = index ? &description->indexes[index - table->indexes] : &description->own;

    size->description = description;
    description->open++;
    operation_ask(op, &question, measured, size);
}

static void described(struct operation *op, void *what, const struct table *table)
{
    struct description *description;

    (void)what;
    if (!table) {
        tables_refuse_name(op);
        return;
    }
    description =
        arena_new(&op->arena, sizeof *description + table->index_count * sizeof(struct size));
    description->table = table;
    measure(op, description, NULL);
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (table->indexes[i].is_global)
            measure(op, description, &table->indexes[i]);
    }
}

void tables_describe(struct operation *op)
{
    catalog_describe(op, json_member_text(op->request, "TableName"), described);
}
