// SPDX-License-Identifier: Apache-2.0
// Enforces the quotas of buckets on the node that a client has asked. Replicas never refuse for a
// quota, so neither repair nor a write that has begun can fail for one.
#ifndef NODE_CORE_ADMIN_QUOTA_H
#define NODE_CORE_ADMIN_QUOTA_H

#include "node/core/runtime/machine.h"

// Counts a client's request for a key. Returns true if it exceeds a quota and has been refused, or
// if it waits for the read that decides whether it adds data to a full bucket.
bool quota_holds_back(struct node *node, const struct origin *origin, const struct request *request,
                      const struct key *key);

// See node_quota_refusal.
int quota_check(struct node *node, struct slice bucket, bool stores, const char **out_text);

// Handles MESSAGE_USAGE.
void quotas_reported(struct node *node, uint64_t from, const struct message *message);

void quotas_upkeep(struct node *node);
void quotas_done(struct node *node);

#endif
