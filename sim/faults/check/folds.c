// SPDX-License-Identifier: Apache-2.0
#include "sim/faults/check/folds.h"

#include "sim/cluster/world/host.h"

#include <inttypes.h>

// Returns NULL if the node is down, has other shards so far, or is about to exit as written off.
static const struct clock *clock_of(const struct sim *sim, uint32_t node,
                                    const struct topology *record, uint32_t shard)
{
    const struct store *store = host_store(sim, node);

    if (!store || host_is_written_off(sim, node) || store_shards(store) != record->shards)
        return NULL;
    return store_clock(store, shard);
}

static void owner_judge(const struct sim *sim, const struct topology *record, uint32_t shard,
                        uint32_t owner, struct verdict *verdict)
{
    const struct clock *owners = clock_of(sim, owner, record, shard);

    for (uint32_t node = 0; owners && node < sim_nodes(sim); node++) {
        const struct clock *clock = clock_of(sim, node, record, shard);
        struct clock old = clock ? clock_below(clock, era_first(record->fold)) : (struct clock){0};
        // Who was declared dead twice has left, and what only it had was given up.
        bool counts = topology_member(record, host_member(sim, node)->id) >= 0;

        if (counts && !clock_covers(owners, &old) &&
            !verdict_exempts_after(verdict, EXEMPT_REPLICA_DAMAGED, INCIDENT_DISK_LOST,
                                   slots_of_shard(shard, record->shards)))
            verdict_add(verdict, VERDICT_STATE,
                        "fold %" PRIu32 " is proposed while n%" PRIu32
                        " has old writes of shard %" PRIu32 " that its owner n%" PRIu32 " lacks",
                        record->fold, node + 1, shard, owner + 1);
    }
}

static void record_judge(const struct sim *sim, const struct topology *record,
                         struct verdict *verdict)
{
    for (uint32_t node = 0; node < sim_nodes(sim); node++) {
        int member = topology_member(record, host_member(sim, node)->id);

        for (uint32_t shard = 0; shard < record->shards; shard++) {
            if (topology_rank(record, shard, member) >= 0)
                owner_judge(sim, record, shard, node, verdict);
        }
    }
}

void folds_message(struct folds *folds, const struct sim *sim, uint32_t from,
                   const struct message *message, struct verdict *verdict)
{
    struct topology *record = NULL;

    if (message->kind != MESSAGE_ACCEPT || topology_decode(message->payload, &record))
        return;
    if (record->fold > folds->judged && record->fold > node_topology(host_node(sim, from))->fold) {
        folds->judged = record->fold;
        record_judge(sim, record, verdict);
    }
    topology_free(record);
}
