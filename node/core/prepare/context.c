// SPDX-License-Identifier: Apache-2.0
// A client that passes each write the context of its previous one adds a run every time. A replica
// that has the write remembers what it replaced, so the client needs only each actor's first run,
// which may be the fold, and its last ones, which include the write's own dot.
//
// An owner that has missed writes still has an older value, which the client's next write to it
// must replace. That value is the last one that the owner has offered, or one that it received
// before its next offer was due. The runs of those values therefore stay too.
#include "node/core/prepare/context.h"

#include "node/core/quorum/answer.h"
#include "node/core/shard/copies.h"

enum {
    RUNS_MAX = 256,
    NEWEST_RUNS = 8,
    UNOFFERED_RUNS = 400 // that a client is assumed to add, at most, between two offers
};

// The reply to an overwrite is the record of what it replaced, and stays whole.
bool context_is_long(const struct node *node, const struct write *write)
{
    const struct request *request = write->request;

    return write->delta.context.count > node_limit(node, RUNS_MAX) &&
           (request->method == METHOD_PUT || request->method == METHOD_DELETE) &&
           request->write.has_token;
}

// Marks, for each actor, `count` runs from the last one that `offered` has, or else from the first.
static void runs_mark(const struct clock *all, const struct clock *offered, uint32_t count,
                      bool *is_kept)
{
    for (uint32_t from = 0, end = 0; end < all->count; from = end) {
        uint64_t actor = all->runs[from].actor;

        for (; end < all->count && all->runs[end].actor == actor; end++)
            from = clock_contains(offered, (struct dot){actor, all->runs[end].last}) ? end : from;
        for (uint32_t i = from; i < end && i < from + count; i++)
            is_kept[i] = true;
    }
}

// Considers the owners with the ranks below `owners`.
static struct clock runs_select(struct node *node, const struct poll *poll, const struct clock *all,
                                uint32_t owners)
{
    const struct own_copy *own = own_copy_find(node, poll->key.shard);
    bool *is_kept = arena_new(&node->arena, all->count * sizeof *is_kept);
    struct clock kept = clock_in(&node->arena), none = {0};

    runs_mark(all, &none, 1, is_kept);
    for (uint32_t rank = 0; rank < owners; rank++) {
        const struct answer *answer = &poll->answers[rank];
        const struct peer_copy *other = own ? peer_copy_find(own, answer->node) : NULL;

        if (answer->state == ANSWER_OK || answer->node == node->settings.self.id)
            continue;
        if (!other || !other->offer.clock.count) // without an offer, it may have any of the values
            return *all;
        runs_mark(all, &other->offer.clock, node_limit(node, UNOFFERED_RUNS), is_kept);
    }
    for (uint32_t i = 0; i < all->count; i++) {
        uint32_t later = i + node_limit(node, NEWEST_RUNS);

        if (is_kept[i] || later >= all->count || all->runs[later].actor != all->runs[i].actor)
            clock_add_run(&kept, all->runs[i]);
    }
    return kept;
}

struct slice context_shorten(struct node *node, const struct poll *poll, struct slice token)
{
    struct clock all = clock_in(&node->arena), kept;
    int err = token_decode(token, poll->key.bucket, poll->key.key, &all);

    check(!err);
    kept = runs_select(node, poll, &all, poll->owner_count);
    if (kept.count > TOKEN_RUNS_MAX) // the next write would be refused
        kept = runs_select(node, poll, &all, 0);
    return context_token(node, poll->key.bucket, poll->key.key, &kept);
}
