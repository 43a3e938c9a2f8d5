// SPDX-License-Identifier: Apache-2.0
// What is known of the other nodes: what gossip says of them and whether a link to them stands. A
// member is reachable when a link stands and gossip does not call it dead: the link notices a
// killed process at once, gossip notices one that is cut off.
#include "node/core/runtime/peers.h"

#include "node/core/runtime/owners.h"

#include <stdlib.h>

enum {
    PEERS_MAX = 4 * MEMBERS_MAX,
    STUCK_US = 500000,
    UNANSWERED_MAX = 5000000 / UPKEEP_US, // after which a peer does not count as reached
    STUCK_US_MAX = 5000000 // of a peer that cannot be probed, which is then tried again
};

struct peer *peer_find(const struct node *node, uint64_t id)
{
    return table_find(&node->peers, id);
}

// Forgets somebody who is neither a member nor there; false when there is nobody like that.
static bool peer_evict(struct node *node)
{
    struct peer *peer;
    size_t at = 0;

    while ((peer = table_next(&node->peers, &at))) {
        bool member = member_is(node, peer->id);
        bool here = peer->view.state == MEMBER_ALIVE || peer->view.state == MEMBER_SUSPECT;

        if (member || here || peer->linked)
            continue;
        table_remove(&node->peers, peer->id);
        free(peer);
        return true;
    }
    return false;
}

bool state_is_gone(enum member_state state)
{
    return state == MEMBER_DEAD || state == MEMBER_LEFT;
}

struct peer *peer_take(struct node *node, uint64_t id)
{
    struct peer *peer = peer_find(node, id);
    bool member = member_is(node, id);

    if (peer || id == node->settings.self.id)
        return peer;
    if (node->peers.count >= PEERS_MAX && !peer_evict(node) && !member)
        return NULL;
    peer = memory_new(sizeof *peer);
    peer->id = id;
    peer->view.member.id = id;
    speed_doubt(&peer->speed); // links go one way: it may have none to answer by yet
    table_set(&node->peers, id, peer);
    return peer;
}

bool node_reachable(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);

    if (id == node->settings.self.id)
        return true;
    return peer && peer->linked && !state_is_gone(peer->view.state);
}

bool peer_received(struct node *node, uint64_t id)
{
    struct peer *peer = peer_find(node, id);
    bool was_one_way = peer && peer->is_one_way;

    if (!peer)
        return false;
    peer->received_us = node->now_us;
    peer->is_one_way = false;
    peer->unanswered = 0;
    speed_heard(&peer->speed);
    return was_one_way;
}

void peer_receiving(struct node *node, uint64_t id)
{
    struct peer *peer = peer_find(node, id);

    if (peer)
        peer->receiving_us = node->now_us;
}

bool peer_is_sending(const struct node *node, uint64_t id, uint64_t within_us)
{
    const struct peer *peer = peer_find(node, id);

    return peer && peer->receiving_us && node->now_us - peer->receiving_us < within_us;
}

enum peer_phase peer_phase_of(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);

    if (id == node->settings.self.id)
        return node->draining        ? PEER_STOPPING
               : node->is_restarting ? PEER_RESTARTING
                                     : PEER_RUNNING;
    return peer ? peer->phase : PEER_RUNNING;
}

bool peer_knows_shutdown(const struct node *node, uint64_t id)
{
    const struct peer *peer = node->draining ? peer_find(node, id) : NULL;

    return peer && peer->drain_sent_us;
}

uint64_t peer_round_trip_us(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);

    return peer ? speed_round_trip_us(&peer->speed) : 0;
}

uint64_t peer_distance_us(const struct node *node, uint64_t id)
{
    uint64_t us = peer_round_trip_us(node, id);

    return us > SPEED_NEAR_US ? us : 0;
}

void peer_read_asked(struct node *node, uint64_t id)
{
    struct peer *peer = peer_find(node, id);

    if (peer)
        speed_asked(&peer->speed, node->now_us);
}

void peer_read_answered(struct node *node, uint64_t id, uint64_t asked_us)
{
    struct peer *peer = peer_find(node, id);
    uint64_t took_us = node->now_us - asked_us;

    if (peer)
        speed_measure(&peer->speed, node->now_us, took_us);
    if (took_us >= SLOW_DELAY_US && !peer_is_slow(node, id))
        node->late_peer = id;
    hedge_measure(&node->get_hedge, took_us - peer_distance_us(node, id));
}

bool peer_is_silent(const struct node *node, uint64_t id, uint64_t for_us)
{
    const struct peer *peer = peer_find(node, id);

    return peer && node->now_us - peer->received_us >= for_us + peer_distance_us(node, id);
}

// Returns for how long the peer has owed an answer (relay/lease.c).
static uint64_t owed_us(const struct node *node, const struct peer *peer)
{
    uint64_t age_us = node->now_us - peer->forwarded_us;

    if (peer->forwarded_us <= peer->receiving_us) // or 0: it has answered
        return 0;
    return peer->linked || age_us < STUCK_US_MAX ? age_us : 0;
}

uint64_t peer_allowance_us(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);

    return peer ? peer_distance_us(node, id) + peer->patience_us : 0;
}

bool peer_is_overdue(const struct node *node, uint64_t id, uint64_t by_us)
{
    const struct peer *peer = peer_find(node, id);
    uint64_t us = peer ? owed_us(node, peer) : 0;

    return us >= by_us && us >= by_us + peer_allowance_us(node, id);
}

bool peer_is_stuck(const struct node *node, uint64_t id)
{
    return peer_is_overdue(node, id, STUCK_US);
}

bool peer_is_avoided(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);

    return peer && (peer->is_one_way || node->now_us < peer->avoided_us || peer_is_stuck(node, id));
}

bool peer_is_slow(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);

    return peer && peer->slow_until_us;
}

void peer_note_trip(struct peer *peer, uint64_t us)
{
    if (us && (!peer->shortest_trip_us || us < peer->shortest_trip_us))
        peer->shortest_trip_us = us;
}

void peer_forwarded(struct node *node, uint64_t id)
{
    struct peer *peer = peer_find(node, id);

    if (!peer)
        return;
    speed_asked(&peer->speed, node->now_us);
    if (!owed_us(node, peer))
        peer->forwarded_us = node->now_us;
}

void peer_was_slow(struct node *node, uint64_t id, uint64_t took_us)
{
    struct peer *peer = peer_find(node, id);

    if (peer && took_us > peer_allowance_us(node, id))
        peer->patience_us = took_us - peer_distance_us(node, id);
}

void peers_excuse(struct node *node, uint64_t stalled_us)
{
    struct peer *peer;

    for (size_t at = 0; (peer = table_next(&node->peers, &at));) {
        if (owed_us(node, peer))
            peer->forwarded_us += stalled_us;
    }
}

const char *node_name_of(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);
    int member = node->topology ? topology_member(node->topology, id) : -1;

    if (id == node->settings.self.id)
        return node->settings.self.name;
    if (member >= 0)
        return node->topology->members[member].name;
    return peer && peer->view.member.name[0] ? peer->view.member.name : "an unknown node";
}

bool peer_is_linked(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);

    return peer && peer->linked;
}

bool peer_has(const struct node *node, uint64_t node_id, uint32_t feature)
{
    const struct peer *peer = peer_find(node, node_id);

    return peer && (peer->features & feature) == feature;
}

enum member_state node_state_of(const struct node *node, uint64_t id)
{
    const struct peer *peer = peer_find(node, id);

    if (id == node->settings.self.id)
        return MEMBER_ALIVE;
    return peer ? peer->view.state : MEMBER_UNKNOWN;
}

void peers_done(struct node *node)
{
    struct peer *peer;
    size_t at = 0;

    while ((peer = table_next(&node->peers, &at)))
        free(peer);
    table_done(&node->peers);
}

bool members_are_cut_off(const struct node *node, bool is_local)
{
    uint32_t members = 0, reached = 0, local_members = 0, local_reached = 0;

    for (uint32_t i = 0; i < members_count(node); i++) {
        const struct member *member = &node->topology->members[i];
        bool is_near = is_local && !member_is_remote(node, member->id);
        const struct peer *peer = peer_find(node, member->id);
        bool is_reached =
            node_reachable(node, member->id) && (!peer || peer->unanswered < UNANSWERED_MAX);

        if (member->role == ROLE_DEAD)
            continue;
        members += 1;
        reached += is_reached;
        local_members += is_near;
        local_reached += is_near && is_reached;
    }
    return 2 * reached < members && !(2 * local_reached > local_members && owners_local(node, 0));
}

bool node_is_cut_off(const struct node *node)
{
    return node->topology && members_are_cut_off(node, true);
}

uint32_t owners_unheard(const struct node *node, uint32_t shard)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = node->counts.avoid == AVOID_CUT_OFF ? owners_list(node, shard, owners) : 0;
    uint32_t ranks = 0;

    for (uint32_t rank = 0; rank < count; rank++) {
        const struct peer *peer = peer_find(node, owners[rank]);

        ranks |= (uint32_t)(peer && peer->unanswered >= UNANSWERED_MAX) << rank;
    }
    return ranks;
}

bool members_any_unreachable(const struct node *node)
{
    for (uint32_t i = 0; node->topology && i < members_count(node); i++)
        if (!node_reachable(node, member_at(node, i)))
            return true;
    return false;
}

uint32_t owners_reachable(const struct node *node, uint32_t shard)
{
    return owners_reachable_among(node, shard, RANKS_ALL);
}

uint32_t owners_reachable_among(const struct node *node, uint32_t shard, uint32_t ranks)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners);
    uint32_t reachable = 0;

    for (uint32_t rank = 0; rank < count; rank++)
        reachable += ranks >> rank & 1 && node_reachable(node, owners[rank]);
    return reachable;
}
