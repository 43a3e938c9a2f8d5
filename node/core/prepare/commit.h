// SPDX-License-Identifier: Apache-2.0
// The coordinator's part of a plain commit (node/data/plain_commit.h). put.c does all that a commit
// shares with the write of one record: quorums, fallback nodes, waits and replies.
#ifndef NODE_CORE_PREPARE_COMMIT_H
#define NODE_CORE_PREPARE_COMMIT_H

#include "node/core/prepare/write.h"
#include "node/core/write/put.h"

// Returns a write for each record of a validated request, in the arena.
struct write *commit_split(struct node *node, const struct write *whole, uint32_t *out_count);

// As write_validate, for all records.
int commit_validate(struct node *node, struct write *writes, uint32_t count, const char **out_text);

// Makes the deltas of the writes, which have their versions. Leaves the commit's result in `put`.
struct put_records commit_make(struct node *node, struct put *put, struct write *writes,
                               uint32_t count);

#endif
