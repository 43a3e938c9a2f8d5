// SPDX-License-Identifier: Apache-2.0
#include "node/core/shard/silence.h"

#include "node/core/runtime/peers.h"
#include "node/core/time/api.h"

void coordinator_probe(struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);

    if (!peer || !peer->linked)
        return;
    if (peer->clock_heard_us < peer->clock_asked_us) // a probe is under way
        clocks_ask(node, id, 0);
    else if (node->now_us - peer->clock_asked_us >= FORWARD_LOOK_US / 2)
        clocks_ask(node, id, node->now_us);
    else
        return;
    peer_forwarded(node, id);
}

// Links are one-way. After a partition, the peer's messages can arrive for seconds while TCP still
// holds ours, so only answers count.
bool coordinator_heard(struct node *node, uint64_t id, enum message_kind kind)
{
    enum { FLAP_US = 10000000, AVOID_US = 3000000 };
    struct peer *peer = peer_find(node, id);
    bool was_stuck;

    if (!peer || !peer->forwarded_us ||
        (peer->linked && !message_rows[kind].is_answer && kind != MESSAGE_CLOCK))
        return false;
    was_stuck = peer_is_stuck(node, id);
    if (was_stuck) {
        if (peer->returned_us && node->now_us - peer->returned_us < FLAP_US)
            peer->avoided_us = node->now_us + AVOID_US;
        peer->returned_us = node->now_us;
    }
    peer->forwarded_us = 0;
    return was_stuck;
}

void node_doubt_peer(struct node *node, uint64_t id)
{
    struct peer *peer = peer_find(node, id);

    if (peer)
        peer->clock_due_us = 0;
}

// Answers travel on the peer's own link, so a node whose port is blocked can send but hears
// nothing. An idle peer is silent too, so only an unanswered probe counts; time/ repeats that. The
// count is in upkeeps, which this node skips while it is paused.
void silence_upkeep(struct node *node)
{
    enum { QUIET_US = 3000000 };
    struct peer *peer;

    for (size_t at = 0; (peer = table_next(&node->peers, &at));) {
        if (!node_reachable(node, peer->id) || peer_is_sending(node, peer->id, QUIET_US))
            peer->unanswered = 0;
        else if (peer->clock_heard_us < peer->clock_asked_us)
            peer->unanswered += 1;
        else if (node->has_timed_out && peer_is_silent(node, peer->id, QUIET_US))
            node_doubt_peer(node, peer->id);
    }
    node->has_timed_out = false;
}
