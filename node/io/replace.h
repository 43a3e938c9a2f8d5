// SPDX-License-Identifier: Apache-2.0
// A new machine in the place of one that is gone, with its disk.
#ifndef NODE_IO_REPLACE_H
#define NODE_IO_REPLACE_H

#include "gossip/guard.h"
#include "node/data/topology.h"
#include "node/io/config/known.h"
#include "node/io/config/settings.h"

// A node that lost its disk starts under a new id, and finds a member with its own name in the
// topology. This logs that, and notes the member in `known` for a later start with --replace.
void replace_note(struct known *known, const struct topology *topology, const struct member *self,
                  const struct settings *settings);

// The id of the member so noted, if it has this name; otherwise 0.
uint64_t replace_noted(const struct known *known, const char *name);

// Finds the id of the member that settings->replace names by asking the
// nodes of `join`. *node is 0 for a process that the replaced node did not have. On failure `why`
// gets a sentence: no node answers, there is no such member, one of its processes is still there,
// or it had more processes than this node.
int replace_find(const struct settings *settings, const struct guard *guard, uint64_t *node,
                 struct buffer *why);

#endif
