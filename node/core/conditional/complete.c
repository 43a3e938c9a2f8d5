// SPDX-License-Identifier: Apache-2.0
#include "node/core/conditional/complete.h"

#include "node/core/conditional/api.h"
#include "node/core/quorum/answer.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/shard/takeover.h"

// Each context has all inherited dots, so their intersection does too. Intersecting drops the dots
// that may never reach this replica, such as those of an unacknowledged write on a lost disk.
void complete_note_read(struct node *node, const struct batch *batch, const struct clock *context)
{
    struct completeness *needs = &batch_term(node, batch)->completeness;

    check(batch->state == BATCH_READS);
    if (!bucket_class_of(batch->poll.key.bucket)->is_led)
        return;
    if (needs->is_known)
        clock_intersect(&needs->inherited, context);
    else
        clock_copy(&needs->inherited, context);
    needs->is_known = true;
}

// Joining the shard clock fills the gaps between the proposals' dots, which keeps the set small.
void complete_note_applied(struct node *node, const struct batch *batch)
{
    struct completeness *needs = &batch_term(node, batch)->completeness;
    struct written written;

    check(batch->state == BATCH_APPLIES);
    if (!bucket_class_of(batch->poll.key.bucket)->is_led)
        return;
    check(written_decode(buffer_slice(&batch->proposal), &node->arena, &written) == 0);
    clock_join(&needs->applied, store_clock(node->store, batch->poll.key.shard));
    clock_join(&needs->applied, &written.delta.dots);
}

static bool is_complete(const struct node *node, const struct batch *batch)
{
    const struct completeness *needs = &batch_term(node, batch)->completeness;
    const struct clock *own = store_clock(node->store, batch->poll.key.shard);

    return needs->is_known && clock_covers(own, &needs->inherited) &&
           clock_covers(own, &needs->applied);
}

// A failed read has a definite outcome and a failed proposal has not, so a doubtful leader reads.
static bool expects_majority(struct node *node, const struct batch *batch)
{
    uint32_t shard = batch->poll.key.shard;

    return !node->draining && !takeover_refusal(node, shard) &&
           !acceptor_refusal(node, shard, batch->term) &&
           owners_reachable(node, shard) > replicas_count(node) / 2;
}

bool complete_read(struct node *node, const struct batch *batch, struct object *out)
{
    const struct key *key = &batch->poll.key;
    struct store_view own;

    check(line_is_first(batch));            // so the key's recovered proposals have been applied
    if (store_suspects_strays(node->store)) // the clock covers a delete whose record may be back
        return false;
    if (!bucket_class_of(key->bucket)->is_led || !is_complete(node, batch) ||
        !expects_majority(node, batch) || store_read(node->store, key, &node->arena, &own))
        return false;
    *out = object_seen(node, key->shard, &own.object);
    return true;
}
