// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/command.h"

#include "node/data/typed.h"

#include <inttypes.h>
#include <stdlib.h>

// Long times to live are multiples of this unit, which is far longer than a run.
#define TTL_UNIT_MS INT64_C(100000000)

enum { HASH_COUNTERS = 4 | 8, BULK = 1 << REDIS_BULK, SHORT_MS_MAX = 400 };

// ---- making -------------------------------------------------------------------------------------

static bool has(const struct redis_row *row, const char *placeholder)
{
    return strstr(row->text, placeholder) != NULL;
}

static uint8_t draw_elements(const struct redis_row *row, struct redis_target *target,
                             struct rng *rng)
{
    if (row->kind == REDIS_STRING)
        return 1;
    if (has(row, "$f")) // the counters of a hash are its last two fields
        return (uint8_t)(row->verb == VERB_ADD ? 4 << rng_below(rng, 2) : 1 << rng_below(rng, 4));
    if (!has(row, "$F") && !has(row, "$P"))
        return REDIS_ALL;
    if (row->verb != VERB_READ && target->bulk_writes && rng_below(rng, 2)) {
        target->bulk_writes -= 1;
        return BULK;
    }
    return (uint8_t)(rng_below(rng, 2) ? 1u << rng_below(rng, 4) : 1 + rng_below(rng, 15));
}

static void draw_op(const struct redis_row *row, struct redis_target *target, struct rng *rng,
                    struct redis_op *op)
{
    struct redis_action *action = &op->action;

    action->elements = draw_elements(row, target, rng);
    op->is_conditional = row->flags & ROW_CAS;
    op->is_script = row->flags & ROW_SCRIPT;
    op->is_of_lock = row->flags & ROW_LOCK;
    op->is_led = row->flags & ROW_LED;
    op->is_snapshot = action->elements == REDIS_ALL;
    action->numeric = target->key.role == ROLE_COUNTER ? 1
                      : target->key.role == ROLE_HASH  ? HASH_COUNTERS
                                                       : 0;
    if (row->verb != VERB_READ)
        action->index = (uint8_t)target->writes++;
    if (row->verb == VERB_ADD)
        action->amount = has(row, "$+") ? 1 : has(row, "$-") ? -1 : redis_bit_of(action->index);
    if (has(row, "$u") && target->is_volatile) {
        action->ttl = (int8_t)(-1 - action->index);
        op->ttl_ms = 1 + (uint32_t)rng_below(rng, SHORT_MS_MAX);
    } else if (has(row, "$s") || has(row, "$S") || has(row, "$t") || has(row, "$T") ||
               has(row, "$u")) {
        action->ttl = (int8_t)(1 + action->index * 7 % 31); // distinct, and in no order
    }
}

static void add_value(const struct redis_action *action, uint32_t element, struct buffer *out)
{
    char value[REDIS_TEXT_SIZE];

    redis_value_of(action, element, value);
    buffer_add_slice(out, slice_of_text(value));
}

// Elements are named e0 to e3, and the bulk element b0 to b299.
static void add_names(const struct redis_action *action, bool with_values, struct buffer *out)
{
    for (uint32_t i = 0; i < REDIS_BULK + REDIS_BULK_SIZE; i++) {
        uint32_t element = i < REDIS_BULK ? i : REDIS_BULK;

        if (!(action->elements >> element & 1))
            continue;
        buffer_add_format(out, "%c%" PRIu32 " ", i < REDIS_BULK ? 'e' : 'b',
                          i < REDIS_BULK ? i : i - REDIS_BULK);
        if (with_values) {
            add_value(action, element, out);
            buffer_add_u8(out, ' ');
        }
    }
    out->size -= 1;
}

static void add_argument(const struct redis_command *command, const struct redis_op *op, char sign,
                         struct buffer *out)
{
    const struct redis_action *action = &op->action;
    int64_t ms = op->ttl_ms ? op->ttl_ms : action->ttl * TTL_UNIT_MS;

    if (sign == 'k' || sign == 'K')
        buffer_add_format(out, "k%" PRIu32, command->pair[sign == 'K'].key.number);
    else if (sign == 'v')
        add_value(action, (uint32_t)__builtin_ctz(action->elements), out);
    else if (sign == 'f' || sign == 'F' || sign == 'P')
        add_names(action, sign == 'P', out);
    else if (sign == 'n' || sign == 'm')
        buffer_add_format(out, "%" PRIi64, sign == 'n' ? action->amount : -action->amount);
    else if (sign != '+' && sign != '-')
        buffer_add_format(out, "%" PRIi64,
                          (ms + (sign == 'S' || sign == 'T' ? (int64_t)command->epoch_ms : 0)) /
                              (sign == 's' || sign == 'S' ? 1000 : 1));
}

void redis_command_make(struct redis_command *command, struct rng *rng, struct buffer *out)
{
    const struct redis_row *row = command->row;
    const struct redis_op *named = &command->ops[0];

    command->count = 1u + has(row, "$K");
    for (uint32_t i = 0; i < command->count; i++) {
        command->ops[i] = (struct redis_op){.text = row->text,
                                            .action = {.verb = row->verb,
                                                       .kind = row->kind,
                                                       .condition = row->condition,
                                                       .shape = row->shape,
                                                       .is_lenient = row->flags & ROW_LENIENT,
                                                       .keeps_ttl = row->flags & ROW_KEEPS_TTL,
                                                       .elements = REDIS_ALL}};
        if (command->pair)
            draw_op(row, &command->pair[i], rng, &command->ops[i]);
    }
    for (const char *at = row->text; *at; at++) {
        named += at[0] == '$' && at[1] == 'K';
        if (*at == '$')
            add_argument(command, named, *++at, out);
        else
            buffer_add_u8(out, (uint8_t)*at);
    }
}

// ---- reading ------------------------------------------------------------------------------------

static bool read_value(const struct redis_reply *reply, uint32_t element, struct redis_op *op)
{
    if (reply->type == TYPE_NULL)
        return true;
    if ((reply->type != TYPE_TEXT && reply->type != TYPE_NUMBER) ||
        reply->text.size >= REDIS_TEXT_SIZE)
        return false;
    if (op->action.shape == SHAPE_NAMES ? reply->number : reply->text.size > 0)
        op->result.present |= (uint8_t)(1 << element);
    memcpy(op->result.values[element], reply->text.data, reply->text.size);
    return true;
}

// One value, or one for each element that the command named.
static bool read_values(const struct redis_reply *reply, struct redis_op *op)
{
    const struct redis_reply *item = reply->type == TYPE_LIST ? reply->items : reply;
    bool is_good =
        (reply->type == TYPE_LIST ? reply->count : 1) == redis_weight(op->action.elements);

    for (uint32_t i = 0; is_good && i < REDIS_BULK; i++) {
        if (op->action.elements >> i & 1)
            is_good = read_value(item++, i, op);
    }
    return is_good;
}

// Its place among all fields or members; -1: there is no such name.
static int64_t place_of(struct slice name)
{
    int64_t number;

    if (name.size < 2 || !typed_integer(slice_of(name.data + 1, name.size - 1), &number) ||
        number < 0)
        return -1;
    if (name.data[0] == 'e')
        return number < REDIS_BULK ? number : -1;
    return name.data[0] == 'b' && number < REDIS_BULK_SIZE ? REDIS_BULK + number : -1;
}

static bool read_list(const struct redis_reply *reply, struct redis_op *op)
{
    uint32_t step = op->action.shape == SHAPE_VALUES ? 2 : 1;
    bool seen[REDIS_BULK + REDIS_BULK_SIZE] = {false};
    uint32_t bulk = 0;

    if (reply->type != TYPE_LIST || reply->count % step)
        return false;
    for (uint32_t i = 0; i < reply->count; i += step) {
        int64_t place = place_of(reply->items[i].text);
        uint32_t element = place < REDIS_BULK ? (uint32_t)place : REDIS_BULK;

        if (place < 0 || seen[place])
            return false;
        seen[place] = true;
        if (step == 2 && element == REDIS_BULK && bulk)
            op->is_uneven |= !slice_is(reply->items[i + 1].text, op->result.values[element]);
        if (step == 2 && !read_value(&reply->items[i + 1], element, op))
            return false;
        op->result.present |= (uint8_t)(1 << element);
        bulk += element == REDIS_BULK;
    }
    op->is_partial |= bulk > 0 && bulk < REDIS_BULK_SIZE;
    return true;
}

// One name reveals only that its own element exists, and a bulk name only that the key does.
static bool read_one(const struct redis_reply *reply, struct redis_op *op)
{
    int64_t place = place_of(reply->text);

    if (reply->type != TYPE_TEXT || place < 0)
        return reply->type == TYPE_NULL;
    if (place < REDIS_BULK) {
        op->action.elements = op->result.present = (uint8_t)(1 << place);
    } else {
        op->action.shape = SHAPE_EXISTS;
        op->result.number = 1;
    }
    return true;
}

// The result of combining two sets reveals a part of each: the operations are narrowed to that
// part.
static bool read_combination(struct redis_command *command, const struct redis_reply *reply)
{
    struct redis_op *first = &command->ops[0], *second = &command->ops[1];
    unsigned known, shown;

    if (!read_list(reply, first))
        return false;
    shown = first->result.present;
    known = (command->row->form == FORM_UNION ? ~shown : shown) & REDIS_ALL;
    known &= first->is_partial ? ~(unsigned)BULK : REDIS_ALL;
    first->is_partial = false;
    first->action.elements = second->action.elements = (uint8_t)known;
    second->result.present = command->row->form == FORM_INTER ? (uint8_t)shown : 0;
    return true;
}

// A sum of 1 does not reveal which of the two keys existed.
static bool read_sum(struct redis_command *command, const struct redis_reply *reply)
{
    for (uint32_t i = 0; i < 2; i++) {
        command->ops[i].result.number = reply->number / 2;
        if (reply->number == 1)
            command->ops[i].action.shape = SHAPE_OK;
    }
    return reply->type == TYPE_NUMBER && reply->number >= 0 && reply->number <= 2;
}

static bool read_keyspace(const struct redis_reply *reply, struct redis_op *op)
{
    static const char label[] = "db0:keys=";
    const char *at = reply->text.size
                         ? memmem(reply->text.data, reply->text.size, label, sizeof label - 1)
                         : NULL;

    op->result.number = 0;
    for (at = at ? at + sizeof label - 1 : ","; *at >= '0' && *at <= '9'; at++) // a comma follows
        op->result.number = op->result.number * 10 + *at - '0';
    return redis_text_begins(reply->text, "# Keyspace");
}

static int64_t units_of(const struct redis_command *command, int64_t number)
{
    enum redis_form form = command->row->form;
    int64_t ms = form == FORM_SECONDS || form == FORM_AT_SECONDS ? number * 1000 : number;

    if (number < 0)
        return number;
    if (form == FORM_AT_SECONDS || form == FORM_AT_MS)
        ms -= (int64_t)command->epoch_ms;
    return ms < 0 ? 0 : (ms + TTL_UNIT_MS / 2) / TTL_UNIT_MS;
}

static bool read_plain(struct redis_command *command, const struct redis_reply *reply)
{
    static const char *const types[] = {"none", "string", "hash", "set"};
    struct redis_op *op = &command->ops[0];
    int64_t *number = &op->result.number;

    if (op->action.shape >= SHAPE_NAMES)
        return read_values(reply, op);
    if (op->action.shape == SHAPE_OK)
        return slice_is(reply->text, "OK");
    if (op->action.shape == SHAPE_TYPE) {
        while (*number <= REDIS_SET && !slice_is(reply->text, types[*number]))
            *number += 1;
        return *number <= REDIS_SET;
    }
    if (op->action.shape == SHAPE_DONE && reply->type != TYPE_NUMBER) {
        *number = reply->type != TYPE_NULL;
        return reply->type == TYPE_NULL || slice_is(reply->text, "OK");
    }
    *number = op->action.shape == SHAPE_TTL ? units_of(command, reply->number) : reply->number;
    return reply->type == TYPE_NUMBER;
}

bool redis_command_read(struct redis_command *command, const struct redis_reply *reply)
{
    struct redis_op *op = &command->ops[0];

    switch (command->row->form) {
    case FORM_LIST:
        return read_list(reply, op);
    case FORM_SCAN:
        return reply->count == 2 && slice_is(reply->items[0].text, "0") &&
               read_list(&reply->items[1], op);
    case FORM_ONE:
        return read_one(reply, op);
    case FORM_SIZE:
        op->result.number = reply->count;
        return reply->type == TYPE_LIST;
    case FORM_BYTES:
        op->result.number = reply->type == TYPE_NUMBER;
        return op->result.number ? reply->number > 0 : reply->type == TYPE_NULL;
    case FORM_SIBLINGS: // the reply does not say which of several wins
        op->action.shape = reply->count > 2 ? SHAPE_OK : op->action.shape;
        return reply->count == 2 ? read_value(&reply->items[1], 0, op) : reply->count > 0;
    case FORM_EACH:
        return reply->count == 2 && read_value(&reply->items[0], 0, op) &&
               read_value(&reply->items[1], 0, op + 1);
    case FORM_SUM:
        return read_sum(command, reply);
    case FORM_INTER:
    case FORM_UNION:
    case FORM_DIFF:
        return read_combination(command, reply);
    case FORM_KEYSPACE:
        return read_keyspace(reply, op);
    case FORM_DENIED:
        return false;
    default:
        return read_plain(command, reply);
    }
}
