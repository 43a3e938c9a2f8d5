// SPDX-License-Identifier: Apache-2.0
// The four subsystems share one timer, one budget and the replica table.
#include "node/core/convergence.h"

#include "node/core/conditional/api.h"
#include "node/core/corruption/api.h"
#include "node/core/corruption/broken.h"
#include "node/core/corruption/corruption.h"
#include "node/core/corruption/damaged.h"
#include "node/core/corruption/rebuild.h"
#include "node/core/handoff/handoff.h"
#include "node/core/prune/adopt.h"
#include "node/core/prune/late.h"
#include "node/core/prune/prune.h"
#include "node/core/repair/repair.h"
#include "node/core/shard/reports.h"
#include "node/core/shard/table.h"
#include "node/core/shard/takeover.h"

static void replica_dropped(struct node *node, uint32_t shard)
{
    repair_dropped(node, shard);
    corruption_dropped(node, shard);
}

static void table_renewed(struct node *node, bool is_resized)
{
    repair_renewed(node);
    corruption_renewed(node, is_resized);
}

void convergence_new(struct node *node)
{
    static const struct replica_listener listener = {repair_added, replica_dropped, table_renewed};

    node->replicas->listener = &listener;
    repair_new(node, (struct repair_hooks){.promised_term = acceptor_promised,
                                           .has_open_write = leftover_needs_reset,
                                           .offering = adopt_look,
                                           .admit = late_admit,
                                           .found_corrupt = rebuild_start,
                                           .passed_corrupt = rebuilds_claim_more,
                                           .takes_page = broken_answered});
    corruption_new(node);
}

void convergence_done(struct node *node)
{
    corruption_done(node);
    repair_done(node);
}

void convergence_tick(struct node *node)
{
    const struct replica_table *table = node->replicas;
    bool needs_reports = false;

    repair_urgent_turn(node);
    if (corruption_is_due(node))
        damaged_continue(node);
    if (!repair_turn_begin(node))
        return;
    takeover_turn(node);
    corruption_turn(node);
    for (uint32_t shard = 0; shard < table->shards; shard++) {
        struct own_copy *own = table->copies[shard];

        if (own && own->owned)
            needs_reports |= prune_turn(node, own);
        else if (own)
            handoff_turn(node, own);
    }
    if (needs_reports)
        repair_ask_all(node);
    repair_turn_end(node, corruption_is_busy(node));
}

uint64_t convergence_deadline(const struct node *node)
{
    return corruption_is_due(node) ? node->now_us : repair_deadline(node);
}
