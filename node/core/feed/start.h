// SPDX-License-Identifier: Apache-2.0
// Checks a `changes` request, and reads or creates its cursor.
#ifndef NODE_CORE_FEED_START_H
#define NODE_CORE_FEED_START_H

#include "node/core/runtime/machine.h"
#include "node/data/feed/cursor.h"

// Each returns 0, or an error and its text.
int start_refusal(struct node *node, const struct request *request, const char **out_text);
int start_cursor(struct node *node, const struct request *request, struct arena *arena,
                 struct cursor *out, const char **out_text);

#endif
