// SPDX-License-Identifier: Apache-2.0
// Asks the members for a bucket's properties when the owners of the properties cannot serve them.
#ifndef NODE_CORE_BUCKET_SURVEY_H
#define NODE_CORE_BUCKET_SURVEY_H

#include "node/core/read/get_op.h"

// Returns the ID of the operation. Calls `fetched` in a later step, with the merged answers, or
// with ERR_UNAVAILABLE if no member knows the properties.
uint64_t survey_start(struct node *node, const struct key *key, uint32_t timeout_ms,
                      get_fetched *fetched);

#endif
