// SPDX-License-Identifier: Apache-2.0
// The changes that were pending when a wait began. Moves also end when they are aborted or
// reversed, so each change stays open until some topology shows that it has finished.
#ifndef CLIENT_CLI_CLUSTER_CLI_PLAN_GOALS_H
#define CLIENT_CLI_CLUSTER_CLI_PLAN_GOALS_H

#include "client/cli/cli_survey.h"

// A zeroed one is ready.
struct goals {
    const struct topology *before; // the caller's: the topology before the commit; NULL: unknown
    bool has_join;                 // the caller's: that commit had a join or a replacement
    struct goal *open;
    bool has_begun;
    uint64_t plan, members; // of the last update: its plan's id, and a hash of its members
    bool had_leavers;       // in the last update
    struct arena arena;
};

// Takes both forms of each topology, oldest first. The first topology defines the goals.
void goals_update(struct goals *goals, const struct quorate_record *record,
                  const struct topology *topology);

// Call it once nothing moves. It prints the goals that are still open, and returns the exit code,
// which is 0 if they are only weights and pinned moves.
int goals_complain(const struct goals *goals);

void goals_done(struct goals *goals);

#endif
