// SPDX-License-Identifier: Apache-2.0
#include "node/core/admin/loss.h"

#include "node/core/repair/api.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/copies.h"

static struct slice replicas_describe(struct node *node)
{
    struct buffer lines = {0};
    struct loss_line line;
    struct slice kept;

    for (uint32_t shard = 0; shard < node->topology->shards; shard++) {
        if (lost_describe(node, shard, &line))
            loss_line_add(&lines, &line);
    }
    kept = arena_copy(&node->arena, buffer_slice(&lines));
    buffer_done(&lines);
    return kept;
}

void loss_request(struct node *node, const struct origin *origin, const struct request *request)
{
    struct shard_set *shards = arena_new(&node->arena, sizeof *shards);
    struct reply *reply = reply_new(node, METHOD_PLAN);
    struct slice steps = request->plan.steps;
    size_t skip = strlen(LOSS_STEP " ");
    const char *why = NULL;
    int err = ERR_PRECONDITION;

    reply->cluster.topology = node->topology;
    if (!repair_ready(node)) {
        why = "this node is not a member";
    } else if (request->plan.action == PLAN_SHOW && steps.size < skip) {
        reply->cluster.steps = replicas_describe(node);
    } else if (request->plan.action != PLAN_COMMIT || steps.size < skip ||
               shard_set_read(shards, slice_of(steps.data + skip, steps.size - skip))) {
        why = "this is not a step of a plan: see quorate cluster accept-loss --help";
        err = ERR_INVALID;
    } else if ((err = lost_accept(node, shards))) {
        why = err == ERR_PRECONDITION
                  ? "not all of those shards are lost on this node, so it has accepted none"
                  : "this node cannot write to its disk, so it has accepted none";
    }
    if (why)
        reply_error(node, origin, METHOD_PLAN, err,
                    arena_text(&node->arena, "cluster accept-loss: %s", why));
    else
        reply_send(node, origin, reply);
}
