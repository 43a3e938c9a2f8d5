// SPDX-License-Identifier: Apache-2.0
// A replica that awaits a handoff may have missed a change of the properties, and so may a cache
// that was saved before a restart. But every member that was reachable at the time of the change
// has read it. The survey therefore waits for all reachable members, up to ANSWERS_MAX, and merges
// their answers by their causal contexts. It finds the change if any of them has seen it. A member
// with a stalled disk may be unable to answer, so it is awaited only for STALLED_US.
#include "node/core/bucket/survey.h"

#include "node/core/quorum/answer.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/pool.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"

enum { STALLED_US = 500000, REPEAT_US = 250000 };

struct survey {
    struct poll poll;
    get_fetched *fetched;
};

// Otherwise this node may be in a partition that it has not detected, and that is about to heal.
static bool most_have_answered(const struct poll *poll)
{
    uint32_t silent = 0, answered = 0;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        silent += answer->state == ANSWER_WAITING;
        answered += answer->state == ANSWER_OK || answer->err == ERR_NOT_SERVING;
    }
    return answered > silent;
}

static void survey_end(struct node *node, struct op *op)
{
    struct survey *survey = (struct survey *)op;
    bool is_known = survey->poll.quorum.ok && most_have_answered(&survey->poll);
    struct object merged;

    answers_merge(node, &survey->poll, &merged);
    survey->fetched(node, &survey->poll, is_known ? 0 : ERR_UNAVAILABLE, &merged);
    poll_end(node, &survey->poll);
}

static void survey_settle(struct node *node, struct op *op)
{
    const struct poll *poll = (struct poll *)op;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (poll->answers[rank].state == ANSWER_WAITING)
            return;
    }
    survey_end(node, op);
}

// This needs no tick of its own.
static void look_at_upkeep(struct node *node, struct op *op)
{
    uint64_t next_us = node->next_upkeep_us;

    op_look_at(node, op, next_us > node->now_us ? next_us : node->now_us + UPKEEP_US);
}

static void member_ask(struct node *node, struct poll *poll, struct answer *answer)
{
    struct message message = {.kind = MESSAGE_READ,
                              .op = poll->op.id,
                              .replica.is_survey = true,
                              .replica.bucket = arena_copy(&node->arena, poll->key.bucket),
                              .replica.key = arena_copy(&node->arena, poll->key.key)};

    answer->state = ANSWER_WAITING;
    answer->asked_us = node->now_us;
    node_send(node, answer->node, &message);
}

static void survey_look(struct node *node, struct op *op)
{
    struct poll *poll = (struct poll *)op;
    bool waits = op_age_us(node, op) < STALLED_US || !poll->quorum.ok || !most_have_answered(poll);

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        struct answer *answer = &poll->answers[rank];

        if (answer->state != ANSWER_WAITING || disk_is_stalled(node, answer->node))
            continue;
        waits = true;
        if (node->now_us - answer->asked_us >= REPEAT_US) // it may have had no link for its answer
            member_ask(node, poll, answer);
    }
    if (waits)
        look_at_upkeep(node, op);
    else
        survey_end(node, op);
}

static void survey_answered(struct node *node, struct op *op, uint64_t from,
                            const struct message *message)
{
    if (answer_take(node, (struct poll *)op, from, message))
        survey_settle(node, op);
}

static const struct op_form survey_form = {
    .kind = OP_SURVEY,
    .size = sizeof(struct survey),
    .answers = {MESSAGE_OBJECT},
    .answered = survey_answered,
    .peer_gone = poll_peer_gone,
    .settle = survey_settle,
    .look = survey_look,
    .timed_out = survey_end,
};

static void member_add(struct node *node, struct poll *poll, uint64_t id)
{
    if (poll->answer_count < ANSWERS_MAX && node_reachable(node, id) && poll_rank(poll, id) < 0)
        (void)guest_join(poll, id);
}

uint64_t survey_start(struct node *node, const struct key *key, uint32_t timeout_ms,
                      get_fetched *fetched)
{
    struct poll *poll = poll_new(node, &survey_form, NULL, METHOD_GET, timeout_ms);
    uint64_t self = node->settings.self.id;

    ((struct survey *)poll)->fetched = fetched;
    look_at_upkeep(node, &poll->op);
    poll->key = op_copy_key(node, &poll->op, key);
    poll_begin(node, poll, 1, 0);
    member_add(node, poll, self);
    for (uint32_t i = 0; i < members_count(node); i++)
        member_add(node, poll, member_at(node, i));
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        struct answer *answer = &poll->answers[rank];

        if (answer->state == ANSWER_FAILED ||
            (answer->node != self && !peer_is_linked(node, answer->node)))
            continue;
        member_ask(node, poll, answer);
    }
    return poll->op.id;
}
