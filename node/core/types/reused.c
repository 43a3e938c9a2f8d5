// SPDX-License-Identifier: Apache-2.0
#include "node/core/types/state.h"

void reused_note(struct node *node, const struct key *record)
{
    struct types_state *types = node->types;

    for (uint32_t i = 0; i < types->reused_count; i++) {
        if (types->reused[i].low == record->low)
            return;
    }
    if (types->reused_count < REUSED_MAX)
        types->reused[types->reused_count++] = (struct reused){record->low, node->now_us};
}

const struct reused *reused_first(const struct node *node)
{
    return node->types->reused_count ? node->types->reused : NULL;
}

void reused_drop_first(struct node *node)
{
    struct types_state *types = node->types;

    check(types->reused_count > 0);
    memmove(types->reused, types->reused + 1, --types->reused_count * sizeof *types->reused);
}
