// SPDX-License-Identifier: Apache-2.0
// Turns the change log into changed keys.
#ifndef NODE_CORE_FEED_FOLLOW_H
#define NODE_CORE_FEED_FOLLOW_H

#include "node/core/feed/giving.h"

// Continues all shards in the state CURSOR_LOG whose outcome is FED_CURRENT so far.
void follow_log(struct giving *giving, uint32_t keys_max);

#endif
