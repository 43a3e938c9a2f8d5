// SPDX-License-Identifier: Apache-2.0
// Several gets for which two replicas are wanted, in one question: who coordinates them has read
// its own copy of each, and asks another owner whether that one shows the same. Most do, and no
// value is sent then. What the two have seen beside that may differ all the same, as where one
// knows of a delete more; the reply's context must have it all.
#ifndef NODE_DATA_CONFIRM_H
#define NODE_DATA_CONFIRM_H

#include "base/buffer.h"
#include "node/data/object.h"

enum { CONFIRMS_MAX = 256 }; // in one question; the read of an EXPIRE has two entries

// In place of the versions' sum: only the clocks of the key's shard are compared.
#define CONFIRM_CLOCK_ONLY UINT64_MAX

struct confirm {
    uint64_t generation; // of the shard, as the asker knows it
    uint64_t versions;   // versions_sum of the asker's copy
    uint64_t context;    // clock_sum of its full context
    struct slice bucket;
    struct slice key;
};

// What stands for these versions, in whatever order. The dots decide: a version never changes.
// (object_digest is of another use: it leaves out those that expire.)
uint64_t versions_sum(const struct version *versions, uint32_t count);
uint64_t clock_sum(const struct clock *clock);

// Question: each is varint generation, both sums (u64), u8 size of the bucket, bucket, varint size
// of the key, key. False: there is no further one, or it is damaged.
void confirm_encode(const struct confirm *confirm, struct buffer *out);
bool confirm_next(struct reader *question, struct confirm *out);

// Answer: for each in turn a u8, and behind the last two varint size and bytes.
enum confirmed_state {
    CONFIRMED_NOT,    // ask for the object, which tells why
    CONFIRMED_SAME,   // also the context
    CONFIRMED_SEEN,   // the same versions, and this context
    CONFIRMED_DIFFERS // this is what I have
};
struct confirmed {
    enum confirmed_state state;
    struct slice bytes; // SEEN: a clock; DIFFERS: an object, with the full context
};
void confirmed_encode(const struct confirmed *confirmed, struct buffer *out);
struct confirmed confirmed_next(struct reader *answer); // NOT where it ends, or is damaged

#endif
