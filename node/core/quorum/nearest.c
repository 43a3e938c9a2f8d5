// SPDX-License-Identifier: Apache-2.0
#include "node/core/quorum/nearest.h"

#include "node/core/runtime/disk_watch.h"
#include "node/core/runtime/owners.h"
#include "node/core/runtime/peers.h"

#include <assert.h>

static_assert(ANSWERS_MAX <= 32, "a set of ranks is a uint32_t");

enum { STALLED_US = 1000000 }; // that a read may wait for a stalled disk or a slow node

static uint32_t local_preferred(const struct node *node, const uint64_t *ids, uint32_t ranks)
{
    uint32_t local = 0;

    for (uint32_t rest = ranks; rest; rest &= rest - 1)
        local |= (uint32_t)!member_is_remote(node, ids[ranks_first(rest)]) << ranks_first(rest);
    return local ? local : ranks;
}

uint32_t nearest_of(const struct node *node, const uint64_t *ids, uint32_t ranks)
{
    struct peer *peers[ANSWERS_MAX];
    uint64_t expected_us[ANSWERS_MAX];
    uint64_t best_us = UINT64_MAX;

    if (!(ranks & (ranks - 1)))
        return ranks;
    for (uint32_t rest = ranks; rest; rest &= rest - 1) {
        uint32_t rank = ranks_first(rest);

        peers[rank] = peer_find(node, ids[rank]);
        expected_us[rank] = peers[rank] ? speed_expected_us(&peers[rank]->speed, node->now_us) : 0;
        if (peers[rank] &&
            (node->now_us < peers[rank]->stalled_until_us || peers[rank]->slow_until_us))
            expected_us[rank] += STALLED_US;
        if (peers[rank] && expected_us[rank] < best_us)
            best_us = expected_us[rank];
    }
    for (uint32_t rest = ranks; rest; rest &= rest - 1) {
        uint32_t rank = ranks_first(rest);
        struct peer *peer = peers[rank];

        if (!peer || speed_is_near(expected_us[rank], best_us))
            continue;
        ranks &= ~(1u << rank);
        if (peer->clock_due_us > peer->clock_asked_us + SPEED_PROBE_US)
            peer->clock_due_us = peer->clock_asked_us + SPEED_PROBE_US;
    }
    return cluster_has_regions(node) ? local_preferred(node, ids, ranks) : ranks;
}

uint32_t nearest_in(const struct node *node, const struct poll *poll, uint32_t ranks)
{
    uint64_t ids[ANSWERS_MAX];

    for (uint32_t rank = 0; rank < poll->answer_count; rank++)
        ids[rank] = poll->answers[rank].node;
    return nearest_of(node, ids, ranks);
}

uint32_t relay_choose(const struct node *node, uint32_t shard, uint32_t ranks)
{
    enum { SILENT_US = 1500000 }; // a healthy peer speaks more often than this
    uint64_t owners[REPLICAS_MAX];
    uint32_t count = owners_list(node, shard, owners);

    for (uint32_t rank = 0; rank < count; rank++) {
        if (ranks >> rank & 1 && !peer_is_silent(node, owners[rank], SILENT_US) &&
            !disk_is_stalled(node, owners[rank]) && !peer_is_slow(node, owners[rank]))
            return rank;
    }
    return ranks_first(ranks);
}
