// SPDX-License-Identifier: Apache-2.0
// Delivers answers, timers, log positions and membership changes to the operations that they
// concern. Each kind of operation has its handlers in its own struct op_form.
#include "node/core/kinds.h"

#include "node/core/quorum/poll.h"
#include "node/core/quorum/pool.h"
#include "node/core/repair/offer.h"
#include "node/core/runtime/action.h"
#include "node/core/runtime/memory.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/send.h"
#include "node/core/runtime/wait.h"

#include <stddef.h>
#include <stdlib.h>

#define timer_of_item(at) ((struct timer *)(void *)((char *)(at)-offsetof(struct timer, item)))

void op_answered(struct node *node, uint64_t from, const struct message *message)
{
    struct op *op = op_asked(node, message->op);
    const struct op_form *form = op ? op->form : NULL;

    if (!form || !form->answered) // late, or meant for an earlier life
        return;
    poll_expect_next(node, op);
    if (message->kind == form->answers[0] || message->kind == form->answers[1] ||
        message->kind == form->answers[2] || message->kind == form->answers[3] ||
        message->kind == form->answers[4])
        form->answered(node, op, from, message);
}

static void op_durable(struct node *node, uint64_t asking)
{
    struct op *op = op_asked(node, asking);

    if (!op || !op->form->durable)
        return;
    poll_expect_next(node, op);
    op->form->durable(node, op);
}

static void wait_over(struct node *node, const struct wait *wait)
{
    switch (wait->kind) {
    case WAIT_ANSWER:
        pending_send(node, &wait->answer);
        break;
    case WAIT_OP:
        op_durable(node, wait->op);
        break;
    case WAIT_TOPOLOGY:
        node_act(node, ACTION_TOPOLOGY)->topology = node->topology;
        break;
    case WAIT_OFFER:
        repair_durable(node);
        break;
    }
}

void wait_release(struct node *node)
{
    struct wait *wait;

    while ((wait = wait_next(node))) {
        wait_over(node, wait);
        wait_free(node, wait);
    }
}

void op_tick(struct node *node)
{
    struct heap_item *item;

    while ((item = heap_first(&node->timers)) && item->key <= node->now_us &&
           !memory_step_is_full(node)) {
        struct timer *timer = timer_of_item(item);
        struct op *op = timer->op;

        heap_remove(&node->timers, item);
        if (timer == &op->look)
            op->form->look(node, op);
        else
            op->form->timed_out(node, op);
    }
}

// Settling may end operations and start others, so the ids are taken first.
static uint64_t *op_ids(const struct node *node, size_t *out_count)
{
    uint64_t *ids = memory_new((node->ops.count + 1) * sizeof *ids);
    size_t at = 0;
    size_t count = 0;
    struct op *op;

    while ((op = table_next(&node->ops, &at)))
        ids[count++] = op->id;
    *out_count = count;
    return ids;
}

void op_peer_gone(struct node *node, uint64_t id)
{
    size_t count;
    uint64_t *ids = op_ids(node, &count);

    ids_sort(ids, count, sizeof *ids);
    for (size_t i = 0; i < count; i++) {
        struct op *op = op_find(node, ids[i]);

        if (op && op->form->peer_gone)
            op->form->peer_gone(node, op, id);
    }
    free(ids);
}

// Answers from owners of two generations are never added up: where a shard has got other owners all
// that asks them begins anew, in the step in which this node has learnt of it.
void ops_renew(struct node *node)
{
    uint64_t *ids;
    size_t count;

    if (!node->owners_changed)
        return;
    node->owners_changed = false;
    ids = op_ids(node, &count);
    ids_sort(ids, count, sizeof *ids);
    for (size_t i = 0; i < count; i++) {
        struct op *op = op_find(node, ids[i]);
        struct poll *poll = (struct poll *)op;

        if (!op || !op->form->renewed)
            continue;
        if (key_is_named(&poll->key))
            poll->key.shard = key_shard(&poll->key, node->topology->shards);
        if (poll->generation != owners_generation(node, poll->key.shard))
            op->form->renewed(node, op);
    }
    free(ids);
}
