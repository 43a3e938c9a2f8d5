// SPDX-License-Identifier: Apache-2.0
#include "node/core/kv/at_hand.h"

#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/takeover.h"
#include "node/core/time/api.h"

bool at_hand_view(struct node *node, const struct key *key, struct store_view *out,
                  struct object *out_lifetime)
{
    struct store_view lifetime = {0};
    bool found =
        !takeover_refusal(node, key->shard) && wait_durable(node, node->topology_position) &&
        !store_read(node->store, key, &node->arena, out) && wait_durable(node, out->position);

    if (found && record_is_member(key->bucket, key->key))
        found = !deadlines_read(node, key, &lifetime) && wait_durable(node, lifetime.position);
    *out_lifetime = lifetime.object;
    node->counts.replica_reads += found;
    return found;
}

bool at_hand_read(struct node *node, const struct key *key, struct at_hand *out)
{
    struct store_view view;
    struct object *seen;

    if (!at_hand_view(node, key, &view, &out->lifetime))
        return false;
    out->object =
        out->lifetime.count ? deadlines_apply(node, &out->lifetime, &view.object) : view.object;
    if (clocks_doubt(node, out->object.versions, out->object.count))
        return false;
    out->context = store_clock(node->store, key->shard);
    if (view.object.rest.count) {
        seen = arena_new(&node->arena, sizeof *seen);
        *seen = object_seen(node, key->shard, &view.object);
        out->context = &seen->rest;
    }
    out->token = context_token(node, key->bucket, key->key, out->context);
    return true;
}
