// SPDX-License-Identifier: Apache-2.0
// This node and the eras of its cluster (data/era.h): what its dots are called, its word that the
// dots of earlier eras may be folded, and folding them.
#ifndef NODE_CORE_SHARD_ERA_H
#define NODE_CORE_SHARD_ERA_H

#include "node/core/runtime/machine.h"

// ---- the name of our dots

// Another record is ours; `founds`: the first one, which this node has helped to make.
void era_follow(struct node *node, bool founds);

// Something is known of another member: our dots may be called by the era of our record now.
void era_look(struct node *node);
bool era_is_known(const struct node *node);

// Whether it is an actor of a member's present life, as far as these are known.
bool era_life_goes_on(const struct node *node, uint64_t actor);

// ---- the word

// An era has begun, and those before it are not folded yet.
bool era_is_closing(const struct node *node);

// Looks whether our word can be given, or holds still.
void era_word_look(struct node *node, bool leads_old_write);
void era_word_drop(struct node *node);

// Why the shard keeps us from giving it; NULL: it does not.
const char *era_hindrance(struct node *node, uint32_t shard);

// What offers carry; sum 0: none is given.
struct era_word era_word(const struct node *node);
uint64_t era_word_since_us(const struct node *node); // when this node began to give it

// Whether the words of all members, in their order, say that owners have the same.
bool era_words_agree(const struct node *node, const struct era_word *words);

// Whether a leader's write is of an era that is folded: all owners have it, or none ever will.
bool era_has_folded(struct node *node, struct slice write);

// Whether a coordinator's delta comes too late for its era, and must not be applied.
bool era_is_late(struct node *node, uint32_t shard, const struct delta *delta);

// ---- folding

// Whether adopting this newer record could discard writes that a restored cluster has acknowledged.
// The node must then keep its own topology. Raises an alarm if that needs an operator.
bool era_rejects(struct node *node, uint64_t from, const struct topology *record);

// Before the record becomes ours: folds the clocks, if it says so and they are as we had told.
// Errors of the store.
int era_fold(struct node *node, const struct topology *record);

#endif
