// SPDX-License-Identifier: Apache-2.0
// Admission control: refuses the requests that the node could not answer in time.
#ifndef NODE_CORE_OVERLOAD_H
#define NODE_CORE_OVERLOAD_H

#include "node/data/message.h"

struct node;
struct origin;

// Returns 0, or the error with which the request is refused, whatever its key is.
int admission_refusal(struct node *node, const struct origin *origin, const struct request *request,
                      const char **out_text);

// The constant text of a reply that refuses a request because of the node's load, or NULL. Until
// its next step, the node would also refuse every request of that client with the same bucket and
// timeout, unless it is smaller. The driver may refuse those itself, which costs much less.
const char *overload_reason(const struct reply *reply);

// Counts the requests that the driver has refused like `request`, which was the last step.
void overload_count(struct node *node, const struct request *request, uint32_t count);

#endif
