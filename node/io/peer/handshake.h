// SPDX-License-Identifier: Apache-2.0
// Who may speak to whom: what both ends of a link decide when they hear the other's hello.
//
// Two nodes that have the cluster's key show it to each other without saying it:
//
//      hello, challenge c ─▶
//                         ◀─ hello, challenge a, proof of (c, a)
//      hello, proof of (a, c) ─▶
//                         ◀─ hello
//
// A proof is an HMAC-SHA256 over who proves, both nodes, both challenges and the address that was
// called: so whoever passes on what others say cannot prove anything at another place. It tells who
// connects and does not protect what follows; TLS does.
#ifndef NODE_IO_PEER_HANDSHAKE_H
#define NODE_IO_PEER_HANDSHAKE_H

#include "gossip/keyring.h"
#include "node/wire/hello.h"

// 0 when `own` may hear `other`. ERR_WRONG_CLUSTER: both belong to a cluster, and not to the same
// (a node without one may link to one that has one, to fetch the topology). ERR_CONFLICT: one id or
// one life twice, a copied data directory. ERR_PROTOCOL: it speaks another version, or runs a
// release before 1.2. `why`: a sentence.
int handshake_judge(const struct hello *own, const struct hello *other, struct buffer *why);

struct proof_terms {
    bool by_caller;         // who proves
    uint64_t caller;        // node id
    uint64_t called;        // node id
    struct slice of_caller; // its challenge
    struct slice of_called; // its challenge, or none
    const char *address;    // the peer address of the one that is called, as it tells by gossip
};

// By the first key of the ring, which has one.
void proof_make(const struct keyring *keys, const struct proof_terms *terms,
                uint8_t out[HELLO_PROOF]);

// By any of them.
bool proof_holds(const struct keyring *keys, const struct proof_terms *terms, struct slice proof);

#endif
