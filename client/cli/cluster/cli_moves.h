// SPDX-License-Identifier: Apache-2.0
// What each move of a rebalance is waiting for, in sentences.
#ifndef CLIENT_CLI_CLUSTER_CLI_MOVES_H
#define CLIENT_CLI_CLUSTER_CLI_MOVES_H

#include "client/cli/cli_survey.h"

// Copies that go the same way for the same reason; or a member that is to leave, without copies.
struct moving {
    const char *from; // names; "": they are added
    const char *to;   // "": they go
    uint32_t copies;
    const char *text; // what is waited for, and what to do
    bool stuck;       // it does not go on by itself
};

struct moves {
    struct moving *items; // in the arena
    size_t count;
};

// In the survey's arena.
struct moves cli_moves(const struct survey *survey);

// A line for each move of this topology that cannot finish while the members stay as surveyed.
const char *moves_blocked(const struct survey *survey, const struct topology *topology);

// A line for each removed member that this topology takes off the list, which gives up its writes.
const char *moves_given_up(const struct survey *survey, const struct topology *topology);

// The replicas that have yet to be moved, added or removed.
size_t copies_moving(const struct quorate_record *record);

// The command that works, as the cluster stands, if this member is permanently lost.
const char *lost_advice(const struct cluster_report *report, const char *name);

// "64 replicas from n1 to n4: ..."
void moving_text(const struct moving *moving, struct buffer *out);

#endif
