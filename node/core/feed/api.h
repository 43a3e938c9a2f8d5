// SPDX-License-Identifier: Apache-2.0
// The interface of the change feed.
#ifndef NODE_CORE_FEED_API_H
#define NODE_CORE_FEED_API_H

#include "node/core/runtime/machine.h"

// bases.c
void feed_new(struct node *node);
void feed_upkeep(struct node *node);
void feed_done(struct node *node);

// changes.c: coordinates a `changes` request.
void changes_request(struct node *node, const struct origin *origin, const struct request *request);

// source.c: answers MESSAGE_FEED once everything that the answer shows is synced to disk.
void source_asked(struct node *node, uint64_t from, const struct message *message);

// Starts to load the pages that source_asked will read, and returns the store's ticket for them.
uint64_t source_fetch(struct node *node, uint64_t from, const struct message *message);

#endif
