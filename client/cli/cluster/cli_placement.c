// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_placement.h"

#include "base/json.h"
#include "base/plural.h"
#include "node/data/planner/copysets.h"
#include "node/data/planner/next.h"
#include "node/data/process.h"

#include <inttypes.h>

void partners_text(const struct topology *topology, struct buffer *out)
{
    uint32_t most;

    if (!topology->partners)
        return;
    most = copysets_partners(topology);
    if (most <= topology->partners)
        buffer_add_format(out,
                          "partners: at most %" PRIu32 " per node, with a limit of %" PRIu32 "\n",
                          most, topology->partners);
    else
        buffer_add_format(out,
                          "warning: a node has %" PRIu32 " partners, above the limit of %" PRIu32
                          ", because of %s\n",
                          most, topology->partners,
                          topology->pin_count
                              ? "a balance or a move; the plan step unpin all undoes those"
                              : "an unfinished plan, or zones or hosts of very different sizes");
}

void partners_json(const struct topology *topology, struct buffer *out)
{
    if (!topology->partners)
        return;
    json_number(out, "partners", copysets_partners(topology));
    json_number(out, "partners_limit", topology->partners);
}

static uint32_t moves_if_replanned(const struct topology *topology, bool aligns_lanes)
{
    struct topology *next = topology_next(topology);
    uint32_t moves = 0;

    next->aligns_lanes = aligns_lanes;
    if (next_plan(next, NULL) == 0) {
        for (uint32_t i = 0; i < next->handover_count; i++)
            moves += next->handovers[i].heir != MEMBER_NONE;
    }
    topology_free(next);
    return moves;
}

void lanes_advise(const struct topology *planned, struct buffer *out)
{
    bool has_processes = false;
    uint32_t aligned;

    for (uint32_t i = 0; i < planned->member_count && !has_processes; i++)
        has_processes = process_first(planned->members, planned->member_count, i) != i;
    aligned = has_processes ? moves_if_replanned(planned, true) : 0;
    if (aligned && aligned > moves_if_replanned(planned, false))
        buffer_add_format(out,
                          "note: the nodes run equally many processes, so the plan step align "
                          "would make replication cheaper; %s would then move\n",
                          count_of(aligned, "replica").text);
}
