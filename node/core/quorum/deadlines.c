// SPDX-License-Identifier: Apache-2.0
#include "node/core/quorum/deadlines.h"

#include "node/core/quorum/answer.h"
#include "node/core/runtime/owners.h"

int deadlines_read(struct node *node, const struct key *record, struct store_view *out)
{
    struct key key = lifetime_key(&node->arena, record);
    int err = store_read(node->store, &key, &node->arena, out);

    if (err)
        *out = (struct store_view){0};
    return err;
}

struct object deadlines_apply(struct node *node, const struct object *lifetime,
                              const struct object *record)
{
    struct lifetime decoded = lifetime_decode(&node->arena, lifetime);

    return lifetime_apply(&node->arena, &decoded, record);
}

struct object deadlines_of_item(struct node *node, const struct store_item *item)
{
    struct store_view lifetime;
    struct key key;

    if (record_is_lifetime(item->bucket, item->key))
        return (struct object){.rest = item->object.rest};
    if (!record_is_member(item->bucket, item->key))
        return item->object;
    key = key_locate_tree(node, item->tree_key);
    key.bucket = item->bucket;
    key.key = item->key;
    (void)deadlines_read(node, &key, &lifetime);
    return deadlines_apply(node, &lifetime.object, &item->object);
}

static void lifetime_place(struct node *node, const struct key *record, uint8_t out[TREE_KEY_SIZE])
{
    struct key key = lifetime_key(&node->arena, record);

    key_tree(&key, out);
}

int deadlines_attach(struct node *node, const struct key *record, struct buffer *answer,
                     uint64_t *position)
{
    uint8_t place[TREE_KEY_SIZE];
    struct store_view view;
    int err = deadlines_read(node, record, &view);

    if (!view.object.count)
        return err;
    lifetime_place(node, record, place);
    buffer_add(answer, place, sizeof place);
    view.object = object_seen(node, record->shard, &view.object);
    object_encode(&view.object, answer);
    *position = view.position > *position ? view.position : *position;
    return 0;
}

struct lifetime deadlines_attached(struct node *node, const struct buffer *attached)
{
    struct reader reader = reader_of(buffer_slice(attached));
    struct object object = {0};

    (void)lifetime_attachment_next(&reader, &node->arena, &object);
    return lifetime_decode(&node->arena, &object);
}

// Groups with the same hash are interleaved, so the reader passes only lower hashes.
void deadlines_take(struct node *node, struct reader *attached, const struct key *record,
                    struct object *lifetime)
{
    struct reader reader = *attached;
    uint8_t place[TREE_KEY_SIZE];

    if (!reader_left(&reader))
        return;
    lifetime_place(node, record, place);
    while (reader_left(&reader) && bytes_u64_big(reader.at) <= bytes_u64_big(place)) {
        const uint8_t *found = reader.at;
        struct object object;

        check(lifetime_attachment_next(&reader, &node->arena, &object));
        if (bytes_u64_big(found) < bytes_u64_big(place))
            *attached = reader;
        else if (memcmp(found, place, sizeof place) == 0)
            answer_merge_into(node, lifetime, &object);
    }
}

static void answer_lifetime_take(struct node *node, const struct poll *poll, uint32_t rank,
                                 struct object *lifetime)
{
    struct reader reader = reader_of(buffer_slice(&poll->answers[rank].object));
    struct object object;
    struct page page;

    if (poll->answers[rank].state != ANSWER_OK)
        return;
    check((poll->range.items_max ? page_decode(&reader, &node->arena, &page)
                                 : object_decode(&reader, &node->arena, &object)) == 0);
    deadlines_take(node, &reader, &poll->key, lifetime);
}

struct object deadlines_merge(struct node *node, const struct poll *poll)
{
    struct object lifetime = {.rest = clock_in(&node->arena)};
    bool has_any = poll->range.items_max ? bucket_class_of(poll->key.bucket)->has_kinds
                                         : record_is_member(poll->key.bucket, poll->key.key);

    for (uint32_t rank = 0; has_any && rank < poll->answer_count; rank++)
        answer_lifetime_take(node, poll, rank, &lifetime);
    return lifetime;
}

bool deadlines_agree(struct node *node, const struct poll *poll)
{
    struct object merged = deadlines_merge(node, poll);

    for (uint32_t rank = 0; merged.count && rank < poll->answer_count; rank++) {
        struct object own = {.rest = clock_in(&node->arena)};

        answer_lifetime_take(node, poll, rank, &own);
        if (!object_same_versions(&own, &merged))
            return false;
    }
    return true;
}

static uint64_t digest_of(struct node *node, struct object stored, uint64_t ended_ms)
{
    struct lifetime lifetime = lifetime_decode(&node->arena, &stored);

    return lifetime_digest(&node->arena, &lifetime, ended_ms);
}

bool deadlines_confirm_omissions(struct node *node, const struct poll *poll)
{
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];
        struct object own = {.rest = clock_in(&node->arena)};
        uint64_t ended_ms =
            answer->state == ANSWER_OK ? page_omitted_ms(buffer_slice(&answer->object)) : 0;

        if (!ended_ms)
            continue;
        answer_lifetime_take(node, poll, rank, &own);
        if (ended_ms > node->expiry_ms ||
            digest_of(node, own, ended_ms) !=
                digest_of(node, deadlines_merge(node, poll), ended_ms))
            return false;
    }
    return true;
}

struct object deadlines_of_read(struct node *node, const struct poll *poll,
                                const struct object *merged)
{
    struct object lifetime = deadlines_merge(node, poll);

    return lifetime.count ? deadlines_apply(node, &lifetime, merged) : *merged;
}
