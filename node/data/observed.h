// SPDX-License-Identifier: Apache-2.0
// What a node reports about its recent requests: the replies to `top` and `slow`.
#ifndef NODE_DATA_OBSERVED_H
#define NODE_DATA_OBSERVED_H

#include "node/data/security/access.h"

// ---- clients ------------------------------------------------------------------------------------

// The connection on which a request arrived. The driver fills it in once for each connection.
struct requester {
    uint64_t id;     // hash of `api` and `host`
    const char *api; // static: "native", "http", "redis" or "dynamodb"
    char host[48];   // an IPv6 address is in brackets
    uint16_t port;
};

// A requester with its user, in a form that can outlive the connection.
struct kept_requester {
    struct requester requester; // without an api: unknown
    uint8_t user_size;
    uint8_t user[ACCESS_USER_MAX];
};

static inline void requester_keep(struct kept_requester *kept, const struct requester *requester,
                                  struct slice user)
{
    kept->requester = *requester;
    kept->user_size = (uint8_t)(user.size < ACCESS_USER_MAX ? user.size : ACCESS_USER_MAX);
    if (user.size)
        memcpy(kept->user, user.data, kept->user_size);
}

// ---- load ---------------------------------------------------------------------------------------

enum hot_kind { HOT_KEYS, HOT_BUCKETS, HOT_CLIENTS, HOT_KINDS };

enum {
    HOT_NAMES = 3,
    HOT_ITEMS_MAX = 128, // of each kind in a report
    SHARD_LOAD_SIZE = 8, // bytes for each shard: u32 reads, u32 writes, little-endian
    HISTORY_POINTS = 60,
    HISTORY_STEP_MS = 5000
};

// A key (bucket, key), a bucket (bucket) or a client (api, host, user). In a typed bucket, the key
// is the group: a Redis key or a DynamoDB partition.
struct hot_item {
    struct slice names[HOT_NAMES];
    uint32_t shard; // of a key
    uint64_t reads;
    uint64_t writes;
};

// What the charts of the status page show of one node at one moment.
struct history_point {
    uint64_t requests_per_s;
    uint64_t get_p99_us;
    uint64_t put_p99_us;
    uint64_t repair_owed;
};

// The requests that clients sent to one node during the last `window_ms`.
struct load_report {
    uint64_t window_ms;
    uint64_t disk_free_bytes;          // filled in by the driver; 0: unknown
    struct hot_item *items[HOT_KINDS]; // the busiest first
    uint32_t counts[HOT_KINDS];
    uint32_t history_count;
    struct history_point *history; // the newest first, HISTORY_STEP_MS apart
    struct slice shards;           // exact counts for every shard
};

// ---- slow requests ------------------------------------------------------------------------------

enum { SLOW_REQUESTS_MAX = 128 }; // that a node keeps

// The waits for the disk and for the replica run in parallel, after the wait in the queue.
struct slow_request {
    uint64_t id;    // counts up from 0 when the node starts
    uint64_t at_ms; // arrival, since 1970
    struct slice method;
    int err;
    struct slice bucket;
    struct slice key;             // as in struct hot_item
    struct slice api, host, user; // of the client; empty if a peer forwarded the request
    uint32_t port;
    struct slice forwarded_by; // name of that peer
    uint64_t forward_id;       // the same in the entries of both nodes; 0: not forwarded
    uint64_t total_us;
    uint64_t queue_us;    // before the replicas were asked
    uint64_t disk_us;     // for this node's write-ahead log
    struct slice replica; // name of the other node that was awaited longest; may be empty
    uint64_t replica_us;
    bool replica_answered;
};

struct slow_report {
    uint64_t threshold_us;
    uint64_t total; // slow requests since the node started, including those that were not kept
    struct slow_request *requests; // the newest first
    uint32_t count;
};

#endif
