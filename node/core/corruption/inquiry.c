// SPDX-License-Identifier: Apache-2.0
// An inquiry asks every member which dots of a shard it has, so it needs no key names. It has two
// rounds, because a fallback node may hand a write over and erase it between two answers.
//
// A clock also lists the writes that are corrupt, so it cannot show that a write is lost on several
// replicas. If the key's name is known, rebuild.c reads the key from each member on which the
// inquiry found any dots. Otherwise a search asks all members for the key's hash, again twice.
#include "node/core/corruption/inquiry.h"

#include "node/core/corruption/state.h"
#include "node/core/quorum/poll.h"
#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/core/runtime/send.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/reports.h"

#include <stdlib.h>

enum { ROUNDS = 2, INQUIRY_US = 3000000, KEYS_MAX = 64 };

struct inquiry {
    struct clock dots;                // that no answer has had so far
    struct clock claims;              // of this replica when the inquiry began
    uint8_t holders[MEMBERS_MAX / 8]; // the members that have any dots
    uint64_t epoch;
    uint64_t begun_us;
    uint64_t until_us; // when the round is abandoned, or the result is too old
    uint64_t op;
    uint32_t rounds; // completed
    uint32_t waiting;
    bool awaits[]; // by member
};

void inquiry_free(struct node *node, uint32_t shard)
{
    struct inquiry *inquiry = table_find(&node->corruption->inquiries, shard);

    if (!inquiry)
        return;
    table_remove(&node->corruption->inquiries, shard);
    clock_done(&inquiry->dots);
    clock_done(&inquiry->claims);
    free(inquiry);
}

static bool must_answer(const struct node *node, uint32_t member)
{
    return (int)member != node->self && !member_is_lost(node, member_at(node, member));
}

static bool all_can_answer(const struct node *node)
{
    for (uint32_t i = 0; i < members_count(node); i++) {
        if (must_answer(node, i) && !node_reachable(node, member_at(node, i)))
            return false;
    }
    return repair_all_follow(node, false);
}

// A write that this node still coordinates may yet reach another replica, and be acknowledged.
static bool has_older_write(struct node *node, uint32_t shard, uint64_t time_us)
{
    size_t count;
    const uint64_t *ids = ops_of(node, OP_PUT, &count);

    for (size_t i = 0; i < count; i++) {
        const struct poll *put = (const struct poll *)op_find(node, ids[i]);

        if (put->key.shard == shard && put->op.started_us <= time_us)
            return true;
    }
    return false;
}

static void round_send(struct node *node, uint32_t shard, struct inquiry *inquiry)
{
    uint8_t *hash = arena_alloc(&node->arena, TREE_KEY_SIZE);
    struct message message = {.kind = MESSAGE_NAME,
                              .op = node->next_op++,
                              .name.tree_key = slice_of(hash, TREE_KEY_SIZE)};

    key_shard_first(shard, node->topology->shards, hash);
    inquiry->op = message.op;
    inquiry->until_us = node->now_us + INQUIRY_US;
    for (uint32_t i = 0; i < members_count(node); i++) {
        inquiry->awaits[i] = must_answer(node, i);
        inquiry->waiting += inquiry->awaits[i];
        if (inquiry->awaits[i])
            node_send(node, member_at(node, i), &message);
    }
}

// An open proposal is a copy of its write, so its dots are added to `out`. The inquirer is sent the
// key's name, with which it can rebuild a hidden record.
static void proposal_report(struct node *node, struct reader commit, uint64_t to, struct clock *out)
{
    struct written written;
    struct key key;

    while (written_next(&commit, &node->arena, &written)) {
        uint8_t *hash = arena_alloc(&node->arena, TREE_KEY_SIZE);
        struct message named = {.kind = MESSAGE_NAMED,
                                .name.tree_key = slice_of(hash, TREE_KEY_SIZE)};

        if (key_locate(node, written.bucket, written.key, &key))
            continue;
        clock_join(out, &written.delta.dots);
        key_tree(&key, hash);
        named.name.bucket = arena_copy(&node->arena, key.bucket);
        named.name.key = arena_copy(&node->arena, key.key);
        node_send(node, to, &named);
    }
}

static void proposals_report(struct node *node, uint32_t shard, uint64_t to, struct clock *out)
{
    uint64_t position;
    const struct acceptor *acceptor = store_acceptor(node->store, shard, &position);

    for (uint32_t i = 0; i < acceptor->count; i++)
        proposal_report(node, reader_of(acceptor->opens[i].bytes), to, out);
}

static struct inquiry *inquiry_new(struct node *node, uint32_t shard)
{
    struct inquiry *inquiry = memory_new(sizeof *inquiry + members_count(node) * sizeof(bool));
    struct clock proposed = clock_in(&node->arena);

    inquiry_free(node, shard);
    table_set(&node->corruption->inquiries, shard, inquiry);
    clock_copy(&inquiry->dots, store_clock(node->store, shard));
    proposals_report(node, shard, node->settings.self.id, &proposed);
    clock_subtract(&inquiry->dots, &proposed);
    clock_copy(&inquiry->claims, store_clock(node->store, shard));
    fill_clocks_join(node, shard, &inquiry->claims);
    inquiry->epoch = node->topology->epoch;
    inquiry->begun_us = node->now_us;
    inquiry->until_us = node->now_us + 2 * (uint64_t)AGAIN_US_MAX; // outlasts a caller's backoff
    return inquiry;
}

// Otherwise the dots are those of intact keys, which anti-entropy has yet to deliver.
static bool some_are_unreadable(struct node *node, uint32_t shard, const struct clock *dots)
{
    struct store_ask ask = {
        .shard = shard, .clock = dots, .items_max = KEYS_MAX, .bytes_max = PAGE_BYTES};
    struct store_effects effects;

    return !clock_folded(dots) && !store_missing(node->store, &ask, &node->arena, &effects) &&
           (effects.unknown || effects.below_floor);
}

// A recent, complete inquiry. Otherwise this starts or continues one, and returns NULL.
static const struct inquiry *inquiry_result(struct node *node, uint32_t shard)
{
    struct inquiry *inquiry = table_find(&node->corruption->inquiries, shard);

    if (!all_can_answer(node))
        return NULL;
    if (!inquiry || node->now_us >= inquiry->until_us ||
        (inquiry->rounds < ROUNDS && inquiry->epoch != node->topology->epoch))
        inquiry = inquiry_new(node, shard);
    if (!inquiry->op && !has_older_write(node, shard, inquiry->begun_us))
        round_send(node, shard, inquiry);
    return inquiry->rounds < ROUNDS ? NULL : inquiry;
}

bool inquiry_found_on(const struct node *node, uint32_t shard, uint32_t member)
{
    const struct inquiry *inquiry = table_find(&node->corruption->inquiries, shard);

    return inquiry && inquiry->epoch == node->topology->epoch &&
           inquiry->holders[member / 8] >> member % 8 & 1;
}

const struct clock *inquiry_scope(struct node *node, uint32_t shard)
{
    const struct inquiry *inquiry = inquiry_result(node, shard);

    return inquiry && inquiry->epoch == node->topology->epoch ? &inquiry->claims : NULL;
}

bool inquiry_join(struct node *node, uint32_t shard, struct clock *out)
{
    const struct inquiry *inquiry = inquiry_result(node, shard);

    if (!inquiry || !some_are_unreadable(node, shard, &inquiry->dots))
        return false;
    clock_join(out, &inquiry->dots);
    return true;
}

void inquiry_asked(struct node *node, uint64_t from, const struct message *message)
{
    uint32_t shard = key_locate_tree(node, message->name.tree_key.data).shard;
    struct message answer = {.kind = MESSAGE_NAMED,
                             .op = message->op,
                             .err = ERR_NOT_FOUND,
                             .name.tree_key = message->name.tree_key,
                             .name.seen = clock_in(&node->arena)};

    clock_copy(&answer.name.seen, store_clock(node->store, shard));
    fill_clocks_join(node, shard, &answer.name.seen);
    proposals_report(node, shard, from, &answer.name.seen);
    node_send(node, from, &answer);
}

void inquiry_answered(struct node *node, uint64_t from, const struct message *message)
{
    uint32_t shard = key_locate_tree(node, message->name.tree_key.data).shard;
    struct inquiry *inquiry = table_find(&node->corruption->inquiries, shard);
    int member = topology_member(node->topology, from);

    if (!inquiry || inquiry->op != message->op || inquiry->epoch != node->topology->epoch ||
        member < 0 || !inquiry->awaits[member] || message->err != ERR_NOT_FOUND)
        return;
    if (message->name.seen.count)
        inquiry->holders[member / 8] |= (uint8_t)(1u << member % 8);
    inquiry->awaits[member] = false;
    clock_subtract(&inquiry->dots, &message->name.seen);
    if (--inquiry->waiting)
        return;
    if (++inquiry->rounds < ROUNDS)
        round_send(node, shard, inquiry);
    else if (inquiry->dots.count) // broken blocks need not wait for their backoff
        corruption_of(own_copy_take(node, shard))->blocks_us = node->corruption->blocks.next_us =
            node->now_us;
}

// ---- searches -----------------------------------------------------------------------------------

static void search_send(struct node *node, struct damaged *damaged)
{
    struct search *search = &damaged->search;
    struct message message = {
        .kind = MESSAGE_SEARCH,
        .op = node->next_op++,
        .name.tree_key = arena_copy(&node->arena, slice_of(damaged->tree_key, TREE_KEY_SIZE))};

    search->op = message.op;
    for (uint32_t i = 0; i < members_count(node); i++) {
        if (!must_answer(node, i))
            continue;
        search->awaits[i / 8] |= (uint8_t)(1u << i % 8);
        search->waiting += 1;
        if (peer_is_linked(node, member_at(node, i)))
            node_send(node, member_at(node, i), &message);
    }
}

void search_begin(struct node *node, struct damaged *damaged)
{
    if (!damaged->search.op && all_can_answer(node))
        search_send(node, damaged);
}

// A new topology empties the window of corrupt keys, so the member indices are still valid.
bool search_missed(struct node *node, struct damaged *damaged, uint64_t from)
{
    struct search *search = &damaged->search;
    int member = topology_member(node->topology, from);

    if (member < 0 || !(search->awaits[member / 8] >> member % 8 & 1))
        return false;
    search->awaits[member / 8] &= (uint8_t) ~(1u << member % 8);
    if (--search->waiting == 0 && ++search->rounds < ROUNDS)
        search_send(node, damaged);
    return search->rounds == ROUNDS;
}
