// SPDX-License-Identifier: Apache-2.0
// How many records a group of "$redis." has (group.h): as one replica counts them, and whether that
// is what a merge of several replicas would show, without any record being sent.
#ifndef NODE_DATA_TALLY_H
#define NODE_DATA_TALLY_H

#include "node/data/group.h"
#include "node/data/key.h"
#include "node/data/object.h"

struct tally {
    uint64_t texts, fields, members; // those that show a value
    uint64_t digest;                 // over keys and dots of all versions: XOR
    uint64_t scored;                 // members of a sorted set
};

// A record comes (one: 1) or goes (-1). Versions that have expired are left out.
void tally_note(struct tally *tally, const struct key *key, const struct version *versions,
                uint32_t count, int one);

// Of that kind of record.
uint64_t tally_of(const struct tally *tally, enum group_kind kind);

// ---- what replicas say --------------------------------------------------------------------------

enum tallied_state {
    TALLIED_ALL,
    TALLIED_PART, // it is counting: ask again
    TALLIED_NOT   // it cannot count them now
};

struct tallied {
    enum tallied_state state;
    struct tally tally;
    bool rests;         // some object may know of more than the clock
    struct clock clock; // of the shard, as of counting
};

//   u8 state, u8 flags (1 rests, 2 scored), varint texts, fields, members, with 2: varint scored,
//   u64 digest, clock
void tallied_encode(const struct tallied *tallied, struct buffer *out);

// With the clock in the arena. ERR_PROTOCOL for anything but the above; needs not be the reader's
// end.
int tallied_decode(struct reader *reader, struct arena *arena, struct tallied *out);

// The answer that says what all of them merged would, an index; -1: none does. All have state ALL.
int tallied_decide(const struct tallied *answers, uint32_t count);

#endif
