// SPDX-License-Identifier: Apache-2.0
#include "node/core/feed/giving.h"

#include "node/core/quorum/answer.h"
#include "node/core/quorum/deadlines.h"
#include "node/core/shard/copies.h"
#include "node/data/placeholder.h"

// Versions count for more than their bytes, so that a reply has a bounded number of them.
enum { VERSION_BYTES = 64 };

bool giving_wants(const struct giving *giving, struct slice bucket, struct slice key)
{
    const struct feed_ask *ask = &giving->ask;
    struct slice name;

    if (!ask->bucket.size)
        return true;
    if (!slice_equal(bucket, ask->bucket))
        return false;
    name = group_name(bucket, key);
    return name.size >= ask->prefix.size &&
           slice_equal(slice_of(name.data, ask->prefix.size), ask->prefix);
}

bool giving_has_room(const struct giving *giving, uint32_t keys_max)
{
    return giving->keys < keys_max && giving->bytes < giving->ask.bytes_max;
}

int giving_add(struct giving *giving, const struct key *key, const struct object *stored)
{
    struct feed_record record = {{.kind = FEED_PUT, .bucket = key->bucket, .key = key->key},
                                 .object = object_seen(giving->node, key->shard, stored)};
    size_t before = giving->events.size;
    uint8_t tree_key[TREE_KEY_SIZE];

    if (stored->count && record_is_member(key->bucket, key->key)) {
        struct store_view lifetime;
        int err = deadlines_read(giving->node, key, &lifetime);

        if (err)
            return err;
        record.object = deadlines_apply(giving->node, &lifetime.object, &record.object);
    }
    giving->is_quiet &= object_is_absent(key->bucket, stored);
    record.is_quiet = giving->is_quiet;
    key_tree(key, tree_key);
    record.event.hash = feed_hash(tree_key);
    feed_record_encode(&record, &giving->events);
    giving->keys += 1;
    giving->bytes += giving->events.size - before + (size_t)stored->count * VERSION_BYTES;
    return 0;
}

int giving_read(struct giving *giving, const struct key *key)
{
    struct node *node = giving->node;
    struct store_view view;
    uint64_t before = store_cache(node->store)->reads, ticket;
    size_t bytes = 0;
    int err;

    if (giving->reads >= STORE_BURST_READS)
        return ERR_AGAIN;
    ticket = store_fetch_item(node->store, key, &bytes);
    ticket = ticket_join(ticket, store_fetch_verify(node->store, key));
    if (ticket && giving->keys && !giving->only_fetches)
        return ERR_AGAIN;
    if (giving->only_fetches) {
        giving->ticket = ticket_join(giving->ticket, ticket);
        giving->reads += store_cache(node->store)->reads - before;
        giving->keys += 1;
        giving->bytes += bytes;
        return 0;
    }
    err = store_read(node->store, key, &node->arena, &view);
    // Only another replica can repair a broken block, so a sole replica would wait for ever.
    if (!err && view.object.count && !copy_is_alone(node, key->shard))
        err = store_verify(node->store, key);
    return err ? err : giving_add(giving, key, &view.object);
}
