// SPDX-License-Identifier: Apache-2.0
// Counts the commands that were refused as unsupported or disabled. Many client libraries hide such
// errors, so the node reports them to the operator.
#ifndef NODE_RESP_REFUSALS_H
#define NODE_RESP_REFUSALS_H

#include "base/slice.h"

enum { REFUSALS_MAX = 64, REFUSAL_NAME_SIZE = 32 };

struct refused_command {
    char name[REFUSAL_NAME_SIZE]; // needs no escaping in a log, a metric or INFO
    uint64_t count;
};

// Names that are malformed or find the table full share the row "other".
struct refusals {
    struct refused_command *rows;
    uint32_t count;
};

struct session;

// `name` is a command or "command|subcommand". The driver is told of the first refusal of each.
void refusals_add(struct session *session, struct slice name, const char *why);

#endif
