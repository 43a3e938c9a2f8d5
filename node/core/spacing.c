// SPDX-License-Identifier: Apache-2.0
// An answer that is held here is to its asker one that the network has delayed.
#include "node/core/spacing.h"

#include "node/core/repair_state.h"
#include "node/core/send.h"
#include "node/core/wait.h"

#include <stdlib.h>

struct spaced {
    struct spaced *next;
    uint64_t due_us;
    uint64_t position;
    struct pending answer;
};

uint64_t spacing_turn(struct node *node, uint64_t bytes, uint64_t keys)
{
    if (!node->settings.fill_page_items_shared)
        return node->now_us;
    return budget_space(&node->repair->budget, node->now_us, bytes, keys);
}

void spacing_wake(struct node *node, uint64_t due_us)
{
    if (!node->repair->spaced_us || due_us < node->repair->spaced_us)
        node->repair->spaced_us = due_us;
}

void spacing_answer(struct node *node, uint64_t to, const struct message *answer, uint64_t position,
                    uint64_t due_us)
{
    struct spaced **last = &node->repair->spaced;

    if (due_us <= node->now_us) {
        answer_when_durable(node, to, answer, position);
        return;
    }
    while (*last) // a few for each member that asks
        last = &(*last)->next;
    *last = memory_new(sizeof **last);
    (*last)->due_us = due_us;
    (*last)->position = position;
    pending_store(node, to, answer, &(*last)->answer);
    spacing_wake(node, due_us);
}

static void first_free(struct node *node)
{
    struct spaced *first = node->repair->spaced;

    node->repair->spaced = first->next;
    node->memory -= first->answer.bytes.size;
    buffer_done(&first->answer.bytes);
    free(first);
}

bool spacing_tick(struct node *node)
{
    struct repair *repair = node->repair;

    if (!repair->spaced_us || node->now_us < repair->spaced_us)
        return false;
    while (repair->spaced && repair->spaced->due_us <= node->now_us) {
        const struct pending *held = &repair->spaced->answer;
        struct message answer = {.kind = held->kind,
                                 .op = held->op,
                                 .encoded = arena_copy(&node->arena, buffer_slice(&held->bytes))};

        answer_when_durable(node, held->to, &answer, repair->spaced->position);
        first_free(node);
    }
    repair->spaced_us = repair->spaced ? repair->spaced->due_us : 0;
    return true;
}

void spacing_done(struct node *node)
{
    while (node->repair->spaced)
        first_free(node);
}
