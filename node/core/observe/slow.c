// SPDX-License-Identifier: Apache-2.0
// Where the time of a slow request went. Nothing is measured for this purpose: when the reply turns
// out to be late, the times are read from the operation that still waits for its replicas.
#include "node/core/observe/state.h"
#include "node/core/quorum/guest.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/park.h"
#include "node/core/runtime/peers.h"

// NULL if the origin is a copy that has left its operation.
static const struct op *op_with(const struct node *node, const struct origin *origin)
{
    const struct op *op = op_find(node, node->next_op - (uint32_t)(node->next_op - origin->op));

    return op && &op->origin == origin ? op : NULL;
}

// Of two replicas that were awaited equally long, the one that answered has ended the wait.
static void wait_add(const struct node *node, struct slow_request *request, uint64_t replica,
                     uint64_t us, bool has_answered)
{
    if (replica == node->settings.self.id) {
        request->disk_us = us;
    } else if (!request->replica.size || us > request->replica_us ||
               (us == request->replica_us && has_answered)) {
        request->replica = slice_of_text(node_name_of(node, replica));
        request->replica_us = us;
        request->replica_answered = has_answered;
    }
}

// `asked_us` is the time of the last question. An owner that holds a write or a leader up may have
// been asked repeatedly, so its wait counts from the beginning.
static void answer_add(const struct node *node, const struct poll *poll, uint32_t rank,
                       struct slow_request *request)
{
    const struct answer *answer = &poll->answers[rank];
    bool is_over = answer->state == ANSWER_OK || answer->state == ANSWER_FAILED;
    uint64_t until_us = is_over ? answer->answered_us : node->now_us;
    uint64_t from_us = answer->asked_us;

    if (rank + 1 == poll->first_asked) {
        from_us = poll->begun_us;
        until_us = until_us ? until_us : node->now_us;
    } else if (from_us && until_us == node->now_us && poll->op.form->kind != OP_GET &&
               !answer_is_guest(poll, rank)) {
        from_us = poll->begun_us;
    }
    if (from_us && until_us >= from_us)
        wait_add(node, request, answer->node, until_us - from_us, answer->state == ANSWER_OK);
}

// The owners are asked one after the other, so each attempt lasts until the next one begins.
static void attempts_add(const struct node *node, const struct poll *poll,
                         struct slow_request *request)
{
    request->forward_id = poll->op.id;
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];
        uint64_t until_us = node->now_us;

        if (!answer->asked_us)
            continue;
        for (uint32_t other = 0; other < poll->answer_count; other++) {
            uint64_t next_us = poll->answers[other].asked_us;

            until_us = next_us > answer->asked_us && next_us < until_us ? next_us : until_us;
        }
        if (answer->asked_us - poll->op.started_us < request->queue_us)
            request->queue_us = answer->asked_us - poll->op.started_us;
        wait_add(node, request, answer->node, until_us - answer->asked_us,
                 until_us == node->now_us && answer->state != ANSWER_WAITING &&
                     request->err != ERR_CLOSED);
    }
}

static void poll_describe(const struct node *node, const struct poll *poll,
                          struct slow_request *request)
{
    request->bucket = poll->key.bucket;
    request->key = poll->key.key;
    if (poll->op.form->kind == OP_FORWARD) {
        attempts_add(node, poll, request);
    } else if (poll->begun_us) {
        request->queue_us = poll->begun_us - poll->op.started_us;
        for (uint32_t rank = 0; rank < poll->answer_count; rank++)
            answer_add(node, poll, rank, request);
    }
}

static void describe(const struct node *node, const struct origin *origin,
                     struct slow_request *request)
{
    const struct detached *detached = &node->detached;
    const struct op *op = op_with(node, origin);

    if (op && op->form->kind < OP_POLLS) {
        poll_describe(node, (const struct poll *)op, request);
    } else if (op && op->form->kind == OP_PARKED) {
        request->bucket = ((const struct parked *)op)->request.bucket;
        request->key = ((const struct parked *)op)->request.key;
    } else if (detached->origin.kind == origin->kind && detached->origin.id == origin->id &&
               detached->origin.peer == origin->peer) {
        request->bucket = detached->bucket;
        request->key = detached->key;
        if (!detached->replica)
            return;
        request->queue_us = detached->asked_us - origin->since_us;
        wait_add(node, request, detached->replica, node->now_us - detached->asked_us, true);
    }
}

// Not inlined, so that an overloaded node pays little for the requests that the log does not take.
__attribute__((noinline)) static const struct reply *
entry_add(struct node *node, const struct origin *origin, const struct reply *reply)
{
    uint64_t total_us = node->now_us - origin->since_us;
    struct slow_request request = {.err = reply->err, .total_us = total_us, .queue_us = total_us};
    struct reply *copy;

    request.at_ms = node->wall_ms > total_us / 1000 ? node->wall_ms - total_us / 1000 : 0;
    request.method = slice_of_text(method_name(reply->method));
    describe(node, origin, &request);
    request.key = traffic_key_name(request.bucket, request.key);
    if (origin->kind == ORIGIN_PEER) {
        request.forwarded_by = slice_of_text(node_name_of(node, origin->peer));
        request.forward_id = origin->id;
    }
    copy = arena_alloc(&node->arena, sizeof *copy);
    *copy = *reply;
    copy->slow_client = slow_log_add(&node->observe->slow, &request);
    return copy;
}

const struct reply *slow_record(struct node *node, const struct origin *origin,
                                const struct reply *reply)
{
    if (method_has_key(reply->method) &&
        slow_log_wants(&node->observe->slow, node->now_us, node->now_us - origin->since_us))
        return entry_add(node, origin, reply);
    return reply;
}
