// SPDX-License-Identifier: Apache-2.0
// A question to all owners of a shard, this node among them, that a majority must answer. Nobody
// stands in. Whoever does not answer, or not yet, is asked again for as long as the round lasts.
#ifndef NODE_CORE_CONDITIONAL_ROUND_H
#define NODE_CORE_CONDITIONAL_ROUND_H

#include "node/core/quorum/poll.h"

enum { ROUND_SILENT_US = 100000 }; // after which an unanswered question is repeated

// Another question: earlier answers do not count, late ones neither.
void round_begin(struct node *node, struct poll *poll);

// To those of the first `count` that can be reached and have not been asked, or not lately; with
// `op` and `generation` of the round. The next look is set.
void round_ask(struct node *node, struct poll *poll, const struct message *message, uint32_t count);

// Asks one owner in the same way, and begins with `first` if that is possible.
void round_ask_one(struct node *node, struct poll *poll, const struct message *message,
                   uint64_t first);

// The ranks that round_ask would ask now.
uint32_t round_due(const struct node *node, const struct poll *poll);

// The time at which a read that begins now asks the remaining owners too. `request` can be NULL.
uint64_t round_hedge_us(const struct node *node, const struct op *request);

// The time since an owner last answered. A task's own age includes its wait for locks.
uint64_t round_silence_us(const struct node *node, const struct poll *poll);

// Whether so many have failed, or are busy, that too few of those asked can still answer.
bool round_lacks(const struct poll *poll);

// Takes an answer of this round: 0, or why there is none. False: it is no news.
bool round_answered(struct node *node, struct poll *poll, uint64_t from, int err);

// Discards an answer that came through another node.
void round_drop_relayed(struct poll *poll, uint32_t rank);

// Whether enough have answered, or that many can be reached at all.
enum quorum_verdict round_verdict(struct node *node, struct poll *poll);

// The same of what owners are to keep: whether it stays known also when one of them loses its disk.
enum quorum_verdict round_verdict_kept(struct node *node, struct poll *poll);

#endif
