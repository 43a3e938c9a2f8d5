// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/operations/deadline.h"

#include "node/dynamo/operations/engine.h"

struct deadline {
    struct operation *op;
    void (*then)(void *who, const struct dynamo_response *response); // NULL once it was called
    void *who;
    uint64_t tick_ms; // the monotonic time of the last tick; 0 before the first
    bool is_repeatable;
    TAILQ_ENTRY(deadline) entry;
};

static void responded(void *who, const struct dynamo_response *response)
{
    struct deadline *deadline = who;

    if (!deadline->then)
        return;
    TAILQ_REMOVE(&deadline->op->dynamo->deadlines, deadline, entry);
    deadline->then(deadline->who, response);
    deadline->then = NULL;
}

void deadline_start(struct operation *op, bool is_repeatable)
{
    struct deadline *deadline = arena_alloc(&op->arena, sizeof *deadline);

    *deadline = (struct deadline){
        .op = op, .then = op->then, .who = op->who, .is_repeatable = is_repeatable};
    op->then = responded;
    op->who = deadline;
    TAILQ_INSERT_TAIL(&op->dynamo->deadlines, deadline, entry);
}

// The late operation still uses its scope and body, so another one carries the response.
static void expire(struct dynamo *dynamo, struct deadline *deadline)
{
    struct operation *op = operation_new(dynamo, &(struct dynamo_request){0});

    op->then = responded;
    op->who = deadline;
    if (deadline->op->is_read && operation_is_crowded_out(deadline->op))
        scope_refuse(&op->scope, FAULT_THROUGHPUT,
                     "OVERLOADED the node is short of memory: retry with backoff");
    else
        scope_refuse(
            &op->scope, deadline->is_repeatable ? FAULT_SERVER : FAULT_UNREPEATABLE,
            "TIMEOUT The request has not ended within %d seconds, and a write may still take "
            "effect%s",
            DEADLINE_MS / 1000, deadline->is_repeatable ? "" : "; repeating it may apply it twice");
    operation_reject(op, &op->scope);
    operation_leave(op);
}

void deadlines_tick(struct dynamo *dynamo)
{
    struct deadline *one, *next;

    for (one = TAILQ_FIRST(&dynamo->deadlines); one; one = next) {
        next = TAILQ_NEXT(one, entry);
        if (one->tick_ms)
            one->op->age_ms += dynamo->duty.monotonic_ms - one->tick_ms;
        one->tick_ms = dynamo->duty.monotonic_ms;
        if (deadline_has_passed(one->op)) {
            TAILQ_REMOVE(&dynamo->deadlines, one, entry);
            TAILQ_INSERT_HEAD(&dynamo->deadlines, one, entry);
        }
    }
    while ((one = TAILQ_FIRST(&dynamo->deadlines)) && deadline_has_passed(one->op))
        expire(dynamo, one);
}
