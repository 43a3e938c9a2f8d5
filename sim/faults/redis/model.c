// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/redis/model.h"

#include "base/check.h"
#include "node/data/typed.h"

#include <inttypes.h>
#include <stdio.h>

void redis_value_of(const struct redis_action *action, uint32_t element, char out[REDIS_TEXT_SIZE])
{
    memset(out, 0, REDIS_TEXT_SIZE);
    if (action->numeric >> element & 1)
        snprintf(out, REDIS_TEXT_SIZE, "%" PRIi64, redis_bit_of(action->index));
    else if (action->kind != REDIS_SET)
        out[0] = redis_letter_of(action->index);
}

static bool holds(const struct redis_action *action, const struct redis_state *state)
{
    bool exists = action->kind == REDIS_HASH ? state->present & action->elements : state->present;

    switch (action->condition) {
    case IF_ALWAYS:
        return true;
    case IF_ABSENT:
        return !exists;
    case IF_PRESENT:
        return exists;
    case IF_NO_TTL:
        return exists && !state->ttl;
    case IF_TTL:
        return state->ttl;
    case IF_LATER:
        return state->ttl && action->ttl > state->ttl;
    default:
        return exists && (!state->ttl || action->ttl < state->ttl);
    }
}

// False if the value is not a number.
static bool add(char value[REDIS_TEXT_SIZE], int64_t amount)
{
    int64_t number = 0;

    if (value[0] && !typed_integer(slice_of_text(value), &number))
        return false;
    memset(value, 0, REDIS_TEXT_SIZE);
    snprintf(value, REDIS_TEXT_SIZE, "%" PRIi64, number + amount);
    return true;
}

static bool change(const struct redis_action *action, uint32_t element, char value[REDIS_TEXT_SIZE])
{
    size_t size = strlen(value);

    check(size + 1 < REDIS_TEXT_SIZE);
    if (action->verb == VERB_ADD)
        return add(value, action->amount);
    if (action->verb == VERB_PUT)
        redis_value_of(action, element, value);
    else if (action->verb == VERB_REMOVE)
        memset(value, 0, REDIS_TEXT_SIZE);
    else
        value[action->verb == VERB_APPEND ? size : 0] = redis_letter_of(action->index);
    return true;
}

static bool write_elements(const struct redis_action *action, struct redis_state *state)
{
    if (action->verb == VERB_PUT && action->kind == REDIS_STRING)
        *state = (struct redis_state){.ttl = action->keeps_ttl ? state->ttl : action->ttl};
    for (uint32_t i = 0; i < REDIS_ELEMENTS; i++) {
        if (action->elements >> i & 1 && !change(action, i, state->values[i]))
            return false;
    }
    if (action->verb == VERB_ADD && action->ttl)
        state->ttl = action->ttl;
    if (action->verb == VERB_REMOVE) {
        state->present &= (uint8_t)~action->elements;
    } else {
        state->present |= action->elements;
        state->kind = (uint8_t)action->kind;
    }
    if (!state->present)
        *state = (struct redis_state){0};
    return true;
}

static int64_t number_of(const struct redis_action *action, const struct redis_state *before,
                         const struct redis_state *after)
{
    switch (action->shape) {
    case SHAPE_DONE:
        return holds(action, before);
    case SHAPE_NEW:
        return redis_weight(action->elements & ~before->present & REDIS_ALL);
    case SHAPE_OLD:
        return redis_weight(action->elements & before->present);
    case SHAPE_EXISTS:
        return before->present != 0;
    case SHAPE_TYPE:
        return before->kind;
    case SHAPE_TTL:
        return !before->present ? -2 : !before->ttl ? -1 : before->ttl < 0 ? 0 : before->ttl;
    case SHAPE_LENGTH:
        return (int64_t)strlen(after->values[__builtin_ctz(action->elements)]);
    default:
        return 0;
    }
}

void redis_model_apply(const struct redis_action *action, struct redis_state *state,
                       struct redis_result *out)
{
    bool clashes = action->kind && state->kind && action->kind != state->kind;
    const struct redis_state before = *state;
    const struct redis_state *shown = action->shape == SHAPE_RESULT ? state : &before;

    *out = (struct redis_result){0};
    if (clashes && !action->is_lenient) {
        out->error = REDIS_WRONG_TYPE;
        return;
    }
    if (action->verb == VERB_LAPSE && state->ttl == action->ttl)
        *state = (struct redis_state){0};
    else if (action->verb == VERB_EXPIRE && holds(action, state))
        state->ttl = action->ttl;
    else if (action->verb > VERB_READ && action->verb < VERB_EXPIRE && holds(action, state))
        out->error = write_elements(action, state) ? REDIS_FINE : REDIS_NOT_NUMBER;
    out->number = number_of(action, &before, state);
    if (clashes)
        return;
    out->present = shown->present;
    memcpy(out->values, shown->values, sizeof out->values);
}

bool redis_results_agree(const struct redis_action *action, const struct redis_result *a,
                         const struct redis_result *b)
{
    if (a->error || b->error)
        return a->error == b->error;
    if (action->shape < SHAPE_NAMES)
        return a->number == b->number;
    if ((a->present ^ b->present) & action->elements)
        return false;
    for (uint32_t i = 0; action->shape != SHAPE_NAMES && i < REDIS_ELEMENTS; i++) {
        if (action->elements >> i & 1 && strcmp(a->values[i], b->values[i]) != 0)
            return false;
    }
    return true;
}
