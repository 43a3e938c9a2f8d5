// SPDX-License-Identifier: Apache-2.0
// Typed buckets: their names begin with "$redis." (what Redis clients see, by the number of the
// database), "$table." or "$index."; and there is "$tables". A key there is a group and a rest. All
// records of a group are neighbours in the tree of one shard, each an ordinary object: a text has
// the empty rest, the fields of a hash and the members of a set have theirs.
//
//     key of the record      varint size of the group, group, rest
//     low half of its hash   from bucket and group
//     high half              from all
//
// In "$redis." the lowest 14 bits of the low half are the slot of Redis Cluster with its bits
// reversed: so a shard is a run of slots, and the order of the tree is that of the slots.
#ifndef NODE_DATA_GROUP_H
#define NODE_DATA_GROUP_H

#include "base/buffer.h"
#include "node/data/bucket_class.h"

enum {
    GROUP_SIZE_MAX = 2040, // of group and rest together
    SLOT_BITS = 14,
    SLOTS = 1 << SLOT_BITS
};

// The same limit for clients, who do not see the bytes that a record adds for its kind and score.
#define GROUP_SIZE_TEXT                                                                            \
    "a key may have at most 2040 bytes, or 2039 together with a field or member, or 2031 in a "    \
    "sorted set"

// What the rest of a record in "$redis." begins with. A text has no rest.
enum group_kind { GROUP_TEXT = 0, GROUP_HASH = 'h', GROUP_SET = 's', GROUP_SORTED = 'z' };
enum { GROUP_LIFETIME = 'e' }; // the expiry register (expiry/lifetime.h), which clients never see
enum { GROUP_ALIAS = 'Z' };    // a member's name in score order (sorted/score.h)

// For front ends and clients. The core and the store use bucket_class_of.
bool bucket_is_redis(struct slice bucket);
bool bucket_is_table(struct slice bucket); // "$table." or "$index."

// Appends the key of a record. Limits are the caller's.
void group_encode(struct slice group, struct slice rest, struct buffer *out);

// Its parts, as slices into it. ERR_INVALID when it is no such key.
int group_decode(struct slice key, struct slice *out_group, struct slice *out_rest);

enum { GROUP_DATABASES = 16 }; // that Redis clients can select

// Bit N for the bucket of Redis database N, and bit 16 for any other bucket in "$redis.".
uint32_t bucket_database_bit(struct slice bucket);

// What the record of a key in "$redis." is part of.
enum group_kind group_kind_of(struct slice key);

// What people call the key of a record in "$redis.", and rights go by: its group. Else the key.
struct slice group_name(struct slice bucket, struct slice key);

// The hash tag of a key: the bytes between the first '{' and the next '}', or else the whole key.
struct slice group_tag(struct slice group);

// The slot of a key in Redis Cluster: CRC16 of it or, where it has one, of its {tag}.
uint32_t group_slot(struct slice group);

#endif
