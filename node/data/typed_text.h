// SPDX-License-Identifier: Apache-2.0
// What people are shown of a record in a typed bucket: one text, or the digits of a number.
#ifndef NODE_DATA_TYPED_TEXT_H
#define NODE_DATA_TYPED_TEXT_H

#include "base/arena.h"
#include "node/data/message.h"

// The one version that stands for all of a record, dated as the last write; false: there is none.
// Its value is in the arena, or where the versions are.
bool typed_text_of(const struct version *versions, uint32_t count, struct arena *arena,
                   struct version *out);

// The same for all versions of a reply to a get, or beside a refusal.
void typed_text_reply(struct reply *reply, struct arena *arena);

// Reduces a page of a group to its members or fields of one kind (enum group_kind), each with its
// name as the key. A first page that has only other kinds becomes ERR_KIND.
void typed_text_page(struct reply *reply, uint8_t kind, bool is_first, struct arena *arena);

#endif
