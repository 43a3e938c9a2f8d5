// SPDX-License-Identifier: Apache-2.0
// Errors: one list for everything that can refuse or fail, in code, on the wire, in logs and as
// exit codes. A function that can fail returns 0 or one of these (all negative); its out-parameters
// come last and are untouched on failure. Pure code returns errors; the edge (a connection, a
// program) reports each once.
#ifndef BASE_ERR_H
#define BASE_ERR_H

#include <stdbool.h>

// X(name, number, exit code of the programs, outcome unknown, what it means)
//
// The name without ERR_ is the wire code, which is the first word of an error in the protocol
// ("TIMEOUT put k: 1 of 2 ..."). Numbers travel between peers: never reuse one.
#define ERR_MAP(X)                                                                                 \
    X(ERR_INVALID, -1, 2, false, "malformed or contradictory request")                             \
    X(ERR_TOO_LARGE, -2, 2, false, "a limit was exceeded")                                         \
    X(ERR_NOT_FOUND, -3, 1, false, "not found")                                                    \
    X(ERR_UNAVAILABLE, -4, 3, false, "too few replicas are reachable")                             \
    X(ERR_TIMEOUT, -5, 4, true, "not enough answers in time; outcome unknown")                     \
    X(ERR_OVERLOADED, -6, 3, false, "overloaded: a queue or budget is full")                       \
    X(ERR_DISK_FULL, -7, 3, false, "the disk is full")                                             \
    X(ERR_DAMAGED, -8, 8, false, "stored data is corrupt (checksum mismatch)")                     \
    X(ERR_CONFLICT, -9, 6, false, "the key has siblings, but one value was expected")              \
    X(ERR_PRECONDITION, -10, 7, false, "precondition failed")                                      \
    X(ERR_NO_CLUSTER, -11, 3, false, "this node belongs to no cluster yet")                        \
    X(ERR_CLUSTER_EXISTS, -12, 7, false, "the cluster was already initialised")                    \
    X(ERR_WRONG_CLUSTER, -13, 8, false, "the peer belongs to another cluster")                     \
    X(ERR_TOKEN, -14, 2, false, "the causal context is malformed or belongs to another key")       \
    X(ERR_METHOD, -15, 2, false, "unknown method")                                                 \
    X(ERR_PROTOCOL, -16, 8, true, "protocol violation")                                            \
    X(ERR_CONNECT, -17, 5, false, "cannot connect")                                                \
    X(ERR_CLOSED, -18, 5, true, "the connection closed before the answer; outcome unknown")        \
    X(ERR_IO, -19, 8, true, "I/O error")                                                           \
    X(ERR_NOT_SERVING, -20, 3, false, "this node has no complete replica of the shard")            \
    X(ERR_COLLISION, -21, 8, false, "another key with the same 128-bit hash is stored")            \
    X(ERR_SIBLINGS, -22, 3, false, "too many siblings: write with a token to resolve them")        \
    X(ERR_READ_ONLY, -23, 8, false, "the storage is read-only")                                    \
    X(ERR_LOCKED, -24, 8, true, "another process holds the data directory")                        \
    X(ERR_MAP_FULL, -25, 8, true, "the memory map must grow")                                      \
    X(ERR_AGAIN, -26, 3, true, "not ready: more data or more time is needed")                      \
    X(ERR_SHUTDOWN, -27, 3, false, "the node is shutting down")                                    \
    X(ERR_STALE, -28, 8, true, "mismatched topology epoch, actor or format version")               \
    X(ERR_INTERNAL, -29, 8, true, "internal error in quorate")                                     \
    X(ERR_KIND, -30, 2, false, "the key holds another kind of value")                              \
    X(ERR_DENIED, -31, 7, false, "permission denied")                                              \
    X(ERR_GAP, -32, 7, false, "the change feed cannot continue from this cursor")

enum err {
    ERR_NONE = 0,
#define X(name, number, ...) name = number,
    ERR_MAP(X)
#undef X
};

// The wire code ("TIMEOUT") of an error; "OK" for 0; "INTERNAL" for a number not in the list.
const char *err_code(int err);

// What the error means, as half a sentence in lower case.
const char *err_text(int err);

// The exit code that a program ends with on this error; 0 for 0.
int err_exit(int err);

// Whether a write that failed with this error may have taken effect, or may still do so.
bool err_outcome_unknown(int err);

// The error whose wire code is the first word of `text` (size bytes, not terminated), or
// ERR_INTERNAL when it is none that we know.
int err_of_code(const char *text, unsigned long size);

// True when `err` is a number of the list (an error received from a peer is checked with this).
int err_known(int err);

#endif
