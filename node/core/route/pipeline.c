// SPDX-License-Identifier: Apache-2.0
#include "node/core/route/pipeline.h"

#include "node/core/bucket/locality.h"
#include "node/core/lock/claim.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/park.h"

static bool is_local(const struct node *node, const struct request *request, uint32_t shard)
{
    return locality_of(node, request, shard).allowed != RANKS_ALL;
}

// A `local` request does not wait for another region.
static bool may_overtake(const struct node *node, const struct origin *origin,
                         const struct request *request, uint32_t shard,
                         const struct order_entry *earlier)
{
    return is_local(node, request, shard) && !is_local(node, earlier->request, shard) &&
           !order_is_held(origin, request, earlier);
}

// A request must not keep a lock that the earlier write has yet to get. A shared claim with a
// lower id is granted no later.
static void claim_yield(struct node *node, struct origin *origin, const struct origin *earlier)
{
    const struct claim_event event = {origin->claim, !origin->is_applied, true, true};

    if (!origin->claim || (earlier->claim && earlier->claim < origin->claim))
        return;
    buffer_add(&node->claim_events, &event, sizeof event);
    origin->claim = 0;
}

bool pipeline_holds(struct node *node, const struct origin *origin, const struct request *request,
                    uint32_t shard, bool may_prepare)
{
    const struct order_entry *earlier = order_next(node, origin, request, NULL);
    struct origin waiting = *origin;
    struct op *write;

    while (earlier && may_overtake(node, origin, request, shard, earlier))
        earlier = order_next(node, origin, request, earlier);
    if (!earlier)
        return false;
    write = earlier->waiter.op;
    waiting.is_held = order_is_held(origin, request, earlier);
    waiting.follows_coordinated =
        !waiting.is_held && (write->origin.is_past_gate || write->origin.follows_coordinated);
    if (may_prepare && waiting.follows_coordinated)
        return false;
    claim_yield(node, &waiting, &write->origin);
    // The limit on writes that wait for room keeps them from crowding out reads.
    if (!waiting.is_held && request_is_plain_write(request) &&
        ((struct parked *)write)->turn.queue == &node->room_queue)
        park_for_room(node, &waiting, request);
    else
        park_in(node, &waiting, request, &write->waiters);
    return true;
}
