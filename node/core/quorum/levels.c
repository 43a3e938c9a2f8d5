// SPDX-License-Identifier: Apache-2.0
// Both levels go by the regions of the owners that the shard has now, not by the planned counts,
// and a poll resolves them again when those owners change (tests/model/regions.py).
#include "node/core/quorum/levels.h"

#include "node/core/runtime/operation.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"
#include "node/data/region.h"

const char *levels_misuse(char letter, int level, int owners_level)
{
    if (owners_level == LEVEL_LOCAL || owners_level == LEVEL_EACH)
        return "pr and pw cannot be local or each; when r or w is local, they count the owners in "
               "the region, so use quorum";
    if (letter == 'r' && level == LEVEL_EACH)
        return "the level each is for writes only; a read at local sees what was written at each";
    return NULL;
}

void levels_local(const struct node *node, uint32_t shard, int owners_level, uint32_t out[2])
{
    uint32_t count = (uint32_t)__builtin_popcount(owners_local(node, shard));
    int owners = level_resolve(owners_level, count);

    out[0] = count / 2 + 1;
    out[1] = count == 0 ? 1 : owners < 0 ? count : (uint32_t)owners;
}

bool levels_each_is_reachable(const struct node *node, uint32_t shard)
{
    uint8_t groups[REGIONS_MAX];
    uint32_t count = topology_region_groups(node->topology, shard, groups);

    for (uint32_t i = 0; i < count; i++) {
        if (2 * owners_reachable_among(node, shard, groups[i]) <=
            (uint32_t)__builtin_popcount(groups[i]))
            return false;
    }
    return true;
}

void levels_count_by_region(const struct node *node, struct poll *poll)
{
    const struct bucket_properties *bucket = &poll->properties;
    bool reads = poll->op.form->kind == OP_GET;
    int level = level_pick(poll->levels[0], reads ? bucket->r : bucket->w, LEVEL_QUORUM);
    uint32_t shard = poll->key.shard, wanted[2], count;
    uint8_t groups[REGIONS_MAX];

    if (!reads && poll->op.form->kind != OP_PUT)
        return;
    if (level == LEVEL_LOCAL) {
        levels_local(node, shard, level_pick(poll->levels[1], reads ? bucket->pr : bucket->pw, 0),
                     wanted);
        quorum_set_local(&poll->quorum, owners_local(node, shard), wanted[0], wanted[1]);
    } else if (level == LEVEL_EACH) {
        count = topology_region_groups(node->topology, shard, groups);
        quorum_set_each(&poll->quorum, groups, count, owners_local(node, shard));
    }
}
