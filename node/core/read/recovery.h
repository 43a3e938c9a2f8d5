// SPDX-License-Identifier: Apache-2.0
// Makes the read before a Redis delete or change of expiry wait for commits that were left open.
#ifndef NODE_CORE_READ_RECOVERY_H
#define NODE_CORE_READ_RECOVERY_H

#include "node/core/read/get_op.h"

// The first state of the read for a request that removes something or changes its expiry.
enum recovery recovery_for(const struct request *request,
                           const struct bucket_properties *properties);

// For a read in RECOVERY_NEEDED that has its quorum. Returns true if it has paused or ended it.
bool recovery_await(struct node *node, struct get *get);

// Handles the leader's MESSAGE_FORWARDED.
void recovery_answered(struct node *node, struct get *get, const struct reply *reply);

#endif
