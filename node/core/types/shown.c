// SPDX-License-Identifier: Apache-2.0
// What a read shows of what the replicas hold.
#include "node/core/types/api.h"

#include "node/core/quorum/poll.h"
#include "node/core/quorum/read_repair.h"
#include "node/data/expiry/renewal.h"

#include <inttypes.h>

struct object object_shown(struct node *node, const struct object *merged, enum conflict_rule rule)
{
    struct object shown = object_unexpired(node, merged);
    int latest = object_latest(&shown);

    if (rule == CONFLICT_LWW && latest >= 0) {
        shown.versions += latest;
        shown.count = 1;
    }
    return shown;
}

struct object object_there(struct node *node, const struct key *key, const struct object *merged)
{
    struct object there = object_unexpired(node, merged);
    struct typed_view view;

    if (!bucket_is_typed(key->bucket))
        return there;
    counter_flatten(&node->arena, &there);
    typed_view(there.versions, there.count, &view);
    there.count = view.kind == TYPED_NOTHING ? 0 : there.count;
    return there;
}

struct object object_surviving(struct node *node, const struct object *stored, uint64_t wall_ms)
{
    struct object left = *stored;

    left.versions = arena_alloc(&node->arena, left.count * sizeof *left.versions);
    if (left.count)
        memcpy(left.versions, stored->versions, left.count * sizeof *left.versions);
    object_drop_expired(&left, wall_ms);
    return left;
}

void reply_versions(struct node *node, struct reply *reply, const struct key *key,
                    const struct object *merged, enum conflict_rule rule)
{
    bool typed = bucket_is_typed(key->bucket);
    struct object shown = *merged;

    if (object_is_plain(merged, typed)) {
        shown.versions = arena_alloc(&node->arena, sizeof *shown.versions);
        shown.versions[0] = merged->versions[0];
    } else {
        shown = typed ? object_there(node, key, merged) : object_shown(node, merged, rule);
    }
    if (typed && !shown.count)
        kind_tell(node, key, merged, reply);
    reply->kv.found = shown.count > 0;
    reply->kv.versions = shown.versions;
    reply->kv.version_count = shown.count;
}

void trace_winner(struct poll *poll, const struct reply *reply, const struct object *merged)
{
    if (!reply->kv.found)
        trace(poll, "no live version remains");
    else if (poll->properties.conflict == CONFLICT_LWW && merged->count > 1 &&
             !bucket_is_typed(poll->key.bucket))
        trace(poll, "lww: of %" PRIu32 " versions, the one with stamp %" PRIu64 " wins",
              merged->count, reply->kv.versions[0].stamp);
}
