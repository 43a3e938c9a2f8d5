// SPDX-License-Identifier: Apache-2.0
// Answers that wait for the log. Any reply, offer or answer to a peer is emitted only once the
// newest log position that it depends on is durable; until then it stands here, ordered by
// position.
#include "node/core/runtime/wait.h"

#include "base/expect.h"
#include "node/core/runtime/send.h"

#include <stddef.h>
#include <stdlib.h>

#define wait_of_item(at) ((struct wait *)(void *)((char *)(at)-offsetof(struct wait, item)))

bool wait_durable(const struct node *node, uint64_t position)
{
    return position <= store_durable(node->store);
}

struct wait *wait_new(struct node *node, enum wait_kind kind, uint64_t position)
{
    struct wait *wait = node->free_waits;

    if (wait) {
        node->free_waits = wait->next_free;
        node->free_wait_count -= 1;
        expect_bytes(wait->next_free, sizeof *wait);
    } else {
        wait = memory_new(sizeof *wait);
    }
    wait->next_free = NULL;
    wait->kind = kind;
    heap_add(&node->waits, &wait->item, position);
    node->wait_count += 1;
    return wait;
}

void answer_when_durable(struct node *node, uint64_t to, const struct message *answer,
                         uint64_t position)
{
    if (answer->err || wait_durable(node, position))
        node_send(node, to, answer);
    else
        pending_store(node, to, answer, &wait_new(node, WAIT_ANSWER, position)->answer);
}

void wait_free(struct node *node, struct wait *wait)
{
    enum { KEEP_BUFFER = 4096 };

    check(node->memory >= wait->answer.bytes.size && node->wait_count > 0);
    node->memory -= wait->answer.bytes.size;
    node->wait_count -= 1;
    // Under overload, one sync ends many more waits. Later use frees the excess.
    if (node->free_wait_count >= FREE_WAITS_MAX * (node->pace.caution ? 4U : 1U)) {
        buffer_done(&wait->answer.bytes);
        free(wait);
        return;
    }
    buffer_reset(&wait->answer.bytes, KEEP_BUFFER);
    wait->next_free = node->free_waits;
    node->free_waits = wait;
    node->free_wait_count += 1;
}

struct wait *wait_next(struct node *node)
{
    struct heap_item *item = heap_first(&node->waits);

    if (!item || item->key > store_durable(node->store))
        return NULL;
    heap_remove(&node->waits, item);
    expect_bytes(heap_first(&node->waits), sizeof(struct wait));
    return wait_of_item(item);
}

void waits_done(struct node *node)
{
    struct heap_item *item;
    struct wait *wait;

    while ((item = heap_first(&node->waits))) {
        heap_remove(&node->waits, item);
        wait_free(node, wait_of_item(item));
    }
    while ((wait = node->free_waits)) {
        node->free_waits = wait->next_free;
        buffer_done(&wait->answer.bytes);
        free(wait);
    }
    heap_done(&node->waits);
}
