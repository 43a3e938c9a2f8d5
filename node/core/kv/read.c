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
#include "node/core/kv/locality.h"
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
                               const struct bucket_properties *properties, uint32_t shard,
                               uint32_t wanted[2])
{
    const char *wrong = levels_resolve(node, 'r', (int[]){request->r, request->pr},
                                       (int[]){properties->r, properties->pr}, wanted);

    if (!wrong && cluster_has_regions(node) &&
        level_pick(request->r, properties->r, 0) == LEVEL_LOCAL)
        levels_local(node, shard, level_pick(request->pr, properties->pr, 0), wanted);
    return wrong;
}

// How many owners must answer a get without an explanation; 0 for any other read.
static uint32_t plain_replicas(const struct request *request, const uint32_t wanted[2])
{
    bool is_plain = wanted[1] <= wanted[0] && request->method == METHOD_GET && !request->explain;

    return is_plain ? wanted[0] : 0;
}

uint32_t read_replicas(struct node *node, const struct request *request,
                       const struct bucket_properties *properties, uint32_t shard)
{
    uint32_t wanted[2];

    if (read_levels(node, request, properties, shard, wanted) ||
        !locality_of(node, request, shard).allowed)
        return 0;
    return plain_replicas(request, wanted);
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
    reply->kv.token = at_hand_token(node, key, found.context);
    at_hand_measure(node, 0);
    reply_of_key(node, reply, key);
    reply_send(node, origin, reply);
    return true;
}

void read_start(struct node *node, const struct origin *origin, const struct request *request,
                const struct key *key, const struct bucket_properties *properties)
{
    struct get_levels levels = {.properties = properties};
    const char *wrong = read_levels(node, request, properties, key->shard, levels.wanted);
    struct confirm_run run = {.request = request, .properties = properties};

    if (wrong) {
        reply_error(node, origin, request->method, ERR_INVALID, wrong);
        return;
    }
    if (memory_step_is_full(node) || memory_is_overdrawn(node)) { // many reads were woken at once
        park_for(node, origin, request, MEMORY_PAUSE_US);
        return;
    }
    if (plain_replicas(request, levels.wanted) == 1 && get_at_once(node, origin, key, properties))
        return;
    if (plain_replicas(request, levels.wanted) == 2 && confirm_start(node, &run, origin, key))
        return;
    get_start(node, origin, request, key, &levels);
}
