// SPDX-License-Identifier: Apache-2.0
// Consumers of the change feed. They run beside every workload, ask any node, stall, lose replies,
// and keep a mirror that watched.h checks.
#ifndef SIM_FAULTS_CHECK_WATCHERS_H
#define SIM_FAULTS_CHECK_WATCHERS_H

#include "sim/faults/check/watched.h"

struct watchers;

// NULL if the run has no watchers; the other functions accept that. They start at once.
struct watchers *watchers_new(const struct watched_setup *setup, uint64_t seed);
void watchers_free(struct watchers *watchers);

// The faults are over. Some watchers go on, and the others sleep until watchers_finish.
void watchers_relax(struct watchers *watchers);

// All replicas are equal: lets time pass until every watcher has caught up, and stops them.
void watchers_finish(struct watchers *watchers);

// The checker, which is told of writes. NULL for NULL.
struct watched *watchers_checker(struct watchers *watchers);

// The reply to a request, or NULL if the node refused the connection. False: the request is another
// client's.
bool watchers_reply(struct watchers *watchers, uint64_t ticket, const struct reply *reply);

#endif
