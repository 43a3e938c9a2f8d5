// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/absence.h"

#include "node/core/runtime/peers.h"
#include "node/store/engine.h"
#include "sim/cluster/world/host.h"
#include "sim/cluster/world/probe.h"
#include "sim/faults/checker/verdict.h"

#include <inttypes.h>

// Until its link to a destroyed source times out, an owner cannot know of the loss.
static bool has_stale_link(const struct users *users, uint32_t number)
{
    const struct node *node = host_node(users->sim, number);

    for (uint32_t i = 0; node && i < sim_nodes(users->sim); i++) {
        const struct node *other = host_node(users->sim, i);
        const struct peer *peer = other ? peer_find(node, other->settings.self.id) : NULL;

        if (peer && peer->linked && peer->life != store_life(other->store))
            return true;
    }
    return false;
}

// The disk of a stopped node cannot be inspected, so it may have a replica.
static bool shard_is_lost(const struct users *users, const struct asked *asked)
{
    struct key key;

    if (!users->knobs->at[KNOB_LOST_SHARDS] || !users->shards)
        return false;
    key = users_key(users, asked->op.key);
    for (uint32_t node = 0; node < sim_nodes(users->sim); node++) {
        const struct store *store = host_store(users->sim, node);

        if (!store || has_stale_link(users, node) ||
            (store_shards(store) && store_is_born(store, key_shard(&key, store_shards(store)))))
            return false;
    }
    return true;
}

int lost_shard_pw(const struct users *users, const struct asked *asked)
{
    return asked->owners || !users->knobs->at[KNOB_LOST_SHARDS] ? asked->owners : LEVEL_DEFAULT;
}

void lost_shard_note(const struct users *users, struct asked *asked)
{
    asked->was_lost = shard_is_lost(users, asked);
}

// Returns NULL if a successful reply claims nothing that needs a complete replica.
static const char *claim_of(const struct asked *asked, const struct reply *reply)
{
    if (asked->method == METHOD_GET)
        return reply->fallback_only ? NULL : "an owner has answered a read";
    if (asked->method == METHOD_DELETE && asked->overwrites && !asked->token.size)
        return "a delete without a context has succeeded";
    return reply->kv.acks > reply->fallbacks ? "an owner has acknowledged a write" : NULL;
}

void lost_shard_check(struct users *users, const struct asked *asked, const struct reply *reply)
{
    const char *claim;

    if (!reply || !asked->was_lost || !shard_is_lost(users, asked))
        return;
    probe_hit(users->sim, reply->err ? PROBE_LOST_REFUSED : PROBE_LOST_SERVED);
    claim = reply->err ? NULL : claim_of(asked, reply);
    if (claim && users->verdict)
        verdict_add(users->verdict, VERDICT_QUORUM,
                    "op %" PRIu64 ": %s, but no node has a complete replica of k%" PRIu32,
                    asked->number, claim, asked->op.key);
}
