// SPDX-License-Identifier: Apache-2.0
// Operations in flight: table, timers, memory.
#ifndef NODE_CORE_RUNTIME_OPERATION_H
#define NODE_CORE_RUNTIME_OPERATION_H

#include "node/core/runtime/machine.h"

#include <stddef.h>

enum { OP_BUFFERS = 2 };

// The table of one kind of operation: its layout and its event handlers (called by kinds.c).
struct op_form {
    enum op_kind kind;
    size_t size;                                     // of the kind's struct
    size_t buffers[OP_BUFFERS];                      // where its own ones are in it; 0: no more
    void (*done)(struct node *node, struct op *op);  // gives back what else it has; NULL: nothing
    void (*ended)(struct node *node, struct op *op); // the node goes on without it; NULL: so what

    enum message_kind answers[5]; // what peers answer it with
    void (*answered)(struct node *node, struct op *op, uint64_t from,
                     const struct message *message);
    void (*peer_gone)(struct node *node, struct op *op, uint64_t peer);
    void (*settle)(struct node *node, struct op *op);    // an answer will not come (poll_peer_gone)
    void (*durable)(struct node *node, struct op *op);   // our own part is
    void (*look)(struct node *node, struct op *op);      // how things stand (op_look_at)
    void (*timed_out)(struct node *node, struct op *op); // ends it
    void (*renewed)(struct node *node, struct op *op);   // the shard has other owners now
};

// Bytes that one counts for, of whatever kind: not sizeof, so that every build decides the same.
enum { OP_COST = 1760 };

static inline struct buffer *op_buffer(struct op *op, size_t index)
{
    return (struct buffer *)(void *)((char *)op + op->form->buffers[index]);
}

// A poll begins with poll_new and ends with poll_end instead (quorum/pool.h).
struct op *op_new(struct node *node, const struct op_form *form, const struct origin *origin,
                  enum method method, uint32_t timeout_ms);
struct op *op_find(const struct node *node, uint64_t id);

// An operation that asks anew, because owners have changed, does so in another round. What its
// questions are called, and what waits for it, has the round in the upper byte.
enum { OP_ROUND_SHIFT = 56 };
static inline uint64_t op_asking(const struct op *op)
{
    return op->id | (uint64_t)op->round << OP_ROUND_SHIFT;
}
static inline uint64_t op_id_of(uint64_t asking)
{
    return asking & (((uint64_t)1 << OP_ROUND_SHIFT) - 1);
}
struct op *op_asked(const struct node *node, uint64_t asking); // NULL also for an earlier round

// For how long its origin has waited, and for how long it will at most.
static inline uint64_t op_age_us(const struct node *node, const struct op *op)
{
    return node->now_us - op->started_us;
}

static inline uint64_t op_time_us(const struct op *op)
{
    return op->deadline.item.key - op->started_us;
}

// Whether the request's client may already have been told that its outcome is unknown.
static inline bool lease_has_ended(const struct node *node, const struct origin *origin)
{
    return origin->lease_end_us &&
           (node->now_us >= origin->lease_end_us || origin->since_us < node->resumed_us);
}

// Whether the request's write may have got this deadline from a clock that a suspend had stopped.
// It must not be acknowledged then, because it could expire early.
static inline bool deadline_is_suspect(const struct node *node, const struct origin *origin,
                                       uint64_t expires_ms)
{
    return expires_ms && origin->kind != ORIGIN_NONE && origin->since_us < node->resumed_us;
}

uint64_t op_left_us(const struct node *node, const struct op *op);

// Each takes the place of the time that was set before.
void op_look_at(struct node *node, struct op *op, uint64_t due_us);
void op_expire_at(struct node *node, struct op *op, uint64_t due_us);

void op_account(struct node *node, struct op *op, size_t bytes); // that it holds from now on

// Copies with all that the slices point to, into the operation.
struct request op_copy_request(struct node *node, struct op *op, const struct request *request);
struct key op_copy_key(struct node *node, struct op *op, const struct key *key);

// The request that an operation keeps, with the time that it has left, in the step's arena: actions
// will point into it when the operation is long gone.
struct request request_again(struct node *node, const struct op *op, const struct request *kept);

void op_origin_done(struct node *node, struct op *op); // it has its reply, or is gone
void op_client_gone(struct node *node, uint64_t ticket);

// Ends the lease of a request, so that its write is refused unless it has started. `peer` is 0 for
// a client of this node.
enum { LEASE_REVOKED = 1 }; // as origin.lease_end_us
void op_revoke(struct node *node, uint64_t peer, uint64_t id);

// The local replica has applied a write under a lock, so the next holder will see it.
void origin_applied(struct node *node, struct origin *origin);

// The peer waits no more for what it passed on under this id; 0: for nothing that it has so far.
void op_cancelled(struct node *node, uint64_t peer, uint64_t id);

void op_end(struct node *node, struct op *op); // without a word; frees
void ops_done(struct node *node);

// The steps of op_new and op_end, for a caller that manages the memory itself. op_begin takes a
// zeroed operation whose form is set.
void op_begin(struct node *node, struct op *op, const struct origin *origin, enum method method,
              uint32_t timeout_ms);
void op_remove(struct node *node, struct op *op);
void op_free(struct op *op);

// Sorts ids, or structs that begin with one: what comes from a table must not show its order.
void ids_sort(void *items, size_t count, size_t size);

// The ids of all operations of one kind, in their order; in the arena.
uint64_t *ops_of(struct node *node, enum op_kind kind, size_t *out_count);

#endif
