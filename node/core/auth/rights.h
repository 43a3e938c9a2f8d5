// SPDX-License-Identifier: Apache-2.0
// What each request needs of who asks it.
#ifndef NODE_CORE_AUTH_RIGHTS_H
#define NODE_CORE_AUTH_RIGHTS_H

#include "node/core/auth/api.h"
#include "node/core/runtime/machine.h"

// True when the request states a condition about a key that who asks may not read.
bool rights_hide_key(const struct node *node, const struct identity *who,
                     const struct request *request);

// As rights_refusal, of what is asked in other words than those of the machine: `rights` for a
// whole bucket; 0: any of them there; without a bucket: to be a user at all.
int rights_refusal_in(struct node *node, const struct identity *who, unsigned rights,
                      struct slice bucket, const char **out_text);

// 0, or why a client's context is not taken. Here and nowhere else: what nodes forward has been
// looked at.
int context_refusal(struct node *node, const struct event *event, const char **out_text);

#endif
