// SPDX-License-Identifier: Apache-2.0
// Users and their rights, on each node. They are on its own disk, and what differs between two
// nodes is merged as soon as they notice: so they hold everywhere within seconds, whoever is away.
#ifndef NODE_CORE_AUTH_USERS_H
#define NODE_CORE_AUTH_USERS_H

#include "node/core/runtime/machine.h"

void users_load(struct node *node);

// Merges. 0 also when nothing was new; ERR_TOO_LARGE, or why it cannot be stored: nothing has
// changed. node->auth->access_position is where it becomes durable.
int users_take(struct node *node, const struct access *news);

// Sends the whole list to all nodes in reach, or to one member. A member answers the operation once
// it has stored the list. With ERR_STALE, it also has changes that this node lacks, and sends them.
void users_send(struct node *node, uint64_t op);
void users_send_to(struct node *node, uint64_t member, uint64_t op);

// Whether a message may be acted on. With access on, a node outside the topology may only fetch the
// topology and report on itself. A request that it forwards is answered with an error here.
bool users_accept(struct node *node, uint64_t from, const struct message *message);

extern const char users_not_member[]; // the text of ERR_NOT_SERVING from such a node

void users_linked(struct node *node, const struct peer *peer);
void users_told(struct node *node, uint64_t from, const struct message *message);
void users_upkeep(struct node *node);

void auth_new(struct node *node);
void auth_done(struct node *node);

#endif
