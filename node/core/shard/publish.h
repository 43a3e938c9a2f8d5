// SPDX-License-Identifier: Apache-2.0
// A replica that is ahead of its clock may be the only one that shows the effects of orphaned dots.
// Once another owner had adopted those, it would take their versions for deleted, and would never
// learn of their deletes. The replica therefore first publishes the affected keys: it writes them
// again under new dots, which replicate like any others. Until then its offers have OFFER_ORPHANS,
// and no owner adopts anything.
#ifndef NODE_CORE_SHARD_PUBLISH_H
#define NODE_CORE_SHARD_PUBLISH_H

#include "node/core/shard/copies.h"

// Whether the replica has such keys to publish, because the actors of their dots have ended.
bool publish_is_needed(struct node *node, const struct own_copy *own);

// Whether its offers need OFFER_ORPHANS. That includes actors that this node believes to run,
// because another owner may know that they have ended.
bool publish_is_pending(struct node *node, const struct own_copy *own);

// Publishes the next page of keys, if that is needed.
void publish_some(struct node *node, struct own_copy *own);

#endif
