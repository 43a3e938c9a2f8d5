// SPDX-License-Identifier: Apache-2.0
// How the library's calls start what was asked for.
#ifndef CLIENT_LIB_API_H
#define CLIENT_LIB_API_H

#include "client/lib/machine/ask.h"
#include "client/lib/machine/result.h"

#define NOT_BLOCKING "blocking calls are not allowed on a client that is attached to an event loop"

struct operation;

// Starts it, and the refresh of the topology when one is due. NULL when the client is closing.
struct operation *ask_start(struct quorate_client *client, struct ask ask,
                            struct quorate_done done);

// The same, and waits. Returns the result's error; `out` may be NULL.
int ask_wait(struct quorate_client *client, struct ask ask, struct quorate_result **out);

// The request of quorate_cluster_init_regions.
struct ask ask_cluster_init(const struct quorate_cluster_options *options, const char *counts);

// The request of quorate_changes.
struct quorate_changes_options;
struct ask ask_changes(const struct quorate_changes_options *options);

// Lets the client serve only the cluster `*cluster`, which the first endpoint sets if it is 0.
void client_pin(struct quorate_client *client, uint64_t *cluster);

// Sends each request to a healthy endpoint first, as a client does that has no topology yet.
void client_prefer_endpoints(struct quorate_client *client);

// The topology as the client last learned it; NULL: none yet.
const struct topology *client_topology(const struct quorate_client *client);

// quorate_replicas and quorate_held of a member by its id (ask_member).
int member_replicas(struct quorate_client *client, uint64_t member, uint32_t first_shard,
                    struct quorate_result **out);
int member_held(struct quorate_client *client, uint64_t member,
                const struct quorate_scan_options *options, struct quorate_result **out);

// Many, as many at once as the client allows. `results` has room for `count`; returns the error of
// the first that failed.
struct ask_series {
    struct ask (*make)(const void *data, size_t index);
    const void *data;
    size_t count;
};
int ask_wait_all(struct quorate_client *client, struct ask_series series,
                 struct quorate_result **results);

// All that can be set on a bucket.
struct bucket_rules {
    struct quorate_bucket properties;
    struct quorate_quota quota;
};

// Changes the rules that `set` selects (BUCKET_SET_*). Without a bucket, it changes the defaults.
int bucket_rules_set(struct quorate_client *client, const struct quorate_bytes *bucket,
                     unsigned set, const struct bucket_rules *rules, struct quorate_result **out);

// When the client's certificate or its CA expires, since 1970; 0: it has no certificate.
uint64_t client_certificate_end_ms(const struct quorate_client *client);

#endif
