// SPDX-License-Identifier: Apache-2.0
// The queue in which operations wait: for another operation, for room in the store, for a lock or
// for their turn on a key.
#ifndef NODE_CORE_RUNTIME_QUEUE_H
#define NODE_CORE_RUNTIME_QUEUE_H

#include "node/core/runtime/machine.h"

// An operation's place in a queue. A zeroed waiter is in no queue.
struct waiter {
    struct op *op;
    struct wait_queue *queue;
    struct waiter *next;
    struct waiter *previous; // in the first waiter, this is the last one
};

// Each of these adds a waiter that is in no queue.
void queue_append(struct wait_queue *queue, struct waiter *waiter, struct op *op);
void queue_prepend(struct wait_queue *queue, struct waiter *waiter, struct op *op);
void queue_insert_after(const struct waiter *before, struct waiter *waiter, struct op *op);
// Keeps a queue sorted by `started_us`, and then by `origin.arrival`.
void queue_insert_by_age(struct wait_queue *queue, struct waiter *waiter, struct op *op);

void queue_remove(struct waiter *waiter); // does nothing if it is in no queue

// Each of these returns NULL if there is no such operation.
static inline struct op *queue_first(const struct wait_queue *queue)
{
    return queue->first ? queue->first->op : NULL;
}

static inline struct op *queue_last(const struct wait_queue *queue)
{
    return queue->first ? queue->first->previous->op : NULL;
}

static inline struct op *queue_next(const struct waiter *waiter)
{
    return waiter->next ? waiter->next->op : NULL;
}

// Schedules a parked request for the end of the step. It then restarts, or fails with `err` and
// `text` if `err` is not 0. The text must last as long as the step.
void op_wake(struct node *node, const struct op *op, int err, const char *text);

// Puts the oldest operation first. Those of equal age are in the order of their creation.
void queue_sort_by_age(struct node *node, struct wait_queue *queue);

// Empties a queue of parked requests, and wakes them in order.
void queue_wake(struct node *node, struct wait_queue *queue, int err, const char *text);

#endif
