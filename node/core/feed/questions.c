// SPDX-License-Identifier: Apache-2.0
#include "node/core/feed/questions.h"

#include "node/core/feed/exchange.h"
#include "node/core/feed/goal.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"

// Sends the question with the shards that are meant for this member.
static void member_ask(struct node *node, struct changes *changes, uint64_t member,
                       struct feed_ask *ask)
{
    struct message message = {.kind = MESSAGE_FEED, .op = op_asking(&changes->op)};
    enum feed_outcome wanted = goal_needs_whole(changes) ? FED_MORE : FED_CURRENT;

    ask->count = 0;
    node->scratch.size = 0;
    for (uint32_t shard = 0; shard < ask->shards; shard++) {
        const struct steer *steer = &changes->steers[shard];

        if (changes->phase == PHASE_MAJORITY && steer->majority != MAJORITY_WANTED)
            continue;
        if (steer->asked == member && steer->place->state == CURSOR_NEW)
            clock_encode(&steer->place->shown, &node->scratch);
        if (!ask->wants_clocks && steer->asked == member)
            ask->list[ask->count++] = (struct feed_shard){
                shard, steer->only_checks ? FED_REFUSED : wanted, *steer->place};
        else if (ask->wants_clocks && steer->place->state && owner_rank(node, shard, member) >= 0)
            ask->list[ask->count++] = (struct feed_shard){.shard = shard};
    }
    ask->events = arena_copy(&node->arena, buffer_slice(&node->scratch));
    message.payload = exchange_question_encode(node, member, ask, !changes->has_missed_base);
    node_send(node, member, &message);
}

// Whether the cursor shows that the member has undelivered changes.
static bool member_has_backlog(const struct changes *changes, uint64_t member)
{
    for (uint32_t shard = 0; shard < changes->cursor.shards; shard++) {
        const struct steer *steer = &changes->steers[shard];

        if (steer->asked == member && !steer->only_checks &&
            (steer->place->state != CURSOR_LOG ||
             !clock_covers(&steer->place->done, &steer->place->shown)))
            return true;
    }
    return false;
}

// The owners share the limit equally. If it is smaller than their number, only the last ones get a
// key, so those with a backlog wait for a second pass. Otherwise most pages could be empty.
void questions_send(struct node *node, struct changes *changes, enum changes_phase phase)
{
    struct cursor *cursor = &changes->cursor;
    uint32_t left = (uint32_t)changes->awaited.count, keys = changes_keys_left(changes);
    uint32_t first = (uint32_t)rng_below(&node->rng, members_count(node));
    bool is_scarce = keys < left;
    size_t bytes = changes->events.bytes.size;
    uint32_t share = bytes < SCAN_BYTES_MAX ? (uint32_t)(SCAN_BYTES_MAX - bytes) / left + 1 : 0;
    struct feed_ask ask = {.wants_clocks = asks_for_clocks(phase),
                           .epoch = asks_for_clocks(phase) ? changes->epoch : cursor->epoch,
                           .shards = cursor->shards,
                           .bucket = changes->request.bucket,
                           .prefix = changes->request.feed.prefix,
                           .list = arena_alloc(&node->arena, cursor->shards * sizeof *ask.list)};

    changes->phase = phase;
    changes->round_us = node->now_us;
    changes->op.round += 1;
    for (uint32_t i = 0; left > 0 && i < 2 * members_count(node); i++) {
        uint64_t member = member_at(node, (first + i) % members_count(node));
        bool is_second_pass = i >= members_count(node);

        if (!table_find(&changes->awaited, member) ||
            is_second_pass != (is_scarce && member_has_backlog(changes, member)))
            continue;
        ask.bytes_max = steer_page_bytes(node, member, share);
        ask.keys_max = keys / left--;
        keys -= ask.keys_max;
        member_ask(node, changes, member, &ask);
    }
    op_look_at(node, &changes->op,
               node->now_us +
                   (uint64_t)changes->request.timeout_ms * (ask.wants_clocks ? 250 : 500));
}

bool questions_send_clocks(struct node *node, struct changes *changes, enum changes_phase phase)
{
    for (uint32_t i = 0; i < members_count(node); i++) {
        if (node_reachable(node, member_at(node, i)))
            table_set(&changes->awaited, member_at(node, i), changes);
    }
    if (changes->awaited.count)
        questions_send(node, changes, phase);
    return changes->awaited.count > 0;
}

bool questions_send_epoch(struct node *node, struct changes *changes)
{
    struct feed_ask ask = {
        .wants_clocks = true, .epoch = changes->epoch, .shards = node->topology->shards};

    if (changes->has_asked_epoch ||
        (changes->cursor.epoch <= changes->epoch && changes->cursor.shards <= ask.shards))
        return false;
    table_done(&changes->awaited);
    for (uint32_t i = 0; i < members_count(node); i++) {
        if (member_is_dead(node, member_at(node, i)))
            continue;
        if (!node_reachable(node, member_at(node, i)))
            return false;
        table_set(&changes->awaited, member_at(node, i), changes);
    }
    changes->has_asked_epoch = true;
    changes->unconfirmed = (uint32_t)changes->awaited.count;
    changes->phase = PHASE_EPOCH;
    changes->op.round += 1;
    ask.list = arena_alloc(&node->arena, ask.shards * sizeof *ask.list);
    for (uint32_t i = 0; i < members_count(node); i++) {
        if (table_find(&changes->awaited, member_at(node, i)))
            member_ask(node, changes, member_at(node, i), &ask);
    }
    op_look_at(node, &changes->op, node->now_us + (uint64_t)changes->request.timeout_ms * 250);
    return true;
}
