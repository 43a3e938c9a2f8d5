// SPDX-License-Identifier: Apache-2.0
#include "node/core/abandoned/effect.h"

#include "node/core/abandoned/retract.h"
#include "node/core/bucket/bucket.h"
#include "node/data/expiry/renewal.h"
#include "node/data/group.h"

static bool changes_expiry(const struct request *request, bool states_expiry)
{
    if (request->method == METHOD_ADD)
        return request->write.follows_read && request->write.value.size && states_expiry;
    return request->method == METHOD_EXPIRE ||
           (bucket_is_typed(request->bucket) && slice_is(request->write.value, RENEWAL_REQUEST));
}

// A client that passes a causal context, or whose bucket keeps siblings, asks to keep what it has
// not seen. The expiry register of a set or hash covers unseen members by itself.
struct effect effect_of(const struct node *node, const struct request *request)
{
    const struct bucket_properties *properties = bucket_last_known(node, request->bucket);
    const struct write_params *write = request_write(request);
    bool is_redis = bucket_class_of(request->bucket)->has_kinds;
    bool is_string = is_redis && group_kind_of(request->key) == GROUP_TEXT;
    bool is_lww = !bucket_is_typed(request->bucket) && properties->conflict == CONFLICT_LWW;
    bool is_blind = !write->has_token && !write->condition;
    bool is_moment = request->set & PUT_SET_EXPIRES;
    uint64_t deadline_ms = write->ttl_ms ? node->begin_ms + write->ttl_ms : 0;

    deadline_ms = is_moment ? write->expires_ms : deadline_ms;
    if (request->removes)
        return (struct effect){true, FATE_DELETED, request->removes == REMOVES_KEY};
    if (changes_expiry(request, deadline_ms || is_moment))
        return (struct effect){is_lww || (is_redis && (is_string || !write->follows_read)),
                               deadline_ms, false};
    if (request->method == METHOD_DELETE)
        return (struct effect){is_blind, FATE_DELETED, is_blind && is_string};
    if (request->method != METHOD_PUT)
        return (struct effect){0};
    return (struct effect){(deadline_ms || properties->ttl_ms) &&
                               (is_lww || (is_redis && (is_blind || write->condition))),
                           FATE_DELETED, is_blind && is_string};
}

// The read of a DEL is its last request if it finds nothing.
bool has_taken_effect(const struct reply *reply)
{
    if (reply->method == METHOD_GROUP)
        return !reply->err && !reply->scan.item_count && !reply->more;
    return !reply->err && (reply->method != METHOD_EXPIRE || reply->kv.found);
}
