// SPDX-License-Identifier: Apache-2.0
// What a majority has must stay known when one of them loses its disk. The new disk is filled, and
// counts when it has the word of all other owners since (takeover.c). That is not enough for a
// write that only the lost disk had by then, and another owner got later: two have acknowledged it,
// and one has it. So
//
//   - what an owner said in an earlier life counts no more as soon as we know of the next one,
//     which is before it has our word;
//   - what owners are to keep we have ourselves, or cannot take: then our word has it.
#include "node/core/conditional/round.h"

#include "node/core/quorum/guest.h"
#include "node/core/quorum/nearest.h"
#include "node/core/quorum/poll.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/reports.h"

enum {
    SOON_US = 5000,  // before a busy owner is asked again
    ROOM_US = 40000, // the same, if it had no room or must first rebuild the key
};

void round_begin(struct node *node, struct poll *poll)
{
    poll->op.round = (uint8_t)(poll->op.round % UINT8_MAX + 1);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        poll->answers[rank].object.size = 0;
        poll->answers[rank] = (struct answer){.object = poll->answers[rank].object};
    }
    poll->relayed = 0;
    poll_begin(node, poll, replicas_count(node) / 2 + 1, 0);
}

static uint64_t pause_us(int err)
{
    return err == ERR_AGAIN || err == ERR_STALE ? SOON_US : ROOM_US;
}

// Under overload every answer is late, and repeating the questions would multiply the load.
static uint64_t silent_us(const struct node *node)
{
    return ROUND_SILENT_US + UINT64_C(1000) * node->pace.queue_ms;
}

// The queue delays a hedge too, but leaves the request enough time if an owner is really silent.
uint64_t round_hedge_us(const struct node *node, const struct op *request)
{
    uint64_t us = UINT64_C(500) * node->pace.queue_ms;

    if (us && request && us > op_left_us(node, request) / 8)
        us = op_left_us(node, request) / 8;
    return node->now_us + node->get_hedge.delay_us + us;
}

static uint64_t patience_us(const struct node *node, const struct answer *answer)
{
    return answer->busy ? pause_us(answer->err)
                        : silent_us(node) + peer_distance_us(node, answer->node);
}

static bool is_due(const struct node *node, const struct answer *answer, bool is_relayed)
{
    return (answer->state != ANSWER_OK || is_relayed) && node_reachable(node, answer->node) &&
           !member_is_dead(node, answer->node) &&
           (!answer->asked_us || node->now_us >= answer->asked_us + patience_us(node, answer));
}

uint32_t round_due(const struct node *node, const struct poll *poll)
{
    uint32_t due = 0;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++)
        due |= (uint32_t)is_due(node, &poll->answers[rank], poll->relayed >> rank & 1) << rank;
    return due;
}

static void ranks_ask(struct node *node, struct poll *poll, const struct message *message,
                      uint32_t due, uint32_t count)
{
    struct message asks = *message;

    asks.op = op_asking(&poll->op);
    if (message_has(&asks, BODY_REPLICA))
        asks.replica.generation = poll->generation;
    while (due && count > 0) {
        uint32_t rank = ranks_first(count < poll->answer_count ? nearest_in(node, poll, due) : due);
        struct answer *answer = &poll->answers[rank];

        due &= ~(1u << rank);
        // A failure or a relayed answer stands until the owner answers.
        if (answer->state == ANSWER_UNASKED)
            answer->state = ANSWER_WAITING;
        if (message_has(&asks, BODY_REPLICA))
            asks.replica.guest = answer_is_guest(poll, rank);
        answer->busy = false;
        answer->asked_us = node->now_us;
        trace(poll, "asks %s: %s", node_name_of(node, answer->node), message_name(message->kind));
        node_send(node, answer->node, &asks);
        if (message->kind == MESSAGE_READ) // later reads avoid an owner that stays silent
            peer_read_asked(node, answer->node);
        count -= 1;
    }
    if (!poll->op.look.item.place)
        op_look_at(node, &poll->op, node->now_us + silent_us(node));
}

void round_ask(struct node *node, struct poll *poll, const struct message *message, uint32_t count)
{
    ranks_ask(node, poll, message, round_due(node, poll), count);
}

void round_ask_one(struct node *node, struct poll *poll, const struct message *message,
                   uint64_t first)
{
    uint32_t due = round_due(node, poll);
    int rank = poll_rank(poll, first);

    if (rank >= 0 && due >> rank & 1 && !poll->answers[rank].asked_us)
        due = 1u << rank;
    ranks_ask(node, poll, message, due, 1);
}

uint64_t round_silence_us(const struct node *node, const struct poll *poll)
{
    uint64_t last_us = 0;

    for (const struct answer *at = poll->answers; at < poll->answers + poll->owner_count; at++) {
        if (at->state == ANSWER_OK && at->answered_us > last_us)
            last_us = at->answered_us;
    }
    return node->now_us - last_us;
}

bool round_lacks(const struct poll *poll)
{
    uint32_t expected = 0;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        expected +=
            answer->state == ANSWER_OK || (answer->state == ANSWER_WAITING && !answer->busy);
    }
    return expected < poll->quorum.needed;
}

static void look_by(struct node *node, struct poll *poll, uint64_t due_us)
{
    const struct heap_item *look = &poll->op.look.item;

    if (!look->place || look->key > due_us)
        op_look_at(node, &poll->op, due_us);
}

bool round_answered(struct node *node, struct poll *poll, uint64_t from, int err)
{
    int rank = poll_rank(poll, from);
    struct answer *answer = &poll->answers[rank < 0 ? 0 : rank];

    if (rank < 0 || answer->state == ANSWER_OK)
        return false;
    if (err)
        trace(poll, "%s: %s", node_name_of(node, from), err_code(err));
    if (err == ERR_CLOSED || err == ERR_NOT_SERVING || err == ERR_DISK_FULL) {
        answer_fail(poll, (uint32_t)rank, err);
    } else if (err) {
        answer->busy = true;
        answer->err = err;
        look_by(node, poll, node->now_us + pause_us(err));
    } else {
        answer_ok(node, poll, (uint32_t)rank);
    }
    return true;
}

// Somebody who was away may be back.
static bool may_answer(const struct node *node, const struct answer *answer)
{
    if (answer->state != ANSWER_FAILED)
        return true;
    return answer->err == ERR_CLOSED && node_reachable(node, answer->node) &&
           !member_is_dead(node, answer->node);
}

static void lives_forget(const struct node *node, struct poll *poll)
{
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        struct answer *answer = &poll->answers[rank];

        if (answer->state != ANSWER_OK || answer->answered_us > life_since_us(node, answer->node))
            continue;
        answer->state = ANSWER_WAITING;
        answer->asked_us = 0;
        quorum_forget(&poll->quorum, rank);
    }
}

void round_drop_relayed(struct poll *poll, uint32_t rank)
{
    poll->relayed &= (uint8_t) ~(1U << rank);
    poll->answers[rank].object.size = 0;
    quorum_forget(&poll->quorum, rank);
    answer_fail(poll, rank, ERR_CLOSED);
}

// A leader does not notice the restart of an owner that it reaches only through another node. Such
// answers therefore count only while a majority has answered directly.
static void relayed_forget(struct poll *poll)
{
    uint32_t direct = poll->quorum.ok & poll->quorum.owners & ~(uint32_t)poll->relayed;

    poll->relayed &= (uint8_t)poll->quorum.ok;
    while (poll->relayed && __builtin_popcount(direct) < poll->quorum.needed)
        round_drop_relayed(poll, ranks_first(poll->relayed));
}

static bool waits_for_us(const struct node *node, const struct poll *poll)
{
    int rank = poll_rank(poll, node->settings.self.id);

    return rank >= 0 && poll->answers[rank].state == ANSWER_WAITING;
}

enum quorum_verdict round_verdict_kept(struct node *node, struct poll *poll)
{
    enum quorum_verdict verdict;

    lives_forget(node, poll);
    verdict = round_verdict(node, poll);
    return verdict == QUORUM_MET && waits_for_us(node, poll) ? QUORUM_WAIT : verdict;
}

enum quorum_verdict round_verdict(struct node *node, struct poll *poll)
{
    enum quorum_verdict verdict;
    uint32_t left = 0;

    if (poll->relayed)
        relayed_forget(poll);
    verdict = poll_verdict(node, poll);
    for (uint32_t rank = 0; rank < poll->owner_count; rank++)
        left += may_answer(node, &poll->answers[rank]);
    return verdict == QUORUM_IMPOSSIBLE && left >= poll->quorum.needed ? QUORUM_WAIT : verdict;
}
