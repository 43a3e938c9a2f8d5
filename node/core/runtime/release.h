// SPDX-License-Identifier: Apache-2.0
// The gates for what older releases lack. The sender of a new message checks its receiver with
// peer_has, and node->release is the oldest release that any member runs.
// A connected peer runs this release or the previous one (FEATURES_REQUIRED). Older data is
// finalized for 0.6 as soon as a majority is up (topology/finalize.c).
#ifndef NODE_CORE_RUNTIME_RELEASE_H
#define NODE_CORE_RUNTIME_RELEASE_H

#include "node/core/runtime/machine.h"

// Whether no member can return to a release before this one, which is RELEASE_0_4 or later. This
// never becomes false again. It is the gate for writing anything that the previous release cannot
// read back. Nodes find out at different moments, so a node accepts such data from its peers even
// while its own answer is false.
static inline bool cluster_finalized(const struct node *node, enum release release)
{
    return node->topology && node->topology->finalized >= (uint32_t)release;
}

// A member that is up with a release before 0.9, or NULL.
const struct member *member_against_finalize(const struct node *node);

void release_load(struct node *node);
void release_store(struct node *node); // if it has changed, or the disk refused it before
void release_linked(struct node *node, struct peer *peer);

// The members may have changed, or a peer with the same topology has `reported` its own result.
void release_update(struct node *node, uint64_t reported);

#endif
