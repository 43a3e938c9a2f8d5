// SPDX-License-Identifier: Apache-2.0
// An intrusive doubly linked list whose head is a single pointer, so that every operation can
// afford one.
#include "node/core/runtime/queue.h"

#include <stdlib.h>

// Inserts before `next`, or at the end if that is NULL.
static void insert(struct wait_queue *queue, struct waiter *waiter, struct op *op,
                   struct waiter *next)
{
    struct waiter *first = queue->first;
    struct waiter *after = next ? next : first; // its `previous` becomes the new waiter

    check(!waiter->queue);
    *waiter = (struct waiter){op, queue, next, after ? after->previous : waiter};
    if (next == first)
        queue->first = waiter;
    else
        waiter->previous->next = waiter;
    if (after)
        after->previous = waiter;
}

void queue_append(struct wait_queue *queue, struct waiter *waiter, struct op *op)
{
    insert(queue, waiter, op, NULL);
}

void queue_prepend(struct wait_queue *queue, struct waiter *waiter, struct op *op)
{
    insert(queue, waiter, op, queue->first);
}

void queue_insert_after(const struct waiter *before, struct waiter *waiter, struct op *op)
{
    insert(before->queue, waiter, op, before->next);
}

// Requests of one loop iteration have the same age, and a restarted one must return to its place.
static bool is_younger(const struct op *op, const struct op *other)
{
    if (op->started_us != other->started_us)
        return op->started_us > other->started_us;
    return (int32_t)(op->origin.arrival - other->origin.arrival) > 0;
}

// Searches from both ends: a new request belongs near the end, and a restarted one near the front.
void queue_insert_by_age(struct wait_queue *queue, struct waiter *waiter, struct op *op)
{
    struct waiter *front = queue->first;
    struct waiter *back = front ? front->previous : NULL;

    while (front && !is_younger(front->op, op)) {
        if (!is_younger(back->op, op)) {
            front = back->next;
            break;
        }
        front = front->next;
        back = back->previous;
    }
    insert(queue, waiter, op, front);
}

void queue_remove(struct waiter *waiter)
{
    struct wait_queue *queue = waiter->queue;

    if (!queue)
        return;
    (waiter->next ? waiter->next : queue->first)->previous = waiter->previous;
    if (waiter == queue->first)
        queue->first = waiter->next;
    else
        waiter->previous->next = waiter->next;
    *waiter = (struct waiter){0};
}

static int age_compare(const void *left, const void *right)
{
    const struct op *a = (*(struct waiter *const *)left)->op;
    const struct op *b = (*(struct waiter *const *)right)->op;

    if (a->started_us != b->started_us)
        return a->started_us < b->started_us ? -1 : 1;
    return (a->id > b->id) - (a->id < b->id);
}

void queue_sort_by_age(struct node *node, struct wait_queue *queue)
{
    struct waiter **all;
    size_t count = 0;

    for (struct waiter *at = queue->first; at; at = at->next)
        count += 1;
    if (count < 2)
        return;
    all = arena_alloc(&node->arena, count * sizeof(struct waiter *));
    for (size_t i = 0; i < count; i++)
        all[i] = i ? all[i - 1]->next : queue->first;
    qsort(all, count, sizeof(struct waiter *), age_compare);
    for (size_t i = 0; i < count; i++) {
        struct op *op = all[i]->op;

        queue_remove(all[i]);
        queue_append(queue, all[i], op);
    }
}

void op_wake(struct node *node, const struct op *op, int err, const char *text)
{
    struct woken woken = {op->id, err, text};

    buffer_add(&node->woken, &woken, sizeof woken);
}

void queue_wake(struct node *node, struct wait_queue *queue, int err, const char *text)
{
    while (queue->first) {
        op_wake(node, queue_first(queue), err, text);
        queue_remove(queue->first);
    }
}
