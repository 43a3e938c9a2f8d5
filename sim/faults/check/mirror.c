// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/mirror.h"

#include "base/check.h"
#include "node/data/group.h"

#include <stdlib.h>

void mirror_done(struct mirror *mirror)
{
    free(mirror->keys);
    table_done(&mirror->by_hash);
    buffer_done(&mirror->scratch);
    arena_done(&mirror->arena);
}

static bool bit_of(const uint8_t *bits, uint32_t hash)
{
    return bits[hash / 8] >> hash % 8 & 1;
}

bool mirror_is_swept(const struct mirror *mirror, uint32_t hash)
{
    return bit_of(mirror->is_swept, hash);
}

const struct mirror_key *mirror_find(const struct mirror *mirror, const struct key *key)
{
    return table_find(&mirror->by_hash, key->high);
}

const struct version *mirror_version(const struct object *object, struct dot dot)
{
    for (uint32_t i = 0; i < object->count; i++) {
        if (dot_compare(object->versions[i].dot, dot) == 0)
            return &object->versions[i];
    }
    return NULL;
}

// The name under which the store has the record of an event.
static struct slice stored_name(struct mirror *mirror, const struct feed_event *event)
{
    uint8_t rest[1 + KEY_SIZE_MAX] = {event->type == FEED_HASH   ? GROUP_HASH
                                      : event->type == FEED_ZSET ? GROUP_SORTED
                                                                 : GROUP_SET};

    if (event->type == FEED_PLAIN)
        return event->key;
    if (event->field.size)
        memcpy(rest + 1, event->field.data, event->field.size);
    mirror->scratch.size = 0;
    group_encode(event->key, slice_of(rest, event->type == FEED_STRING ? 0 : 1 + event->field.size),
                 &mirror->scratch);
    return buffer_slice(&mirror->scratch);
}

static struct mirror_key *key_of(struct mirror *mirror, const struct feed_event *event)
{
    uint8_t tree_key[TREE_KEY_SIZE];
    struct mirror_key *entry;
    struct key key;

    check(key_make(mirror->seed, 1, event->bucket, stored_name(mirror, event), &key) == 0);
    key_tree(&key, tree_key);
    if (event->hash != feed_hash(tree_key))
        mirror->calls.wrong(mirror->calls.data, &key, "has another key's hash");
    entry = table_find(&mirror->by_hash, key.high);
    if (entry)
        return entry;
    entry = arena_new(&mirror->arena, sizeof *entry);
    key.bucket = arena_copy(&mirror->arena, key.bucket);
    key.key = arena_copy(&mirror->arena, key.key);
    *entry =
        (struct mirror_key){.key = key, .hash = event->hash, .removed = clock_in(&mirror->arena)};
    table_set(&mirror->by_hash, key.high, entry);
    if (!(mirror->count & (mirror->count - 1)))
        mirror->keys = memory_grow(mirror->keys, (2 * mirror->count + 1) * sizeof(void *));
    mirror->keys[mirror->count++] = entry;
    return entry;
}

void mirror_replace(struct mirror *mirror, struct mirror_key *entry, const struct object *object)
{
    for (uint32_t i = 0; i < entry->object.count; i++) {
        const struct version *old = &entry->object.versions[i];

        if (mirror_version(object, old->dot))
            continue;
        if (mirror->calls.removed(mirror->calls.data, entry, old, entry->awaits_put) &&
            !entry->awaits_put)
            (void)clock_add(&entry->removed, old->dot);
    }
    for (uint32_t i = 0; i < object->count; i++) {
        if (clock_contains(&entry->removed, object->versions[i].dot))
            mirror->calls.returned(mirror->calls.data, &entry->key);
    }
    if (!entry->awaits_put && !object_same_versions(&entry->object, object))
        entry->previous = entry->object;
    object_copy(&mirror->arena, object, &entry->object);
    entry->awaits_put = false;
}

// Ranges are shards, and a simulated cluster has far fewer than 8192 of them.
static void range_apply(struct mirror *mirror, const struct feed_event *event)
{
    bool is_reset = event->kind == FEED_RESET;

    check(event->first % 8 == 0 && event->last % 8 == 7 && event->last <= FEED_HASH_MAX);
    if (!is_reset &&
        !(bit_of(mirror->is_open, event->first) && bit_of(mirror->is_open, event->last)))
        mirror->calls.wrong(mirror->calls.data, NULL, "a sweep comes without a reset");
    for (uint32_t at = event->first / 8; at <= event->last / 8; at++) {
        mirror->open_count += (uint32_t)(is_reset - (mirror->is_open[at] != 0));
        mirror->is_open[at] = is_reset ? UINT8_MAX : 0;
        mirror->is_swept[at] = is_reset ? 0 : UINT8_MAX;
    }
    for (size_t i = 0; i < mirror->count; i++) {
        struct mirror_key *entry = mirror->keys[i];

        if (entry->hash < event->first || entry->hash > event->last)
            continue;
        if (is_reset) {
            entry->awaits_put = true;
            entry->removed.count = entry->previous.count = 0;
        } else if (entry->awaits_put) {
            mirror_replace(mirror, entry, &(struct object){0});
        }
    }
}

const struct mirror_key *mirror_apply(struct mirror *mirror, const struct feed_event *event)
{
    struct object object = {.versions = event->versions, .count = event->version_count};
    struct mirror_key *entry;

    if (event->kind == FEED_MARK && mirror->open_count)
        mirror->calls.wrong(mirror->calls.data, NULL, "a mark comes between a reset and its sweep");
    if (event->kind == FEED_RESET || event->kind == FEED_SWEEP)
        range_apply(mirror, event);
    if (event->kind != FEED_PUT && event->kind != FEED_DELETE)
        return NULL;
    if (event->later_count) {
        object.count += event->later_count;
        object.versions = arena_alloc(&mirror->arena, object.count * sizeof *object.versions);
        object.versions[0] = event->versions[0];
        memcpy(object.versions + 1, event->later, event->later_count * sizeof *event->later);
    }
    entry = key_of(mirror, event);
    mirror_replace(mirror, entry, &object);
    return entry;
}
