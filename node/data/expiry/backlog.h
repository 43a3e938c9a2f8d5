// SPDX-License-Identifier: Apache-2.0
// The reasons why a node can fall behind in removing expired keys.
#ifndef NODE_DATA_EXPIRY_BACKLOG_H
#define NODE_DATA_EXPIRY_BACKLOG_H

enum backlog_cause {
    BACKLOG_NONE,
    BACKLOG_TIME,
    BACKLOG_COMMAND,
    BACKLOG_DISK,
    BACKLOG_SCAN,
    BACKLOG_RENEWALS,
    BACKLOG_OWNERS,
    BACKLOG_CAUSES
};

struct backlog_name {
    const char *word; // in the status and the metrics
    const char *text; // for operators
};

extern const struct backlog_name backlog_causes[BACKLOG_CAUSES];

#endif
