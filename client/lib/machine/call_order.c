// SPDX-License-Identifier: Apache-2.0
#include "client/lib/machine/call_order.h"

static bool has_same_key(const struct operation *operation, const struct operation *other)
{
    return other->wish.has_key && slice_equal(other->wish.key, operation->wish.key) &&
           slice_equal(other->wish.bucket, operation->wish.bucket);
}

// A declined request has no attempts.
static bool is_unsent(const struct operation *operation)
{
    return operation->goal == GOAL_ANSWER && (operation->is_in_line || !operation->attempts.count ||
                                              operation->question->owners == OWNERS_CHECK);
}

static void order_extend(const struct operation *operation)
{
    operation->client->ordering_us = operation->client->now_us + 1;
}

// False on a healthy cluster, where no request has to look at the others.
static bool order_applies(const struct operation *operation)
{
    const struct quorate_client *client = operation->client;

    return TAILQ_FIRST(&client->operations)->started_us < client->ordering_us &&
           operation->wish.has_key && !operation->wish.address && operation->goal == GOAL_ANSWER &&
           !operation->hedged->link;
}

bool call_order_blocks(const struct operation *operation)
{
    const struct operation *other = operation;

    if (!order_applies(operation))
        return false;
    while ((other = TAILQ_PREV(other, operation_list, entry))) {
        if (is_unsent(other) && has_same_key(operation, other))
            return true;
    }
    return false;
}

struct link *call_order_link(const struct operation *operation)
{
    const struct operation *other = operation;

    if (!order_applies(operation))
        return NULL;
    while ((other = TAILQ_PREV(other, operation_list, entry))) {
        struct link *link = other->question->link;

        if (other->is_anchor && link && link->site && has_same_key(operation, other))
            return link;
    }
    return NULL;
}

// Sends the key's earlier requests now, without waiting for their checks and surveys.
static void order_flush(const struct operation *operation)
{
    struct operation *other = TAILQ_FIRST(&operation->client->operations);

    for (; other != operation; other = TAILQ_NEXT(other, entry)) {
        if (!is_unsent(other) || !has_same_key(operation, other))
            continue;
        other->is_hurried = true;
        operation_hurry(other);
    }
}

bool call_order_wait(struct operation *operation)
{
    enum { LOOK_MS = 2 };

    if (operation->is_hurried)
        return false;
    order_extend(operation);
    operation->is_in_line = true;
    operation->is_hurried = operation_is_late(operation);
    if (operation->is_hurried)
        order_flush(operation);
    else
        operation_wait(operation, client_now_ms(operation->client) + LOOK_MS);
    return !operation->is_hurried;
}

void call_order_reserve(struct operation *operation, struct link *link)
{
    bool is_decline = operation->question->owners == OWNERS_FIRST;
    struct question *question, *next;

    order_extend(operation);
    if (is_decline)
        link_declined(link, operation->question);
    for (question = TAILQ_FIRST(&link->questions); question; question = next) {
        struct operation *other = question->data;

        next = TAILQ_NEXT(question, entry);
        if (question->owners == OWNERS_CHECK) // as are all questions of surveys
            continue;
        if (method_writes(other->request.method)) {
            other->is_anchor |= has_same_key(operation, other);
        } else if (is_decline && question->end > operation->question->end &&
                   call_order_blocks(other)) {
            operation_undo(other);
            other->is_in_line = true;
        }
    }
}

void call_order_advance(struct operation *operation)
{
    bool is_moved = operation->next_site || operation->is_hurried;
    bool may_block = (is_moved || operation->is_in_line) && operation->goal == GOAL_ANSWER;
    struct operation *next = operation;

    operation->is_anchor = is_moved && method_writes(operation->request.method);
    operation->is_in_line = operation->is_hurried = false;
    while (may_block && (next = TAILQ_NEXT(next, entry))) {
        if (!is_unsent(next) || next->wish.address || !has_same_key(operation, next))
            continue;
        if (operation->next_site && (!next->has_found_owners || operation->has_found_owners))
            next->next_site = operation->next_site;
        next->has_found_owners |= operation->has_found_owners && next->may_survey;
        if (next->state == OPERATION_WAITING && next->is_in_line)
            operation_wait(next, 0);
        return;
    }
}
