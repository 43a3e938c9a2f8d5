// SPDX-License-Identifier: Apache-2.0
// The state of a quorum write. put.c explains its life.
#ifndef NODE_CORE_WRITE_PUT_OP_H
#define NODE_CORE_WRITE_PUT_OP_H

#include "node/core/quorum/poll.h"

enum put_state {
    PUT_PREPARING,  // no replica has the write
    PUT_APPLIED,    // the local replica has it, and its dot is issued
    PUT_REPLICATING // it has been sent, and acknowledgements are being counted
};

struct put;

// Sees the reply to a success or failure before it is sent, and may add to it.
typedef void put_replying(struct node *node, struct put *put, struct reply *reply);

// Adds to the reply to a write that has succeeded.
typedef void put_completed(struct node *node, struct reply *reply);

struct put {
    struct poll poll; // the replicas and their answers
    enum put_state state;
    struct dot dot;      // of the first record
    struct buffer delta; // encoded, to be sent again
    bool is_commit;      // `delta` has several records (term.h)
    uint32_t relayed;    // bits of ranks: a relay is to pass the delta on to these owners
    uint64_t direct_us;  // when those that have not answered are sent it directly

    // The caller sets these while it prepares the write.
    put_replying *replying;
    struct buffer token; // the causal context for the client
    uint64_t expires_ms; // 0: never

    // The coordinator only keeps these for `replying`.
    bool deletes;             // it leaves no value
    bool replaced;            // typed buckets: there was a value
    bool is_open_ended;       // see plain_commit.h; `total` counts the added members
    bool is_doubtful;         // see retract_note_doubtful
    int64_t total;            // add: what the key now holds
    put_completed *completed; // NULL: none
};

#endif
