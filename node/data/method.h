// SPDX-License-Identifier: Apache-2.0
// The methods of the native protocol. Every front end translates its commands into these.
#ifndef NODE_DATA_METHOD_H
#define NODE_DATA_METHOD_H

#include <stdbool.h>
#include <stdint.h>

// One row for each method, with the columns of struct method_row. Peers exchange the position of a
// row, so a new method goes at the end.
#define METHOD_MAP(X)                                                                              \
    X(PING, "ping", NULL, NONE, NONE, STATUS, OPEN, ANY, M_INSTANT | M_RELAYED)                    \
    X(GET, "get", NULL, KEY, WRITE, KV, KEY, READ, M_COUNTS)                                       \
    X(PUT, "put", NULL, VALUE, WRITE, KV, KEY, WRITE, M_WRITES | M_COUNTS)                         \
    X(DELETE, "delete", NULL, KEY, WRITE, KV, KEY, WRITE, M_WRITES | M_COUNTS)                     \
    X(SCAN, "scan", NULL, SHARD, LIST, SCAN, ALL, READ, M_SCANS)                                   \
    X(BUCKET_SET, "bucket_set", "bucket set", BUCKET, BUCKET_SET, RULES, BUCKET, ADMIN, M_WRITES)  \
    X(BUCKET_SHOW, "bucket_show", "bucket show", BUCKET, NONE, RULES, INSIDE, ANY, 0)              \
    X(CLUSTER_INIT, "cluster_init", "cluster init", NONE, INIT, CLUSTER, ALL, ADMIN, M_WRITES)     \
    X(TOPOLOGY, "topology", NULL, NONE, NONE, CLUSTER, USER, ANY, M_INSTANT)                       \
    X(STATUS, "status", NULL, NONE, NONE, STATUS, USER, ANY, M_INSTANT | M_RELAYED)                \
    X(REPLICAS, "replicas", NULL, SHARD, LIST, REPLICAS, ALL, READ, M_RELAYED)                     \
    X(HELD, "held", NULL, SHARD, LIST, KEYS, ALL, READ, M_RELAYED | M_SCANS)                       \
    X(COMPACT, "compact", NULL, NONE, COMPACT, COMPACTION, ALL, ADMIN, M_INSTANT)                  \
    X(PLAN, "plan", "cluster plan", NONE, PLAN, CLUSTER, ALL, ADMIN, M_WRITES | M_RELAYED)         \
    X(EXPIRE, "expire", NULL, KEY, WRITE, KV, KEY, WRITE, M_WRITES | M_COUNTS)                     \
    X(KEYS, "keys", NULL, BUCKET, LIST, KEYS, LIST, READ, M_RELAYED | M_SCANS)                     \
    X(ADD, "add", NULL, KEY, WRITE, KV, KEY, WRITE, M_WRITES)                                      \
    X(GROUP, "group", NULL, KEY, LIST, SCAN, KEY, READ, 0)                                         \
    X(LOGIN, "login", NULL, LOGIN, LOGIN, LOGIN, OPEN, ANY, 0)                                     \
    X(ACCESS, "access", "user", NONE, ACCESS, ACCESS, ALL, ADMIN, M_WRITES)                        \
    X(SIZES, "sizes", NULL, NONE, LIST, SIZES, ALL, READ, M_SCANS)                                 \
    X(TOP, "top", NULL, NONE, NONE, LOAD, ALL, READ, M_INSTANT | M_RELAYED)                        \
    X(SLOW, "slow", NULL, NONE, SLOW, SLOW, ALL, READ, M_INSTANT | M_RELAYED)                      \
    X(CHANGES, "changes", NULL, BUCKET, FEED, FEED, LIST, READ, 0)

#define X(id, ...) METHOD_##id,
enum method { METHOD_MAP(X) METHOD_COUNT };
#undef X

// The positional arguments. A key follows its bucket, and a value its key.
enum method_args { ARGS_NONE, ARGS_BUCKET, ARGS_KEY, ARGS_VALUE, ARGS_SHARD, ARGS_LOGIN };

// clang-format off
enum method_params {
    PARAMS_NONE, PARAMS_WRITE, PARAMS_LIST, PARAMS_FEED, PARAMS_BUCKET_SET, PARAMS_PLAN,
    PARAMS_INIT, PARAMS_ACCESS, PARAMS_LOGIN, PARAMS_COMPACT, PARAMS_SLOW, PARAMS_COUNT
};

enum method_result {
    RESULT_KV, RESULT_SCAN, RESULT_FEED, RESULT_REPLICAS, RESULT_KEYS, RESULT_SIZES, RESULT_RULES,
    RESULT_CLUSTER, RESULT_STATUS, RESULT_COMPACTION, RESULT_LOAD, RESULT_SLOW, RESULT_ACCESS,
    RESULT_LOGIN
};
// clang-format on

// Who may call a method while access control is on. core/auth/rights.c has the exceptions.
struct permission {
    enum permission_scope {
        SCOPE_OPEN,   // any client
        SCOPE_USER,   // any user
        SCOPE_KEY,    // a user with the rights for the key
        SCOPE_LIST,   // for all keys that are listed
        SCOPE_BUCKET, // for the whole bucket, or for all buckets if the request names none
        SCOPE_INSIDE, // a user with any right in the bucket
        SCOPE_ALL     // a user with the rights for all buckets
    } scope;
    unsigned rights; // ACCESS_READ, ...
};

enum method_flag {
    M_WRITES = 1,  // it changes something, so repeating it is not harmless
    M_INSTANT = 2, // the node describes itself, at once and even while it is overloaded
    M_RELAYED = 4, // `about` may name another member that is to answer
    M_SCANS = 8,   // it reads many keys, and waits for their uncached pages first
    M_COUNTS = 16  // an error reply has a result too, which says how many replicas answered
};

struct method_row {
    const char *name;  // on the wire
    const char *title; // in messages, if the command line has other words for it
    enum method_args args;
    enum method_params params; // the valid member of the union in struct request
    enum method_result result; // the valid member of the union in struct reply
    struct permission permission;
    unsigned flags;
};

extern const struct method_row method_rows[METHOD_COUNT];

const char *method_name(enum method method);
const char *method_title(enum method method);

static inline bool method_is(enum method method, enum method_flag flag)
{
    return method_rows[method].flags & flag;
}

static inline bool method_writes(enum method method)
{
    return method_is(method, M_WRITES);
}

// Whether it reads or writes the data of one key.
static inline bool method_has_key(enum method method)
{
    return method_rows[method].args == ARGS_KEY || method_rows[method].args == ARGS_VALUE;
}

#endif
