// SPDX-License-Identifier: Apache-2.0
#include "node/core/conditional/moved.h"

#include "node/core/conditional/round.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"
#include "node/core/shard/lag.h"
#include "node/core/shard/reports.h"

enum {
    SUCCESSOR_US = 250000, // between the reads that a stopping leader sends to its successor
    RETURN_US = 5000000    // covers the requests that were forwarded before an owner was back
};

// A partition may have broken the link, or may only have silenced it. A slow node that steps aside
// or returns takes the shard from a running leader in the same way.
static bool first_has_returned(const struct node *node, uint32_t shard)
{
    const struct peer *first = peer_find(node, leader_among(node, shard, UINT32_MAX));

    return first && node_serves(node, shard) && !leader_is_self(node, shard) &&
           (node->now_us < life_since_us(node, first->id) + RETURN_US ||
            node->now_us < first->changed_us + RETURN_US ||
            node->now_us < first->returned_us + RETURN_US ||
            (node->aside_changed_us && node->now_us < node->aside_changed_us + RETURN_US));
}

bool moved_back(const struct node *node, uint32_t shard)
{
    const struct leading *leading = term_find(node, shard);

    return leading && leading->phase == TERM_YIELDS && first_has_returned(node, shard);
}

// The same for a batch that has waited so long for its outcome that the yielded term is gone.
static bool moved_back_earlier(const struct node *node, const struct batch *batch)
{
    uint32_t shard = batch->poll.key.shard;

    return batch->state == BATCH_MOVED && !term_find(node, shard) &&
           first_has_returned(node, shard);
}

uint64_t moved_successor(const struct node *node, uint32_t shard)
{
    return node->draining || self_steps_aside(node, shard) || first_has_returned(node, shard)
               ? leader_among(node, shard, UINT32_MAX)
               : 0;
}

// The task with the latest deadline.
static const struct op *most_patient(const struct batch *batch)
{
    const struct task *best = batch_first(batch);

    check(best);
    for (const struct task *task = best; task; task = task_next(task)) {
        if (task->poll.op.deadline.item.key > best->poll.op.deadline.item.key)
            best = task;
    }
    return &best->poll.op;
}

void moved_ask(struct node *node, struct batch *batch)
{
    struct request *read = arena_alloc(&node->arena, sizeof *read);
    struct message message = {.kind = MESSAGE_FORWARD, .request = read};
    uint64_t successor = moved_successor(node, batch->poll.key.shard);

    request_init(read, METHOD_GET);
    read->latest = true;
    read->lock.is_urgent = true; // the successor must not make it wait for this node's grant
    read->bucket = batch->poll.key.bucket;
    read->key = batch->poll.key.key;
    *read = request_again(node, most_patient(batch), read);
    if (successor) {
        message.op = op_asking(&batch->poll.op);
        node_send(node, successor, &message);
        op_look_at(node, &batch->poll.op, node->now_us + SUCCESSOR_US);
    } else {
        // Any owner begins a term to answer, which ends the locks that the new leader has imported.
        round_ask_one(node, &batch->poll, &message,
                      leader_among(node, batch->poll.key.shard, RANKS_ALL));
    }
}

void moved_begin(struct node *node, struct batch *batch)
{
    batch->state = BATCH_MOVED;
    round_begin(node, &batch->poll);
    moved_ask(node, batch);
}

void moved_send_back(struct node *node, const struct origin *origin, enum method method)
{
    reply_error(node, origin, method, ERR_NOT_SERVING,
                "another owner leads the shard again: nothing was done; retry");
}

bool moved_for_lag(const struct node *node, uint32_t shard)
{
    return owner_lags(node, shard, node->settings.self.id) &&
           leader_is_another(node, shard, RANKS_ALL);
}

void moved_hand_over(struct node *node, struct batch *batch)
{
    const struct leading *leading = batch_term(node, batch);

    for (struct task *task = batch_first(batch), *next; task; task = next) {
        next = task_next(task);
        if (task->dot.counter)
            continue;
        if (task->poll.op.origin.kind == ORIGIN_PEER &&
            (moved_back_earlier(node, batch) || moved_for_lag(node, batch->poll.key.shard))) {
            moved_send_back(node, &task->poll.op.origin, task->poll.op.method);
            task_end(node, task);
        } else {
            task_restart(node, task);
        }
    }
    if (!batch_first(batch)) {
        batch_end(node, batch);
    } else if (leading && leading->phase != TERM_YIELDS) {
        batch_fail(node, batch, ERR_TIMEOUT, NULL); // this term could still decide the proposal
    } else {
        line_leave(node, batch);
        moved_begin(node, batch);
    }
}

bool moved_answered(struct node *node, struct batch *batch, uint64_t from,
                    const struct message *message)
{
    const struct key *key = &batch->poll.key;
    struct clock seen = clock_in(&node->arena);

    // After the deadline, repair may have added the dot of a void write to the clocks (adopt.c).
    if (message->kind != MESSAGE_FORWARDED || !message->reply ||
        !op_left_us(node, most_patient(batch)))
        return false;
    if ((message->reply->err && message->reply->err != ERR_KIND) ||
        token_decode(reply_kv(message->reply)->token, key->bucket, key->key, &seen)) {
        if (round_answered(node, &batch->poll, from, ERR_NOT_SERVING) &&
            !moved_successor(node, batch->poll.key.shard))
            moved_ask(node, batch);
        return false;
    }
    if (batch->dot.actor <= clock_folded(&seen))
        return false; // a compacted clock contains every old dot, so the request times out
    if (!clock_contains(&seen, batch->dot))
        batch_void(batch);
    return true;
}
