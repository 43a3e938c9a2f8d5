// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/program.h"

#include "node/data/item_mark.h"
#include "node/data/message.h"
#include "node/dynamo/operations/capacity.h"
#include "node/dynamo/operations/lease.h"
#include "node/dynamo/operations/operations.h"
#include "node/dynamo/schema/shapes.h"

enum { RETURNS_OLD = 1, MAY_CREATE = 2, IF_REPEATABLE = 4 };

// ---- at the front end ---------------------------------------------------------------------------

static bool affects_index(const struct table *table, struct slice attribute)
{
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (table_is_key(&table->indexes[i].keys, attribute))
            return true;
    }
    return table_has_entries(table) && slice_equal(attribute, table->time_to_live);
}

bool program_suits(const struct write *write)
{
    if (!write->is_whole_request || write->lock.mode || !write->premise.id)
        return false;
    for (const struct change *one = write->changes; one; one = one->next) {
        if (affects_index(write->table, one->path.steps[0].name))
            return false;
    }
    return write->kind == WRITE_UPDATE || !table_has_entries(write->table);
}

bool program_needs_old(const struct operation *op, const struct write *write)
{
    return write->wants_old || capacity_is_wanted(op);
}

// The leader knows no indexes, and the key alone can put a new item into one.
static bool may_create(struct operation *op, const struct write *write)
{
    const struct table *table = write->table;
    struct scope trial = {.arena = &op->arena};

    for (uint32_t i = 0; i < table->index_count; i++) {
        if (table_keeps_entries(&table->indexes[i]) &&
            table_has_keys(&table->indexes[i].keys, &write->given))
            return false;
    }
    return table_check_item(&trial, table, &write->given) == 0;
}

void update_encode(struct operation *op, const struct write *write, struct buffer *out)
{
    buffer_add_u8(out, (uint8_t)write->kind);
    buffer_add_u8(out, (uint8_t)(program_needs_old(op, write) * RETURNS_OLD |
                                 may_create(op, write) * MAY_CREATE |
                                 program_is_repeatable(write) * IF_REPEATABLE));
    buffer_add_varint(out, op->expiry_ms);
    buffer_add_varint(out, op->now_ms);
    buffer_add_varint(out, write->table->time_to_live.size);
    buffer_add_slice(out, write->table->time_to_live);
    json_write_tree(op->request, out);
}

// The first change that affects an operand of the expression, or NULL.
static const struct change *change_under(const struct write *write, const struct expression *of)
{
    const struct change *found = of->kind == OPERAND_PATH ? write->changes : NULL;

    while (found && path_relation(&found->path, &of->path) == PATH_APART)
        found = found->next;
    for (const struct expression *one = of->first; one && !found; one = one->next)
        found = change_under(write, one);
    return found;
}

// Whether a second run of the change probably has a further effect.
static bool accumulates(const struct write *write, const struct change *change)
{
    const struct expression *value = change->value;

    if (change->kind == CHANGE_ADD)
        return !attribute_is_set(value->value);
    if (change->kind != CHANGE_SET)
        return change->path.steps[change->path.count - 1].is_index;
    return change_under(write, value) && (value->kind != OPERAND_IF_NOT_EXISTS ||
                                          path_compare(&value->first->path, &change->path) != 0);
}

// Whether the update probably makes its condition false. A bound on a counter usually still holds.
static bool guards(const struct write *write, const struct expression *condition, bool is_negated)
{
    enum expression_kind kind = condition->kind;
    const struct change *change;

    if (kind == CONDITION_NOT)
        return guards(write, condition->first, !is_negated);
    if (kind == CONDITION_AND || kind == CONDITION_OR) {
        bool one_suffices = (kind == CONDITION_AND) != is_negated;

        for (const struct expression *one = condition->first; one; one = one->next) {
            if (guards(write, one, is_negated) == one_suffices)
                return one_suffices;
        }
        return !one_suffices;
    }
    change = change_under(write, condition);
    if (kind == (is_negated ? CONDITION_EXISTS : CONDITION_NOT_EXISTS))
        return change || path_find(&write->given, &condition->first->path);
    if (kind == CONDITION_EXISTS || kind == CONDITION_NOT_EXISTS)
        return change && change->kind == CHANGE_REMOVE;
    return change &&
           (kind == CONDITION_EQUAL || kind == CONDITION_CONTAINS || !accumulates(write, change));
}

bool program_is_repeatable(const struct write *write)
{
    const struct change *one = write->changes;

    while (one && !accumulates(write, one))
        one = one->next;
    return !one || (write->condition && guards(write, write->condition, false));
}

// ---- at the leader ------------------------------------------------------------------------------

// The parts of an operation and a table that the evaluation of a write uses.
struct program {
    struct operation op;
    struct table table;
    struct write write;
    uint8_t flags;
};

static bool program_decode(struct slice bytes, struct program *out)
{
    static const struct shape *const shapes[] = {
        [WRITE_PUT] = shapes_put, [WRITE_UPDATE] = shapes_update, [WRITE_DELETE] = shapes_delete};
    struct reader reader = reader_of(bytes);
    struct write *write = &out->write;
    struct shape_ignored *ignored = NULL;
    struct json *request;
    struct slice text;

    write->scope.arena = &write->arena;
    write->table = &out->table;
    write->kind = reader_u8(&reader);
    out->flags = reader_u8(&reader);
    out->op.expiry_ms = reader_varint(&reader);
    out->op.now_ms = reader_varint(&reader);
    out->table.time_to_live = reader_slice(&reader, reader_varint(&reader));
    text = arena_copy(&write->arena, reader_slice(&reader, reader_left(&reader)));
    return !reader.failed && write->kind <= WRITE_DELETE &&
           json_read(&write->arena, text, &request) == 0 && request->type == JSON_OBJECT &&
           shape_check(&write->scope, shapes[write->kind], request, &ignored) == 0 &&
           items_parse(&write->scope, request, write) == 0;
}

// Returns whether the record changes. The front end finds out for itself why it does not.
static bool program_run(struct program *program, struct slice old)
{
    struct dynamo_answer read = {.found = old.size > 0, .value = old};
    struct write *write = &program->write;

    if (item_is_mark(old) || write_evaluate(&program->op, write, &read))
        return false;
    if (write->kind == WRITE_DELETE)
        return write->found;
    if (program->flags & IF_REPEATABLE && !write_is_repeatable(write))
        return false;
    return write->new.count && (write->old.count || program->flags & MAY_CREATE);
}

bool dynamo_update(struct arena *arena, struct record_update *update)
{
    struct program program = {0};
    const struct attribute *item = &program.write.new;
    bool changes;
    struct buffer text = {0};

    if (update->probed_key.size)
        return !lease_exists(arena, update->probed_key, update->old);
    changes = program_decode(update->program, &program) && program_run(&program, update->old);
    if (changes && item->count) {
        attribute_write_members(item, &text);
        update->new = arena_copy(arena, buffer_slice(&text));
        update->expires_ms = table_expires_ms(&program.table, item, operation_time_ms(&program.op));
    }
    update->returns_old = program.flags & RETURNS_OLD;
    buffer_done(&text);
    write_done(&program.write);
    return changes;
}
