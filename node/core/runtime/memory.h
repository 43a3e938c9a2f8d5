// SPDX-License-Identifier: Apache-2.0
// Limits on the memory that requests take after their admission. A read costs little when it is
// admitted, because the size of its values is not known yet.
#ifndef NODE_CORE_RUNTIME_MEMORY_H
#define NODE_CORE_RUNTIME_MEMORY_H

#include "base/ledger.h"
#include "node/core/runtime/machine.h"

// Whether the actions of this step hold so much that further work should wait for another step.
static inline bool memory_step_is_full(const struct node *node)
{
    return node->arena.total > (1 << 20) && node->arena.total > node->settings.memory_max / 8;
}

// Whether requests have grown well beyond the limit since their admission.
static inline bool memory_is_overdrawn(const struct node *node)
{
    return node->memory > node->settings.memory_max + node->settings.memory_max / 4;
}

// Whether `op` may keep a replica's answer. An operation that already has one goes first, because
// it is about to end and free both.
static inline bool memory_admits_answer(const struct node *node, const struct op *op, size_t size)
{
    size_t others = node->memory - op->memory, max = node->settings.memory_max;

    return size <= LEDGER_TINY || others < max + (op->memory > size / 2 ? max / 2 : 0);
}

#endif
