// SPDX-License-Identifier: Apache-2.0
// What this node itself holds, for whoever compares the copies of a shard: clock, counts and digest
// of each replica as of one moment, and the keys of one with the dots of their versions. Nothing is
// forwarded and nothing waits for the log: it is no answer to a reader.
#include "node/core/admin/held.h"

#include "node/core/quorum/deadlines.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/reply.h"
#include "node/core/shard/copies.h"

enum { REPLICAS_PAGE_BYTES = 512 << 10 };

static void replica_look(const struct node *node, uint32_t shard, struct replica_view *out)
{
    struct store_shard replica;

    store_shard(node->store, shard, &replica);
    *out = (struct replica_view){.shard = shard,
                                 .owner = owner_is_self(node, shard),
                                 .complete = node_serves(node, shard),
                                 .keys = replica.keys,
                                 .bytes = replica.bytes,
                                 .digest = replica.digest,
                                 .dots = replica.dots,
                                 .unknown = replica.unknown,
                                 .clock = *store_clock(node->store, shard)};
}

// Leaves out shards of which there is nothing here and need not be.
void replicas_request(struct node *node, const struct origin *origin, const struct request *request)
{
    struct reply *reply = reply_new(node, METHOD_REPLICAS);
    uint32_t wanted = request->list.items_max ? request->list.items_max : SCAN_ITEMS_MAX;
    uint32_t shard = request->list.shard;
    size_t bytes = 0;

    if (shard_refused(node, origin, request))
        return;
    reply->replicas.items = arena_alloc(&node->arena, wanted * sizeof *reply->replicas.items);
    for (; shard < node->topology->shards; shard++) {
        struct replica_view *view = &reply->replicas.items[reply->replicas.count];

        if (reply->replicas.count == wanted || bytes > REPLICAS_PAGE_BYTES)
            break;
        replica_look(node, shard, view);
        if (!view->owner && view->clock.count == 0 && view->keys == 0)
            continue;
        bytes += sizeof *view + view->clock.count * sizeof *view->clock.runs;
        reply->replicas.count += 1;
    }
    reply->more = shard < node->topology->shards;
    reply_send(node, origin, reply);
}

// A member also lists the dots of its expiry register, because a dump trusts a single replica for a
// key whose dots are the same on all.
static void key_look(struct node *node, const struct store_item *from, struct held_key *to)
{
    struct object object = deadlines_of_item(node, from);
    struct store_view lifetime;
    struct key key;

    object_expire(&object, node->expiry_ms);
    if (object.count && record_is_member(from->bucket, from->key) &&
        !key_locate(node, from->bucket, from->key, &key) && !deadlines_read(node, &key, &lifetime))
        object_merge(&node->arena,
                     &(struct merge_side){.versions = object.versions, .count = object.count},
                     &(struct merge_side){.versions = lifetime.object.versions,
                                          .count = lifetime.object.count},
                     &object);
    *to = (struct held_key){.tree_key =
                                arena_copy(&node->arena, slice_of(from->tree_key, TREE_KEY_SIZE)),
                            .bucket = from->bucket,
                            .key = from->key,
                            .dots = arena_alloc(&node->arena, object.count * sizeof *to->dots),
                            .dot_count = object.count};
    for (uint32_t i = 0; i < object.count; i++)
        to->dots[i] = object.versions[i].dot;
}

void held_request(struct node *node, const struct origin *origin, const struct request *request)
{
    struct store_scan scan = {.shard = request->list.shard,
                              .after = request->list.after.size ? request->list.after.data : NULL,
                              .items_max = request->list.items_max ? request->list.items_max
                                                                   : SCAN_ITEMS_MAX,
                              .bytes_max = SCAN_BYTES_MAX};
    struct reply *reply = reply_new(node, METHOD_HELD);
    struct store_shard replica;
    struct store_page page;
    int err;

    if (shard_refused(node, origin, request))
        return;
    err = store_scan(node->store, &scan, &node->arena, &page);
    if (err) {
        reply_error(node, origin, METHOD_HELD, err, err_text(err));
        return;
    }
    reply->keys.items = arena_alloc(&node->arena, page.count * sizeof *reply->keys.items);
    reply->keys.count = page.count;
    for (uint32_t i = 0; i < page.count; i++)
        key_look(node, &page.items[i], &reply->keys.items[i]);
    store_shard(node->store, scan.shard, &replica);
    if (!replica.unknown && !page.broken && !page.has_corrupt)
        reply->keys.epoch = node->topology->epoch;
    reply->more = page.more;
    if (page.count)
        reply->after = reply->keys.items[page.count - 1].tree_key;
    reply_send(node, origin, reply);
}
