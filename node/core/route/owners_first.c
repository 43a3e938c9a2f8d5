// SPDX-License-Identifier: Apache-2.0
// Only the node that the client has contacted decides, before it forwards or stores anything. An
// admitted request is an ordinary one, and uses fallback nodes if owners fail later.
//
// Two rules let a client keep pipelined requests in order. The node declines a request only on
// arrival, so declines are sent in order. After a decline, it declines every OWNERS_NEXT request of
// that connection, until the client shows with OWNERS_FIRST that it has noticed.
#include "node/core/route/owners_first.h"

#include "node/core/bucket/bucket.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/levels.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/data/program.h"
#include "node/data/region.h"

#include <inttypes.h>
#include <sys/param.h>

// The level, but at least half of the owners, so that requests at all levels choose the same side.
// Beyond that, owners that gossip reports as gone are not worth a search.
static uint32_t owners_needed(const struct node *node, uint32_t shard, uint32_t ranks, int level)
{
    int count = __builtin_popcount(ranks), alive = 0;
    uint64_t owners[REPLICAS_MAX];

    for (uint32_t rank = owners_list(node, shard, owners); rank-- > 0;)
        alive += ranks >> rank & 1 && !state_is_gone(node_state_of(node, owners[rank]));
    level = level_resolve(level, (uint32_t)count);
    return (uint32_t)MAX(MIN(level, alive), count ? (count + 1) / 2 : 1);
}

// At `each`, a surplus in one region does not make up for another region.
static struct owner_counts owners_count(const struct node *node, uint32_t shard, int level)
{
    uint8_t groups[REGIONS_MAX] = {(uint8_t)((1u << replicas_count(node)) - 1)};
    struct owner_counts counts = {0};
    uint32_t group_count = 1;

    if (cluster_has_regions(node) && level == LEVEL_LOCAL)
        groups[0] = (uint8_t)owners_local(node, shard);
    else if (cluster_has_regions(node) && level == LEVEL_EACH)
        group_count = topology_region_groups(node->topology, shard, groups);
    for (uint32_t i = 0; i < group_count; i++) {
        uint32_t needed = owners_needed(node, shard, groups[i], level);
        uint32_t reachable =
            owners_reachable_among(node, shard, groups[i] & ~owners_unheard(node, shard));

        counts.needed += needed;
        counts.reachable += reachable < needed ? reachable : needed;
    }
    return counts;
}

static bool follows_decline(const struct node *node, const struct request *request)
{
    const struct event *arrival = node->new_request;

    return request->owners == OWNERS_NEXT && arrival && arrival->is_declining &&
           *arrival->is_declining;
}

static bool offer_admit(struct node *node, const struct origin *origin,
                        const struct request *request, uint32_t shard)
{
    bool must_report = request->owners == OWNERS_CHECK || follows_decline(node, request);
    bool is_deaf = owners_unheard(node, shard); // even a strict request would then time out
    struct bucket_properties bucket;
    struct owner_counts counts;
    struct reply *reply;
    uint64_t waits_for;
    int level;

    // A node in a region without replicas uses no fallback nodes, but its coordinator does.
    if (!must_report && !is_deaf &&
        (request->strict || !guests_exist(node) || request_is_led(request) ||
         owners_reachable(node, shard) == replicas_count(node)))
        return true;
    // The bucket's level may be `local`. Only a check can wait to learn that.
    if (cluster_has_regions(node) &&
        bucket_lookup(node, request->bucket, &bucket, &waits_for) == ERR_AGAIN &&
        request->owners == OWNERS_CHECK) {
        park_request(node, origin, request, waits_for);
        return false;
    }
    bucket = *bucket_last_known(node, request->bucket);
    level = method_writes(request->method) ? level_pick(request->w, bucket.w, LEVEL_QUORUM)
                                           : level_pick(request->r, bucket.r, LEVEL_QUORUM);
    if (!must_report && level == LEVEL_LOCAL && cluster_has_regions(node) &&
        !owners_local(node, shard))
        return true; // its error names the cause
    counts = owners_count(node, shard, level);
    if (!must_report && ((bucket.strict && !is_deaf) || counts.reachable == counts.needed))
        return true;
    reply = reply_new(node, request->method);
    reply->err = ERR_UNAVAILABLE;
    reply->owners = counts;
    if (cluster_has_regions(node) && level == LEVEL_LOCAL)
        reply->region = slice_of_text(region_own(node));
    reply->text = slice_of_text(arena_text(
        &node->arena,
        "%s: %s reaches %" PRIu32 " of the %" PRIu32 " owners that are needed: nothing was done",
        method_title(request->method), node->settings.self.name, counts.reachable, counts.needed));
    reply_send(node, origin, reply);
    return false;
}

bool owners_first_admit(struct node *node, const struct origin *origin,
                        const struct request *request, uint32_t shard)
{
    const struct event *arrival = node->new_request;
    bool is_admitted;

    if (request->owners == OWNERS_CHECK)
        return offer_admit(node, origin, request, shard);
    if (!arrival)
        return true;
    is_admitted = offer_admit(node, origin, request, shard);
    if (arrival->is_declining)
        *arrival->is_declining = !is_admitted;
    return is_admitted;
}

int unheard_refusal(struct node *node, const struct request *request, uint32_t shard,
                    const char **out_text)
{
    uint32_t unheard = owners_unheard(node, shard);

    if (!unheard || !request_is_led(request) || request_is_program(request) ||
        owners_reachable_among(node, shard, ~unheard) > (uint32_t)owner_is_self(node, shard))
        return 0;
    *out_text = arena_text(&node->arena,
                           "%s: %s gets no answers from the other owners: nothing was done; use "
                           "another node",
                           method_title(request->method), node->settings.self.name);
    return ERR_UNAVAILABLE;
}
