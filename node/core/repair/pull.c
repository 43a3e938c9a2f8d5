// SPDX-License-Identifier: Apache-2.0
// One question to another replica: how it ends, and when the next one may follow.
#include "node/core/repair/pull.h"

#include "base/backoff.h"
#include "node/core/repair/stall.h"
#include "node/core/repair/state.h"
#include "node/core/shard/copies.h"
#include "node/core/shard/table.h"

uint64_t wait_longer(uint64_t wait_us, uint64_t least_us)
{
    return backoff_double(wait_us, least_us, AGAIN_US_MAX);
}

struct peer_copy *pull_source(const struct node *node, const struct pull *pull)
{
    const struct own_copy *own = own_copy_find(node, pull->shard);

    return own ? peer_copy_find(own, pull->node) : NULL;
}

void pull_clear(struct pull *pull)
{
    clock_done(&pull->skipped);
    *pull = (struct pull){.kind = PULL_NONE};
}

void pull_over(struct node *node, struct pull *pull, int err)
{
    struct peer_copy *other = pull_source(node, pull);
    struct own_copy *own = own_copy_find(node, pull->shard);

    check(pull->kind && pull->shard < node->replicas->shards);
    if (other && err == ERR_TIMEOUT) {
        other->pull_wait_us = wait_longer(other->pull_wait_us, AGAIN_US_MIN);
        other->pull_us = node->now_us;
    } else if (other && err) {
        other->pull_wait_us = wait_longer(other->pull_wait_us, REFUSED_US_MIN);
        other->pull_us = node->now_us + other->pull_wait_us;
    } else if (other) {
        other->pull_wait_us = 0;
    }
    if (own)
        own->work = true;
    if (own && err && pull->kind != PULL_COMPARE)
        stall_note(node, own, pull->node, err);
    pull_clear(pull);
    if (node->replicas->next_us > node->now_us + BUSY_US)
        node->replicas->next_us = node->now_us + BUSY_US;
}

// ERR_STALE asks for another way instead of another time.
void pull_refused(struct node *node, struct pull *pull, int err)
{
    struct peer_copy *other = pull_source(node, pull);
    bool may_feed = other && ((other->owner && !other->heir) || other->offer.flags & OFFER_SERVES);
    bool below = may_feed && err == ERR_STALE && pull->kind == PULL_SYNC;
    bool too_old = other && err == ERR_STALE && pull->kind == PULL_FILL;

    if (below)
        other->below = true;
    if (too_old) {
        other->too_old = true;
        stall_note(node, own_copy_find(node, pull->shard), pull->node, ERR_AGAIN);
    }
    pull_over(node, pull, below || too_old ? 0 : err);
}
