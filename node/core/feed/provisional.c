// SPDX-License-Identifier: Apache-2.0
#include "node/core/feed/provisional.h"

#include "node/core/conditional/api.h"
#include "node/core/runtime/owners.h"
#include "node/data/feed/feed_ask.h"
#include "node/data/hash.h"
#include "node/data/placeholder.h"

enum { PATIENCE_MS = 250 }; // a live coordinator has usually replaced its values by then

int provisional_give(struct giving *giving, uint32_t shard)
{
    struct node *node = giving->node;
    size_t before = giving->events.size;
    struct arena arena = {0};
    struct store_item item;
    int err;

    if (giving->only_fetches || !bucket_class_of(giving->ask.bucket)->is_provisional)
        return 0;
    err = store_provisional_next(node->store, shard, NULL, &arena, &item);
    while (!err && giving->events.size < node->settings.value_size_max / 2) {
        struct feed_record record = {
            .event.kind = FEED_MARK,
            .provisional = {item.key, object_provisional(item.bucket, &item.object)->dot}};

        if (giving_wants(giving, item.bucket, item.key))
            feed_record_encode(&record, &giving->events);
        arena_reset(&arena);
        err = store_provisional_next(node->store, shard, item.tree_key, &arena, &item);
    }
    arena_done(&arena);
    if (!err || err == ERR_NOT_FOUND)
        return 0;
    giving->events.size = before;
    return err;
}

// The cursor must fit into the next request.
static void entry_add(const struct node *node, const struct cursor_provisional *entry,
                      struct buffer *list)
{
    if (list->size < node->settings.value_size_max / 2)
        cursor_provisional_encode(entry, list);
}

// NULL if the entry is forged, or its shard is about to be sent in full.
static const struct cursor_place *place_of(struct node *node, const struct cursor *cursor,
                                           struct key *key)
{
    const struct cursor_place *place;

    if (key_locate(node, key->bucket, key->key, key))
        return NULL;
    place = &cursor->places[key_shard(key, cursor->shards)];
    return place->state >= CURSOR_SCAN ? place : NULL;
}

void provisional_note(struct node *node, const struct request *request, struct slice records,
                      struct cursor *cursor, struct arena *arena)
{
    struct reader reader = reader_of(records);
    struct cursor_provisional entry;
    struct table changed = {0};
    struct buffer list = {0};

    if (!records.size || !bucket_class_of(request->bucket)->is_provisional)
        return;
    while (reader_left(&reader)) {
        struct feed_record record;
        const struct version *version;

        check(feed_record_decode(&reader, &node->arena, &record) == 0);
        if (record.event.kind == FEED_MARK && !request->feed.raw)
            entry_add(node, &record.provisional, &list);
        if (record.event.kind != FEED_PUT)
            continue;
        table_set(&changed, hash_64(record.event.key), cursor);
        if (!request->feed.raw &&
            (version = object_provisional(record.event.bucket, &record.object)))
            entry_add(node, &(struct cursor_provisional){record.event.key, version->dot}, &list);
    }
    for (reader = reader_of(cursor->provisional); cursor_provisional_next(&reader, &entry);) {
        if (!table_find(&changed, hash_64(entry.key)) &&
            place_of(node, cursor, &(struct key){.bucket = request->bucket, .key = entry.key}))
            entry_add(node, &entry, &list);
    }
    cursor->provisional = arena_copy(arena, buffer_slice(&list));
    buffer_done(&list);
    table_done(&changed);
}

bool provisional_delays_mark(struct node *node, struct slice bucket, const struct cursor *cursor)
{
    struct reader reader = reader_of(cursor->provisional);
    struct cursor_provisional entry;
    bool delays = false;

    while (bucket_class_of(bucket)->is_provisional && cursor_provisional_next(&reader, &entry)) {
        struct key key = {.bucket = bucket, .key = entry.key};
        const struct cursor_place *place = place_of(node, cursor, &key);

        if (!place || !clock_contains(&place->goal, entry.dot))
            continue;
        delays = true;
        if (node->wall_ms - cursor->goal_ms >= PATIENCE_MS)
            leftover_report(node, &key);
    }
    return delays;
}
