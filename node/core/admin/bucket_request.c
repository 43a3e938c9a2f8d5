// SPDX-License-Identifier: Apache-2.0
// Requests for the properties of buckets, and with an empty name for the cluster's defaults.
#include "node/core/admin/bucket_request.h"

#include "node/core/bucket/bucket.h"
#include "node/core/prepare/prepare.h"
#include "node/core/quorum/levels.h"
#include "node/core/route/forward.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/copies.h"

#include <inttypes.h>

static void properties_change(const struct request *request, struct bucket_properties *properties)
{
    const struct bucket_properties *wish = &request->bucket_set.properties;

    if (request->set & BUCKET_SET_CONFLICT)
        properties->conflict = wish->conflict;
    if (request->set & BUCKET_SET_R)
        properties->r = wish->r;
    if (request->set & BUCKET_SET_W)
        properties->w = wish->w;
    if (request->set & BUCKET_SET_PR)
        properties->pr = wish->pr;
    if (request->set & BUCKET_SET_PW)
        properties->pw = wish->pw;
    if (request->set & BUCKET_SET_TTL)
        properties->ttl_ms = wish->ttl_ms;
    if (request->set & BUCKET_SET_STRICT)
        properties->strict = wish->strict;
    if (request->set & BUCKET_SET_MAX_RATE)
        properties->quota.max_rate = wish->quota.max_rate;
    if (request->set & BUCKET_SET_MAX_BYTES)
        properties->quota.max_bytes = wish->quota.max_bytes;
}

static bool level_allowed(const struct node *node, int level, int lowest)
{
    return level == LEVEL_DEFAULT || level_resolve(level, replicas_count(node)) >= lowest;
}

static const char *levels_wrong(const struct bucket_properties *properties)
{
    const char *why = levels_misuse('r', properties->r, properties->pr);

    return why ? why : levels_misuse('w', properties->w, properties->pw);
}

static void properties_write(struct node *node, const struct origin *origin,
                             const struct request *request, const struct key *key,
                             struct bucket_properties *properties)
{
    struct derived_write derived = {.deletes = request->bucket_set.reset, .properties = properties};
    struct request write = *request;
    struct buffer value = {0};
    const char *why;

    properties_change(request, properties);
    why = levels_wrong(properties);
    if (why) {
        reply_error(node, origin, METHOD_BUCKET_SET, ERR_INVALID, why);
        return;
    }
    if (!level_allowed(node, properties->r, 1) || !level_allowed(node, properties->w, 1) ||
        !level_allowed(node, properties->pr, 0) || !level_allowed(node, properties->pw, 0)) {
        reply_error(node, origin, METHOD_BUCKET_SET, ERR_INVALID,
                    arena_text(&node->arena,
                               "r and w must be 1..%" PRIu32 ", pr and pw 0..%" PRIu32,
                               replicas_count(node), replicas_count(node)));
        return;
    }
    bucket_properties_encode(properties, &value);
    derived.params.value = arena_copy(&node->arena, buffer_slice(&value));
    buffer_done(&value);
    derived.params.has_token = true; // of the read just made: nothing set meanwhile is lost
    derived.params.token = bucket_token(node, key);
    // Each region reads them from its own replicas as soon as it hears of the change.
    write.w = cluster_has_regions(node) && levels_each_is_reachable(node, key->shard)
                  ? LEVEL_EACH
                  : LEVEL_QUORUM;
    write.pw = 0;
    write.strict = true; // where the strict reads will find it
    put_start_derived(node, origin, &write, key, &derived);
}

// A change is made to what there is when it is asked for: with what was known before, a change of
// somebody else would be undone.
static void bucket_change(struct node *node, const struct origin *origin,
                          const struct request *request, const struct key *key)
{
    struct bucket_properties properties;
    uint64_t waits_for;
    int err = bucket_lookup_since(node, request->bucket, origin->since_us, &properties, &waits_for);

    if (!err && request->bucket_set.reset)
        err = bucket_lookup_unset(node, request->bucket, &properties, &waits_for);
    if (err == ERR_AGAIN)
        park_request(node, origin, request, waits_for);
    else if (err)
        reply_error(node, origin, request->method, err,
                    "cannot read the bucket's current properties: nothing was changed, try again");
    else
        properties_write(node, origin, request, key, &properties);
}

static void bucket_show(struct node *node, const struct origin *origin,
                        const struct request *request, const struct key *key)
{
    struct bucket_properties properties;
    uint64_t waits_for;
    struct reply *reply;
    int err = bucket_lookup(node, request->bucket, &properties, &waits_for);

    if (err == ERR_AGAIN) {
        park_request(node, origin, request, waits_for);
    } else if (err) {
        reply_error(node, origin, request->method, err,
                    "cannot read the bucket's properties: try again");
    } else {
        reply = reply_new(node, METHOD_BUCKET_SHOW);
        reply->rules.properties = properties;
        reply->rules.source = bucket_source(node, key);
        reply_send(node, origin, reply);
    }
}

// Any node can show the defaults, also where their owners do not know what they are.
static void defaults_request(struct node *node, const struct origin *origin,
                             const struct request *request, const struct key *key)
{
    if (request->method == METHOD_BUCKET_SHOW)
        bucket_show(node, origin, request, key);
    else if (node_holds(node, key->shard))
        bucket_change(node, origin, request, key);
    else
        forward_start(node, origin, request, key);
}

// Without an owner of the properties, a node shows those that it applies itself. A client needs
// them during an outage, to decide whether it may update a key that it cannot read.
static bool shows_without_owner(const struct node *node, const struct request *request,
                                uint32_t shard)
{
    return request->method == METHOD_BUCKET_SHOW &&
           owners_reachable_among(node, shard, (1u << replicas_count(node)) - 1) == 0;
}

void bucket_request(struct node *node, const struct origin *origin, const struct request *request)
{
    bool sets_quota = request->set & (BUCKET_SET_MAX_RATE | BUCKET_SET_MAX_BYTES);
    struct key key;

    if (!node->topology)
        reply_error(node, origin, request->method, ERR_NO_CLUSTER, reply_no_cluster(node));
    else if (request->bucket.size > BUCKET_SIZE_MAX)
        reply_error(node, origin, request->method, ERR_TOO_LARGE, "a bucket name has 1..255 bytes");
    else if (bucket_key(node, request->bucket, &key) ||
             bucket_class_of(request->bucket)->is_reserved)
        reply_error(node, origin, request->method, ERR_INVALID,
                    "a bucket name has 1..255 bytes, and only typed buckets begin with '$'");
    else if (request->set && request->bucket_set.reset)
        reply_error(node, origin, request->method, ERR_INVALID,
                    "reset restores all defaults and cannot be combined with other properties");
    else if (sets_quota && bucket_is_internal(request->bucket))
        reply_error(
            node, origin, request->method, ERR_INVALID,
            "this bucket is internal and cannot have a quota: set it on the table or database");
    else if (!request->bucket.size)
        defaults_request(node, origin, request, &key);
    else if (node_holds(node, key.shard) && request->method == METHOD_BUCKET_SET)
        bucket_change(node, origin, request, &key);
    else if (node_holds(node, key.shard) || shows_without_owner(node, request, key.shard))
        bucket_show(node, origin, request, &key);
    else
        forward_start(node, origin, request, &key);
}
