// SPDX-License-Identifier: Apache-2.0
// What replicas answered to a read, stored and merged.
#ifndef NODE_CORE_QUORUM_ANSWER_H
#define NODE_CORE_QUORUM_ANSWER_H

#include "node/core/quorum/poll.h"

// The token of a context, in the arena.
struct slice context_token(struct node *node, struct slice bucket, struct slice key,
                           const struct clock *context);

void answer_decode(struct node *node, const struct answer *answer, struct object *out);
void answer_merge_into(struct node *node, struct object *merged, const struct object *other);
bool answers_merge(struct node *node, const struct poll *poll, struct object *merged);
void answer_keep(struct node *node, struct poll *poll, uint32_t rank, struct slice object);

// How many must answer (r or w: the letter), and how many of them as owners: by the request, else
// by its bucket. NULL, or what is wrong with it. `local` and `each` give a majority of all
// replicas here; poll_begin replaces it in a cluster with regions.
const char *levels_resolve(struct node *node, char letter, const int request[2],
                           const int bucket[2], uint32_t out[2]);

// What the store gave, with the full context in its rest; in the arena.
struct object object_seen(struct node *node, uint32_t shard, const struct object *stored);

#endif
