// SPDX-License-Identifier: Apache-2.0
// The replicas of a key are asked: who has a part in it, and what became of each.
//
// Invariant: every replica is UNASKED, WAITING, OK or FAILED; the quorum's bits say the same of OK
// and FAILED.
#include "node/core/quorum/poll.h"

#include "node/core/quorum/answer.h"
#include "node/core/quorum/levels.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"

#include <stdarg.h>
#include <stdio.h>

static bool poll_valid(const struct poll *poll)
{
    bool valid = poll->owner_count <= poll->answer_count && poll->answer_count <= ANSWERS_MAX;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        valid &= (poll->answers[rank].state == ANSWER_OK) == (poll->quorum.ok >> rank & 1);
        valid &= (poll->answers[rank].state == ANSWER_FAILED) == (poll->quorum.failed >> rank & 1);
    }
    return valid;
}

void poll_set_owners(struct node *node, struct poll *poll)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, poll->key.shard, owners);

    while (poll->answer_count > count) // the pool would keep these buffers, however large
        buffer_done(&poll->answers[--poll->answer_count].object);
    poll->answer_count = count;
    poll->owner_count = poll->answer_count;
    poll->generation = owners_generation(node, poll->key.shard);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++)
        poll->answers[rank].node = owners[rank];
}

void poll_begin(struct node *node, struct poll *poll, uint32_t needed, uint32_t needed_owners)
{
    const uint16_t *owners;

    if (!poll->begun_us)
        poll->begun_us = node->now_us;
    poll_set_owners(node, poll);
    owners = topology_owners(node->topology, poll->key.shard);
    quorum_init(&poll->quorum, poll->answer_count, UINT32_MAX, needed, needed_owners);
    if (cluster_has_regions(node))
        levels_count_by_region(node, poll);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (!node_reachable(node, poll->answers[rank].node) ||
            node->topology->members[owners[rank]].role == ROLE_DEAD ||
            (!quorum_counts(&poll->quorum, rank) && poll_reads(poll)))
            answer_fail(poll, rank, ERR_CLOSED);
    }
}

bool poll_reads(const struct poll *poll)
{
    return poll->op.form->kind != OP_PUT;
}

void poll_levels(struct node *node, const struct poll *poll, uint32_t wanted[2])
{
    bool get = poll_reads(poll);
    const struct bucket_properties *bucket = &poll->properties;
    const int levels[2] = {get ? bucket->r : bucket->w, get ? bucket->pr : bucket->pw};

    if (levels_resolve(node, get ? 'r' : 'w', poll->levels, levels, wanted))
        wanted[0] = wanted[1] = replicas_count(node);
}

void poll_renew(struct node *node, struct poll *poll)
{
    uint32_t wanted[2] = {poll->quorum.needed, poll->quorum.needed_owners};

    if (poll->owner_count != replicas_count(node) || poll->quorum.remote)
        poll_levels(node, poll, wanted);
    poll->op.round = (uint8_t)(poll->op.round % UINT8_MAX + 1);
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        poll->answers[rank].object.size = 0;
        poll->answers[rank] = (struct answer){.object = poll->answers[rank].object};
    }
    trace(poll, "the shard's owners changed: asking again");
    poll_begin(node, poll, wanted[0], wanted[1]);
}

int poll_rank(const struct poll *poll, uint64_t node_id)
{
    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        if (poll->answers[rank].node == node_id)
            return (int)rank;
    }
    return -1;
}

bool answer_is_soon(const struct node *node, uint64_t from, int err)
{
    return err == ERR_AGAIN || (err == ERR_STALE && peer_is_linked(node, from));
}

uint64_t answer_soon_us(const struct node *node, const struct poll *poll)
{
    // A share of its age: so a request waits little longer than the change takes.
    enum { SOON_SHARE = 8, SOON_US_MIN = 1000, SOON_US_MAX = 20000 };
    uint64_t us = (node->now_us - poll->op.started_us) / SOON_SHARE;

    return us < SOON_US_MIN ? SOON_US_MIN : us > SOON_US_MAX ? SOON_US_MAX : us;
}

void answer_ok(struct node *node, struct poll *poll, uint32_t rank)
{
    poll->answers[rank].state = ANSWER_OK;
    poll->answers[rank].busy = false; // a refusal that comes twice may stand between
    poll->answers[rank].answered_us = node->now_us;
    quorum_add(&poll->quorum, rank);
    check_slow(poll_valid(poll));
}

void answer_fail(struct poll *poll, uint32_t rank, int err)
{
    poll->answers[rank].state = ANSWER_FAILED;
    poll->answers[rank].err = err;
    poll->answers[rank].busy = false;
    quorum_fail(&poll->quorum, rank);
    check_slow(poll_valid(poll));
}

bool answer_take(struct node *node, struct poll *poll, uint64_t from, const struct message *message)
{
    int rank = poll_rank(poll, from);

    if (rank < 0 || poll->answers[rank].state != ANSWER_WAITING)
        return false;
    if (message->err) {
        answer_fail(poll, (uint32_t)rank, message->err);
    } else {
        answer_keep(node, poll, (uint32_t)rank, message->payload);
        answer_ok(node, poll, (uint32_t)rank);
    }
    return true;
}

void poll_peer_gone(struct node *node, struct op *op, uint64_t peer)
{
    struct poll *poll = (struct poll *)op;
    int rank = poll_rank(poll, peer);

    if (rank < 0 || poll->answers[rank].state != ANSWER_WAITING)
        return;
    answer_fail(poll, (uint32_t)rank, ERR_CLOSED);
    trace(poll, "%s is disconnected", node_name_of(node, peer));
    op->form->settle(node, op);
}

void poll_trace(struct poll *poll, const char *format, ...)
{
    char line[256];
    va_list args;
    int size;

    va_start(args, format);
    size = vsnprintf(line, sizeof line, format, args);
    va_end(args);
    check(size >= 0);
    line[sizeof line - 1] = 0;
    buffer_add(&poll->trace, line, strlen(line) + 1);
}
