// SPDX-License-Identifier: Apache-2.0
// The keys of commands that have arrived behind the one under way: the store fetches their records
// from memory together, instead of waiting for each in turn.
#ifndef NODE_RESP_AHEAD_H
#define NODE_RESP_AHEAD_H

#include "node/resp/session.h"

enum { AHEAD_KEYS_MAX = 16 };

// Tells the driver what to expect of the first commands of `bytes`; returns how many it has looked
// at. It is a guess, and nothing is judged. Uses the arguments that all sessions share.
uint32_t ahead_look(const struct session *session, struct slice bytes);

// Whether `bytes` begins like a GET. Such commands are prefetched with their batch instead.
bool ahead_is_get(struct slice bytes);

#endif
