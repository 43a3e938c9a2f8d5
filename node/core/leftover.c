// SPDX-License-Identifier: Apache-2.0
// A write that a leader left open is decided by the beginning of the next term. The first owner
// does not wait for somebody who asks for a key of the shard: dots of ended lives are taken for
// nobody's after a while (adopt.c), and a write whose dot is in the clocks must not take effect
// later on.
#include "node/core/leftover.h"

#include "node/core/copies.h"
#include "node/core/era.h"
#include "node/core/first.h"
#include "node/core/term.h"

enum { SHARE = 8 }; // of the time after which dots are adopted

bool leftover_is_open(const struct node *node, uint32_t shard)
{
    uint64_t position;

    return store_acceptor(node->store, shard, &position)->count > 0;
}

// The first owner may never have heard of it. Then we see to it where it holds something up: the
// adoption of dots, or with one of an earlier era a fold.
static bool is_ours_to_decide(struct node *node, uint32_t shard)
{
    bool holds_up =
        rests_are_old(node, shard) || (era_is_closing(node) && era_has_open_write(node, shard));

    return leader_is_self(node, shard) || (holds_up && node_serves(node, shard));
}

void leftover_upkeep(struct node *node)
{
    const char *text;
    int err;

    if (!node->topology || node->self < 0 || node->now_us < node->leftover_due_us)
        return;
    node->leftover_due_us = node->now_us + node->settings.repair_cool_down_us / SHARE;
    for (uint32_t shard = 0; shard < node->topology->shards; shard++) {
        if (leftover_is_open(node, shard) && !term_find(node, shard) &&
            is_ours_to_decide(node, shard))
            (void)term_begin(node, shard, &err, &text); // else later
    }
}
