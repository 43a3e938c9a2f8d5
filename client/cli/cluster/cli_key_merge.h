// SPDX-License-Identifier: Apache-2.0
// Visits each key of a shard once, with what every replica holds of it. Replicas list their keys in
// hash order, so this is a merge that keeps one page of each in memory.
#ifndef CLIENT_CLI_CLUSTER_CLI_KEY_MERGE_H
#define CLIENT_CLI_CLUSTER_CLI_KEY_MERGE_H

#include "client/cli/cluster/cli_verify.h"

struct key_list {
    uint64_t member;
    const struct quorate_held *item; // NULL: the replica lacks the current key
    int err;                         // why the list ended early
    struct quorate_result *page;     // NULL: the list has ended
    size_t at;
    bool is_doubtful; // a page did not confirm the epoch, or that the replica has no corrupt key
};

struct key_merge {
    struct quorate_client *client;
    uint32_t shard, count;
    uint64_t epoch;
    struct key_list *lists;           // in the order of the shard's copies
    const struct quorate_held *named; // an item of the current key that has its name, or NULL
};

void key_merge_init(struct key_merge *merge, const struct verify *verify, uint32_t shard);

// Returns false after the last key. The caller must read that far, and then frees `lists`.
bool key_merge_next(struct key_merge *merge);

#endif
