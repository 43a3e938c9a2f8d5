// SPDX-License-Identifier: Apache-2.0
// A forwarded write has an unknown outcome if its coordinator exits or leaves the gossip pool. Only
// the sender knows what is still in flight, so a stopping node asks every peer:
//
//     stopping node                        peer
//          ├─────────── drain ─────────────▶│ chooses other coordinators
//          │◀───────── drained ─────────────┤ once its forwarded requests are answered
//     leaves the gossip pool, exits, restarts
//          │◀───────── drained ─────────────┤ repeated while the peer avoids this node
//          ├─────────── resume ────────────▶│ once this node has its own links
//
// The node keeps serving as a replica throughout. Both sides repeat their message at each upkeep,
// so a message that is lost or late only causes a delay.
#include "node/core/kv/shutdown.h"

#include "node/core/kv/lock.h"
#include "node/core/kv/relay.h"
#include "node/core/kv/state.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/greeted.h"
#include "node/core/time/api.h"

enum {
    SILENT_US = 1000000,    // a peer that is silent for this long does not delay the shutdown
    LINKS_US = 3000000,     // after a start, a member that has no link by now is taken to be down
    LINKS_US_MAX = 10000000 // the same if it is known to run, or is needed for a majority
};

// ---- the node that stops ------------------------------------------------------------------------

void node_drain(struct node *node)
{
    node->draining = true;
    node->next_upkeep_us = node->now_us;
}

static bool awaits_peer(const struct node *node, const struct peer *peer)
{
    if (!node_reachable(node, peer->id) || peer->has_drained)
        return false;
    return !peer->drain_sent_us || node->now_us - peer->drain_sent_us < SILENT_US ||
           !peer_is_silent(node, peer->id, SILENT_US);
}

bool node_is_drained(const struct node *node)
{
    const struct peer *peer;

    check(node->draining);
    for (size_t at = 0; (peer = table_next(&node->peers, &at));) {
        if (awaits_peer(node, peer))
            return false;
    }
    return node->client_ops == 0;
}

static bool lacks_majority(const struct node *node)
{
    for (uint32_t shard = 0; shard < node->topology->shards; shard++) {
        if (owner_is_self(node, shard) && owners_reachable(node, shard) <= replicas_count(node) / 2)
            return true;
    }
    return false;
}

static bool awaits_links(const struct node *node)
{
    uint64_t age_us = node->now_us - node->started_us;

    if (age_us < LINKS_US)
        return true;
    return age_us < LINKS_US_MAX &&
           (node->now_us < node->kv->unlinked_until_us || lacks_majority(node));
}

// Links are one-way, so peers can reach a restarted node before it can reach a quorum or reply.
static bool can_coordinate(const struct node *node)
{
    if (!node->topology || greeted_listens(node) || clocks_wait(node))
        return false;
    for (uint32_t i = 0; i < members_count(node); i++) {
        if (!node_reachable(node, member_at(node, i)))
            return !awaits_links(node);
    }
    return true;
}

// All peers are told at once, so that they agree on each shard's leader and first owner.
static void resume_send(struct node *node)
{
    const struct peer *peer;

    for (size_t at = 0; (peer = table_next(&node->peers, &at));) {
        if (node_reachable(node, peer->id))
            node_send(node, peer->id, &(struct message){.kind = MESSAGE_RESUME});
    }
}

// ---- its peers ----------------------------------------------------------------------------------

static void drained_send(struct node *node, uint64_t to)
{
    struct message message = {.kind = MESSAGE_DRAINED};
    struct op *op;

    for (size_t at = 0; !message.err && (op = table_next(&node->ops, &at));) {
        if (op->form->kind == OP_FORWARD && forward_waiting((struct forward *)op, to))
            message.err = ERR_AGAIN;
    }
    node_send(node, to, &message);
}

void shutdown_linked(struct peer *peer)
{
    peer->has_drained = false;
    if (peer->phase != PEER_RUNNING)
        peer->phase = PEER_RESTARTING;
}

// ---- both sides ---------------------------------------------------------------------------------

void shutdown_message(struct node *node, uint64_t from, const struct message *message)
{
    struct peer *peer = peer_find(node, from);

    if (message->kind == MESSAGE_DRAINED && member_is(node, from) && !node_reachable(node, from))
        node->kv->unlinked_until_us = node->now_us + SILENT_US;
    if (!peer)
        return;
    if (message->kind == MESSAGE_DRAIN) {
        peer->phase = PEER_STOPPING;
        drained_send(node, from);
    } else if (message->kind == MESSAGE_RESUME) {
        peer->phase = PEER_RUNNING;
        locks_hand_over(node);
    } else if (node->draining) {
        peer->has_drained = !message->err;
    } else if (can_coordinate(node)) {
        resume_send(node);
    }
}

void shutdown_upkeep(struct node *node)
{
    struct peer *peer;

    if (node->draining)
        locks_hand_over(node);
    for (size_t at = 0; (peer = table_next(&node->peers, &at));) {
        if (peer->phase != PEER_RUNNING && node_reachable(node, peer->id))
            drained_send(node, peer->id);
        if (!node->draining || !node_reachable(node, peer->id))
            continue;
        if (!peer->drain_sent_us)
            peer->drain_sent_us = node->now_us;
        node_send(node, peer->id, &(struct message){.kind = MESSAGE_DRAIN});
    }
}
