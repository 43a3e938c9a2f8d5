// SPDX-License-Identifier: Apache-2.0
#include "node/core/feed/events.h"

#include "node/core/quorum/answer.h"
#include "node/core/quorum/read_repair.h"
#include "node/core/types/api.h"
#include "node/data/feed_ask.h"
#include "node/data/item_mark.h"
#include "node/data/typed_text.h"

int events_append(struct node *node, struct events *events, struct slice bytes, uint32_t keys_max)
{
    struct reader reader = reader_of(bytes);
    uint32_t count = 0, keys = 0;

    for (; reader_left(&reader); count++) {
        struct feed_record record;

        if (feed_record_decode(&reader, &node->arena, &record))
            return ERR_PROTOCOL;
        keys += record.event.kind == FEED_PUT;
    }
    if (keys > keys_max)
        return ERR_PROTOCOL;
    buffer_add_slice(&events->bytes, bytes);
    events->count += count;
    events->keys += keys;
    return 0;
}

// A Redis key, with the field or member that the record stands for, and its one value.
static void redis_show(struct node *node, struct feed_event *event, struct object *object)
{
    enum group_kind kind = group_kind_of(event->key);
    struct slice group, rest;
    struct version shown;

    if (group_decode(event->key, &group, &rest))
        return;
    event->type = kind == GROUP_HASH ? FEED_HASH : kind == GROUP_SET ? FEED_SET : FEED_STRING;
    event->key = group;
    if (rest.size)
        event->field = slice_of(rest.data + 1, rest.size - 1);
    object->count = typed_text_of(object->versions, object->count, &node->arena, &shown);
    if (object->count)
        object->versions[0] = shown;
}

// While a transaction has marked an item, the old image is shown. The write that removes the mark
// has its own event.
static void item_show(struct node *node, struct slice bucket, struct object *object)
{
    struct version *version = object->versions;
    struct item_mark mark;
    struct slice text;

    if (!object->count || !typed_is_text(version->value))
        return;
    text = slice_of(version->value.data + 1, version->value.size - 1);
    if (!item_is_marked(bucket, text) || item_mark_read(text, &mark))
        return;
    node->scratch.size = 0;
    typed_write_text(mark.old.value, &node->scratch);
    version->value = arena_copy(&node->arena, buffer_slice(&node->scratch));
    version->expires_ms = mark.old.expires_ms;
    object->count = mark.old.value.size > 0;
    *object = object_unexpired(node, object);
}

static void key_show(struct node *node, struct feed_record *record, bool raw,
                     enum conflict_rule rule)
{
    struct feed_event *event = &record->event;
    struct object object = object_unexpired(node, &record->object);

    if (!raw && bucket_is_redis(event->bucket)) {
        redis_show(node, event, &object);
    } else if (!raw) {
        object = object_shown(node, &object, bucket_is_typed(event->bucket) ? CONFLICT_LWW : rule);
        item_show(node, event->bucket, &object);
    }
    event->kind = object.count ? FEED_PUT : FEED_DELETE;
    event->versions = object.versions;
    event->version_count = object.count;
    if (object.count && event->type == FEED_PLAIN)
        event->token = context_token(node, event->bucket, event->key, &record->object.rest);
}

struct feed_page events_show(struct node *node, const struct events *events, bool raw,
                             enum conflict_rule rule)
{
    struct reader reader = reader_of(arena_copy(&node->arena, buffer_slice(&events->bytes)));
    struct feed_page page = {.count = events->count, .time_ms = node->wall_ms};

    page.events = arena_alloc(&node->arena, (page.count + 1) * sizeof *page.events);
    for (uint32_t i = 0; i < page.count; i++) {
        struct feed_record record;

        check(feed_record_decode(&reader, &node->arena, &record) == 0);
        if (record.event.kind == FEED_PUT)
            key_show(node, &record, raw, rule);
        page.events[i] = record.event;
    }
    return page;
}
