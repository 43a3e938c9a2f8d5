// SPDX-License-Identifier: Apache-2.0
// Operations in flight: their table, their timers, their memory. Those that ask replicas are
// allocated by a pool (quorum/pool.c).
#include "node/core/runtime/operation.h"

#include "node/core/runtime/queue.h"
#include "node/core/runtime/share.h"

#include <stdlib.h>

// ---- memory -------------------------------------------------------------------------------------

void op_free(struct op *op)
{
    const struct op_form *form = op->form;

    buffer_done(&op->bytes);
    for (size_t i = 0; i < OP_BUFFERS && form->buffers[i]; i++)
        buffer_done(op_buffer(op, i));
    free(op);
}

void op_account(struct node *node, struct op *op, size_t bytes)
{
    op->memory += bytes;
    node->memory += bytes;
}

static struct slice copy_slice(struct op *op, struct slice slice)
{
    size_t at = op->bytes.size;

    buffer_add_slice(&op->bytes, slice); // room was reserved: nothing moves
    return slice_of(op->bytes.data + at, slice.size);
}

struct request op_copy_request(struct node *node, struct op *op, const struct request *request)
{
    size_t bytes = request_bytes(request);
    uint8_t *memory = buffer_reserve(&op->bytes, bytes + 1);

    op->bytes.size += bytes;
    op_account(node, op, bytes);
    return request_copy(request, memory);
}

struct key op_copy_key(struct node *node, struct op *op, const struct key *key)
{
    struct key copy = *key;

    buffer_reserve(&op->bytes, key->bucket.size + key->key.size + 1);
    copy.bucket = copy_slice(op, key->bucket);
    copy.key = copy_slice(op, key->key);
    op_account(node, op, key->bucket.size + key->key.size);
    return copy;
}

// ---- life ---------------------------------------------------------------------------------------

static void timer_set(struct node *node, struct op *op, struct timer *timer, uint64_t due_us)
{
    heap_remove(&node->timers, &timer->item);
    timer->op = op;
    heap_add(&node->timers, &timer->item, due_us);
}

void op_look_at(struct node *node, struct op *op, uint64_t due_us)
{
    timer_set(node, op, &op->look, due_us);
}

void op_expire_at(struct node *node, struct op *op, uint64_t due_us)
{
    timer_set(node, op, &op->deadline, due_us);
}

void op_begin(struct node *node, struct op *op, const struct origin *origin, enum method method,
              uint32_t timeout_ms)
{
    check(op->form->size <= OP_COST);
    op->id = node->next_op++;
    op->method = method;
    op->started_us = origin ? origin->since_us : node->now_us;
    if (origin)
        op->origin = *origin;
    op->origin.op = (uint32_t)op->id;
    origin_count(node, &op->origin, 1);
    op_account(node, op, OP_COST);
    table_set(&node->ops, op->id, op);
    node->op_counts[op->form->kind] += 1;
    op_expire_at(node, op, node->now_us + (uint64_t)timeout_ms * 1000);
}

struct op *op_new(struct node *node, const struct op_form *form, const struct origin *origin,
                  enum method method, uint32_t timeout_ms)
{
    struct op *op = memory_new(form->size);

    check(form->kind >= OP_POLLS);
    op->form = form;
    op_begin(node, op, origin, method, timeout_ms);
    return op;
}

struct op *op_find(const struct node *node, uint64_t id)
{
    return table_find(&node->ops, id);
}

struct op *op_asked(const struct node *node, uint64_t asking)
{
    struct op *op = op_find(node, op_id_of(asking));

    return op && op_asking(op) == asking ? op : NULL;
}

void op_origin_done(struct node *node, struct op *op)
{
    check(op->origin.kind != ORIGIN_CLIENT || node->client_ops > 0);
    origin_count(node, &op->origin, -1);
    op->origin.kind = ORIGIN_NONE;
    op->origin.claim = 0;
}

void origin_applied(struct node *node, struct origin *origin)
{
    struct claim_event event = {.claim = origin->claim, .was_pending = true};

    origin->is_applied = true;
    buffer_add(&node->claim_events, &event, sizeof event);
}

// No reply will tell the request's lock that the request is over.
static void origin_left(struct node *node, struct op *op)
{
    struct claim_event event = {op->origin.claim, !op->origin.is_applied, true, false};

    if (event.claim)
        buffer_add(&node->claim_events, &event, sizeof event);
    op_origin_done(node, op);
}

// ---- finding operations by their origin ---------------------------------------------------------
//
// An overloaded node cancels thousands of requests, and a healthy one none. So only a cancellation
// updates the index, with the operations that have begun since the last one. Entries of ended
// operations stay until the index is rebuilt. Operations of one origin have consecutive keys.

static uint64_t origin_key(uint64_t peer, uint64_t id)
{
    return rng_mix(peer ^ id);
}

static uint64_t origin_peer(const struct origin *origin)
{
    return origin->kind == ORIGIN_PEER ? origin->peer : 0;
}

static void index_add(struct node *node, const struct op *op)
{
    uint64_t key;

    if (!op || op->origin.kind == ORIGIN_NONE)
        return;
    key = origin_key(origin_peer(&op->origin), op->origin.id);
    while (table_find(&node->ops_by_origin, key))
        key += 1;
    table_set(&node->ops_by_origin, key, (void *)(uintptr_t)op->id);
}

static void index_update(struct node *node)
{
    const struct op *op;

    if (node->ops_by_origin.count + (node->next_op - node->indexed_op) <= 2 * node->ops.capacity) {
        for (uint64_t id = node->indexed_op; id < node->next_op; id++)
            index_add(node, op_find(node, id));
    } else {
        table_done(&node->ops_by_origin);
        for (size_t at = 0; (op = table_next(&node->ops, &at));)
            index_add(node, op);
    }
    node->indexed_op = node->next_op;
}

// `peer` is 0 for a client of this node.
static void origin_visit(struct node *node, uint64_t peer, uint64_t id,
                         void (*visit)(struct node *node, struct op *op))
{
    const void *found;

    index_update(node);
    for (uint64_t key = origin_key(peer, id); (found = table_find(&node->ops_by_origin, key));
         key++) {
        struct op *op = op_find(node, (uintptr_t)found);

        if (op && op->origin.kind == (peer ? ORIGIN_PEER : ORIGIN_CLIENT) &&
            origin_peer(&op->origin) == peer && op->origin.id == id)
            visit(node, op);
    }
}

void op_client_gone(struct node *node, uint64_t ticket)
{
    origin_visit(node, 0, ticket, origin_left);
}

static void origin_revoke(struct node *node, struct op *op)
{
    (void)node;
    op->origin.lease_end_us = LEASE_REVOKED;
}

void op_revoke(struct node *node, uint64_t peer, uint64_t id)
{
    origin_visit(node, peer, id, origin_revoke);
}

void op_cancelled(struct node *node, uint64_t peer, uint64_t id)
{
    struct op *op;

    if (id) {
        origin_visit(node, peer, id, origin_left);
        return;
    }
    for (size_t at = 0; (op = table_next(&node->ops, &at));) {
        if (origin_peer(&op->origin) == peer)
            origin_left(node, op);
    }
}

// ---- ending -------------------------------------------------------------------------------------

void op_remove(struct node *node, struct op *op)
{
    check(table_remove(&node->ops, op->id) == op);
    node->op_counts[op->form->kind] -= 1;
    heap_remove(&node->timers, &op->deadline.item);
    heap_remove(&node->timers, &op->look.item);
    op_origin_done(node, op);
    check(node->memory >= op->memory);
    node->memory -= op->memory;
    if (op->waiters.first)
        queue_wake(node, &op->waiters, 0, NULL);
    if (op->form->ended)
        op->form->ended(node, op);
    if (op->form->done)
        op->form->done(node, op);
}

void op_end(struct node *node, struct op *op)
{
    check(op->form->kind >= OP_POLLS);
    op_remove(node, op);
    op_free(op);
}

void ops_done(struct node *node)
{
    struct op *op;
    size_t at = 0;

    while ((op = table_next(&node->ops, &at))) {
        if (op->form->done)
            op->form->done(node, op);
        op_free(op);
    }
    table_done(&node->ops);
    table_done(&node->ops_by_origin);
    heap_done(&node->timers);
}

static int id_compare(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a;
    uint64_t right = *(const uint64_t *)b;

    return left < right ? -1 : left > right;
}

void ids_sort(void *items, size_t count, size_t size)
{
    qsort(items, count, size, id_compare);
}

uint64_t *ops_of(struct node *node, enum op_kind kind, size_t *out_count)
{
    uint64_t *ids = arena_alloc(&node->arena, (node->op_counts[kind] + 1) * sizeof *ids);
    size_t count = 0;
    size_t at = 0;
    struct op *op;

    while (count < node->op_counts[kind] && (op = table_next(&node->ops, &at))) {
        if (op->form->kind == kind)
            ids[count++] = op->id;
    }
    ids_sort(ids, count, sizeof *ids);
    *out_count = count;
    return ids;
}

uint64_t op_left_us(const struct node *node, const struct op *op)
{
    uint64_t due_us = op->deadline.item.key;

    return due_us > node->now_us ? due_us - node->now_us : 0;
}

struct request request_again(struct node *node, const struct op *op, const struct request *kept)
{
    struct request request = request_copy(kept, arena_alloc(&node->arena, request_bytes(kept)));
    uint64_t left_us = op_left_us(node, op);

    node->detached = (struct detached){op->origin, request.bucket, request.key, 0, 0};
    request.timeout_ms = left_us < 1000 ? 1 : (uint32_t)(left_us / 1000);
    return request;
}
