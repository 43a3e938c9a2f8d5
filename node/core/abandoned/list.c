// SPDX-License-Identifier: Apache-2.0
#include "node/core/abandoned/list.h"

#include "node/core/abandoned/abandoned.h"
#include "node/core/abandoned/state.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/wait.h"
#include "node/core/time/api.h"
#include "node/data/counter.h"
#include "node/data/expiry/lifetime.h"
#include "node/data/hash.h"
#include "node/data/plain_commit.h"

#include <stdlib.h>

enum { COMMIT_SHARE = 16 }; // puts; a commit with more of them is large

static const char abandoned_meta[] = "abandoned";

#define STORED_FIELDS(put)                                                                         \
    {                                                                                              \
        &(put)->op, &(put)->coordinator, &(put)->dot.actor, &(put)->dot.counter,                   \
            &(put)->value_hash, &(put)->since_ms, &(put)->until_stamp, &(put)->fate.stamp,         \
            &(put)->fate.deadline_ms, &(put)->later.actor, &(put)->later.counter, NULL             \
    }

void list_drop(struct abandoned_list *list, uint32_t at)
{
    *filter_at(list, &list->puts[at]->key) -= 1;
    free(list->puts[at]);
    list->count -= 1;
    memmove(&list->puts[at], &list->puts[at + 1], (list->count - at) * sizeof(void *));
    list->has_changed = true;
}

static bool is_idle(const struct abandoned *put)
{
    return !put->fate.stamp || put->is_waiting;
}

// A full list forgets the oldest idle put, if there is one. Large commits go first, so that one
// request cannot displace all others. The puts of a commit are adjacent.
static uint32_t list_victim(const struct abandoned_list *list)
{
    for (uint32_t at = 0; at + COMMIT_SHARE < list->count; at += COMMIT_SHARE) {
        if (is_idle(list->puts[at]) && list->puts[at]->op == list->puts[at + COMMIT_SHARE]->op)
            return at;
    }
    for (uint32_t at = 0; at < list->count; at++) {
        if (is_idle(list->puts[at]))
            return at;
    }
    return 0;
}

static void list_append(struct node *node, const struct abandoned *fields)
{
    struct slice bucket = fields->key.bucket, name = fields->key.key;
    struct abandoned *put = memory_new(sizeof *put + bucket.size + name.size);
    struct abandoned_list *list = node->abandoned->list;

    if (!list)
        list = node->abandoned->list = memory_new(sizeof *list);
    if (list->count == ABANDONED_MAX)
        list_drop(list, list_victim(list));
    *put = *fields;
    put->key.bucket.data = memcpy(put->names, bucket.data, bucket.size);
    put->key.key.data = memcpy(put->names + bucket.size, name.data, name.size);
    put->number = ++list->added;
    put->known_us = put->dot.counter ? node->now_us : 0;
    *filter_at(list, &put->key) += 1;
    list->puts[list->count++] = put;
    list->has_changed = true;
}

void list_save(struct node *node)
{
    struct abandoned_list *list = node->abandoned->list;
    struct buffer bytes = {0};

    if (!list->has_changed || !wait_durable(node, list->position))
        return;
    for (uint32_t i = 0; i < list->count; i++) {
        const struct abandoned *put = list->puts[i];
        const uint64_t *fields[] = STORED_FIELDS(put);

        for (size_t k = 0; fields[k]; k++)
            buffer_add_varint(&bytes, *fields[k]);
        buffer_add_varint(&bytes, put->index << 8 | put->key.bucket.size); // 0 before format 6
        buffer_add_slice(&bytes, put->key.bucket);
        buffer_add_varint(&bytes, put->key.key.size);
        buffer_add_slice(&bytes, put->key.key);
    }
    if (!store_meta_put(node->store, abandoned_meta, buffer_slice(&bytes), &list->position))
        list->has_changed = false;
    for (uint32_t i = 0; !list->has_changed && i < list->count; i++) {
        if (list->puts[i]->position == UINT64_MAX)
            list->puts[i]->position = list->position;
    }
    buffer_done(&bytes);
}

void abandoned_load(struct node *node)
{
    struct buffer bytes = {0};
    struct reader reader;

    (void)store_meta_get(node->store, abandoned_meta, &bytes);
    reader = reader_of(buffer_slice(&bytes));
    while (node->topology && reader_left(&reader) && !reader.failed) {
        struct abandoned put = {0};
        uint64_t *fields[] = STORED_FIELDS(&put);
        struct slice bucket, name;
        uint64_t packed;

        for (size_t k = 0; fields[k]; k++)
            *fields[k] = reader_varint(&reader);
        packed = reader_varint(&reader);
        put.index = packed >> 8;
        bucket = reader_slice(&reader, packed & UINT8_MAX);
        name = reader_slice(&reader, reader_varint(&reader));
        if (!reader.failed && !key_locate(node, bucket, name, &put.key))
            list_append(node, &put);
    }
    buffer_done(&bytes);
}

// A timestamp below those of all writes that the coordinator's process `life` makes from now on.
// An exit is reported at once, so the bound from its clock would often exclude the put itself.
static uint64_t stamp_bound(const struct node *node, uint64_t coordinator, uint64_t life)
{
    const struct peer *peer = peer_find(node, coordinator);

    if (peer && (peer->has_exited || (peer->life && peer->life != life)))
        return UINT64_MAX;
    return clocks_stamp_bound(node, coordinator);
}

static bool is_tracked(const struct poll *poll)
{
    return poll->op.origin.kind == ORIGIN_CLIENT &&
           write_stores_value(poll->op.method, poll->key.bucket);
}

static struct abandoned entry_of(const struct node *node, const struct poll *poll,
                                 uint64_t coordinator, struct dot dot)
{
    return (struct abandoned){.op = poll->op.id,
                              .coordinator = coordinator,
                              .dot = dot,
                              .since_ms = node->wall_ms - op_age_us(node, &poll->op) / 1000,
                              .until_stamp = stamp_bound(node, coordinator, dot.actor),
                              .key = poll->key};
}

void abandoned_add_own(struct node *node, const struct put *put)
{
    struct abandoned entry = entry_of(node, &put->poll, node->settings.self.id, put->dot);
    struct reader commit = reader_of(buffer_slice(&put->delta));

    if (!is_tracked(&put->poll))
        return;
    if (!put->is_commit)
        list_append(node, &entry);
    for (struct written at; put->is_commit && written_next(&commit, &node->arena, &at);) {
        entry.dot.counter = at.delta.dots.runs->first;
        if (!delta_deletes(&at.delta) && !record_is_lifetime(at.bucket, at.key) &&
            !key_locate(node, at.bucket, at.key, &entry.key))
            list_append(node, &entry);
    }
    list_save(node);
}

void abandoned_add_forwarded(struct node *node, const struct forward *forward, uint64_t coordinator)
{
    struct abandoned entry =
        entry_of(node, &forward->poll, coordinator, (struct dot){.actor = forward->life});
    struct request_records records = request_records(&forward->request);

    if (!is_tracked(&forward->poll))
        return;
    for (const struct request *at = &records.record; request_records_next(&records);
         entry.index++) {
        entry.value_hash = at->method == METHOD_PUT ? hash_64(at->write.value) : 0;
        if (at->method != METHOD_DELETE && !key_locate(node, at->bucket, at->key, &entry.key))
            list_append(node, &entry);
    }
    list_save(node);
}

void abandoned_new(struct node *node)
{
    node->abandoned = memory_new(sizeof *node->abandoned);
}

void abandoned_done(struct node *node)
{
    struct abandoned_list *list = node->abandoned->list;

    while (list && list->count)
        list_drop(list, list->count - 1);
    if (list)
        table_done(&list->watches);
    free(list);
    free(node->abandoned->made);
    buffer_done(&node->abandoned->doubtful);
    free(node->abandoned);
}

bool abandoned_awaits_disk(const struct node *node, uint64_t group)
{
    const struct abandoned_list *list = node->abandoned->list;

    for (uint32_t i = 0; list && i < list->count; i++) {
        if (list->puts[i]->key.low == group && !wait_durable(node, list->puts[i]->position))
            return true;
    }
    return false;
}
