// SPDX-License-Identifier: Apache-2.0
// `local` means the region of the node that the client asked, so such a request is never forwarded
// to another one. Conditional requests always go to the shard's leader, whatever their level.
//
// Where reads or writes of a typed bucket are local, each region has its own first owner for both:
// the requests of one Redis command must meet at the same lock. A connection that replaces both
// levels with a majority of all replicas uses the leader's lock, as its scripts and pops do.
#include "node/core/bucket/locality.h"

#include "node/core/bucket/bucket.h"
#include "node/core/quorum/levels.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/reply.h"

static bool has_level(const struct request *request)
{
    return (method_has_key(request->method) || request->method == METHOD_SCAN) &&
           request->bucket.size && !request_is_led(request);
}

bool locality_is_inherited(const struct request *request, const struct bucket_properties *bucket)
{
    return (bucket->r == LEVEL_LOCAL || bucket->w == LEVEL_LOCAL) && !request->is_global;
}

struct locality locality_by_region(const struct node *node, const struct request *request,
                                   uint32_t shard)
{
    struct locality locality = {RANKS_ALL, RANKS_ALL};
    const struct bucket_properties *bucket;
    uint8_t local;
    int level;

    if (!has_level(request))
        return locality;
    bucket = bucket_last_known(node, request->bucket);
    local = (uint8_t)owners_local(node, shard);
    level = method_writes(request->method) ? level_pick(request->w, bucket->w, LEVEL_QUORUM)
                                           : level_pick(request->r, bucket->r, LEVEL_QUORUM);
    if (level == LEVEL_LOCAL)
        locality.allowed = local;
    if (local && (level == LEVEL_LOCAL || request->r == LEVEL_LOCAL || request->w == LEVEL_LOCAL ||
                  locality_is_inherited(request, bucket)))
        locality.first = local;
    return locality;
}

bool node_reads_locally(const struct node *node, struct slice bucket)
{
    return node->topology && node->topology->regions.count > 1 &&
           bucket_last_known(node, bucket)->r == LEVEL_LOCAL;
}

bool locality_admit(struct node *node, const struct origin *origin, const struct request *request,
                    uint32_t shard)
{
    struct bucket_properties properties;
    uint64_t waits_for;
    int err;

    if (origin->kind == ORIGIN_PEER || !has_level(request))
        return true;
    err = bucket_lookup(node, request->bucket, &properties, &waits_for);
    if (err == ERR_AGAIN)
        park_request(node, origin, request, waits_for);
    else if (err)
        reply_error(node, origin, request->method, err,
                    "cannot read the bucket's properties: try again");
    else if (locality_by_region(node, request, shard).allowed)
        return true;
    else
        reply_error(node, origin, request->method, ERR_UNAVAILABLE,
                    arena_text(&node->arena,
                               "%s: the level is local, but the region of %s (%s) has no replicas: "
                               "nothing was done; use a node in another region, or another level",
                               method_title(request->method), node->settings.self.name,
                               *region_own(node) ? region_own(node) : "none"));
    return false;
}
