// SPDX-License-Identifier: Apache-2.0
// An owner as its shard's leaders see it (propose.c). It promises a term: from then on it accepts
// nothing of older ones, and answers no reads of theirs. It accepts the beginning of a term, which
// is a list of open writes that takes the place of the list before, and then one write after the
// other. All that it says is durable before it says it, or a crash would break a promise.
//
// Nothing is applied here: a write that a majority has accepted comes as any other does.
#include "node/core/conditional/acceptor.h"

#include "node/core/conditional/api.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/wait.h"
#include "node/core/shard/takeover.h"
#include "node/core/topology/api.h"

uint64_t acceptor_promised(const struct node *node, uint32_t shard)
{
    uint64_t position;

    return store_acceptor(node->store, shard, &position)->promised.number;
}

// Whether somebody who follows at a place of the shard still needs our word.
static bool word_is_needed(const struct node *node, uint32_t shard)
{
    for (uint32_t rank = 0; rank < replicas_count(node); rank++) {
        const struct handover *handover = topology_handover(node->topology, shard, rank);

        for (uint32_t i = 0; handover && i < handover->need_count; i++) {
            if (handover->needs[i] == node->self)
                return true;
        }
    }
    return false;
}

void acceptors_follow(struct node *node)
{
    static const struct acceptor nothing;

    for (uint32_t shard = 0; shard < node->topology->shards; shard++) {
        if (acceptor_promised(node, shard) && !owner_is_self(node, shard) &&
            !word_is_needed(node, shard))
            (void)store_acceptor_put(node->store, shard, &nothing); // else at the next change
    }
}

int acceptor_refusal(const struct node *node, uint32_t shard, struct term term)
{
    uint64_t position;
    const struct acceptor *acceptor = store_acceptor(node->store, shard, &position);

    return term_compare(acceptor->promised, term) > 0 ? ERR_PRECONDITION : 0;
}

// 0 when the asker means the same owners of the shard as we do.
static int shard_find(struct node *node, uint64_t from, const struct lead *lead, uint32_t *out)
{
    uint32_t shard = shard_named(node, lead->shard);
    uint64_t ours = shard == UINT32_MAX ? node->topology->epoch : owners_generation(node, shard);

    if (shard == UINT32_MAX || ours != lead->generation)
        cluster_differs(node, from, lead->generation < ours);
    *out = shard;
    return shard == UINT32_MAX || ours != lead->generation ? ERR_STALE : 0;
}

static bool proposal_is_valid(struct node *node, const struct open_write *proposal)
{
    struct reader commit = reader_of(proposal->bytes);
    struct written written;
    struct key key;

    while (written_next(&commit, &node->arena, &written)) {
        if (key_locate(node, written.bucket, written.key, &key) ||
            !open_write_may_have(proposal, key.low) ||
            ((key.low != proposal->low || reader_left(&commit)) &&
             !bucket_class_of(key.bucket)->has_kinds))
            return false;
    }
    return !commit.failed;
}

bool proposals_are_valid(struct node *node, const struct acceptor *proposals)
{
    for (uint32_t i = 0; i < proposals->count; i++) {
        if (!proposal_is_valid(node, &proposals->opens[i]))
            return false;
    }
    return true;
}

static int promise(struct node *node, uint32_t shard, const struct lead *lead)
{
    uint64_t position;
    struct acceptor acceptor = *store_acceptor(node->store, shard, &position);

    if (!lead->wish.promised.number || term_compare(acceptor.promised, lead->wish.promised) == 0)
        return 0; // it asks for what is here, or once more
    check(!acceptor_refusal(node, shard, lead->wish.promised)); // a promise only rises
    acceptor.promised = lead->wish.promised;
    return store_acceptor_put(node->store, shard, &acceptor);
}

// Settled since, or accepted before: an answer was lost.
static bool is_accepted(const struct acceptor *acceptor, uint64_t number)
{
    uint32_t at = acceptor->count;

    while (at > 0 && acceptor->opens[at - 1].number > number)
        at -= 1;
    return number <= acceptor->settled || (at > 0 && acceptor->opens[at - 1].number == number);
}

static int accept(struct node *node, uint32_t shard, const struct lead *lead)
{
    const struct acceptor *wish = &lead->wish;
    uint64_t position;
    const struct acceptor *acceptor = store_acceptor(node->store, shard, &position);
    bool begun = term_compare(acceptor->begun, wish->begun) == 0;
    int err = 0;

    if (!begun)
        return lead->whole ? store_acceptor_put(node->store, shard, wish) : ERR_AGAIN;
    store_acceptor_settle(node->store, shard, wish->settled);
    for (uint32_t i = 0; i < wish->count && !err; i++) {
        if (!is_accepted(acceptor, wish->opens[i].number))
            err = store_acceptor_open(node->store, shard, acceptor->settled, &wish->opens[i]);
    }
    return err;
}

// The leader counts an answer as a vote, so the stored state must have all that it asked for.
static void vote_check(const struct node *node, uint32_t shard, const struct acceptor *wish)
{
    uint64_t position;
    const struct acceptor *acceptor = store_acceptor(node->store, shard, &position);

    check(!wish->promised.number || !acceptor_refusal(node, shard, wish->promised));
    check(term_compare(acceptor->begun, wish->begun) == 0 && acceptor->count <= OPENS_MAX);
    for (uint32_t i = 0; i < wish->count; i++)
        check(is_accepted(acceptor, wish->opens[i].number));
}

// Sends the answer once the promises, the accepted writes and the number of shards are durable.
static void answer(struct node *node, uint64_t from, struct message *message, uint32_t shard)
{
    uint64_t position = 0;
    const struct acceptor *acceptor = NULL;

    if (shard != UINT32_MAX)
        acceptor = store_acceptor(node->store, shard, &position);
    if (message->err == ERR_PRECONDITION)
        message->ballot = acceptor->promised.number;
    if (!message->err && message->kind == MESSAGE_LED) {
        node->scratch.size = 0;
        acceptor_encode(acceptor, &node->scratch);
        message->payload = arena_copy(&node->arena, buffer_slice(&node->scratch));
        message->shard = shard_name(node, shard);
    }
    if (position < node->shards_position)
        position = node->shards_position;
    answer_when_durable(node, from, message, position);
}

void acceptor_asked(struct node *node, uint64_t from, const struct message *message)
{
    bool leads = message->kind == MESSAGE_LEAD;
    struct message said = {.kind = leads ? MESSAGE_LED : MESSAGE_DECIDED, .op = message->op};
    struct lead lead;
    uint32_t shard;

    if (!node->topology || !member_is(node, from) ||
        lead_decode(message->payload, &node->arena, &lead) ||
        !proposals_are_valid(node, &lead.wish))
        return;
    said.err = shard_find(node, from, &lead, &shard);
    if (!said.err && node->wait_count >= WAITS_MAX)
        said.err = ERR_OVERLOADED;
    if (!said.err && lead.wish.promised.number)
        said.err = takeover_refusal(node, shard);
    if (!said.err && lead.wish.promised.number)
        said.err = acceptor_refusal(node, shard, lead.wish.promised);
    if (!said.err)
        said.err = leads ? promise(node, shard, &lead) : accept(node, shard, &lead);
    if (!said.err && !leads)
        vote_check(node, shard, &lead.wish);
    if (message->op)
        answer(node, from, &said, shard);
}
