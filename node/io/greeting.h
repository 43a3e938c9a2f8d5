// SPDX-License-Identifier: Apache-2.0
// What a node says when it is ready: to people in the log, to scripts in the port file.
#ifndef NODE_IO_GREETING_H
#define NODE_IO_GREETING_H

#include "node/io/config/places.h"
#include "node/io/membership/ring.h"
#include "node/store/engine.h"
#include "node/wire/meta.h"

// Where it listens, what it found, which cluster it belongs to, what to do next; and warnings.
// `asks_who`: only users are served.
void greeting_say(const struct settings *settings, const struct node_meta *meta,
                  const struct store_found *found, const struct places *places, bool asks_who);

// Warns if the node belongs to a cluster but has no address of another node.
// `topology` may be NULL.
void greeting_warn_isolated(const struct settings *settings, const struct known *known,
                            const struct topology *topology);

// Logs a change in the state of a gossip member.
void greeting_say_member(const struct ring_member *member);

// Writes lines client=, gossip=, peer= with the addresses to FILE, in one step; nothing when FILE
// is NULL. Returns 0 or an errno value.
int greeting_write_ports(const char *path, const struct places *places);

#endif
