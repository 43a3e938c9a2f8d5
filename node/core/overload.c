// SPDX-License-Identifier: Apache-2.0
#include "node/core/overload.h"

#include "node/core/conditional/api.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/share.h"

#include <inttypes.h>

// These texts have no figures, because formatting would cost more than a read.
static const char too_many[] =
    "operations-max requests are in flight on this node: nothing was done; retry with backoff";
static const char too_slow[] = "this node has more requests in flight than it can answer in time: "
                               "nothing was done; retry with backoff";

// Feeds that wait for events are in flight, but no load. An overloaded node is always at its limit,
// so forwarded requests get twice the room: refusing them would waste the work of their first node.
static uint32_t busy_count(const struct node *node, const struct origin *origin)
{
    uint32_t waiting = node->counts.feed_waiting;
    uint32_t count = node->client_ops > waiting ? node->client_ops - waiting : 0;

    return origin->kind == ORIGIN_PEER ? count / 2 : count;
}

// Light flows may exceed the node's limits a little, so that a heavy one cannot lock them out.
__attribute__((noinline)) static bool
reserve_admits(const struct node *node, const struct origin *origin, const struct request *request)
{
    size_t operations_max = (size_t)node->settings.operations_max + SHARE_RESERVE;
    size_t memory_max = node->settings.memory_max;

    return node->client_ops < operations_max && ops_load(node) < operations_max * OPS_PER_REQUEST &&
           node->memory + request_bytes(request) < memory_max + memory_max / 16 &&
           share_is_light(node, origin, request);
}

int admission_refusal(struct node *node, const struct origin *origin, const struct request *request,
                      const char **out_text)
{
    uint32_t operations_max = node->settings.operations_max;

    if (node->draining && origin->kind == ORIGIN_CLIENT && !request->is_continued) {
        *out_text = "this node is shutting down: use another one";
        return ERR_SHUTDOWN;
    }
    // Requests that wait for a lock must not keep its holder out. Memory bounds the holders too.
    if ((node->client_ops >= operations_max && !request->is_continued) ||
        ops_load(node) >= (size_t)operations_max * OPS_PER_REQUEST ||
        node->memory >= node->settings.memory_max) {
        if (reserve_admits(node, origin, request))
            return 0;
        if (node->client_ops >= operations_max)
            *out_text = too_many;
        else
            *out_text = arena_text(&node->arena,
                                   "%" PRIu32 " requests and %zu bytes are in flight on this node: "
                                   "nothing was done; retry with backoff",
                                   node->client_ops, node->memory);
        return ERR_OVERLOADED;
    }
    if (!pace_allows(&node->pace, node->now_us, busy_count(node, origin), request->timeout_ms) &&
        !request->is_continued && !share_is_light(node, origin, request)) {
        pace_refused(&node->pace);
        *out_text = too_slow;
        return ERR_OVERLOADED;
    }
    return 0;
}

const char *overload_reason(const struct reply *reply)
{
    const char *text = (const char *)reply->text.data;

    return text == too_many || text == too_slow ? text : NULL;
}

void overload_count(struct node *node, const struct request *request, uint32_t count)
{
    node->counts.requests += count;
    node->counts.requests_refused += count;
    node->latencies.failed[request->method][-ERR_OVERLOADED] += count;
    if (shares_apply(node))
        share_repeat(node, request, count);
}
