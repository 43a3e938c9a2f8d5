// SPDX-License-Identifier: Apache-2.0
// Who is sent a write: the owners at once; those that stand in for owners that are away; owners
// that had no room, again.
#include "node/core/kv/put_send.h"

#include "base/rng.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/poll.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/data/group.h"

#include <inttypes.h>

enum {
    OFFER_SHARE = 4, // of a write's age, between two offers to an owner that has no room
    OFFER_US_MIN = 20000,
    OFFER_US_MAX = 80000, // at most,
    OFFER_BYTES_US = 16   // and a microsecond for so many bytes
};

// The delta as it was sent first, for those that stand in later and those that had no room: made
// when it is needed, once a step.
static void delta_again(struct node *node, const struct put *put, struct message *delta)
{
    struct reader reader;

    if (delta->op)
        return;
    *delta = (struct message){.kind = MESSAGE_APPLY,
                              .op = op_asking(&put->poll.op),
                              .generation = put->poll.generation,
                              .bucket = arena_copy(&node->arena, put->poll.key.bucket),
                              .key = arena_copy(&node->arena, put->poll.key.key)};
    reader = reader_of(arena_copy(&node->arena, buffer_slice(&put->delta)));
    check(delta_decode(&reader, &node->arena, &delta->delta) == 0);
}

static void delta_send_to(struct node *node, struct put *put, uint32_t rank, struct message *delta)
{
    struct answer *answer = &put->poll.answers[rank];

    delta_again(node, put, delta);
    delta->guest = answer_is_guest(&put->poll, rank);
    trace(&put->poll, "sends to %s%s%s", node_name_of(node, answer->node),
          delta->guest ? " (fallback node)" : "", answer->busy ? " again" : "");
    answer->state = ANSWER_WAITING;
    answer->asked_us = node->now_us;
    answer->busy = false;
    node_send(node, answer->node, delta);
}

// Finds somebody to stand in for this rank, who hands the write over later (hinted handoff: Dynamo,
// section 4.6); false when there is nobody.
static bool rank_replace(struct node *node, struct put *put, uint32_t rank, struct message *delta)
{
    int guest = guest_take(node, &put->poll);

    if (guest < 0)
        return false;
    put->poll.answers[rank].replaced = true;
    delta_send_to(node, put, (uint32_t)guest, delta);
    return true;
}

static bool wants_replacement(const struct answer *answer)
{
    return answer->state == ANSWER_FAILED && !answer->replaced;
}

static void failed_replace(struct node *node, struct put *put, struct message *delta)
{
    for (uint32_t rank = 0; rank < put->poll.answer_count; rank++) {
        if (wants_replacement(&put->poll.answers[rank]) && !rank_replace(node, put, rank, delta))
            return;
    }
}

void put_replace_failed(struct node *node, struct put *put)
{
    struct message delta = {0};

    failed_replace(node, put, &delta);
}

void put_send(struct node *node, struct put *put, const struct key *key, const struct delta *delta)
{
    struct message message = {.kind = MESSAGE_APPLY,
                              .op = op_asking(&put->poll.op),
                              .generation = put->poll.generation,
                              .bucket = key->bucket,
                              .key = key->key,
                              .delta = *delta};
    size_t bytes = delta->count * sizeof *delta->versions;

    // The action outlives this function: what the delta points to must as well.
    if (delta->count)
        message.delta.versions = memcpy(arena_alloc(&node->arena, bytes), delta->versions, bytes);
    for (uint32_t rank = 0; rank < put->poll.answer_count; rank++) {
        const struct answer *answer = &put->poll.answers[rank];

        if (answer->state != ANSWER_FAILED && answer->node != node->settings.self.id)
            delta_send_to(node, put, rank, &message);
    }
    op_account(node, &put->poll.op, put->delta.size);
    if (!put->poll.sloppy)
        return;
    failed_replace(node, put, &message);
    op_look_at(node, &put->poll.op, node->now_us + node->put_hedge.delay_us);
    hedge_earn(&node->put_hedge);
}

void put_send_again(struct node *node, struct put *put)
{
    struct message delta = {0};
    uint32_t count = put->poll.answer_count;

    for (uint32_t rank = 0; rank < count; rank++) {
        if (put->poll.answers[rank].state != ANSWER_FAILED)
            delta_send_to(node, put, rank, &delta);
    }
    if (!put->poll.sloppy)
        return;
    failed_replace(node, put, &delta);
    op_look_at(node, &put->poll.op, node->now_us + node->put_hedge.delay_us);
}

static void silent_replace(struct node *node, struct put *put, uint32_t rank, struct message *delta)
{
    struct answer *answer = &put->poll.answers[rank];
    bool silent = peer_is_silent(node, answer->node, node->put_hedge.delay_us / 2);

    if (answer->state != ANSWER_WAITING || answer->replaced ||
        node->now_us - answer->asked_us < node->put_hedge.delay_us)
        return;
    // Redis clients expect to read their writes on a healthy cluster, and reads ask the owners.
    if (bucket_is_typed(put->poll.key.bucket) &&
        op_age_us(node, &put->poll.op) < op_time_us(&put->poll.op) / HEDGE_PATIENCE_PART)
        return;
    if (!silent && !hedge_is_earned(&node->put_hedge))
        return;
    trace(&put->poll, "hedge: %s has not acknowledged after %" PRIu64 " us",
          node_name_of(node, answer->node), node->now_us - answer->asked_us);
    if (rank_replace(node, put, rank, delta) && !silent)
        hedge_pay(&node->put_hedge);
}

// The longer an owner has had no room, the later it is asked again, but not so late that those who
// came after are served before; a large value is a lot to send in vain. The jitter spreads the
// writes of one burst, which would otherwise overflow the owner together each time.
static uint64_t offer_due_us(const struct node *node, const struct put *put,
                             const struct answer *answer)
{
    uint64_t pause_us = (answer->answered_us - put->poll.op.started_us) / OFFER_SHARE;
    uint64_t pause_us_max = OFFER_US_MAX + put->delta.size / OFFER_BYTES_US;

    if (answer->err == ERR_AGAIN || answer->err == ERR_STALE)
        return answer->answered_us + answer_soon_us(node, &put->poll);
    if (pause_us < OFFER_US_MIN)
        pause_us = OFFER_US_MIN;
    if (pause_us > pause_us_max)
        pause_us = pause_us_max;
    return answer->answered_us + pause_us - rng_mix(put->poll.op.id) % (pause_us / 2);
}

// The write must not fail because a disk hangs: others can take it. How long a damaged record takes
// nobody knows, and no stand-in is spared by waiting for it.
static void busy_replace(struct node *node, struct put *put, uint32_t rank, struct message *delta)
{
    const struct op *op = &put->poll.op;
    const struct answer *answer = &put->poll.answers[rank];

    if (put->poll.sloppy && !answer->replaced &&
        (answer->err == ERR_DAMAGED || op_age_us(node, op) >= op_time_us(op) / 2))
        (void)rank_replace(node, put, rank, delta);
}

// Looks again later: who stands in may be silent too, and the budget earns.
void put_look(struct node *node, struct op *op)
{
    struct put *put = (struct put *)op;
    uint64_t due_us = put->poll.sloppy ? node->now_us + node->put_hedge.delay_us : UINT64_MAX;
    uint32_t count = put->poll.answer_count;
    struct message delta = {0};

    for (uint32_t rank = 0; rank < count; rank++) {
        const struct answer *answer = &put->poll.answers[rank];

        if (answer->busy)
            busy_replace(node, put, rank, &delta);
        else if (put->poll.sloppy)
            silent_replace(node, put, rank, &delta);
        if (answer->busy && offer_due_us(node, put, answer) <= node->now_us)
            delta_send_to(node, put, rank, &delta);
        if (answer->busy && offer_due_us(node, put, answer) < due_us)
            due_us = offer_due_us(node, put, answer);
    }
    if (due_us < UINT64_MAX)
        op_look_at(node, &put->poll.op, due_us);
}

void put_offer_later(struct node *node, struct put *put, uint32_t rank, int err)
{
    struct answer *answer = &put->poll.answers[rank];
    struct message delta = {0};
    uint64_t due_us;

    answer->busy = true;
    answer->err = err;
    busy_replace(node, put, rank, &delta);
    due_us = offer_due_us(node, put, answer);
    if (put->poll.op.look.item.place && put->poll.op.look.item.key <= due_us)
        return;
    op_look_at(node, &put->poll.op, due_us);
}
