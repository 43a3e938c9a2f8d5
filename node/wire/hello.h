// SPDX-License-Identifier: Apache-2.0
// The first frames between two nodes: who is speaking, and the answer. Where one wants a proof that
// the other belongs to the cluster there are two rounds (node/io/peer/handshake.h).
#ifndef NODE_WIRE_HELLO_H
#define NODE_WIRE_HELLO_H

#include "node/data/message.h"
#include "node/wire/decoder.h"

enum {
    PEER_PROTOCOL = 2, // apply and read say whether a stand-in is asked
    HELLO_PROOF = 32   // bytes of a challenge, and of a proof
};

// Who is speaking.
struct hello {
    uint64_t cluster;  // 0: belongs to none yet
    uint64_t node;     // id, not 0
    uint64_t actor;    // the life of its store, not 0
    uint64_t epoch;    // of its topology; 0: none
    uint32_t protocol; // PEER_PROTOCOL of its build
    struct slice name;
    uint32_t features; // FEATURE_* of its build; bits that this build does not know are left out
    struct slice challenge; // HELLO_PROOF bytes to be proved with, or none
    struct slice proof;     // that it belongs to the cluster, or none
    struct slice redis;     // its address for Redis clients; empty: none
    bool era_unknown;       // in an answer: its disk may have missed a clock compaction
};

// The answer to a hello: the other side's own, or why it does not want us.
struct hello_answer {
    uint32_t id;
    int err;           // 0, ERR_WRONG_CLUSTER, ...
    struct slice text; // with err
    struct hello hello;
};

// [0, id, "hello", [{cluster, node, actor, epoch, protocol, name, features, challenge, proof,
// redis, era_unknown}]]; the last five are optional.
void hello_encode(uint32_t id, const struct hello *hello, struct buffer *out);

// ERR_PROTOCOL when it is anything else. Whether cluster and protocol suit is for the caller to
// judge.
int hello_decode(struct slice frame, struct wire_decoder *decoder, uint32_t *out_id,
                 struct hello *out);

// [1, id, nil, {...}] or [1, id, "CODE text", nil]
void hello_answer_encode(const struct hello_answer *answer, struct buffer *out);

int hello_answer_decode(struct slice frame, struct wire_decoder *decoder, struct hello_answer *out);

#endif
