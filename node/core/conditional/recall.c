// SPDX-License-Identifier: Apache-2.0
#include "node/core/conditional/recall.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/state.h"
#include "node/core/quorum/answer.h"

static struct recall *slot_of(const struct node *node, const struct task *task)
{
    return &node->conditional->recalls[line_of(&task->poll.key) % RECALLS];
}

void recall_begin(struct node *node, const struct task *task)
{
    const struct key *key = &task->poll.key;

    if (bucket_class_of(key->bucket)->locks_records)
        *slot_of(node, task) = (struct recall){
            .low = key->low, .high = key->high, .term = task->term, .task = task->poll.op.id};
}

void recall_end(struct node *node, const struct task *task, const struct version *versions,
                uint32_t count)
{
    struct recall *recall = slot_of(node, task);

    if (recall->task != task->poll.op.id || count > 1)
        return;
    recall->lock = task_wish(task).lock.id;
    recall->dot = count ? versions->dot : (struct dot){0};
}

bool recall_find(struct node *node, const struct task *task, struct object *out)
{
    const struct recall *recall = slot_of(node, task);
    const struct key *key = &task->poll.key;
    struct store_view own;
    struct object seen;

    if (!recall->lock || recall->low != key->low || recall->high != key->high ||
        recall->lock != task_wish(task).lock.id || term_compare(recall->term, task->term) != 0 ||
        store_read(node->store, key, &node->arena, &own) ||
        own.object.count != (recall->dot.counter != 0) ||
        (own.object.count && dot_compare(own.object.versions->dot, recall->dot) != 0))
        return false;
    seen = object_seen(node, key->shard, &own.object);
    object_copy(&node->arena, &seen, out);
    return true;
}
