// SPDX-License-Identifier: Apache-2.0
#include "node/store/write/provisional.h"

#include "base/err.h"
#include "node/data/placeholder.h"
#include "node/store/write/write_state.h"

bool provisional_gather(struct store *store, struct buffer *out)
{
    struct write_state *state = store->writes;

    if (!state->provisional.changed)
        return false;
    state->provisional.changed = false;
    buffer_add_u8(out, state->has_placeholders);
    buffer_add_slice(out, buffer_slice(&state->provisional.keys));
    return true;
}

void provisional_load(struct store *store, struct slice body)
{
    struct write_state *state = store->writes;
    struct reader reader = reader_of(body);

    state->has_placeholders = reader_u8(&reader);
    while (reader_left(&reader) >= TREE_KEY_SIZE)
        key_set_add(&state->provisional, reader_slice(&reader, TREE_KEY_SIZE).data);
    state->provisional.changed = false;
}

void provisional_follow(struct store *store, const struct change *change, const struct object *next)
{
    struct key_set *keys = &store->writes->provisional;

    if (object_provisional(change->key.bucket, next))
        key_set_add(keys, change->tree_key);
    else if (keys->keys.size)
        key_set_remove(keys, change->tree_key);
}

// A listed key may have changed while release 0.3 ran, so its record decides.
int store_provisional_next(struct store *store, uint32_t shard, const uint8_t *after,
                           struct arena *arena, struct store_item *out)
{
    struct key_range range = shard_range(shard, store->shards);
    const uint8_t *tree_key;

    range_pass(&range, after);
    while ((tree_key = key_set_next(&store->writes->provisional, &range))) {
        struct key key = key_of_tree(tree_key, store->shards);
        struct store_item item = {0};
        struct lookup found;
        int err = object_of_key(store, &key, &found, arena, &item);

        if (err)
            return err;
        if (object_provisional(item.bucket, &item.object)) {
            object_strip(&item.object, &store->replicas[shard].clock);
            *out = item;
            return 0;
        }
        key_set_remove(&store->writes->provisional, item.tree_key);
    }
    return ERR_NOT_FOUND;
}

// Repair delivers the dots of overwritten writes without their values. If the key is absent before
// and after, this replica cannot tell a series of placeholders from a put and its delete. A single
// dot is a client's delete unless it is a placeholder, ends one, or had been overwritten already.
// Its coordinator knows whether a write that ends a placeholder is a delete.
void provisional_classify(struct store *store, struct change *change, const struct object *next)
{
    struct write_state *state = store->writes;
    struct slice bucket = change->key.bucket;
    uint64_t placeholders = 0;

    if (!bucket_class_of(bucket)->is_placeholder || !object_is_absent(bucket, &change->old) ||
        !object_is_absent(bucket, next))
        return;
    if (next->count && !state->has_placeholders)
        state->has_placeholders = state->provisional.changed = true;
    for (uint32_t i = 0; i < next->count; i++)
        placeholders += clock_contains(&change->dots, next->versions[i].dot);
    if (placeholders == clock_size(&change->dots))
        change->kind = STORE_CHANGE_PLACEHOLDER;
    else if (state->has_placeholders && (clock_size(&change->dots) > 1 ||
                                         (object_provisional(bucket, &change->old) &&
                                          !clock_last(&change->dots, store->actor)) ||
                                         clock_overlaps(&change->old.rest, &change->dots)))
        change->kind = STORE_CHANGE_AMBIGUOUS;
}
