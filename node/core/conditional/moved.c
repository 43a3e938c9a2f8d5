// SPDX-License-Identifier: Apache-2.0
// A leader whose replica moves to another node cannot begin the term that would settle its open
// writes. It sends a read of the latest to the new owners instead. Any leader that answers has a
// newer term, which has applied each open write or made it void for good (term.c). The write is
// therefore done exactly if the causal context of the answer contains its dot.
#include "node/core/conditional/moved.h"

#include "node/core/conditional/round.h"
#include "node/core/runtime/operation.h"

void moved_ask(struct node *node, struct task *task)
{
    struct request wish = task_wish(task);
    struct request *read = arena_alloc(&node->arena, sizeof *read);
    struct message message = {.kind = MESSAGE_FORWARD, .request = read};

    request_init(read, METHOD_GET);
    read->latest = true;
    read->bucket = wish.bucket;
    read->key = wish.key;
    *read = request_again(node, &task->poll.op, read);
    round_ask(node, &task->poll, &message, 1); // two owners would compete for the lead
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
        if (round_answered(node, &task->poll, from, ERR_NOT_SERVING))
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
