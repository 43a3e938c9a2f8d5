// SPDX-License-Identifier: Apache-2.0
// One question to another replica: how it ends, and when the next one may follow.
#ifndef NODE_CORE_REPAIR_PULL_H
#define NODE_CORE_REPAIR_PULL_H

#include "node/core/shard/repair_state.h"

struct pull;

void pull_over(struct node *node, struct pull *pull, int err); // 0: all that it had
void pull_clear(struct node *node, struct pull *pull);
void pull_refused(struct node *node, struct pull *pull, int err); // by the other side
uint64_t wait_longer(uint64_t wait_us, uint64_t least_us);

// The store has refused a part of this page. Ends the pull, unless the page is worth keeping until
// there is room: then pull_page_resume returns it, in the arena.
void pull_page_refused(struct node *node, struct pull *pull, const struct page *page, int err);
const struct page *pull_page_resume(struct node *node, struct pull *pull);

// Whom it asks; NULL when that is no replica any more.
struct peer_copy *pull_source(const struct node *node, const struct pull *pull);

#endif
