// SPDX-License-Identifier: Apache-2.0
// The gates for what older releases lack. The sender of a new message checks its receiver with
// peer_has, and node->release is the oldest release that any member runs.
// A connected peer runs 0.9 or later (FEATURES_REQUIRED). Older data is finalized for 0.6 as soon
// as a majority is up (topology/finalize.c). Only the operator finalizes an upgraded cluster for
// 1.2, and from then on a node exchanges no message with an older one (topology_excludes).
#ifndef NODE_CORE_RUNTIME_RELEASE_H
#define NODE_CORE_RUNTIME_RELEASE_H

#include "node/core/runtime/machine.h"

// Whether no member can return to a release before this one, which is RELEASE_0_4 to RELEASE_0_6.
// Later gates compare topology->finalized with FINALIZED_1_2. A gate never closes again, and guards
// anything that the previous release cannot read back. Nodes find out at different moments, so a
// node accepts such data from its peers even while its own gate is closed.
static inline bool cluster_finalized(const struct node *node, enum release release)
{
    return node->topology && node->topology->finalized >= (uint32_t)release;
}

// A member that is up with a release that the handshake refuses, or NULL.
const struct member *member_against_finalize(const struct node *node);

// A member of `topology` that is not declared dead, and is unreachable or runs a release before
// 1.2. NULL if there is none.
const struct member *member_against_1_2(const struct node *node, const struct topology *topology);

void release_load(struct node *node);
void release_store(struct node *node); // if it has changed, or the disk refused it before
void release_linked(struct node *node, struct peer *peer);

// The members may have changed, or a peer with the same topology has `reported` its own result.
void release_update(struct node *node, uint64_t reported);

#endif
