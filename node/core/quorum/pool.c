// SPDX-License-Identifier: Apache-2.0
// Polls are reused with the buffers that they have grown, so gets and puts allocate nothing in the
// steady state.
#include "node/core/quorum/pool.h"

#include "base/expect.h"
#include "node/core/runtime/operation.h"

#include <stdlib.h>

enum {
    BUFFER_KEEP = 4096, // of each buffer of one that is kept for reuse
    FREE_MAX = 512,     // that are kept, of each kind
    // Under overload, thousands of operations begin and end together.
    OVERLOAD_FREE_MAX = 4096
};

// For each kind, a stack of cleared polls.
struct pool {
    uint32_t counts[OP_POLLS];
    struct poll *polls[OP_POLLS][OVERLOAD_FREE_MAX];
};

// The kind's own buffers, and those that all have; how many there are.
static size_t buffers_list(struct poll *poll, struct buffer *out[4])
{
    size_t count = 0;

    out[count++] = &poll->op.bytes;
    out[count++] = &poll->trace;
    for (size_t i = 0; i < OP_BUFFERS && poll->op.form->buffers[i]; i++)
        out[count++] = op_buffer(&poll->op, i);
    return count;
}

// Frees the buffers that op_free does not know about.
static void poll_done(struct poll *poll)
{
    buffer_done(&poll->trace);
    for (uint32_t i = 0; i < ANSWERS_MAX; i++)
        buffer_done(&poll->answers[i].object);
}

static void poll_free(struct poll *poll)
{
    poll_done(poll);
    op_free(&poll->op);
}

// Zeroes everything but the form and the buffers, which keep their memory. Answers that it did not
// have are as they were.
static void poll_clear(struct poll *poll)
{
    const struct op_form *form = poll->op.form;
    struct buffer *buffers[4];
    struct buffer kept[4];
    size_t count = buffers_list(poll, buffers);

    for (size_t i = 0; i < count; i++) {
        buffer_reset(buffers[i], BUFFER_KEEP);
        kept[i] = *buffers[i];
    }
    for (uint32_t i = 0; i < poll->answer_count; i++) {
        buffer_reset(&poll->answers[i].object, BUFFER_KEEP);
        poll->answers[i] = (struct answer){.object = poll->answers[i].object};
    }
    memset(poll, 0, offsetof(struct poll, answers));
    memset(poll + 1, 0, form->size - sizeof *poll);
    poll->op.form = form;
    for (size_t i = 0; i < count; i++)
        *buffers[i] = kept[i];
}

// Operations are many and large, and other work comes between two steps of one: so the one that
// will be next is fetched into the processor's cache. Of a poll's answers few are used.
static void op_expect(const struct op *op, const struct op_form *form)
{
    enum { ANSWERS = 3 };

    expect_bytes(op, offsetof(struct poll, answers) + ANSWERS * sizeof(struct answer));
    expect_bytes((const char *)op + sizeof(struct poll), form->size - sizeof(struct poll));
}

static void buffers_expect(struct poll *poll)
{
    enum { BYTES = 4 * CACHE_LINE }; // of each at most
    struct buffer *buffers[4];
    size_t count = buffers_list(poll, buffers);

    for (size_t i = 0; i < count; i++)
        expect_bytes(buffers[i]->data, buffers[i]->capacity < BYTES ? buffers[i]->capacity : BYTES);
}

void poll_expect_next(const struct node *node, const struct op *op)
{
    const struct op *next = op->form->kind < OP_POLLS ? op_find(node, op->id + 1) : NULL;

    if (next)
        op_expect(next, op->form);
}

struct poll *poll_new(struct node *node, const struct op_form *form, const struct origin *origin,
                      enum method method, uint32_t timeout_ms)
{
    struct poll **polls = node->pool->polls[form->kind];
    uint32_t *count = &node->pool->counts[form->kind];
    struct poll *poll = *count ? polls[--*count] : NULL;

    if (poll && poll->op.form == form) {
        buffers_expect(poll);
        if (*count)
            op_expect(&polls[*count - 1]->op, form);
    } else {
        if (poll) // another form of the same kind
            poll_free(poll);
        poll = memory_new(form->size);
        poll->op.form = form;
    }
    op_begin(node, &poll->op, origin, method, timeout_ms);
    return poll;
}

void poll_end(struct node *node, struct poll *poll)
{
    enum op_kind kind = poll->op.form->kind;
    struct pool *pool = node->pool;

    op_remove(node, &poll->op);
    if (pool->counts[kind] >= (node->pace.caution ? OVERLOAD_FREE_MAX : FREE_MAX)) {
        poll_free(poll);
        return;
    }
    poll_clear(poll);
    pool->polls[kind][pool->counts[kind]++] = poll;
}

static void pool_trim(struct pool *pool, uint32_t kept)
{
    for (int kind = 0; kind < OP_POLLS; kind++) {
        while (pool->counts[kind] > kept)
            poll_free(pool->polls[kind][--pool->counts[kind]]);
    }
}

void pool_upkeep(struct node *node)
{
    if (!node->pace.caution)
        pool_trim(node->pool, FREE_MAX);
}

void pool_new(struct node *node)
{
    node->pool = memory_new(sizeof *node->pool);
}

void pool_done(struct node *node)
{
    struct op *op;
    size_t at = 0;

    while ((op = table_next(&node->ops, &at))) {
        if (op->form->kind < OP_POLLS)
            poll_done((struct poll *)op);
    }
    pool_trim(node->pool, 0);
    free(node->pool);
}
