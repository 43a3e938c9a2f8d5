// SPDX-License-Identifier: Apache-2.0
// The leader's side of node/data/premise.h.
#ifndef NODE_CORE_CONDITIONAL_PREMISE_H
#define NODE_CORE_CONDITIONAL_PREMISE_H

#include "node/core/conditional/term.h"

// Returns 0, or why the request must fail. Call it in the step that proposes the request's write,
// or that answers it after a majority has confirmed the term.
int premise_refusal(struct node *node, struct leading *leading, const struct request *request,
                    const char **out_text);

#endif
