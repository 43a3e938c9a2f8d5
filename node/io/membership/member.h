// SPDX-License-Identifier: Apache-2.0
// A node as gossip tells of it, made into a member as the machine knows it.
#ifndef NODE_IO_MEMBERSHIP_MEMBER_H
#define NODE_IO_MEMBERSHIP_MEMBER_H

#include "node/data/message.h"
#include "node/io/config/settings.h"
#include "node/wire/meta.h"

void member_of_meta(const struct node_meta *meta, struct member *out);

// Fills in what follows from the settings. The node id is set already.
void meta_of_settings(const struct settings *settings, struct node_meta *meta);

// Whether the node has the setting bootstrap-admin.
bool meta_requires_admin(const struct node_meta *meta);

// Warns if this node has no cluster yet and another one would bootstrap a different cluster.
void meta_compare_bootstrap(const struct node_meta *self, const struct node_meta *other);

#endif
