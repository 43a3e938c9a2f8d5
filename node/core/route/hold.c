// SPDX-License-Identifier: Apache-2.0
// A write that was sent to a paused leader gets an unknown outcome, but one that was never sent can
// move to the next leader. Writes therefore wait here until an overdue leader answers or is stuck.
//
// A pipelined request must overtake neither such a write nor a stray, which is a write that was
// routed before the leaders changed. A filter has a bit for the connection and key of
// each, and later requests with that bit wait too. When anything changes, all requests restart in
// order, and those that must still wait return to the queue.
#include "node/core/route/hold.h"

#include "node/core/bucket/locality.h"
#include "node/core/relay/lease.h"
#include "node/core/route/state.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/first.h"
#include "node/core/time/api.h"

enum { OVERDUE_US = 20000, REVIEW_US = 10000 };
enum { ANY_PORT = 0 }; // a write stays behind those of all connections, because clients reconnect

static uint32_t bit_of(uint16_t client_port, const struct key *key)
{
    return (uint32_t)(rng_mix(key->low + client_port) % HOLD_FILTER_BITS);
}

static void filter_add(struct hold_filter *filter, const struct origin *origin,
                       const struct key *key)
{
    uint32_t own = bit_of(origin->client_port, key), any = bit_of(ANY_PORT, key);

    filter->bytes[own / 8] |= (uint8_t)(1U << own % 8);
    filter->bytes[any / 8] |= (uint8_t)(1U << any % 8);
}

static bool is_doubted(const struct node *node, uint64_t id)
{
    return peer_is_overdue(node, id, OVERDUE_US) && !peer_is_stuck(node, id) &&
           node_reachable(node, id);
}

// All requests under a lock wait, so that those of one command stay in order.
bool hold_for_leader(struct node *node, const struct origin *origin, const struct request *request,
                     const struct key *key)
{
    struct hold *hold = &node->route->hold;
    uint64_t leader;

    if (origin->kind != ORIGIN_CLIENT || origin->is_stray || !node->settings.holds_writes ||
        !method_has_key(request->method) || !(method_writes(request->method) || request->lock.id) ||
        !(request_is_led(request) || bucket_is_typed(request->bucket)))
        return false;
    if (node->now_us < node->avoided_until_us && !request_is_led(request) &&
        !may_be_prolonged(request))
        hold->trail_until_us[bit_of(origin->client_port, key) % HOLD_TRAILS] = origin->lease_end_us;
    leader = leader_among(node, key->shard, locality_of(node, request, key->shard).first);
    if (!is_doubted(node, leader) || (hold->leader && hold->leader != leader))
        return false;
    clocks_ask(node, leader, peer_find(node, leader)->forwarded_us); // it may only await a disk
    hold->leader = leader;
    if (!request->lock.id)
        filter_add(&hold->all, origin, key);
    park_in(node, origin, request, &hold->queue);
    if (!node->hold_due_us)
        node->hold_due_us = node->now_us + REVIEW_US;
    return true;
}

bool hold_follows_write(const struct node *node, uint16_t client_port, const struct key *key)
{
    return node->now_us < node->avoided_until_us &&
           node->now_us < node->route->hold.trail_until_us[bit_of(client_port, key) % HOLD_TRAILS];
}

bool hold_covers(const struct node *node, uint16_t client_port, const struct key *key)
{
    uint32_t bit = bit_of(client_port, key);

    return node->route->hold.all.bytes[bit / 8] >> bit % 8 & 1;
}

// The front end orders commands that hold a lock, and a stray may be waiting for that lock.
bool hold_keep_order(struct node *node, const struct origin *origin, const struct request *request,
                     const struct key *key)
{
    if (origin->kind != ORIGIN_CLIENT || origin->is_stray || origin->is_past_gate ||
        request->lock.id ||
        !hold_covers(node, method_writes(request->method) ? ANY_PORT : origin->client_port, key))
        return false;
    if (method_writes(request->method))
        filter_add(&node->route->hold.all, origin, key);
    park_in(node, origin, request, &node->route->hold.queue);
    return true;
}

// The plain write of one of this node's clients that is forwarded or waits elsewhere, or NULL.
static const struct request *write_under_way(const struct node *node, const struct op *op)
{
    const struct parked *parked = (const struct parked *)op;
    const struct request *request;

    if (op->origin.kind != ORIGIN_CLIENT || !method_writes(op->method))
        return NULL;
    if (op->form->kind == OP_FORWARD)
        request = &((const struct forward *)op)->request;
    else if (op->form->kind == OP_PARKED && parked->turn.queue != &node->route->hold.queue)
        request = &parked->request;
    else
        return NULL;
    return request->lock.id || request_is_led(request) ? NULL : request;
}

static void strays_mark(struct node *node)
{
    struct op *op;

    for (size_t at = 0; (op = table_next(&node->ops, &at));) {
        if (op->origin.is_stray || !write_under_way(node, op))
            continue;
        op->origin.is_stray = true;
        queue_append(&node->strays,
                     op->form->kind == OP_FORWARD ? &((struct forward *)op)->by_lock
                                                  : &((struct parked *)op)->by_lock,
                     op);
    }
}

// Returns whether the filter of the strays has changed.
static bool strays_review(struct node *node)
{
    struct hold *hold = &node->route->hold;
    struct hold_filter before = hold->strays;

    hold->strays = (struct hold_filter){0};
    hold->has_strays = false;
    for (const struct waiter *at = node->strays.first; at; at = at->next) {
        const struct op *op = at->op;
        const struct request *request = write_under_way(node, op);
        struct key key;

        if (!request || key_locate(node, request->bucket, request->key, &key))
            continue;
        hold->has_strays = true;
        filter_add(&hold->strays, &op->origin, &key);
        filter_add(&hold->all, &op->origin, &key);
    }
    return memcmp(&before, &hold->strays, sizeof before) != 0;
}

static void restart_all(struct node *node)
{
    struct hold *hold = &node->route->hold;

    hold->leader = 0;
    hold->all = hold->strays;
    node->hold_due_us = hold->has_strays ? node->now_us + REVIEW_US : 0;
    queue_wake(node, &hold->queue, 0, NULL);
}

void hold_leaders_changed(struct node *node)
{
    strays_mark(node);
    (void)strays_review(node);
    node->route->hold.has_changed = true;
    node->hold_due_us = node->now_us;
}

void hold_client_gone(struct node *node)
{
    if (!node->route->hold.queue.first)
        return;
    node->route->hold.has_changed = true;
    node->hold_due_us = node->now_us;
}

void hold_review(struct node *node)
{
    struct hold *hold = &node->route->hold;

    if (node->now_us >= node->hold_due_us) {
        node->hold_due_us = node->now_us + REVIEW_US;
        hold->has_changed |= hold->has_strays && strays_review(node);
    }
    if (hold->leader && peer_is_stuck(node, hold->leader)) // it may still start what it was sent
        hold_leaders_changed(node);
    if (hold->has_changed || (hold->leader && !is_doubted(node, hold->leader)))
        restart_all(node);
    hold->has_changed = false;
}
