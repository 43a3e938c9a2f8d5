// SPDX-License-Identifier: Apache-2.0
// Pages share a link with writes and their acknowledgements, which wait behind them. The window
// keeps that queue near QUEUE_US: it grows by one for each prompt page, so it doubles in a round
// trip, and a late page cuts it to the number that would have arrived in time.
//
// No deadline fits every link and page, and repeating a request that is merely slow adds load. A
// link delivers in order, however, so an answer is lost once a later probe has been answered.
#include "node/core/repair/window.h"

#include "base/backoff.h"
#include "node/core/repair/api.h"
#include "node/core/repair/state.h"
#include "node/core/runtime/peers.h"
#include "node/core/time/api.h"

enum {
    QUEUE_US = 500000,
    QUEUE_BYTES_MIN = 32 << 10, // fewer bytes do not explain a delay
    WINDOW_FIRST = PULLS_PLAIN,
    SILENT_US = AGAIN_US_MAX + 2000000 // a replica that differs sends offers more often
};

// An idle link may have changed, so a large window is not kept.
static uint32_t window_of(const struct node *node, const struct peer *peer)
{
    if (!peer || !peer->window ||
        (peer->window > WINDOW_FIRST && node->now_us - peer->window_us > AGAIN_US_MIN))
        return WINDOW_FIRST;
    return peer->window;
}

static uint32_t pulls_from(const struct repair *repair, uint64_t source)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < PULLS_PLAIN + PULLS_WAN; i++)
        count += repair->pulls[i].source == source;
    return count;
}

int window_room(const struct node *node, uint64_t source)
{
    return (int)window_of(node, peer_find(node, source)) - (int)pulls_from(node->repair, source);
}

void window_asked(const struct node *node, struct pull *pull)
{
    pull->asked_us = node->now_us;
    pull->queued = pulls_from(node->repair, pull->source);
    pull->bytes = 0;
}

void window_answered(struct node *node, const struct pull *pull, size_t bytes)
{
    struct peer *peer = peer_find(node, pull->source);
    uint64_t took_us = node->now_us - pull->asked_us;
    uint64_t target_us = QUEUE_US + peer_round_trip_us(node, pull->source);
    uint32_t window = window_of(node, peer);

    for (each_pull(node, at))
        at->bytes += at->source == pull->source ? bytes : 0;
    if (!peer || pull->is_urgent)
        return;
    if (took_us > target_us && pull->bytes >= QUEUE_BYTES_MIN) {
        uint32_t fitting = (uint32_t)(pull->queued * target_us / took_us);

        window = fitting < window ? fitting : window;
    } else if (took_us <= target_us && window < PULLS_WAN && window_room(node, pull->source) <= 0) {
        window += 1;
    }
    peer->window = window ? window : 1;
    peer->window_us = node->now_us;
}

uint64_t wait_longer(uint64_t wait_us, uint64_t least_us)
{
    return backoff_double(wait_us, least_us, AGAIN_US_MAX);
}

bool answer_is_lost(struct node *node, uint64_t source, uint64_t due_us)
{
    if (node->now_us < due_us)
        return false;
    if (!node_reachable(node, source) || clocks_heard(node, source, due_us) ||
        (peer_is_silent(node, source, SILENT_US) && !peer_is_sending(node, source, SILENT_US)))
        return true;
    clocks_ask(node, source, due_us);
    return false;
}
