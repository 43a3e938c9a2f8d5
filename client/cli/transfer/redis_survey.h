// SPDX-License-Identifier: Apache-2.0
// What a Redis server says about itself. A copy asks before and after it reads the keys, and so
// learns whether it is complete without relying on its own scan.
#ifndef CLIENT_CLI_TRANSFER_REDIS_SURVEY_H
#define CLIENT_CLI_TRANSFER_REDIS_SURVEY_H

#include "base/arena.h"
#include "client/cli/transfer/redis_link.h"

enum { REDIS_DATABASES = 16 };

struct redis_survey {
    uint32_t databases;       // a bit for each that has keys
    uint64_t keys, permanent; // in those databases: all, and those without an expiry time
    uint64_t beyond;          // keys in databases that quorate does not have
    uint64_t field_expiries;  // hashes whose fields expire individually
    uint64_t evicted;
    uint64_t free_bytes; // below maxmemory; UINT64_MAX: there is no limit
    bool is_cluster;
    bool is_stale; // a replica that is not synchronized with its master
};

struct redis_survey redis_survey(struct redis_link *link);

struct redis_master {
    const char *address;
    const char *slots; // as CLUSTER NODES lists them, including migrations
    uint32_t slot_count;
    bool is_self;
    struct redis_master *next;
};

// The masters of the server's cluster that have slots.
struct redis_master *redis_masters(struct redis_link *link, struct arena *arena);

#endif
