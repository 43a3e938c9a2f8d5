// SPDX-License-Identifier: Apache-2.0
// Finalization is an ordinary topology change, so it needs a majority of the members. Until it is
// decided, a node stores only what its previous release can read, and can still be downgraded.
// Plain writes use the older encodings, and requests that have no such encoding wait.
//
// Counters are the exception, because their encoding before 0.5 can lose increments. Typed writes
// cannot wait for a majority either, since they work without one at W=1. A node that sees no older
// member running therefore gives up its way back at the first typed write.
#include "node/core/topology/finalize.h"

#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/release.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/greeted.h"
#include "node/core/topology/api.h"
#include "node/core/topology/proposer.h"
#include "node/core/topology/state.h"
#include "node/data/placeholder.h"
#include "node/data/planner/next.h"
#include "node/data/program.h"

enum { TURN_UPKEEPS = 5 }; // that a member leaves to each reachable member before it

static bool is_possible(const struct node *node)
{
    int surplus = 0;

    for (uint32_t i = 0; i < members_count(node); i++) {
        if (!member_is_dead(node, member_at(node, i)))
            surplus += node_reachable(node, member_at(node, i)) ? 1 : -1;
    }
    return surplus > 0 && node->settings.finalizes && !member_against_finalize(node);
}

// The oldest release that can read what the request stores. A feed's client stores a cursor.
static enum release release_needed(const struct request *request)
{
    const struct bucket_class *class = bucket_class_of(request->bucket);
    const struct version version = {.value = request_write(request)->value};

    if (request_is_program(request) || request->method == METHOD_CHANGES)
        return RELEASE_0_6;
    if (class->has_kinds && method_writes(request->method) &&
        group_kind_of(request->key) == GROUP_SORTED)
        return RELEASE_0_5;
    if ((class->has_kinds && request->method == METHOD_EXPIRE) ||
        version_matches(&version, class->is_placeholder) ||
        (request->method == METHOD_BUCKET_SET &&
         request->set & (BUCKET_SET_MAX_RATE | BUCKET_SET_MAX_BYTES)))
        return RELEASE_0_4;
    return RELEASE_UNKNOWN;
}

bool counters_are_finalized(const struct node *node)
{
    return cluster_finalized(node, RELEASE_0_5) || node->cluster->has_new_counters;
}

// Returns false if the request must wait.
static bool counters_finalize(struct node *node, const struct request *request)
{
    if (!node->settings.finalizes || counters_are_finalized(node) ||
        !method_writes(request->method) || !bucket_is_typed(request->bucket))
        return true;
    if (!node->cluster->is_full_stop)
        return false;
    store_finalize(node->store, RELEASE_0_5);
    node->cluster->has_new_counters = true;
    return true;
}

// A peer forwards such a request only after it has learned the decision.
bool finalize_holds_request(struct node *node, const struct origin *origin,
                            const struct request *request)
{
    if (!node->topology ||
        ((origin->peer || node->topology->finalized >= release_needed(request)) &&
         counters_finalize(node, request)))
        return false;
    if (request_is_program(request) && program_of(request).need > NEED_CONDITIONAL &&
        !is_possible(node))
        reply_send(node, origin, reply_new(node, request->method)); // it runs step by step
    else
        park_in(node, origin, request, &node->cluster->held);
    return true;
}

// Names the cause before the requests time out.
static void held_refuse(struct node *node)
{
    const char *text = member_against_finalize(node)
                           ? "nothing was done, because " UPGRADE_ADVICE
                           : "nothing was done, because the upgrade is not finalized yet: start a "
                             "majority of the members with this release, and retry";

    for (const struct waiter *at = node->cluster->held.first; at; at = at->next) {
        if (op_left_us(node, at->op) < UINT64_C(2) * UPKEEP_US)
            op_wake(node, at->op, ERR_UNAVAILABLE, text);
    }
}

void finalize_upkeep(struct node *node)
{
    uint32_t wait_upkeeps = 0;
    struct topology *next;
    bool is_full_stop;

    if (!node->topology || cluster_finalized(node, RELEASE_0_6)) {
        queue_wake(node, &node->cluster->held, 0, NULL);
        return;
    }
    held_refuse(node);
    if (node->cluster->has_new_counters)
        store_finalize(node->store, RELEASE_0_5); // a full disk may have delayed it
    is_full_stop = !greeted_listens(node) && !member_against_finalize(node);
    if (is_full_stop && !node->cluster->is_full_stop)
        queue_wake(node, &node->cluster->held, 0, NULL);
    node->cluster->is_full_stop = is_full_stop;
    if (node->self < 0 || greeted_listens(node) || !is_possible(node))
        return;
    for (uint32_t i = 0; i < (uint32_t)node->self; i++)
        wait_upkeeps += node_reachable(node, member_at(node, i)) ? TURN_UPKEEPS : 0;
    if (node->cluster->finalize_upkeeps++ < wait_upkeeps || !proposer_take_turn(node))
        return;
    next = topology_next(node->topology);
    next->finalized = FINALIZED_0_6;
    register_propose(node, next, NULL, NULL);
}
