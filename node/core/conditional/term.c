// SPDX-License-Identifier: Apache-2.0
// How a node comes to lead a shard:
//
//     LEAD {term} ──▶ a majority of the owners promises it, and says what it has accepted before
//     DECIDE {term, all that is open} ──▶ a majority has accepted the beginning: it leads
//
// The open writes are applied then. Requests of their keys wait for that, all others do not: one
// owner with a damaged record must not keep a shard.
//
// Before the second step nothing may be applied: what only some owners hold as open is decided when
// the beginning is. After it, what is not in the list is void for ever, since older terms can add
// nothing more (Lamport, "Paxos Made Simple", 2001, section 2.2; here one vote stands for all keys
// of a shard).
//
// A term is one of a generation of owners: with others it begins anew.
#include "node/core/conditional/term.h"

#include "base/backoff.h"
#include "node/core/conditional/acceptor.h"
#include "node/core/conditional/api.h"
#include "node/core/conditional/round.h"
#include "node/core/conditional/state.h"
#include "node/core/quorum/poll.h"
#include "node/core/quorum/pool.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/queue.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/first.h"

#include <inttypes.h>
#include <stdlib.h>

enum {
    IDLE_US = 60000000, // after that without a request the term ends
    PAUSE_US = 20000,   // at least, before somebody who yielded asks again
    PAUSE_US_MAX = 500000,
    CONTEST_US = 2000000, // a term that lasts longer was not part of a contest for the shard
    TELL_US = 100000      // that writes are settled, where no other follows that could say so
};

static void completeness_reset(struct leading *leading)
{
    leading->completeness.is_known = false;
    clock_done(&leading->completeness.inherited);
    clock_done(&leading->completeness.applied);
}

static void leading_done(struct node *node, struct op *op)
{
    completeness_reset((struct leading *)op);
    table_remove(&node->conditional->terms, ((struct leading *)op)->poll.key.shard);
}

// Batches wait for room only while their term leads. Afterwards they start again (leader_step).
static void waiters_dismiss(struct node *node, struct op *op)
{
    struct leading *leading = (struct leading *)op;

    (void)node;
    while (leading->waiting.first)
        queue_remove(leading->waiting.first);
    while (leading->open.first)
        queue_remove(leading->open.first);
}

static const struct op_form leading_form; // at the end of this file

struct leading *term_find(const struct node *node, uint32_t shard)
{
    return table_find(&node->conditional->terms, shard);
}

size_t ops_load(const struct node *node)
{
    return node->ops.count - node->conditional->terms.count - node->conditional->guarded_sets;
}

void ops_count_guarded(struct node *node, int change)
{
    node->conditional->guarded_sets += (uint32_t)change;
}

// Batches follow at the end of the step (leader_step).
static void phase_set(struct node *node, struct leading *leading, enum term_phase phase)
{
    if (phase == TERM_LEADS && leading->phase != phase) {
        leading->led_us = leading->confirmed_us = node->now_us;
        leading->pause_us = 0;
        leading->begun_epoch = leading->fenced_epoch = ++node->conditional->premise_epoch;
        leading->fenced_number = leading->number;
    }
    leading->phase = phase;
    waiters_dismiss(node, &leading->poll.op);
    node->conditional->terms_changed |= phase != TERM_BEGINS; // batches wait on, as for TERM_ASKS
    if (phase == TERM_BEGUN || phase == TERM_FAILED)
        buffer_add_u64(&node->conditional->elections, leading->poll.op.id);
}

struct message term_message(struct node *node, struct leading *leading,
                            const struct acceptor *opens, bool whole)
{
    struct lead lead = {.shard = shard_name(node, leading->poll.key.shard),
                        .generation = leading->poll.generation,
                        .whole = whole,
                        .wish = {.promised = leading->term,
                                 .begun = leading->term,
                                 .settled = leading->settled,
                                 .opens = opens->opens,
                                 .count = opens->count}};
    bool asks = leading->phase == TERM_ASKS;
    struct message message = {.kind = asks ? MESSAGE_LEAD : MESSAGE_DECIDE};

    check(leading->settled <= leading->number);
    check_slow(proposals_are_valid(node, opens));
    // An owner that has missed the term's beginning can join it with all open writes. Otherwise it
    // would keep those of an earlier term, and depose this leader to decide them (leftover.c).
    lead.whole |=
        leading->phase == TERM_LEADS && opens->count == leading->number - leading->settled;
    node->scratch.size = 0;
    lead_encode(&lead, &node->scratch);
    message.payload = arena_copy(&node->arena, buffer_slice(&node->scratch));
    leading->told_settled = leading->settled;
    return message;
}

static void found_decode(struct node *node, const struct leading *leading, struct acceptor *out)
{
    struct reader reader = reader_of(buffer_slice(&leading->opens));

    *out = (struct acceptor){0};
    if (leading->opens.size)
        check(acceptor_decode(&reader, &node->arena, out) == 0);
}

// For a promise, or for the beginning to be accepted.
static void term_ask(struct node *node, struct leading *leading)
{
    struct acceptor opens;
    struct message message;

    found_decode(node, leading, &opens);
    message = term_message(node, leading, &opens, leading->phase == TERM_BEGINS);
    round_ask(node, &leading->poll, &message, UINT32_MAX);
}

static void term_start(struct node *node, struct leading *leading)
{
    uint64_t position;
    uint64_t promised =
        store_acceptor(node->store, leading->poll.key.shard, &position)->promised.number;

    if (node->conditional->term_number < promised)
        node->conditional->term_number = promised;
    leading->wanted = false;
    leading->term = (struct term){++node->conditional->term_number, store_life(node->store)};
    leading->opens.size = 0;
    leading->number = leading->settled = leading->told_settled = 0;
    leading->open_bytes = 0;
    completeness_reset(leading);
    memset(leading->done, 0, sizeof leading->done);
    leading->used_us = leading->asked_us = node->now_us;
    phase_set(node, leading, TERM_ASKS);
    round_begin(node, &leading->poll);
    term_ask(node, leading);
}

// As far as this node knows: who can be reached, and has a copy that counts.
static uint32_t deciders(const struct node *node, uint32_t shard)
{
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners);
    uint32_t can = 0;

    for (uint32_t i = 0; i < count; i++) {
        if (owners[i] == node->settings.self.id)
            can += node_serves(node, shard);
        else
            can += node_reachable(node, owners[i]) && owner_serves(node, shard, owners[i]);
    }
    return can;
}

const char *term_shortfall(struct node *node, uint32_t shard)
{
    return arena_text(&node->arena,
                      "%" PRIu32 " of %" PRIu32 " owners of shard %" PRIu32
                      " are reachable from %s, but a majority is required: nothing was done; try "
                      "again when the replicas are back",
                      deciders(node, shard), replicas_count(node), shard, node->settings.self.name);
}

struct leading *term_begin(struct node *node, uint32_t shard, int *out_err, const char **out_text)
{
    struct leading *leading;

    check(!term_find(node, shard));
    if (owners_reachable(node, shard) < replicas_count(node) / 2 + 1) {
        *out_err = ERR_UNAVAILABLE;
        *out_text = term_shortfall(node, shard);
        return NULL;
    }
    leading = (struct leading *)poll_new(node, &leading_form, NULL, METHOD_PUT, IDLE_US / 1000);
    leading->poll.key.shard = shard;
    table_set(&node->conditional->terms, shard, leading);
    term_start(node, leading);
    return leading;
}

// Who wants to lead leaves the other the time to begin and to do as much again, and more after each
// beginning that came to nothing: where messages take long, two would else take the shard from each
// other without end.
static uint64_t pause_after(const struct node *node, const struct leading *leading)
{
    bool led = leading->phase == TERM_LEADS;
    uint64_t took_us = (led ? leading->led_us : node->now_us) - leading->asked_us;
    uint64_t pause_us = leading->pause_us;

    // A former substitute learns that it was deposed only at the next failover, which must not wait
    // because an election was slow long ago.
    if (led && node->now_us - leading->led_us > CONTEST_US &&
        poll_rank(&leading->poll, node->settings.self.id) > 0)
        return PAUSE_US;
    return backoff_double(pause_us > took_us ? pause_us : took_us, PAUSE_US, PAUSE_US_MAX);
}

// An owner has promised a term of this number to somebody: the next one of ours is above it.
static void number_learn(struct node *node, uint64_t number)
{
    if (number > node->conditional->term_number)
        node->conditional->term_number = number;
}

void term_yield(struct node *node, struct leading *leading, uint64_t number)
{
    number_learn(node, number);
    if (leading->phase == TERM_YIELDS)
        return;
    leading->wanted = false; // who waits says so once more
    leading->pause_us = pause_after(node, leading);
    phase_set(node, leading, TERM_YIELDS);
    op_look_at(node, &leading->poll.op,
               node->now_us + leading->pause_us + rng_below(&node->rng, leading->pause_us));
}

// Another owner can begin a term just to settle its open writes (leftover.c). If an idle leader
// learned of that only from its next request, the request would wait for the whole pause.
static bool is_deposed(const struct node *node, const struct leading *leading)
{
    uint32_t shard = leading->poll.key.shard;
    uint64_t position;

    if (leading->phase != TERM_LEADS || !leader_is_self(node, shard))
        return false;
    return term_compare(store_acceptor(node->store, shard, &position)->promised, leading->term) > 0;
}

void terms_upkeep(struct node *node)
{
    for (uint32_t shard = 0;
         node->conditional->terms.count && node->topology && shard < node->topology->shards;
         shard++) {
        struct leading *leading = term_find(node, shard);

        if (!leading || leading->phase == TERM_FAILED)
            continue;
        if ((node->counts.disk_stalled && self_steps_aside(node, shard)) ||
            is_deposed(node, leading))
            term_yield(node, leading, 0);
    }
}

void term_retire(struct node *node, struct leading *leading)
{
    leading->used_us = node->now_us - IDLE_US;
    op_expire_at(node, &leading->poll.op, node->now_us + PAUSE_US);
}

void term_fail(struct node *node, struct leading *leading)
{
    phase_set(node, leading, TERM_FAILED);
}

void term_take_found(struct node *node, struct leading *leading, struct acceptor *out)
{
    check(leading->phase == TERM_BEGUN && leading->opens.size);
    found_decode(node, leading, out);
    leading->opens.size = 0;
    phase_set(node, leading, TERM_LEADS);
}

// ---- guarded locks ------------------------------------------------------------------------------

// An idle leader does not learn that another node has led while it was paused or cut off.
static bool may_be_deposed(const struct node *node, const struct leading *leading)
{
    bool may_be = node->resumed_us > leading->confirmed_us ||
                  acceptor_refusal(node, leading->poll.key.shard, leading->term);

    for (uint32_t rank = 0; rank < leading->poll.answer_count; rank++) {
        const struct peer *owner = peer_find(node, leading->poll.answers[rank].node);

        may_be |= owner && (owner->changed_us > leading->confirmed_us ||
                            owner->returned_us > leading->confirmed_us);
    }
    return may_be;
}

int term_require(struct node *node, uint32_t shard, struct term *out, const char **out_text)
{
    struct leading *leading = term_find(node, shard);
    int err = ERR_AGAIN;

    if (!leading && !(leading = term_begin(node, shard, &err, out_text)))
        return err;
    leading->used_us = node->now_us;
    leading->wanted = true;
    if (leading->phase != TERM_LEADS)
        return ERR_AGAIN;
    if (!may_be_deposed(node, leading)) {
        *out = leading->term;
        return 0;
    }
    if (leading->settled == leading->number) // or else an open proposal will decide it
        term_start(node, leading);
    return ERR_AGAIN;
}

bool term_is_unbroken(const struct node *node, uint32_t shard, struct term *since)
{
    const struct leading *leading = since->number ? term_find(node, shard) : NULL;

    if (leading && term_compare(*since, leading->base) < 0)
        return false;
    if (leading && term_compare(*since, leading->promised) < 0)
        *since = leading->promised;
    return true;
}

bool term_has_executed(const struct node *node, uint32_t shard, struct term since)
{
    const struct leading *leading = term_find(node, shard);

    return since.number && leading && term_compare(since, leading->executed) < 0;
}

// ---- open writes --------------------------------------------------------------------------------

bool term_has_room(const struct node *node, const struct leading *leading, size_t value)
{
    size_t bytes_max = SIBLINGS_VALUES * node->settings.value_size_max;

    return leading->number - leading->settled < node_limit(node, OPENS_MAX - 1) &&
           (!leading->open_bytes || leading->open_bytes + value <= bytes_max);
}

uint64_t term_open(struct leading *leading, size_t bytes)
{
    check(leading->phase == TERM_LEADS && leading->number - leading->settled < OPENS_MAX);
    leading->open_bytes += bytes;
    return ++leading->number;
}

static uint8_t bit_of(uint64_t number)
{
    return (uint8_t)(1u << number % 8);
}

void term_applied(struct node *node, struct leading *leading, uint64_t number, size_t bytes)
{
    check(number > leading->settled && number <= leading->number && leading->open_bytes >= bytes);
    leading->open_bytes -= bytes;
    leading->confirmed_us = node->now_us;
    leading->done[number / 8 % sizeof leading->done] |= bit_of(number);
    for (uint64_t next = leading->settled + 1;
         leading->done[next / 8 % sizeof leading->done] & bit_of(next); next++) {
        leading->done[next / 8 % sizeof leading->done] &= (uint8_t)~bit_of(next);
        leading->settled = next;
    }
    if (leading->settled == leading->number)
        op_look_at(node, &leading->poll.op, node->now_us + TELL_US);
}

// ---- answers ------------------------------------------------------------------------------------

// What all who have promised had accepted, numbered anew.
static void found_join(struct node *node, struct leading *leading)
{
    struct poll *poll = &leading->poll;
    struct acceptor *all = arena_alloc(&node->arena, poll->answer_count * sizeof *all);
    struct acceptor joined;
    uint32_t count = 0;

    for (uint32_t rank = 0; rank < poll->answer_count; rank++) {
        struct reader reader = reader_of(buffer_slice(&poll->answers[rank].object));

        if (poll->answers[rank].state == ANSWER_OK)
            check(acceptor_decode(&reader, &node->arena, &all[count++]) == 0);
    }
    acceptors_join(all, count, &node->arena, &joined);
    if (joined.begun.life != leading->term.life || !leading->promised.number)
        leading->base = joined.begun;
    leading->promised = leading->term;
    for (uint32_t i = 0; i < joined.count; i++) {
        joined.opens[i].number = i + 1;
        leading->open_bytes += joined.opens[i].bytes.size;
    }
    joined.settled = 0;
    leading->number = joined.count;
    leading->opens.size = 0;
    acceptor_encode(&joined, &leading->opens);
}

static void term_settle(struct node *node, struct op *op)
{
    struct leading *leading = (struct leading *)op;
    enum quorum_verdict verdict = round_verdict_kept(node, &leading->poll);

    if (leading->phase > TERM_BEGINS)
        return;
    if (verdict == QUORUM_IMPOSSIBLE) {
        term_fail(node, leading);
    } else if (verdict == QUORUM_MET && leading->phase == TERM_ASKS) {
        found_join(node, leading);
        phase_set(node, leading, TERM_BEGINS);
        round_begin(node, &leading->poll);
        term_ask(node, leading);
    } else if (verdict == QUORUM_MET) {
        phase_set(node, leading, TERM_BEGUN);
    }
}

// Whatever it says is applied later on.
static bool is_sound(struct node *node, struct slice record)
{
    struct reader reader = reader_of(record);
    struct acceptor acceptor;

    return acceptor_decode(&reader, &node->arena, &acceptor) == 0 && reader_finished(&reader) &&
           proposals_are_valid(node, &acceptor);
}

static void term_answered(struct node *node, struct op *op, uint64_t from,
                          const struct message *message)
{
    struct leading *leading = (struct leading *)op;
    bool led = message->kind == MESSAGE_LED;
    int rank = poll_rank(&leading->poll, from);

    // Also when the others were enough: what comes next may need this one.
    if (message->err == ERR_PRECONDITION)
        number_learn(node, message->ballot);
    if (leading->phase != (led ? TERM_ASKS : TERM_BEGINS) || rank < 0)
        return;
    if (message->err == ERR_PRECONDITION) {
        term_yield(node, leading, message->ballot);
        return;
    }
    if (led && !message->err) {
        if (!is_sound(node, message->payload))
            return;
        leading->poll.answers[rank].object.size = 0;
        buffer_add_slice(&leading->poll.answers[rank].object, message->payload);
    }
    if (round_answered(node, &leading->poll, from, message->err))
        term_settle(node, op);
}

// ---- time ---------------------------------------------------------------------------------------

// The last writes are settled, and no other follows that would say so.
static void settled_tell(struct node *node, struct leading *leading)
{
    struct message message;
    struct acceptor none = {0};

    if (leading->told_settled == leading->settled)
        return;
    message = term_message(node, leading, &none, false);
    for (uint32_t rank = 0; rank < leading->poll.answer_count; rank++) {
        if (node_reachable(node, leading->poll.answers[rank].node))
            node_send(node, leading->poll.answers[rank].node, &message);
    }
}

static void term_look(struct node *node, struct op *op)
{
    struct leading *leading = (struct leading *)op;

    if (leading->phase == TERM_YIELDS && leading->wanted)
        term_start(node, leading);
    else if (leading->phase == TERM_YIELDS)
        poll_end(node, (struct poll *)op);
    else if (leading->phase <= TERM_BEGINS)
        term_ask(node, leading);
    else if (leading->phase == TERM_LEADS)
        settled_tell(node, leading);
}

static void term_timed_out(struct node *node, struct op *op)
{
    struct leading *leading = (struct leading *)op;

    if (leading->used_us + IDLE_US > node->now_us || leading->settled < leading->number) {
        op_expire_at(node, op, node->now_us + IDLE_US);
        return;
    }
    poll_end(node, (struct poll *)op);
    node->conditional->terms_changed = true;
}

// Other owners: who had promised may be none any more.
// A former substitute must not compete with the leader for the new term.
static void term_renewed(struct node *node, struct op *op)
{
    struct leading *leading = (struct leading *)op;

    if (leader_is_self(node, leading->poll.key.shard)) {
        term_start(node, leading);
        return;
    }
    poll_end(node, (struct poll *)op);
    node->conditional->terms_changed = true;
}

static const struct op_form leading_form = {
    .kind = OP_TERM,
    .size = sizeof(struct leading),
    .buffers = {offsetof(struct leading, opens)},
    .ended = waiters_dismiss,
    .done = leading_done,
    .answers = {MESSAGE_LED, MESSAGE_DECIDED},
    .answered = term_answered,
    .peer_gone = poll_peer_gone,
    .settle = term_settle,
    .look = term_look,
    .timed_out = term_timed_out,
    .renewed = term_renewed,
};

void terms_new(struct node *node)
{
    node->conditional = memory_new(sizeof *node->conditional);
}

void terms_done(struct node *node)
{
    struct wait_queue *line;

    for (size_t at = 0; (line = table_next(&node->conditional->lines, &at));)
        free(line);
    buffer_done(&node->conditional->elections);
    buffer_done(&node->conditional->turns);
    buffer_done(&node->conditional->corrupt);
    buffer_done(&node->conditional->clock_checks);
    buffer_done(&node->conditional->provisional);
    table_done(&node->conditional->terms);
    table_done(&node->conditional->lines);
    free(node->conditional);
}
