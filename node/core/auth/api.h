// SPDX-License-Identifier: Apache-2.0
// The interface of authentication for other subsystems.
#ifndef NODE_CORE_AUTH_API_H
#define NODE_CORE_AUTH_API_H

#include "node/core/runtime/machine.h"

// ---- rights.c -----------------------------------------------------------------------------------

// 0, or ERR_DENIED with a sentence in the step's arena: never while access is off.
// ERR_NOT_SERVING on a node that is not a member.
int rights_refusal(struct node *node, const struct identity *who, const struct request *request,
                   const char **out_text);

// ---- users.c ------------------------------------------------------------------------------------

// Before this node adopts `next`: sends the list to the members that it adds.
void users_admit(struct node *node, const struct topology *next);

// For the node that forms the cluster: turns access on with the bootstrap admin, if there is one.
// Fails if the list cannot be stored.
int users_bootstrap(struct node *node);

// Whether users or permissions have changed on this node at that time or later.
bool users_changed_since(const struct node *node, uint64_t since_us);

void users_status(const struct node *node, struct status *status);

// For a driver whose ports must not be open. If this member refuses clients because it has no user
// list, a first list in which access was never switched on then leaves authentication required.
void users_stay_closed(struct node *node, bool stays_closed);

#endif
