// SPDX-License-Identifier: Apache-2.0
// Who is sent a write: the owners at once; those that stand in for owners that are away; owners
// that had no room, again.
//
// The delta crosses the WAN once for each region. One owner there, the relay, gets it with a list
// of the others and passes it on (replica.c):
//
//     coordinator ══ WAN ══▶ relay ──▶ the other owners of its region
//          ▲                   │              │
//          ╚═══════════════════╧══════════════╛  acknowledgements, if the level can use them
//
// A write that waits too long for a relay goes to the others directly. What a failed relay leaves
// undelivered of a finished write is left to anti-entropy.
#include "node/core/kv/put_send.h"

#include "base/rng.h"
#include "node/core/quorum/guest.h"
#include "node/core/quorum/nearest.h"
#include "node/core/quorum/poll.h"
#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/data/group.h"
#include "node/data/region.h"

#include <inttypes.h>

enum {
    OFFER_SHARE = 4, // of a write's age, between two offers to an owner that has no room
    OFFER_US_MIN = 20000,
    OFFER_US_MAX = 80000, // at most,
    OFFER_BYTES_US = 16,  // and a microsecond for so many bytes
    RELAY_SHARE = 4,      // of a write's timeout, for the second hop and two disks
    RELAY_US_MIN = 100000,
    RELAY_US_MAX = 500000
};

// The delta as it was sent first, for those that stand in later and those that had no room: made
// when it is needed, once a step.
static void delta_again(struct node *node, const struct put *put, struct message *delta)
{
    struct slice encoded;
    struct reader reader;

    if (delta->op)
        return;
    *delta = (struct message){.kind = put->is_commit ? MESSAGE_APPLY_ALL : MESSAGE_APPLY,
                              .op = op_asking(&put->poll.op),
                              .replica.generation = put->poll.generation,
                              .replica.bucket = arena_copy(&node->arena, put->poll.key.bucket),
                              .replica.key = arena_copy(&node->arena, put->poll.key.key)};
    encoded = arena_copy(&node->arena, buffer_slice(&put->delta));
    reader = reader_of(encoded);
    if (put->is_commit)
        delta->payload = encoded;
    else
        check(delta_decode(&reader, &node->arena, &delta->replica.delta) == 0);
}

static void delta_send_to(struct node *node, struct put *put, uint32_t rank, struct message *delta)
{
    struct answer *answer = &put->poll.answers[rank];

    delta_again(node, put, delta);
    delta->replica.guest = answer_is_guest(&put->poll, rank);
    trace(&put->poll, "sends to %s%s%s", node_name_of(node, answer->node),
          delta->replica.guest ? " (fallback node)" : "", answer->busy ? " again" : "");
    answer->state = ANSWER_WAITING;
    answer->asked_us = node->now_us;
    answer->busy = false;
    put->relayed &= ~(1U << rank);
    node_send(node, answer->node, delta);
}

static void look_by(struct node *node, struct put *put, uint64_t due_us)
{
    if (!put->poll.op.look.item.place || put->poll.op.look.item.key > due_us)
        op_look_at(node, &put->poll.op, due_us);
}

// Disks that are only slow should not double the WAN traffic, so a write waits as long as it can
// afford to. A relay that hangs delays few writes, because relay_choose soon avoids it.
static uint64_t relay_wait_us(const struct node *node, const struct op *op, uint64_t relay)
{
    uint64_t us = op_time_us(op) / RELAY_SHARE;

    us = us < RELAY_US_MIN ? RELAY_US_MIN : us > RELAY_US_MAX ? RELAY_US_MAX : us;
    return 2 * peer_round_trip_us(node, relay) + us;
}

// `ranks` are the reachable owners of one remote region. A node that follows a topology with
// regions knows relays.
static void region_send(struct node *node, struct put *put, uint32_t ranks, struct message *delta)
{
    struct poll *poll = &put->poll;
    uint32_t relay = relay_choose(node, poll->key.shard, ranks);
    bool counts = quorum_counts(&poll->quorum, relay);
    uint64_t *others = arena_alloc(&node->arena, REPLICAS_MAX * sizeof *others);
    uint64_t to = poll->answers[relay].node;
    uint64_t direct_us = node->now_us + relay_wait_us(node, &poll->op, to);
    struct message message;

    delta_again(node, put, delta);
    message = *delta;
    message.replica.guest = false;
    message.op = counts ? message.op : 0;
    message.replica.relay_to = others;
    for (uint32_t rank = 0; rank < poll->owner_count; rank++) {
        if (!(ranks >> rank & 1))
            continue;
        if (rank != relay)
            others[message.replica.relay_count++] = poll->answers[rank].node;
        poll->answers[rank].state = counts ? ANSWER_WAITING : ANSWER_UNASKED;
        poll->answers[rank].asked_us = node->now_us;
    }
    trace(poll, "sends to %s in another region%s%s", node_name_of(node, to),
          message.replica.relay_count ? ", which relays it there" : "",
          counts ? "" : "; does not wait");
    node_send(node, to, &message);
    if (!counts || !message.replica.relay_count)
        return;
    put->relayed |= ranks & ~(1U << relay);
    put->direct_us = direct_us > put->direct_us ? direct_us : put->direct_us;
}

// Sends to the other regions, and returns the ranks of all remote owners.
static uint32_t regions_send(struct node *node, struct put *put, struct message *delta)
{
    uint8_t groups[REGIONS_MAX];
    uint32_t count, local, remote = 0;

    put->relayed = 0;
    put->direct_us = 0;
    if (!cluster_has_regions(node))
        return 0;
    count = topology_region_groups(node->topology, put->poll.key.shard, groups);
    local = owners_local(node, put->poll.key.shard);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t reachable = groups[i] & ~local & ~put->poll.quorum.failed;

        remote |= groups[i] & ~local;
        if (reachable)
            region_send(node, put, reachable, delta);
    }
    return remote;
}

static void relays_bypass(struct node *node, struct put *put, struct message *delta)
{
    for (uint32_t rank = 0; rank < put->poll.owner_count; rank++) {
        const struct answer *answer = &put->poll.answers[rank];

        if (put->relayed >> rank & 1 && answer->state == ANSWER_WAITING && !answer->busy)
            delta_send_to(node, put, rank, delta);
    }
    put->relayed = 0;
}

// Finds somebody to stand in for this rank, who hands the write over later (hinted handoff: Dynamo,
// section 4.6); false when there is nobody.
static bool rank_replace(struct node *node, struct put *put, uint32_t rank, struct message *delta)
{
    int guest = answer_is_replaceable(node, &put->poll, rank) ? guest_take(node, &put->poll) : -1;

    if (guest < 0)
        return false;
    put->poll.answers[rank].replaced = true;
    delta_send_to(node, put, (uint32_t)guest, delta);
    return true;
}

static bool wants_replacement(const struct node *node, const struct poll *poll, uint32_t rank)
{
    const struct answer *answer = &poll->answers[rank];

    return answer->state == ANSWER_FAILED && !answer->replaced &&
           answer_is_replaceable(node, poll, rank);
}

static void failed_replace(struct node *node, struct put *put, struct message *delta)
{
    for (uint32_t rank = 0; rank < put->poll.answer_count; rank++) {
        if (wants_replacement(node, &put->poll, rank) && !rank_replace(node, put, rank, delta))
            return;
    }
}

void put_replace_failed(struct node *node, struct put *put)
{
    struct message delta = {0};

    failed_replace(node, put, &delta);
}

static void send_finish(struct node *node, struct put *put, struct message *delta)
{
    if (put->poll.sloppy) {
        failed_replace(node, put, delta);
        op_look_at(node, &put->poll.op, node->now_us + node->put_hedge.delay_us);
    }
    if (put->relayed)
        look_by(node, put, put->direct_us);
}

void put_send(struct node *node, struct put *put, const struct key *key, const struct delta *delta)
{
    struct message message = {.kind = MESSAGE_APPLY,
                              .op = op_asking(&put->poll.op),
                              .replica.generation = put->poll.generation,
                              .replica.bucket = key->bucket,
                              .replica.key = key->key,
                              .replica.delta = *delta};
    size_t bytes = delta->count * sizeof *delta->versions;
    uint32_t remote;

    // The action outlives this function: what the delta points to must as well.
    if (put->is_commit)
        message.op = 0; // see delta_again
    else if (delta->count)
        message.replica.delta.versions =
            memcpy(arena_alloc(&node->arena, bytes), delta->versions, bytes);
    remote = regions_send(node, put, &message);
    for (uint32_t rank = 0; rank < put->poll.answer_count; rank++) {
        const struct answer *answer = &put->poll.answers[rank];

        if (answer->state != ANSWER_FAILED && answer->node != node->settings.self.id &&
            !(remote >> rank & 1))
            delta_send_to(node, put, rank, &message);
    }
    op_account(node, &put->poll.op, put->delta.size + put->token.size);
    send_finish(node, put, &message);
    if (put->poll.sloppy)
        hedge_earn(&node->put_hedge);
}

void put_send_again(struct node *node, struct put *put)
{
    struct message delta = {0};
    uint32_t count = put->poll.answer_count;
    uint32_t remote = regions_send(node, put, &delta);

    for (uint32_t rank = 0; rank < count; rank++) {
        if (put->poll.answers[rank].state != ANSWER_FAILED && !(remote >> rank & 1))
            delta_send_to(node, put, rank, &delta);
    }
    send_finish(node, put, &delta);
}

static void silent_replace(struct node *node, struct put *put, uint32_t rank, struct message *delta)
{
    struct answer *answer = &put->poll.answers[rank];
    bool silent = peer_is_silent(node, answer->node, node->put_hedge.delay_us / 2) ||
                  disk_is_stalled(node, answer->node);

    if (answer->state != ANSWER_WAITING || answer->replaced ||
        !answer_is_replaceable(node, &put->poll, rank) ||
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

    if (put->relayed && put->direct_us <= node->now_us)
        relays_bypass(node, put, &delta);
    if (put->relayed && put->direct_us < due_us)
        due_us = put->direct_us;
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

    answer->busy = true;
    answer->err = err;
    busy_replace(node, put, rank, &delta);
    look_by(node, put, offer_due_us(node, put, answer));
}
