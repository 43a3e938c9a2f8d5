// SPDX-License-Identifier: Apache-2.0
// A forwarded write can wait for any length of time, in the network or in a paused coordinator. If
// it ran after its client had been told TIMEOUT, it would replace that client's later writes. So
// it carries a lease (Gray and Cheriton, SOSP 1989):
//
//     forwarding node                        coordinator
//          ├──── forward, lease ends at t ────▶│ makes the write only before t
//          ├──── extend, to t' ───────────────▶│ while the request waits and probes are answered
//     reports an unknown outcome only after t'
//
// The coordinator checks the lease in the step that fixes the write's timestamp and causal context.
// A pause after the check therefore only delays a write that is older than all that follow the
// report, and that covers none of them. A lost or late extension can only shorten a lease. The
// forwarding node can also revoke a lease, but relies on that only once the coordinator replies.
//
// The end of a lease is stated on the coordinator's monotonic clock, of which each clock_get brings
// a reading. That clock has advanced at least as far as ours since the reading arrived, less the
// drift. Wall clocks and message delays play no part. A suspend breaks that rule, so a coordinator
// that notices one honours no lease of a peer until that peer has a new reading.
#include "node/core/relay/lease.h"

#include "node/core/runtime/operation.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/reply.h"
#include "node/core/runtime/send.h"
#include "node/core/time/api.h"
#include "node/data/program.h"

#include <stdlib.h>

enum {
    LEASE_US = 700000,        // a stall of half a second fits between two extensions
    BYTES_PER_US = 16,        // a large request gets time to travel
    DRIFT_SHARE = 1000,       // monotonic clocks differ in speed by at most one part in so many
    PATIENCE_US_MAX = 400000, // that slow replies earn; they may only have waited for a lock
    PATIENCE_DECAY = 8        // it loses one part in so many at each upkeep
};

// An entry of MESSAGE_EXTEND, which holds two varints for each. An end of 0 revokes the lease, and
// is the only entry of its message.
struct extension {
    uint64_t op;
    uint64_t end_us;
};

void wait_prolong(struct node *node, struct op *op, const struct request *request)
{
    if (!lease_has_ended(node, &op->origin) &&
        (op->origin.kind == ORIGIN_PEER || may_be_prolonged(request)))
        (void)op_prolong(node, op);
}

// ---- the node that forwards ---------------------------------------------------------------------

// Without a reading the lease has already ended. The coordinator's refusal then brings one.
static uint64_t on_clock_of(const struct peer *peer, uint64_t at_us)
{
    uint64_t since_us;

    if (!peer->monotonic_at_us || at_us < peer->monotonic_at_us)
        return 1;
    since_us = at_us - peer->monotonic_at_us;
    return 1 + peer->monotonic_us + since_us - since_us / DRIFT_SHARE;
}

static uint64_t lease_extend(struct node *node, struct forward *forward, const struct peer *peer)
{
    const struct op *op = &forward->poll.op;
    uint64_t end_us =
        node->now_us + LEASE_US + peer_allowance_us(node, peer->id) + op->bytes.size / BYTES_PER_US;

    if (end_us > op->deadline.item.key)
        end_us = op->deadline.item.key;
    if (op->origin.lease_end_us && end_us > op->origin.lease_end_us)
        end_us = op->origin.lease_end_us;
    if (end_us > forward->lease_end_us)
        forward->lease_end_us = end_us;
    return on_clock_of(peer, end_us);
}

// A late read would take a lock that its command never releases.
uint64_t lease_grant(struct node *node, struct forward *forward, uint64_t to)
{
    const struct request *request = &forward->request;
    const struct peer *peer = peer_find(node, to);
    bool locks = (request->lock.mode >= LOCK_EXCLUSIVE && !request->lock.releases) ||
                 request_locks_at_leader(request);

    forward->lease_end_us = 0;
    forward->is_cut = false;
    if (!(method_writes(request->method) || locks) || !peer_is_linked(node, to))
        return 0;
    forward->life = peer->life;
    return lease_extend(node, forward, peer);
}

bool lease_is_over(const struct node *node, const struct forward *forward, uint64_t coordinator)
{
    const struct peer *peer = peer_find(node, coordinator);

    return node->now_us >= forward->lease_end_us || (peer && peer->has_exited);
}

bool lease_was_too_short(struct node *node, const struct forward *forward,
                         const struct answer *answer, const struct reply *reply)
{
    uint64_t took_us = node->now_us - answer->asked_us;
    bool was_too_short = reply->err == ERR_STALE && forward->lease_end_us;

    if (took_us >= FORWARD_LOOK_US && forward->poll.op.origin.lease_end_us != LEASE_REVOKED)
        peer_was_slow(node, answer->node,
                      was_too_short || took_us < PATIENCE_US_MAX ? took_us : PATIENCE_US_MAX);
    return was_too_short;
}

static void extensions_send(struct node *node, const struct peer *peer, const uint64_t *ids,
                            size_t count)
{
    struct message message = {.kind = MESSAGE_EXTEND};

    node->scratch.size = 0;
    for (size_t i = 0; i < count; i++) {
        struct forward *forward = (struct forward *)op_find(node, ids[i]);
        const struct answer *answer = forward_waiting(forward, peer->id);

        if (!answer || !forward->lease_end_us || forward->is_cut ||
            node->now_us - answer->asked_us < FORWARD_LOOK_US)
            continue;
        buffer_add_varint(&node->scratch, op_asking(&forward->poll.op));
        buffer_add_varint(&node->scratch, lease_extend(node, forward, peer));
    }
    if (!node->scratch.size)
        return;
    message.payload = arena_copy(&node->arena, buffer_slice(&node->scratch));
    node_send(node, peer->id, &message);
}

bool lease_revoke(struct node *node, struct forward *forward, uint64_t coordinator)
{
    struct message message = {.kind = MESSAGE_EXTEND};

    forward->is_revoked = true;
    if (!peer_is_linked(node, coordinator))
        return false;
    peer_find(node, coordinator)->cancelled = true; // see forward_linked
    node->scratch.size = 0;
    buffer_add_varint(&node->scratch, op_asking(&forward->poll.op));
    buffer_add_varint(&node->scratch, 0);
    message.payload = arena_copy(&node->arena, buffer_slice(&node->scratch));
    node_send(node, coordinator, &message);
    return true;
}

void leases_upkeep(struct node *node)
{
    size_t count = 0;
    const uint64_t *ids = node->client_ops ? ops_of(node, OP_FORWARD, &count) : NULL;
    struct peer *peer;

    for (size_t at = 0; (peer = table_next(&node->peers, &at));) {
        peer->patience_us -= (peer->patience_us + PATIENCE_DECAY - 1) / PATIENCE_DECAY;
        if (!node_reachable(node, peer->id))
            continue;
        if (peer->is_one_way)
            clocks_ask(node, peer->id, 0);
        if (peer_is_stuck(node, peer->id))
            coordinator_probe(node, peer->id);
        else if (count && !peer_is_overdue(node, peer->id, COORDINATOR_LATE_US))
            extensions_send(node, peer, ids, count);
    }
}

void forward_prolonged(struct node *node, uint64_t from, uint64_t id)
{
    struct op *op = op_asked(node, id);

    if (op && op->form->kind == OP_FORWARD && forward_waiting((struct forward *)op, from))
        wait_prolong(node, op, &((struct forward *)op)->request);
}

// ---- the coordinator ----------------------------------------------------------------------------

// The reply answers no question, so the peer takes no time from it.
void long_message_heard(struct node *node, uint64_t from)
{
    const struct peer *peer = peer_find(node, from);
    uint64_t asked_us = peer ? peer->clock_asked_us : 0;

    clocks_ask(node, from, 0); // it limits the rate, and refreshes the reading for leases
    if (peer && peer->clock_asked_us != asked_us)
        node_send(node, from, &(struct message){.kind = MESSAGE_CLOCK, .op = UINT64_MAX / 2});
}

bool lease_admit(struct node *node, struct origin *origin, const struct request *request)
{
    const struct peer *peer = node->resumed_us ? peer_find(node, origin->peer) : NULL;
    bool has_ended;

    if (origin->lease_end_us && peer && peer->has_old_reading)
        origin->lease_end_us = node->resumed_us;
    has_ended = lease_has_ended(node, origin);
    // The sender's reading of this node's clock may be old, or may have been delayed.
    if (origin->lease_end_us && origin->lease_end_us < node->now_us + LEASE_US / 2)
        clocks_ask(node, origin->peer, has_ended ? node->now_us : 0);
    if (has_ended)
        reply_lease_ended(node, origin, request->method);
    return !has_ended;
}

static int extension_compare(const void *a, const void *b)
{
    uint64_t left = ((const struct extension *)a)->op, right = ((const struct extension *)b)->op;

    return left < right ? -1 : left > right;
}

void leases_extended(struct node *node, uint64_t from, struct slice payload)
{
    struct extension *all = arena_alloc(&node->arena, (payload.size / 2 + 1) * sizeof *all);
    struct reader reader = reader_of(payload);
    size_t count = 0;
    struct op *op;

    for (; reader_left(&reader) && !reader.failed; count++) {
        all[count].op = reader_varint(&reader);
        all[count].end_us = reader_varint(&reader);
    }
    if (count == 1 && !reader.failed && !all->end_us) {
        op_revoke(node, from, all->op);
        return;
    }
    qsort(all, count, sizeof *all, extension_compare);
    for (size_t at = 0; !reader.failed && (op = table_next(&node->ops, &at));) {
        struct origin *origin = &op->origin;
        const struct extension *found = origin->kind == ORIGIN_PEER && origin->peer == from &&
                                                origin->lease_end_us > LEASE_REVOKED
                                            ? bsearch(&(struct extension){.op = origin->id}, all,
                                                      count, sizeof *all, extension_compare)
                                            : NULL;

        if (found && found->end_us > origin->lease_end_us)
            origin->lease_end_us = found->end_us;
    }
}
