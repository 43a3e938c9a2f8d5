// SPDX-License-Identifier: Apache-2.0
#include "node/dynamo/transactions/throttle.h"

#include "base/check.h"
#include "node/data/hash.h"

#include <stdlib.h>

enum { FLYING_SIZE_MAX = 256 << 10 }; // a single write may be larger

struct throttled {
    struct throttle_lane *lane;
    struct dynamo_question question;
    struct arena arena; // of its value and token, if it waits
    operation_then *then;
    void *what;
    struct throttled *next;
};

static bool has_room(const struct throttled *write)
{
    size_t size = write->lane->size;

    return !size || size + write->question.value.size <= FLYING_SIZE_MAX;
}

static operation_then answered;

static void start(struct operation *op, struct throttled *write)
{
    write->lane->size += write->question.value.size;
    operation_ask(op, &write->question, answered, write);
    arena_done(&write->arena);
}

// The callback comes last, because it may free the throttle.
static void answered(struct operation *op, void *what, const struct dynamo_answer *answer)
{
    struct throttled *write = what;
    struct throttle_lane *lane = write->lane;

    lane->size -= write->question.value.size;
    while (lane->waiting && has_room(lane->waiting)) {
        struct throttled *next = lane->waiting;

        lane->waiting = next->next;
        start(op, next);
    }
    write->then(op, write->what, answer);
    free(write);
}

void throttle_ask(struct operation *op, struct throttle *throttle,
                  const struct dynamo_question *question, operation_then *then, void *what)
{
    struct throttle_lane *lane = &throttle->lanes[hash_64(question->group) % THROTTLE_LANES];
    struct throttled *write = memory_new(sizeof *write);

    *write = (struct throttled){.lane = lane, .question = *question, .then = then, .what = what};
    if (has_room(write)) {
        start(op, write);
        return;
    }
    write->question.value = arena_copy(&write->arena, question->value);
    write->question.token = arena_copy(&write->arena, question->token);
    write->next = lane->waiting;
    lane->waiting = write;
}
