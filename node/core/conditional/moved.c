// SPDX-License-Identifier: Apache-2.0
#include "node/core/conditional/moved.h"

#include "node/core/conditional/round.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/first.h"

enum { SUCCESSOR_US = 250000 }; // between the reads that a stopping leader sends to its successor

uint64_t moved_successor(const struct node *node, const struct task *task)
{
    uint32_t shard = task->poll.key.shard;

    return node->draining || self_steps_aside(node, shard) ? first_owner(node, shard, UINT32_MAX)
                                                           : 0;
}

void moved_ask(struct node *node, struct task *task)
{
    struct request wish = task_wish(task);
    struct request *read = arena_alloc(&node->arena, sizeof *read);
    struct message message = {.kind = MESSAGE_FORWARD, .request = read};
    uint64_t successor = moved_successor(node, task);

    request_init(read, METHOD_GET);
    read->latest = true;
    read->bucket = wish.bucket;
    read->key = wish.key;
    *read = request_again(node, &task->poll.op, read);
    if (successor) {
        message.op = op_asking(&task->poll.op);
        node_send(node, successor, &message);
        op_look_at(node, &task->poll.op, node->now_us + SUCCESSOR_US);
    } else {
        round_ask(node, &task->poll, &message, 1); // two owners would compete for the lead
    }
}

void moved_begin(struct node *node, struct task *task)
{
    task->state = TASK_MOVED;
    round_begin(node, &task->poll);
    moved_ask(node, task);
}

bool moved_answered(struct node *node, struct task *task, uint64_t from,
                    const struct message *message)
{
    const struct key *key = &task->poll.key;
    struct op *op = &task->poll.op;
    struct clock seen = clock_in(&node->arena);

    // After the deadline, repair may have added the dot of a void write to the clocks (adopt.c).
    if (message->kind != MESSAGE_FORWARDED || !message->reply ||
        node->now_us >= op->deadline.item.key)
        return false;
    if (message->reply->err ||
        token_decode(reply_kv(message->reply)->token, key->bucket, key->key, &seen)) {
        if (round_answered(node, &task->poll, from, ERR_NOT_SERVING) &&
            !moved_successor(node, task))
            moved_ask(node, task);
        return false;
    }
    if (task->dot.actor <= clock_folded(&seen))
        return false; // a compacted clock contains every old dot, so the request times out
    if (clock_contains(&seen, task->dot)) {
        task_reply_written(node, task);
        op_origin_done(node, op);
    }
    task->dot = (struct dot){0};
    return true;
}
