// SPDX-License-Identifier: Apache-2.0
// One request to every member, and the replies.
#ifndef CLIENT_CLI_OBSERVE_CLI_REPORTS_H
#define CLIENT_CLI_OBSERVE_CLI_REPORTS_H

#include "client/cli/cli_options.h"
#include "node/data/message.h"
#include "node/report/top.h"

struct reports {
    struct topology *topology;
    struct quorate_result **results; // by member; NULL for one that was removed as dead
};

// Returns 0 if at least one member has answered. Otherwise it prints why not and returns the exit
// code, and there is nothing to free.
int reports_ask(struct quorate_client *client, enum method method, bool reset, struct reports *out);
void reports_done(struct reports *reports);

int reports_err(const struct reports *reports, uint32_t member);
const struct reply *reports_reply(const struct reports *reports, uint32_t member); // NULL: none

// Merges the replies to METHOD_TOP.
void reports_top(const struct reports *reports, struct arena *arena, struct top *out);

// Names each member that has not answered, and what follows from that. Returns the exit code.
int reports_complain(const struct reports *reports, const char *consequence);

// Adds the text as a cell, and empties it.
void cell_take(struct cell_table *table, struct buffer *text);

#endif
