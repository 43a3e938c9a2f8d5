// SPDX-License-Identifier: Apache-2.0
#include "node/core/memory_audit.h"

#include "node/core/quorum/poll.h"
#include "node/core/repair/api.h"
#include "node/core/runtime/operation.h"

enum {
    UNCHARGED_MAX = 2048,    // bytes of an operation, such as a causal context
    RESERVED_MAX = 256 << 10 // capacity that a buffer may have reserved and left unused
};

// A buffer grows by doubling, so it has needed at least half of its capacity.
static size_t buffer_need(const struct buffer *buffer)
{
    size_t half = buffer->capacity > RESERVED_MAX ? buffer->capacity / 2 : 0;

    return buffer->size > half ? buffer->size : half;
}

static size_t op_need(struct op *op)
{
    size_t need = buffer_need(&op->bytes);

    for (size_t i = 0; i < OP_BUFFERS && op->form->buffers[i]; i++)
        need += buffer_need(op_buffer(op, i));
    for (size_t i = 0; op->form->kind < OP_POLLS && i < ANSWERS_MAX; i++)
        need += buffer_need(&((struct poll *)op)->answers[i].object);
    return need;
}

// The number of the other kinds does not depend on the load.
static bool serves_request(enum op_kind kind)
{
    return kind != OP_TERM && kind != OP_REBUILD && kind != OP_INIT && kind != OP_REGISTER &&
           kind != OP_ACCESS;
}

void memory_audit(const struct node *node)
{
    bool holds_messages = node->wait_count || node->unsent || node->gated;
    size_t charged = 0, at = 0;
    struct op *op;

    while ((op = table_next(&node->ops, &at))) {
        check(!serves_request(op->form->kind) || op_need(op) <= op->memory + UNCHARGED_MAX);
        charged += op->memory;
    }
    if (charged != node->memory)
        charged += repair_memory(node);
    check(holds_messages ? charged <= node->memory : charged == node->memory);
}
