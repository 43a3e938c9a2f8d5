// SPDX-License-Identifier: Apache-2.0
// The private state of quorum reads.
#ifndef NODE_CORE_READ_STATE_H
#define NODE_CORE_READ_STATE_H

#include "node/core/read/ask.h"

struct read_state {
    struct buffer gathered;   // ids of operations that are asked at the end of the turn (confirm.c)
    uint64_t order;           // decides which of equally fast owners is asked (ask.c)
    uint64_t chosen;          // the owner that confirms the get that was gathered last
    uint64_t chosen_among;    // the sum of the ids of the owners that it was chosen from
    struct clock_memo *memos; // at_hand.c; NULL until the first read
    size_t question_size, held_size; // of the last confirmation, to size the buffers of the next
    struct read_hooks hooks;
};

#endif
