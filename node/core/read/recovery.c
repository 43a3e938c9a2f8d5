// SPDX-License-Identifier: Apache-2.0
// A failed leader can leave a commit that owners have accepted but not applied. No read shows it,
// so a delete would miss it, and the next term would then bring the key back.
//
// An owner that has such a proposal therefore refuses a removal's read with ERR_CONFLICT, and is
// asked again without the flag (ask.c). Once a majority has answered, the coordinator sends the
// leader a linearizable read. That begins a term, and returns only when the slot's proposals are
// applied or void. The removal then reads again. If the leader lacks a majority, a coordinator with
// a complete replica sends that read to itself.
#include "node/core/read/recovery.h"

#include "node/core/conditional/api.h"
#include "node/core/quorum/levels.h"
#include "node/core/quorum/pool.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"

enum {
    PATIENCE_SHARE = 3, // of the read's time, after which it restarts without the leader's answer
    PAUSE_SHARE = 8,    // of its age, before any other restart
    PAUSE_US_MIN = 1000
};

enum recovery recovery_for(const struct request *request,
                           const struct bucket_properties *properties)
{
    bool is_weak =
        request->lock.is_weak || level_is_weak(level_pick(request->w, properties->w, LEVEL_QUORUM));

    return bucket_class_of(request->bucket)->has_kinds && !is_weak ? RECOVERY_ASKS : RECOVERY_OFF;
}

// In a partial partition, the leader may lack the majority that has just answered this node.
static uint64_t leader_choose(const struct node *node, const struct get *get)
{
    uint32_t shard = get->poll.key.shard;

    return get->leader_has_failed && node_serves(node, shard)
               ? node->settings.self.id
               : leader_among(node, shard, RANKS_ALL);
}

bool recovery_await(struct node *node, struct get *get)
{
    struct poll *poll = &get->poll;
    uint64_t leader = leader_choose(node, get);
    uint64_t left_us = op_left_us(node, &poll->op),
             patience_us = op_time_us(&poll->op) / PATIENCE_SHARE;
    struct request *read;

    if (!leader || poll->quorum.remote ||
        quorum_owner_count(&poll->quorum) <= poll->owner_count / 2)
        return false;
    if (poll->op.origin.kind != ORIGIN_NONE && left_us < patience_us / 3) {
        reply_error(node, &poll->op.origin, poll->op.method, ERR_UNAVAILABLE,
                    "an earlier script, block or conditional command is still undecided: nothing "
                    "was done; retry");
        poll_end(node, poll);
        return true;
    }
    read = arena_alloc(&node->arena, sizeof *read);
    request_init(read, METHOD_GET);
    read->latest = true;
    read->bucket = arena_copy(&node->arena, poll->key.bucket);
    read->key = poll->key.key.size ? arena_copy(&node->arena, poll->key.key)
                                   : name_in_shard(node, &poll->key);
    read->timeout_ms = 1 + (uint32_t)(op_time_us(&poll->op) / 1000);
    node_send(
        node, leader,
        &(struct message){.kind = MESSAGE_FORWARD, .op = op_asking(&poll->op), .request = read});
    get->recovery = RECOVERY_ASKS;
    get->state = GET_AWAITING_TIME;
    op_look_at(node, &poll->op,
               node->now_us + PAUSE_US_MIN +
                   (patience_us < left_us / 2 ? patience_us : left_us / 2));
    return true;
}

// If ERR_UNAVAILABLE persists, no majority can vote, as on full disks. Deletes must work there.
// The removal of a whole shard also waits for the recovered commits of other slots.
void recovery_answered(struct node *node, struct get *get, const struct reply *reply)
{
    struct poll *poll = &get->poll;
    bool is_late = op_age_us(node, &poll->op) >= op_time_us(&poll->op) / PATIENCE_SHARE;

    if (!reply || get->state != GET_AWAITING_TIME)
        return;
    if ((reply->err == ERR_UNAVAILABLE && is_late &&
         (get->leader_has_failed || leader_is_self(node, poll->key.shard))) ||
        ((!reply->err || reply->err == ERR_KIND) &&
         (poll->key.key.size || !leftover_may_write(node, &poll->key, 0))))
        get->recovery = RECOVERY_DONE;
    get->leader_has_failed |= reply->err == ERR_UNAVAILABLE;
    op_look_at(node, &poll->op,
               node->now_us + PAUSE_US_MIN + op_age_us(node, &poll->op) / PAUSE_SHARE);
}
