// SPDX-License-Identifier: Apache-2.0
// There are three paths. Each of the first two may decline, and the read then takes the last one.
//
//     R=1         the local replica answers, without an operation
//     R=2         one other owner confirms what the local replica has (confirm.c)
//     otherwise   the replicas are queried and their answers merged (get.c)
#include "node/core/kv/read.h"

#include "node/core/kv/at_hand.h"
#include "node/core/kv/confirm.h"
#include "node/core/kv/get.h"
#include "node/core/quorum/answer.h"
#include "node/core/quorum/levels.h"
#include "node/core/runtime/memory.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/reply.h"
#include "node/core/types/api.h"

enum { MEMORY_PAUSE_US = 2000 };

// Resolves r and pr. Returns NULL, or what is wrong with them.
static const char *read_levels(struct node *node, const struct request *request,
                               const struct bucket_properties *properties, uint32_t wanted[2])
{
    return levels_resolve(node, 'r', (int[]){request->r, request->pr},
                          (int[]){properties->r, properties->pr}, wanted);
}

// Whether this is a get without an explanation, for which exactly `count` owners must answer.
static bool is_plain_get(const struct request *request, const uint32_t wanted[2], uint32_t count)
{
    return wanted[0] == count && wanted[1] <= count && request->method == METHOD_GET &&
           !request->explain;
}

bool read_is_local(struct node *node, const struct request *request,
                   const struct bucket_properties *properties)
{
    uint32_t wanted[2];

    return !read_levels(node, request, properties, wanted) && is_plain_get(request, wanted, 1);
}

// r = 1 with our own replica at hand and durable: no operation is needed.
static bool get_at_once(struct node *node, const struct origin *origin, const struct key *key,
                        const struct bucket_properties *properties)
{
    struct reply *reply;
    struct at_hand found;

    if (!at_hand_read(node, key, &found))
        return false;
    reply = reply_new(node, METHOD_GET);
    reply->kv.unanimous = true;
    reply->kv.replies = 1;
    reply->kv.r = 1;
    reply_versions(node, reply, key, &found.object, properties->conflict);
    reply->kv.token = found.token;
    at_hand_measure(node, 0);
    reply_of_key(node, reply, key);
    reply_send(node, origin, reply);
    return true;
}

void read_start(struct node *node, const struct origin *origin, const struct request *request,
                const struct key *key, const struct bucket_properties *properties)
{
    struct get_levels levels = {.properties = properties};
    const char *wrong = read_levels(node, request, properties, levels.wanted);

    if (wrong) {
        reply_error(node, origin, request->method, ERR_INVALID, wrong);
        return;
    }
    if (memory_step_is_full(node) || memory_is_overdrawn(node)) { // many reads were woken at once
        park_for(node, origin, request, MEMORY_PAUSE_US);
        return;
    }
    if (cluster_has_regions(node) && level_pick(request->r, properties->r, 0) == LEVEL_LOCAL)
        levels_local(node, key->shard, level_pick(request->pr, properties->pr, 0), levels.wanted);
    if (is_plain_get(request, levels.wanted, 1) && get_at_once(node, origin, key, properties))
        return;
    if (is_plain_get(request, levels.wanted, 2) &&
        confirm_start(node, origin, request, key, properties))
        return;
    get_start(node, origin, request, key, &levels);
}
