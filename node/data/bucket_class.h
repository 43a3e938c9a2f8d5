// SPDX-License-Identifier: Apache-2.0
// What the core and the store may know about a bucket. Its name selects a class, and only the class
// says how the bucket differs from a plain one, so they never test for a particular front end.
#ifndef NODE_DATA_BUCKET_CLASS_H
#define NODE_DATA_BUCKET_CLASS_H

#include "node/data/key.h"

struct bucket_class {
    bool is_reserved; // the node's own data, which clients cannot access directly
    bool is_typed;    // keys form groups (group.h), and the first owner coordinates writes
    bool has_kinds;   // a group is one string, hash or set, and clients know it by the group's name
    bool is_lockable; // a command locks a group for several requests, and is not retried
    bool is_walkable; // the index also lists the whole bucket, group by group
    bool locks_records; // a latest read can lock one record until a conditional write
    bool is_led;        // no write bypasses the shard's leader, which can therefore skip its read
    // NULL, or recognizes a value that a transaction has put in place of another. Writes without a
    // condition must not replace it, and the change feed shows what `committed` extracts from it.
    bool (*is_provisional)(struct slice value);
    int (*committed)(struct slice value, struct slice *out_value, uint64_t *out_expires_ms);
    // NULL, or recognizes a value that stands for an absent record and has replaced no visible one.
    bool (*is_placeholder)(struct slice value);
};

// For a name that begins with BUCKET_SYSTEM_PREFIX.
const struct bucket_class *bucket_class_special(struct slice bucket);

static inline const struct bucket_class *bucket_class_of(struct slice bucket)
{
    static const struct bucket_class plain;

    return bucket.size && bucket.data[0] == BUCKET_SYSTEM_PREFIX ? bucket_class_special(bucket)
                                                                 : &plain;
}

// Whether only the node or a front end uses the bucket, for work that was admitted in another.
bool bucket_is_internal(struct slice bucket);

static inline bool bucket_is_typed(struct slice bucket)
{
    return bucket_class_of(bucket)->is_typed;
}

#endif
