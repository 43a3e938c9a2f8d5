// SPDX-License-Identifier: Apache-2.0
// The payloads between a coordinator and an owner. A question usually has the places of the owner's
// previous answer, so it names them by a handle (bases.h), and the next answer is a patch.
//
// Layout of that short form: u8 2, u64 handle of the base (0: none), a varint size and the list,
// u64 handle of the new list (0: none), and a feed_ask without shards. The list is a patch in an
// answer, and empty in a question with a base. The long form is a plain feed_ask.
#ifndef NODE_CORE_FEED_EXCHANGE_H
#define NODE_CORE_FEED_EXCHANGE_H

#include "node/core/runtime/machine.h"
#include "node/data/feed/feed_ask.h"

// The payloads and all that is decoded live in the step's arena. Decoding fails with ERR_PROTOCOL,
// or with ERR_NOT_FOUND if the base is no longer cached.

struct slice exchange_question_encode(struct node *node, uint64_t to, const struct feed_ask *ask,
                                      bool may_use_base);
int exchange_question_decode(struct node *node, uint64_t from, struct slice payload,
                             struct feed_ask *out);

// Appends the answer in the form of its question.
void exchange_answer_encode(struct node *node, uint64_t to, struct slice question,
                            const struct feed_ask *ask, struct buffer *out);
int exchange_answer_decode(struct node *node, uint64_t from, struct slice payload,
                           struct feed_ask *out);

#endif
