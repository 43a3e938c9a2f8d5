// SPDX-License-Identifier: Apache-2.0
#include "node/core/fetch/needs.h"

#include "node/core/admin/api.h"
#include "node/core/feed/api.h"
#include "node/core/repair/api.h"
#include "node/core/runtime/owners.h"
#include "node/core/shard/copies.h"
#include "node/core/types/api.h"

static uint32_t items_max(const struct request *request)
{
    return request->list.items_max && request->list.items_max < SCAN_ITEMS_MAX
               ? request->list.items_max
               : SCAN_ITEMS_MAX;
}

// A Redis key without this record may be of another type, which its other records show.
static uint64_t key_fetch(struct node *node, const struct key *key)
{
    size_t bytes;
    uint64_t ticket = store_fetch_key(node->store, key, &bytes);

    return ticket || bytes || !bucket_class_of(key->bucket)->has_kinds
               ? ticket
               : store_fetch_glance(node->store, key);
}

static uint64_t group_fetch(struct node *node, const struct request *request, const struct key *key)
{
    struct range range = {.items_max = items_max(request),
                          .has_after = request->list.after.size == TREE_KEY_SIZE};

    if (request_is_ordered(request))
        return ordered_fetch_request(node, request, key, range.items_max);
    if (range.has_after)
        memcpy(range.after, request->list.after.data, TREE_KEY_SIZE);
    return request->list.counts ? store_fetch_tally(node->store, key)
                                : range_fetch(node, key, &range);
}

// A shard begins at the same tree key whichever number of shards the client counts with.
static uint64_t scan_fetch(struct node *node, const struct request *request)
{
    uint32_t shards = node->topology->shards;
    struct store_scan scan = {
        .shard = request->list.shard, .items_max = items_max(request), .bytes_max = SCAN_BYTES_MAX};
    uint8_t last[TREE_KEY_SIZE];

    if (request->list.after.size == TREE_KEY_SIZE) {
        scan.after = request->list.after.data;
        scan.shard = key_tree_shard(scan.after, shards);
        key_shard_last(scan.shard, shards, last);
        if (memcmp(scan.after, last, TREE_KEY_SIZE) == 0)
            scan.shard = key_shard_behind(scan.shard, shards);
    }
    return scan.shard < shards && node_holds(node, scan.shard)
               ? store_fetch_scan(node->store, &scan, NULL)
               : 0;
}

static uint64_t keys_fetch(struct node *node, const struct request *request)
{
    const struct store_list list = {.seed = node->topology->seed,
                                    .bucket = request->bucket,
                                    .prefix = request->list.prefix,
                                    .behind = request->list.behind,
                                    .after = request->list.after,
                                    .items_max = items_max(request)};

    if (request->list.after.size == TREE_KEY_SIZE) // there is no index
        return scan_fetch(node, request);
    if (list.bucket.size == 0 || list.bucket.size > BUCKET_SIZE_MAX ||
        list.prefix.size > KEY_SIZE_MAX || list.behind.size > KEY_SIZE_MAX ||
        list.after.size > STORE_PLACE_MAX)
        return 0;
    return store_fetch_list(node->store, &list, &node->arena);
}

uint64_t request_fetch(struct node *node, const struct request *request, const struct key *key)
{
    if (!node->topology)
        return 0;
    if (request->method == METHOD_SIZES)
        return census_fetch(node, request);
    if (!key)
        return request->method == METHOD_KEYS ? keys_fetch(node, request)
                                              : scan_fetch(node, request);
    return request->method == METHOD_GROUP ? group_fetch(node, request, key) : key_fetch(node, key);
}

static uint64_t replica_fetch(struct node *node, const struct message *message)
{
    struct range range = {.items_max = message->replica.items_max,
                          .has_after = message->replica.after.size == TREE_KEY_SIZE,
                          .question = message->payload};
    struct key key;
    size_t bytes;

    if (range_locate(node, message->replica.bucket, message->replica.key, message->replica.after,
                     &key))
        return 0;
    if (message->kind == MESSAGE_TALLY)
        return store_fetch_tally(node->store, &key);
    if (message->kind != MESSAGE_RANGE)
        return store_fetch_key(node->store, &key, &bytes);
    if (range.has_after)
        memcpy(range.after, message->replica.after.data, TREE_KEY_SIZE);
    return range.question.size ? ordered_fetch(node, &key, &range)
                               : range_fetch(node, &key, &range);
}

// CONFIRM has many keys and never waits, so that the cached ones are answered at once (confirm.c).
uint64_t message_fetch(struct node *node, uint64_t from, const struct message *message)
{
    switch (message->kind) {
    case MESSAGE_APPLY:
    case MESSAGE_READ:
    case MESSAGE_RANGE:
    case MESSAGE_TALLY:
        return node->topology ? replica_fetch(node, message) : 0;
    case MESSAGE_SYNC:
    case MESSAGE_SYNCED:
    case MESSAGE_FILL:
    case MESSAGE_FILLED:
        return repair_fetch(node, from, message);
    case MESSAGE_FEED:
        return source_fetch(node, message);
    default:
        return 0;
    }
}
