// SPDX-License-Identifier: Apache-2.0
// Plants errors in the final reads of a key, through all nodes alike. The victim is an acknowledged
// write that no other command could have replaced on a single Redis server. Faults, levels and
// exemptions play no part in the choice.
#include "sim/faults/redis/history.h"

#include "node/data/typed.h"

#include <inttypes.h>
#include <stdio.h>

struct subject {
    const struct redis_key *key;
    const struct redis_rules *rules;
    struct verdict *verdict;
    const struct redis_op *ops, *end;
    const struct redis_op *read; // a final read of all elements
    uint32_t element;
};

// The final reads show this value for the element; NULL means that it is absent.
static void plant(const struct subject *subject, enum mutation mutation, const char *value)
{
    struct verdict scratch = verdict_scratch(subject->verdict);
    struct redis_result result = subject->read->result;
    struct redis_key mutant = *subject->key;
    unsigned bit = 1u << subject->element;

    result.present = (uint8_t)(value ? result.present | bit : result.present & ~bit);
    snprintf(result.values[subject->element], REDIS_TEXT_SIZE, "%s", value ? value : "");
    mutant.ops = (struct buffer){0};
    for (const struct redis_op *at = subject->ops; at < subject->end; at++) {
        struct redis_op op = *at;

        if (op.is_final && op.text != subject->read->text)
            continue; // it would contradict the mutated reads
        if (op.is_final)
            op.result = result;
        buffer_add(&mutant.ops, &op, sizeof op);
    }
    redis_check_truth(&mutant, subject->rules, &scratch);
    if (verdict_is_clean(&scratch))
        redis_check_order(&mutant, &scratch);
    verdict_add_mutant(subject->verdict, MUTANT_REDIS, mutation, verdict_discard(&scratch));
    buffer_done(&mutant.ops);
}

static bool is_acknowledged(const struct subject *subject, const struct redis_op *op)
{
    const struct redis_action *action = &op->action;

    return op->outcome == OUTCOME_ANSWERED && !op->result.error && action->verb > VERB_READ &&
           action->verb < VERB_EXPIRE && action->elements >> subject->element & 1 &&
           (!action->kind || action->kind == subject->read->action.kind) &&
           (action->condition == IF_ALWAYS || (action->shape == SHAPE_DONE && op->result.number));
}

static bool could_replace(const struct subject *subject, const struct redis_op *op,
                          const struct redis_op *write)
{
    const struct redis_action *action = &op->action, *victim = &write->action;
    bool ends_ttl =
        victim->verb == VERB_REMOVE ||
        (victim->verb == VERB_PUT && victim->kind == REDIS_STRING && !victim->keeps_ttl);

    if (!redis_op_writes(op) || op->result.error)
        return false;
    if (op->ttl_ms)
        return op->ended >= write->began || !ends_ttl;
    if (op == write || op->ended < write->began || action->verb == VERB_EXPIRE)
        return false;
    if (action->kind != victim->kind)
        return true;
    if (action->verb == VERB_ADD &&
        victim->verb == VERB_ADD) // INCR and DECR have no bit of their own
        return op->outcome == OUTCOME_UNKNOWN && action->amount <= 1 && victim->amount <= 1;
    return action->elements >> subject->element & 1;
}

static const struct redis_op *victim_choose(const struct subject *subject)
{
    for (const struct redis_op *write = subject->ops; write < subject->end; write++) {
        bool suits = is_acknowledged(subject, write);

        for (const struct redis_op *op = subject->ops; suits && op < subject->end; op++)
            suits = !could_replace(subject, op, write);
        if (suits)
            return write;
    }
    return NULL;
}

// Shows the value of the last put before the victim.
static void revert(const struct subject *subject, const struct redis_op *write)
{
    const struct redis_op *previous = NULL;
    char value[REDIS_TEXT_SIZE];

    for (const struct redis_op *op = subject->ops; op < write; op++) {
        if (op->action.verb == VERB_PUT && op->ended < write->began && !op->ttl_ms &&
            is_acknowledged(subject, op))
            previous = op;
    }
    if (!previous)
        return;
    redis_value_of(&previous->action, subject->element, value);
    plant(subject, MUTATION_REVERT, value);
}

static void element_mutate(const struct subject *subject, const struct redis_op *write)
{
    const struct redis_action *action = &write->action;
    const char *value = subject->read->result.values[subject->element];
    bool is_present = subject->read->result.present >> subject->element & 1;
    char text[REDIS_TEXT_SIZE + 1];
    int64_t total;

    if (is_present == (action->verb == VERB_REMOVE))
        return; // the write has already been lost, under an exemption
    if (is_present)
        plant(subject, MUTATION_ERASE, NULL);
    if (action->verb == VERB_ADD && typed_integer(slice_of_text(value), &total)) {
        snprintf(text, sizeof text, "%" PRIi64, total - action->amount);
        plant(subject, MUTATION_REVERT, text);
        snprintf(text, sizeof text, "%" PRIi64, total + action->amount);
        plant(subject, MUTATION_DUPLICATE, text);
    } else if (action->verb == VERB_APPEND) {
        snprintf(text, sizeof text, "%s%c", value, redis_letter_of(action->index));
        plant(subject, MUTATION_DUPLICATE, text);
    } else if (!is_present || action->kind != REDIS_SET) {
        revert(subject, write);
    }
}

void redis_mutants(const struct redis_key *key, const struct redis_rules *rules,
                   struct verdict *verdict)
{
    struct subject subject = {.key = key, .rules = rules, .verdict = verdict};
    uint32_t count;

    subject.ops = redis_ops(key, &count);
    subject.end = count ? subject.ops + count : subject.ops;
    for (const struct redis_op *op = subject.ops; !subject.read && op < subject.end; op++) {
        if (op->is_final && op->outcome == OUTCOME_ANSWERED && !op->result.error &&
            op->action.shape >= SHAPE_NAMES)
            subject.read = op;
    }
    for (; subject.read && subject.element < REDIS_ELEMENTS; subject.element++) {
        const struct redis_op *write = victim_choose(&subject);

        if (write && subject.read->action.elements >> subject.element & 1)
            element_mutate(&subject, write);
    }
}
