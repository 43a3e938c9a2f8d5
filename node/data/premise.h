// SPDX-License-Identifier: Apache-2.0
// A premise is a fact that a request relies on and that is stored in another shard, such as the
// description of its table. The leader has it verified once per term instead of once per request:
//
//   1. The leader refuses a request with an unverified premise, and returns a ticket.
//   2. The sender checks that the fact holds, and repeats the request with the ticket.
//   3. The premise is then verified for every term that began before the ticket was issued.
//
// To change the fact, a node first makes step 2 fail, and then sends a fence to every shard. After
// a fence, no request takes effect in that shard on the strength of an earlier check.
#ifndef NODE_DATA_PREMISE_H
#define NODE_DATA_PREMISE_H

#include "base/err.h"
#include "node/data/key.h"

// Nothing was done. The reply's text is the ticket, as text_read_id reads it.
#define ERR_UNVERIFIED ERR_GAP

// Marks a client's write to a record that holds such a fact. No leader may still rely on that fact.
#define PREMISE_UNLEASED (UINT64_C(1) << 62)

struct premise {
    uint64_t id;     // 0: none. A fence is a latest read that has the number of shards here.
    uint64_t ticket; // from the refusal of the previous attempt, or 0
};

static inline bool premise_is_fence(struct premise premise)
{
    return premise.id && premise.id <= SHARDS_MAX;
}

static inline uint64_t premise_id_of(uint64_t hash)
{
    return hash | UINT64_C(1) << 63;
}

#endif
