// SPDX-License-Identifier: Apache-2.0
#include "node/core/feed/start.h"

#include "node/core/runtime/reply.h"
#include "node/data/hash.h"

#include <inttypes.h>

static uint32_t parts_of(const struct request *request)
{
    return request->feed.parts ? request->feed.parts : 1;
}

// NULL, or what is wrong with the options.
static const char *options_fault(struct node *node, const struct request *request)
{
    uint32_t first_shards = topology_first_shards(node->topology);
    struct slice bucket = request->bucket;

    if (bucket.size > BUCKET_SIZE_MAX || request->feed.prefix.size > KEY_SIZE_MAX)
        return "changes: a bucket name has at most 255 bytes, and a prefix at most 2048";
    if (bucket_class_of(bucket)->is_reserved)
        return "changes: bucket names that begin with '$' are reserved";
    if (!bucket.size && request->feed.prefix.size)
        return "changes: a prefix requires a bucket";
    if (request->feed.part >= parts_of(request))
        return "changes: part must be less than parts, because parts are numbered from 0";
    if (parts_of(request) > first_shards)
        return arena_text(&node->arena,
                          "changes: parts must be at most %" PRIu32
                          ", the cluster's initial number of shards",
                          first_shards);
    return NULL;
}

int start_refusal(struct node *node, const struct request *request, const char **out_text)
{
    *out_text = reply_no_cluster(node);
    if (!node->topology)
        return ERR_NO_CLUSTER;
    *out_text = "changes: this node is not a member of the cluster: use another node";
    if (node->self < 0)
        return ERR_NOT_SERVING;
    *out_text = options_fault(node, request);
    return *out_text ? ERR_INVALID : 0;
}

static uint64_t filter_of(struct node *node, const struct request *request)
{
    node->scratch.size = 0;
    buffer_add_u32(&node->scratch, request->feed.part);
    buffer_add_u32(&node->scratch, parts_of(request));
    buffer_add_u8(&node->scratch, (uint8_t)request->bucket.size);
    buffer_add_slice(&node->scratch, request->bucket);
    buffer_add_slice(&node->scratch, request->feed.prefix);
    return hash_64(buffer_slice(&node->scratch));
}

// Both halves of a doubled shard stay in the same part.
static bool is_in_part(const struct node *node, const struct request *request, uint32_t shard)
{
    return shard % topology_first_shards(node->topology) % parts_of(request) == request->feed.part;
}

static void cursor_create(struct node *node, const struct request *request, struct arena *arena,
                          struct cursor *out)
{
    enum cursor_state state = request->feed.start == FEED_FROM_NOW ? CURSOR_NOW : CURSOR_NEW;

    *out = (struct cursor){.cluster = node->topology->cluster,
                           .filter = filter_of(node, request),
                           .shards = node->topology->shards};
    out->places = arena_alloc(arena, out->shards * sizeof *out->places);
    for (uint32_t shard = 0; shard < out->shards; shard++)
        out->places[shard] =
            cursor_place_in(arena, is_in_part(node, request, shard) ? state : CURSOR_NONE);
}

// NULL, or what is wrong with the cursor.
static const char *cursor_fault(struct node *node, const struct request *request,
                                struct arena *arena, struct cursor *out)
{
    static const char corrupt[] = "changes: the cursor is corrupt: pass the bytes of an earlier "
                                  "reply, or start again without a cursor";

    if (cursor_decode(request->feed.cursor, arena, out))
        return corrupt;
    if (out->runs * (node->topology->shards / out->shards) >
        cursor_runs_max(node->topology->shards))
        return "changes: the cursor would be too large for the doubled shards: start again without "
               "a cursor";
    if (out->cluster != node->topology->cluster)
        return "changes: the cursor belongs to another cluster: start again without a cursor";
    if (out->filter != filter_of(node, request))
        return "changes: the cursor belongs to a feed with another bucket, prefix or part";
    for (uint32_t shard = 0; shard < out->shards; shard++) {
        if (is_in_part(node, request, shard) != (out->places[shard].state != CURSOR_NONE))
            return corrupt;
    }
    return out->shards < topology_first_shards(node->topology) ? corrupt : NULL;
}

int start_cursor(struct node *node, const struct request *request, struct arena *arena,
                 struct cursor *out, const char **out_text)
{
    if (!request->feed.cursor.size) {
        cursor_create(node, request, arena, out);
        return 0;
    }
    *out_text = cursor_fault(node, request, arena, out);
    return *out_text ? ERR_INVALID : 0;
}
