// SPDX-License-Identifier: Apache-2.0
#include "sim/study/question/hedges.h"

#include "base/check.h"

#include <stdlib.h>

void hedges_init(struct hedges *hedges, double delay)
{
    *hedges = (struct hedges){.delay = delay};
}

void hedges_done(struct hedges *hedges)
{
    free(hedges->ring);
    hedges->ring = NULL;
}

// Twice the room; what lies at the front of the ring unrolls behind the rest.
static void grow(struct hedges *hedges)
{
    size_t capacity = hedges->capacity ? hedges->capacity * 2 : 64;
    struct hedge *ring = memory_grow(NULL, capacity * sizeof *ring);

    for (size_t i = 0; i < hedges->count; i++)
        ring[i] = hedges->ring[(hedges->first + i) & (hedges->capacity - 1)];
    free(hedges->ring);
    hedges->ring = ring;
    hedges->first = 0;
    hedges->capacity = capacity;
}

void hedges_add(struct hedges *hedges, const struct hedge *hedge)
{
    if (hedges->count == hedges->capacity)
        grow(hedges);
    hedges->ring[(hedges->first + hedges->count) & (hedges->capacity - 1)] = *hedge;
    hedges->count += 1;
}

bool hedges_due(struct hedges *hedges, double now, struct hedge *out)
{
    if (hedges->count == 0 || hedges->ring[hedges->first].start + hedges->delay > now)
        return false;
    *out = hedges->ring[hedges->first];
    hedges->first = (hedges->first + 1) & (hedges->capacity - 1);
    hedges->count -= 1;
    return true;
}

// With an answer more, the r-th is the old one before it, the new one or the old r-th: whichever is
// in the middle.
double hedge_outcome(const struct hedges *hedges, const struct hedge *hedge, double answer)
{
    double late = hedges->delay + answer;

    if (late >= hedge->last)
        return hedge->last;
    return late > hedge->before ? late : hedge->before;
}

// ---------------------------------------------------------------- queues

// A queue that is served in order needs no list: when it will be idle says it all (Lindley, "The
// theory of queues with a single server", 1952). Answers are given as durations: a difference of
// two late times would lose digits.

void queues_init(struct queues *queues, const struct scheme *scheme)
{
    double mean = (double)scheme->weight / scheme->present;

    queues->count = scheme->setup.node_count;
    queues->list = memory_new(queues->count * sizeof *queues->list);
    for (uint32_t i = 0; i < queues->count; i++) {
        uint32_t weight = scheme->nodes[i].weight;

        queues->list[i].pace = weight > 0 ? mean / weight : 0;
    }
}

void queues_done(struct queues *queues)
{
    free(queues->list);
    queues->list = NULL;
}

double queues_ask(struct queues *queues, uint32_t node, double now, double service)
{
    struct queue *queue = &queues->list[node];
    double takes = service * queue->pace;

    check(node < queues->count && queue->pace > 0);
    queue->work += takes;
    if (queue->free_at > now)
        takes += queue->free_at - now;
    queue->free_at = now + takes;
    return takes;
}
