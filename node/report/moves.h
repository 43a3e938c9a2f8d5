// SPDX-License-Identifier: Apache-2.0
// The replicas that are moving, grouped by source and destination.
#ifndef NODE_REPORT_MOVES_H
#define NODE_REPORT_MOVES_H

#include "node/report/cluster.h"

enum move_kind {
    MOVE_COPY,  // `to` is receiving them, and will replace `from`
    MOVE_WORD,  // `to` has taken over, and is waiting for handoff watermarks
    MOVE_MORE,  // `to` is receiving an additional replica of these shards
    MOVE_LESS,  // `from` is giving them up
    MOVE_LEAVE, // `from` owns nothing, and leaves once it has handed off its data
};
extern const char *const move_names[]; // "copy" ..., then NULL

struct move {
    enum move_kind kind;
    uint16_t from, to; // member indices, or MEMBER_NONE
    uint16_t down;     // a member that is down and delays the move, or MEMBER_NONE
    uint16_t stalled;  // the same for a member whose disk is stalled
    uint32_t copies;
    bool is_ready; // MOVE_MORE, MOVE_LESS: it waits only for the other members
};

// Returns the number of moves, which are in the report's arena.
uint32_t moves_list(const struct cluster_report *report, struct move **out);

// "" for MEMBER_NONE.
static inline const char *move_member_name(const struct cluster_report *report, uint16_t member)
{
    return member == MEMBER_NONE ? "" : cluster_member_name(&report->members[member]);
}

#endif
