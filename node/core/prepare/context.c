// SPDX-License-Identifier: Apache-2.0
// A client that passes each write the context of its previous one adds a run every time. A replica
// that has the write remembers what it replaced, so the client needs only each actor's first run,
// which may be the fold, and its last ones, which include the write's own dot.
//
// An owner that misses the write still has the value from when it was last reached. The client's
// next write to that owner must replace that value, so the oldest runs then stay too.
#include "node/core/prepare/context.h"

#include "node/core/quorum/answer.h"
#include "node/core/runtime/peers.h"

enum {
    RUNS_MAX = 256,
    NEWEST_RUNS = 8,
    OLDEST_RUNS = 320, // above RUNS_MAX, because an idle owner can be silent for some writes too
    SILENT_US = 500000
};

// The reply to an overwrite is the record of what it replaced, and stays whole.
bool context_is_long(const struct node *node, const struct write *write)
{
    const struct request *request = write->request;

    return write->delta.context.count > node_limit(node, RUNS_MAX) &&
           (request->method == METHOD_PUT || request->method == METHOD_DELETE) &&
           request->write.has_token;
}

static bool owner_may_miss(const struct node *node, const struct poll *poll)
{
    for (uint32_t rank = 0; rank < poll->owner_count; rank++) {
        const struct answer *answer = &poll->answers[rank];

        if (answer->state == ANSWER_FAILED || peer_is_silent(node, answer->node, SILENT_US))
            return true;
    }
    return false;
}

struct slice context_shorten(struct node *node, const struct poll *poll, struct slice token)
{
    struct clock all = clock_in(&node->arena), kept = clock_in(&node->arena);
    uint32_t oldest = owner_may_miss(node, poll) ? node_limit(node, OLDEST_RUNS) : 1;
    uint32_t newest = node_limit(node, NEWEST_RUNS);
    int err = token_decode(token, poll->key.bucket, poll->key.key, &all);

    check(!err);
    for (uint32_t i = 0; i < all.count; i++) {
        uint64_t actor = all.runs[i].actor;

        if (i < oldest || all.runs[i - oldest].actor != actor || i + newest >= all.count ||
            all.runs[i + newest].actor != actor)
            clock_add_run(&kept, all.runs[i]);
    }
    return context_token(node, poll->key.bucket, poll->key.key, &kept);
}
