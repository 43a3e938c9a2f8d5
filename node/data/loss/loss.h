// SPDX-License-Identifier: Apache-2.0
// What the members report about their replicas when an operator considers giving up lost shards,
// and which replica the recovery starts from. core/repair/lost.c explains the recovery.
#ifndef NODE_DATA_LOSS_LOSS_H
#define NODE_DATA_LOSS_LOSS_H

#include "base/buffer.h"

// The steps of a `plan` request that concerns only the member that answers, and no topology. A show
// returns a line for each of its replicas. A commit is followed by a space and a list of shards.
#define LOSS_STEP "accept-loss"

// A member's status and gossip report name at most this many lost shards.
enum { LOSS_SHARDS_LISTED = 4096 };

enum loss_state {
    LOSS_INCOMPLETE, // an owner or pending replica that may still find a source
    LOSS_LOST,       // the same, but no member has a complete replica
    LOSS_ACCEPTED,   // the same, and it is becoming complete with what it has
    LOSS_COMPLETE,   // in any role
    LOSS_SERVING,    // a complete owner that answers reads
    LOSS_LEFTOVER,   // a fallback node with the records of a cancelled transfer, in release 1.2
    LOSS_STATES
};

// One line of a member's report.
struct loss_line {
    uint32_t shard;
    enum loss_state state;
    uint64_t progress; // of its unfinished transfers, as a position among the keys; 0: none
    uint64_t at_risk;  // writes that the recovery of a member with release 1.2 can delete
};

// The reports of all members about one shard. Zeroed at first.
struct shard_loss {
    uint32_t counts[LOSS_STATES];
    uint32_t member;   // the lost replica with the most progress, or the first of several
    uint64_t progress; // of that replica
    uint64_t at_risk;
};

bool loss_step_is(struct slice steps);
void loss_line_add(struct buffer *out, const struct loss_line *line);

// Enters a member's report into a table with an entry for each shard. ERR_PROTOCOL.
int loss_report_add(struct shard_loss *table, uint32_t shards, uint32_t member, struct slice lines);

static inline bool shard_has_complete(const struct shard_loss *loss)
{
    return loss->counts[LOSS_COMPLETE] || loss->counts[LOSS_SERVING];
}

// Whether all owners and pending replicas agree that the shard is lost, and none has been accepted.
// This holds only for a table with the report of every member that is not removed.
static inline bool shard_awaits_acceptance(const struct shard_loss *loss)
{
    return loss->counts[LOSS_LOST] && !loss->counts[LOSS_INCOMPLETE] &&
           !loss->counts[LOSS_ACCEPTED] && !shard_has_complete(loss);
}

#endif
