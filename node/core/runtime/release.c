// SPDX-License-Identifier: Apache-2.0
// Each node tracks the oldest release that any member runs. A member that this process has
// connected to counts with the release of its last handshake. Any other member counts with the best
// of two lower bounds:
//
//   - the previous result, which is stored on disk, for a restart while the member is down;
//   - the result of a peer, which comes with every topology, for a new or emptied disk.
//
// The bounds also hold for later members, because no node joins with an older release (plan.c).
// They can be below 0.9 in an older data directory. The handshake refuses such a member, but the
// bound must stay true for the release that the operator then returns to.
#include "node/core/runtime/release.h"

#include "node/core/runtime/peers.h"
#include "node/data/group.h"

static const char release_meta[] = "release";

// A later release may have stored or sent a number that this one does not know.
static enum release release_of(uint64_t number)
{
    return number < RELEASE_OWN ? (enum release)number : RELEASE_OWN;
}

void release_load(struct node *node)
{
    struct buffer bytes = {0};

    if (store_meta_get(node->store, release_meta, &bytes) == 0 && bytes.size == 1)
        node->release = node->release_stored = release_of(bytes.data[0]);
    buffer_done(&bytes);
}

void release_store(struct node *node)
{
    uint8_t byte = (uint8_t)node->release;
    uint64_t position;

    if (cluster_finalized(node, RELEASE_0_4))
        store_finalize(node->store, node->topology->finalized);
    if (node->release != node->release_stored &&
        store_meta_put(node->store, release_meta, slice_of(&byte, 1), &position) == 0)
        node->release_stored = node->release;
}

static bool member_counts(const struct node *node, const struct member *member)
{
    return member->id != node->settings.self.id && member->role != ROLE_DEAD;
}

// RELEASE_UNKNOWN if this process has never connected to the member.
static enum release release_seen(const struct node *node, const struct member *member)
{
    const struct peer *peer = peer_find(node, member->id);

    return peer ? peer->release : RELEASE_UNKNOWN;
}

void release_update(struct node *node, uint64_t reported)
{
    const struct topology *topology = node->topology;
    enum release bound = release_of(reported > node->release ? reported : node->release);
    enum release oldest = RELEASE_OWN;

    if (!topology)
        return;
    for (uint32_t i = 0; i < topology->member_count; i++) {
        enum release seen = release_seen(node, &topology->members[i]);
        enum release runs = seen ? seen : bound;

        if (member_counts(node, &topology->members[i]) && runs < oldest)
            oldest = runs;
    }
    node->release = topology->finalized > oldest ? release_of(topology->finalized) : oldest;
    release_store(node);
}

void release_linked(struct node *node, struct peer *peer)
{
    peer->release = RELEASE_OWN; // the handshake has refused every release before 0.9
    release_update(node, RELEASE_UNKNOWN);
}

const struct member *member_against_finalize(const struct node *node)
{
    for (uint32_t i = 0; i < node->topology->member_count; i++) {
        const struct member *member = &node->topology->members[i];
        const struct peer *peer = peer_find(node, member->id);

        if (peer && member_counts(node, member) && !state_is_gone(peer->view.state) &&
            peer->is_outdated)
            return member;
    }
    return NULL;
}

const struct member *member_against_1_2(const struct node *node, const struct topology *topology)
{
    for (uint32_t i = 0; i < topology->member_count; i++) {
        const struct member *member = &topology->members[i];
        bool has_feature = member->id == node->settings.self.id
                               ? (node->settings.features & FEATURE_1_2) != 0
                               : peer_has(node, member->id, FEATURE_1_2);

        if (member->role != ROLE_DEAD && !(has_feature && node_reachable(node, member->id)))
            return member;
    }
    return NULL;
}

bool node_has_lock_sets(const struct node *node)
{
    return node->topology && node->topology->shards <= SLOTS;
}
