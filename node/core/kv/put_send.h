// SPDX-License-Identifier: Apache-2.0
// To whom a write goes, and who stands in.
#ifndef NODE_CORE_KV_PUT_SEND_H
#define NODE_CORE_KV_PUT_SEND_H

#include "node/core/kv/api.h"
#include "node/core/quorum/poll.h"

struct put {
    struct poll poll;
    struct dot dot;
    uint64_t expires_ms;      // 0: never
    bool deletes;             // it leaves no value
    bool replaced;            // typed buckets: there was a value
    bool is_commit;           // `delta` has several records (term.h), and `dot` is the first
    bool is_open_ended;       // see plain_commit.h; `total` counts the added members
    bool is_doubtful;         // see retract_note_doubtful
    int64_t total;            // add: what the key now holds
    put_completed *completed; // NULL: none
    uint32_t relayed;         // bits of ranks: a relay is to pass the delta on to these owners
    uint64_t direct_us;       // when those that have not answered are sent it directly
    struct buffer token;
    struct buffer delta; // encoded, to be sent again
};

// To all owners that can be reached, and where that is allowed to others instead of the rest.
// A commit is sent from put->delta instead of `delta`.
void put_send(struct node *node, struct put *put, const struct key *key, const struct delta *delta);
void put_replace_failed(struct node *node, struct put *put);

// The owner of this rank had no room (ERR_OVERLOADED), or has to rebuild the key first
// (ERR_DAMAGED).
void put_offer_later(struct node *node, struct put *put, uint32_t rank, int err);
void put_look(struct node *node, struct op *op); // who is silent, and who may have room now

// The same to all, ourselves included, when the shard has other owners.
void put_send_again(struct node *node, struct put *put);

#endif
