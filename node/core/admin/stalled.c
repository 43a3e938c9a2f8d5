// SPDX-License-Identifier: Apache-2.0
// Tells a stall from a request that is slow on a healthy cluster. Such a request may wait for a
// lock or need many round trips, but each disk and peer does its part promptly.
#include "node/core/admin/api.h"

#include "node/core/quorum/poll.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"

#include <sys/param.h>

// Only a put asks once and notes every answer. Other operations repeat their questions, ignore late
// answers or queue at the peer, so they count only if the peer has said nothing at all.
static bool poll_is_stalled(const struct node *node, const struct poll *poll, uint64_t for_us)
{
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];
        uint64_t age_us = node->now_us - answer->asked_us;

        if (answer->state != ANSWER_WAITING || !answer->asked_us)
            continue;
        if (poll->op.form->kind == OP_PUT ? age_us >= for_us + peer_distance_us(node, answer->node)
                                          : peer_is_silent(node, answer->node, MAX(age_us, for_us)))
            return true;
    }
    return false;
}

// Requests can wait for a new leader after a failure. They bypass a member that has been down for
// longer, or has announced its shutdown.
static bool has_just_failed(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);

    return peer && !node_reachable(node, id) && peer->phase != PEER_STOPPING &&
           node->now_us < peer->absent_us + (uint64_t)TIMEOUT_MS_DEFAULT * 1000;
}

bool node_sees_stall(const struct node *node, uint64_t since_us)
{
    uint64_t for_us = node->now_us - since_us;
    const struct op *op;

    if (node->now_us <= since_us) // this node has not taken a step since then
        return true;
    for (uint32_t i = 0; node->topology && i < members_count(node); i++) {
        uint64_t id = member_at(node, i);

        if (has_just_failed(node, id) || disk_is_stalled(node, id) ||
            peer_is_overdue(node, id, for_us))
            return true;
    }
    for (size_t at = 0; (op = table_next(&node->ops, &at));) {
        if (op->form->kind < OP_POLLS && op_age_us(node, op) >= for_us &&
            poll_is_stalled(node, (const struct poll *)op, for_us))
            return true;
    }
    return disk_is_lagging(node);
}
