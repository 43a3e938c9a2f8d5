// SPDX-License-Identifier: Apache-2.0
// A disk may have been set back to an older copy. Its record then names owners that others have
// followed since, and a node that went by it would answer for places that are not its own any more.
// So a node that starts answers as an owner, and votes, only when the other members have told their
// records, or have not come for a while: a second after the first of them. Until then it is alone,
// and gossip may take longer than that to find anybody. Alone for good it answers, too: it may be
// the last one.
//
// A node that hears of a newer topology waits for it. If the member that announced it goes down,
// the node asks the others again, and stops waiting once a majority has nothing newer. It is then
// in the same state as those members, which never heard the announcement and keep serving.
#include "node/core/shard/greeted.h"

#include "node/core/runtime/action.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/state.h"

enum {
    PATIENCE_US = 1000000, // with the others, when one has come
    ALONE_US = 3000000,    // at most
    WARN_US = 60000000     // of waiting for a newer record, and again
};

void greeted_begin(struct node *node)
{
    node->shards->listens = members_count(node) > 1;
    node->shards->listens_until_us = node->now_us + ALONE_US;
}

void greeted_link(struct node *node, struct peer *peer)
{
    struct message ask = {.kind = MESSAGE_TOPOLOGY_GET};

    if (!node->shards->listens || !member_is(node, peer->id))
        return;
    if (node->shards->listens_until_us > node->now_us + PATIENCE_US)
        node->shards->listens_until_us = node->now_us + PATIENCE_US;
    node_send(node, peer->id, &ask);
}

static bool awaits_newer(const struct node *node)
{
    return node->shards->heard_epoch > node->topology->epoch;
}

static void listening_look(struct node *node)
{
    uint32_t answered = 0;
    bool all = true;

    for (uint32_t i = 0; i < members_count(node); i++) {
        uint64_t id = member_at(node, i);
        const struct peer *peer = table_find(&node->peers, id);

        all &= id == node->settings.self.id || member_is_dead(node, id) || (peer && peer->greeted);
        answered += id == node->settings.self.id || (peer && peer->greeted);
    }
    if (node->shards->heard_is_gone && answered > members_count(node) / 2)
        node->shards->heard_epoch = 0;
    node->shards->listens =
        awaits_newer(node) || (!all && node->now_us < node->shards->listens_until_us);
}

static void greeted_by(struct node *node, uint64_t from)
{
    struct peer *peer = table_find(&node->peers, from);

    if (!node->shards->listens || !peer)
        return;
    peer->greeted = true;
    listening_look(node);
}

// Who had a newer record may have lost its disk since, and nobody else may have it: then it must be
// decided once more, and for that we must vote.
void greeted_record(struct node *node, uint64_t from)
{
    if (from == node->shards->heard_from)
        node->shards->heard_epoch = 0;
    greeted_by(node, from);
}

// Whoever has a newer record speaks of it in its offers, too: the first thing that it says when its
// link to us is up, and so often sooner than what we asked for.
void greeted_epoch(struct node *node, uint64_t from, uint64_t epoch)
{
    bool is_new_source = node->shards->heard_is_gone && epoch > node->topology->epoch;

    if (node->shards->listens && (epoch >= node->shards->heard_epoch || is_new_source)) {
        node->shards->heard_is_gone = false;
        node->shards->heard_epoch = epoch;
        node->shards->heard_from = from;
    }
    greeted_by(node, from);
}

void greeted_suspend(struct node *node, uint64_t from, uint64_t epoch)
{
    node->shards->listens = true;
    greeted_epoch(node, from, epoch);
}

static void waiting_warn(struct node *node)
{
    if (node->now_us > node->shards->listens_until_us + WARN_US &&
        node_once_in(node, &node->shards->heard_warn_us, WARN_US))
        node_log(node, LOG_WARNING,
                 "this node serves none of its shards until it receives the newer topology that %s "
                 "announced; if that node is permanently lost, restart this node",
                 node_name_of(node, node->shards->heard_from));
}

static void announcer_review(struct node *node)
{
    struct shard_state *state = node->shards;
    struct peer *peer;
    size_t at = 0;

    if (!awaits_newer(node) || state->heard_is_gone || node->now_us < state->listens_until_us ||
        node_reachable(node, state->heard_from) ||
        !peer_is_silent(node, state->heard_from, PATIENCE_US))
        return;
    state->heard_is_gone = true;
    while ((peer = table_next(&node->peers, &at)))
        peer->greeted = false;
}

// An answer may have found no link to us yet.
void greeted_upkeep(struct node *node)
{
    if (node->shards->listens)
        announcer_review(node);
    for (uint32_t i = 0; node->shards->listens && i < members_count(node); i++) {
        struct peer *peer = table_find(&node->peers, member_at(node, i));

        if (peer && peer->linked &&
            (!peer->greeted || (awaits_newer(node) && peer->id == node->shards->heard_from)))
            greeted_link(node, peer);
    }
    if (node->shards->listens)
        listening_look(node);
    if (node->shards->listens)
        waiting_warn(node);
}

bool greeted_lags_behind(const struct node *node, uint64_t member)
{
    const struct peer *peer = peer_find(node, member);

    return peer && peer->linked_epoch > node->topology->epoch &&
           peer->linked_epoch > node->examined_epoch;
}

bool greeted_listens(const struct node *node)
{
    return node->shards->listens;
}
