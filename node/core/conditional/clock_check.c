// SPDX-License-Identifier: Apache-2.0
#include "node/core/conditional/clock_check.h"

#include "node/core/conditional/api.h"
#include "node/core/conditional/state.h"
#include "node/core/overlay/api.h"
#include "node/core/quorum/answer.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/peers.h"

// round_ask begins with the first owner, and the remaining diff must be the leader's own.
void clock_check_begin(struct node *node, struct batch *batch)
{
    const struct leading *leading = batch_term(node, batch);

    batch->checks_clock = batch->runs_programs && batch->state == BATCH_READS && leading &&
                          leading->expects_no_diff && batch->poll.quorum.needed == 2 &&
                          batch->poll.answers->node == node->settings.self.id &&
                          !batch_has_proposal(batch) && !batch_only_reads(batch);
    if (batch->checks_clock)
        buffer_add_u64(&node->conditional->clock_checks, op_asking(&batch->poll.op));
}

// NULL if the batch no longer waits for this comparison.
static struct batch *batch_of(const struct node *node, uint64_t id)
{
    struct batch *batch = (struct batch *)op_asked(node, id);

    return batch && batch->state == BATCH_READS && batch->checks_clock ? batch : NULL;
}

bool clock_check_is_due(const struct node *node)
{
    return node->conditional->clock_checks.size;
}

// The peer must be able to accept a proposal.
bool clock_check_take(struct node *node, struct clock_check *out)
{
    struct buffer *ids = &node->conditional->clock_checks;
    const struct batch *batch = NULL;

    while (!batch && ids->size) {
        ids->size -= sizeof(uint64_t);
        batch = batch_of(node, bytes_u64(ids->data + ids->size));
    }
    if (!batch)
        return false;
    *out = (struct clock_check){.id = op_asking(&batch->poll.op), .key = &batch->poll.key};
    for (uint32_t rank = 0; rank < batch->poll.answer_count; rank++) {
        uint64_t owner = batch->poll.answers[rank].node;

        if (peer_is_linked(node, owner) && !disk_is_stalled(node, owner))
            out->ranks |= 1u << rank;
    }
    return true;
}

void clock_check_end(struct node *node, uint64_t id, uint64_t equal_owner)
{
    struct batch *batch = batch_of(node, id);
    int rank = batch && equal_owner ? poll_rank(&batch->poll, equal_owner) : -1;

    if (!batch)
        return;
    batch->checks_clock = false;
    if (rank >= 0 && batch->poll.answers[rank].state == ANSWER_UNASKED) {
        answer_keep(node, &batch->poll, (uint32_t)rank, diff_empty(node));
        answer_ok(node, &batch->poll, (uint32_t)rank);
    }
    batch->poll.op.form->settle(node, &batch->poll.op);
}
