// SPDX-License-Identifier: Apache-2.0
#include "node/data/expiry/backlog.h"

const struct backlog_name backlog_causes[BACKLOG_CAUSES] = {
    [BACKLOG_NONE] = {"none", ""},
    [BACKLOG_TIME] = {"time", "the cluster time is not confirmed; check the clocks and the links"},
    [BACKLOG_COMMAND] = {"command", "a long Redis command may still read them"},
    [BACKLOG_DISK] = {"disk", "the disk is slow or full"},
    [BACKLOG_SCAN] = {"scan", "the node has many keys to examine, as after a restart"},
    [BACKLOG_RENEWALS] = {"renewals", "replicas that are unreachable or not in sync may have "
                                      "extended their TTL"},
    [BACKLOG_OWNERS] = {"owners", "sets and hashes are removed only while all their owners are "
                                  "reachable and in sync"},
};
