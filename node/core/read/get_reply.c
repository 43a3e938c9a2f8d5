// SPDX-License-Identifier: Apache-2.0
#include "node/core/read/get_reply.h"

#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/quorum/poll_reply.h"
#include "node/core/read/state.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"
#include "node/core/shard/lag.h"
#include "node/core/time/api.h"
#include "node/core/types/api.h"
#include "node/data/absence.h"

#include <inttypes.h>

void get_reply_local(struct node *node, const struct origin *origin, const struct key *key,
                     const struct at_hand *local, const struct bucket_properties *properties)
{
    struct reply *reply = reply_new(node, METHOD_GET);

    reply->kv.unanimous = true;
    reply->kv.replies = reply->kv.r = 1;
    reply_versions(node, reply, key, &local->object, properties->conflict);
    reply->kv.token = at_hand_token(node, key, local->context);
    at_hand_measure(node, 0);
    reply_of_key(node, reply, key);
    reply_send(node, origin, reply);
}

bool get_doubts_type(const struct node *node, const struct origin *origin, const struct key *key,
                     const struct clock *seen, bool is_strict)
{
    if (origin->has_read || !bucket_class_of(key->bucket)->has_kinds ||
        clock_covers(store_clock(node->store, key->shard), seen) || !node_holds(node, key->shard))
        return false;
    // A front end on another owner repeats the get at the leader instead (kind_tell).
    if (!origin->peer && !origin->claim && leader_is_another(node, key->shard, RANKS_ALL))
        return false;
    return is_strict || node->transitions.count || behind_others(node, key->shard, true);
}

void get_reply_merged(struct node *node, struct get *get, const struct object *merged)
{
    struct poll *poll = &get->poll;
    struct reply *reply = reply_new(node, METHOD_GET);
    struct object dated = deadlines_of_read(node, poll, merged);
    bool is_strict = poll->properties.strict;

    reply->kv.unanimous = get->is_unanimous;
    reply->kv.replies = quorum_count(&poll->quorum);
    reply->kv.r = poll->quorum.needed;
    reply_versions(node, reply, &poll->key, &dated, poll->properties.conflict);
    if (!reply->kv.found && !poll->explain && quorum_owner_count(&poll->quorum) > 1 &&
        get_doubts_type(node, &poll->op.origin, &poll->key, &merged->rest, is_strict)) {
        node->reads->hooks.recheck(node, poll);
        return;
    }
    trace_winner(poll, reply, merged);
    reply->kv.token = context_token(node, poll->key.bucket, poll->key.key, &merged->rest);
    get_mark_fallback_only(node, poll, reply);
    if (get_refuses_absence(node, poll, reply))
        return;
    reply_explain(node, poll, reply);
    histogram_add(&node->get_us, op_age_us(node, &poll->op));
    reply_outcome(node, &poll->op, reply);
}

void get_reply_error(struct node *node, struct get *get, int err)
{
    const char *text = reply_shortfall(node, &get->poll, err);

    reply_send(node, &get->poll.op.origin, reply_failure(node, &get->poll, err, text));
}

void get_mark_fallback_only(struct node *node, const struct poll *poll, struct reply *reply)
{
    reply->fallback_only = quorum_owner_count(&poll->quorum) == 0;
    reply->fallbacks = quorum_count(&poll->quorum) - quorum_owner_count(&poll->quorum);
    if (reply->fallbacks && poll->quorum.remote)
        reply->region = slice_of_text(region_own(node));
    node->counts.fallback_reads += reply->fallback_only;
}

// Whether every owner was removed, or has said that its replica cannot answer reads.
static bool owners_are_incomplete(const struct node *node, const struct poll *poll)
{
    for (const struct answer *at = poll->answers; at < poll->answers + poll->owner_count; at++) {
        if (at->err != ERR_NOT_SERVING && at->err != ERR_NO_CLUSTER &&
            !member_is_dead(node, at->node))
            return false;
    }
    return true;
}

bool get_refuses_absence(struct node *node, struct poll *poll, const struct reply *reply)
{
    const char *text;

    if (!reply_is_inconclusive(reply) || !owners_are_incomplete(node, poll))
        return false;
    text = arena_text(&node->arena,
                      "%s: no owner of shard %" PRIu32 " has a complete replica, so the key may "
                      "exist: nothing was read; see quorate cluster status",
                      method_title(poll->op.method), poll->key.shard);
    reply_send(node, &poll->op.origin, reply_failure(node, poll, ERR_UNAVAILABLE, text));
    return true;
}

bool get_may_have_expired(struct node *node, const struct get *get, const struct object *merged)
{
    struct object dated;

    if (get->kind->ignores_expiry || !clocks_wait(node))
        return false;
    dated = deadlines_of_read(node, &get->poll, merged);
    return clocks_doubt(node, dated.versions, dated.count);
}
