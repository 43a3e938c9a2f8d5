// SPDX-License-Identifier: Apache-2.0
// What top, slow, plan balance and cluster export do with the replies of the members.
#ifndef CLIENT_CLI_CLI_REPORTS_H
#define CLIENT_CLI_CLI_REPORTS_H

#include "client/cli/cli_survey.h"
#include "node/report/top.h"

// Returns 0 if at least one member has answered. Otherwise it prints why not and returns the exit
// code, and there is nothing to free.
int reports_ask(struct quorate_client *client, enum method method, bool reset, struct survey *out);

// Merges the replies to METHOD_TOP.
void reports_top(const struct survey *reports, struct arena *arena, struct top *out);

// Names each member that has not answered, and what follows from that. Returns the exit code.
int reports_complain(const struct survey *reports, const char *consequence);

// Adds the text as a cell, and empties it.
void cell_take(struct cell_table *table, struct buffer *text);

#endif
