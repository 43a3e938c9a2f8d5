// SPDX-License-Identifier: Apache-2.0
#include "node/core/corruption/corruption.h"

#include "node/core/corruption/broken.h"
#include "node/core/corruption/damaged.h"
#include "node/core/corruption/inquiry.h"
#include "node/core/corruption/state.h"
#include "node/core/shard/reports.h"

#include <stdlib.h>

static void blocks_reset(struct corruption *corruption)
{
    clock_done(&corruption->blocks.part);
    clock_done(&corruption->blocks.seen);
    buffer_done(&corruption->blocks.named);
    corruption->blocks = (struct blocks){0};
}

void corruption_new(struct node *node)
{
    node->corruption = memory_new(sizeof *node->corruption);
}

void corruption_done(struct node *node)
{
    corruption_renewed(node, true);
    table_done(&node->corruption->inquiries);
    free(node->corruption);
}

void corruption_dropped(struct node *node, uint32_t shard)
{
    if (node->corruption->blocks.count && node->corruption->blocks.shard == shard)
        blocks_reset(node->corruption);
    inquiry_free(node, shard);
}

void corruption_renewed(struct node *node, bool is_resized)
{
    node->corruption->damaged_count = 0; // the nodes that were asked may no longer be owners
    if (!is_resized)
        return;
    blocks_reset(node->corruption);
    for (uint32_t shard = 0; node->corruption->inquiries.count; shard++)
        inquiry_free(node, shard);
}

void corruption_turn(struct node *node)
{
    damaged_turn(node);
    broken_turn(node);
    if (!repair_all_there(node))
        node->corruption->there_us = 0;
    else if (!node->corruption->there_us)
        node->corruption->there_us = node->now_us;
}

bool corruption_is_busy(const struct node *node)
{
    return node->corruption->blocks.count > 0 || node->corruption->damaged_extra;
}

bool corruption_is_due(const struct node *node)
{
    return node->corruption->damaged_due;
}
