// SPDX-License-Identifier: Apache-2.0
// Answers about this node, and pages of keys.
#ifndef NODE_CORE_ADMIN_STATUS_H
#define NODE_CORE_ADMIN_STATUS_H

#include "node/core/runtime/machine.h"

void status_request(struct node *node, const struct origin *origin, const struct request *request);
void compact_request(struct node *node, const struct origin *origin, const struct request *request);
void compaction_upkeep(struct node *node); // logs and counts a compaction that has ended
void topology_request(struct node *node, const struct origin *origin,
                      const struct request *request);
void scan_request(struct node *node, const struct origin *origin, const struct request *request);

#endif
