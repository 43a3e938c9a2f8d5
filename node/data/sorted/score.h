// SPDX-License-Identifier: Apache-2.0
// A member of a sorted set is one record, like a hash field, and its value is its score as text.
// For reads in score order, each version of the record also has an alias. An alias has the form of
// a key and appears in the key index and in the pages of replicas, but it has no record.
//
//     key     group, GROUP_SORTED, member
//     alias   group, GROUP_ALIAS, 8 bytes that sort like the score, member
#ifndef NODE_DATA_SORTED_SCORE_H
#define NODE_DATA_SORTED_SCORE_H

#include "node/data/group.h"
#include "node/data/object.h"
#include "node/data/span.h"

enum { SCORE_SIZE = 8, SCORE_TEXT_MAX = 32 };

// Accepts what ZADD accepts: neither NaN nor a number that overflows or underflows. -0 becomes 0.
bool score_parse(struct slice text, double *out);

// The same for the bound of a range, which may also overflow, be empty or begin with a space.
bool score_parse_bound(struct slice text, double *out);

struct slice score_format(double score, char memory[SCORE_TEXT_MAX]);

// The part of an alias that follows the group.
struct slice score_position(struct arena *arena, double score, struct slice member);

static inline bool record_is_scored(struct slice bucket, struct slice key)
{
    return bucket_class_of(bucket)->has_kinds && group_kind_of(key) == GROUP_SORTED;
}

// An ordered read whose key passes this test is in score order.
static inline bool record_is_alias(struct slice bucket, struct slice key)
{
    return bucket_class_of(bucket)->has_kinds && (int)group_kind_of(key) == GROUP_ALIAS;
}

struct aliases {
    struct slice *keys; // distinct
    uint32_t count;
};

// Returns the aliases of any record. Only the members of sorted sets have some.
struct aliases aliases_of(struct arena *arena, struct slice bucket, struct slice key,
                          const struct object *object);
bool aliases_have(struct aliases aliases, struct slice key);

// Returns the key of the member for an alias, and any other key unchanged.
struct slice alias_resolve(struct arena *arena, struct slice bucket, struct slice key);

// The position of a member in score order, given its key and its score. Empty if either is invalid.
struct slice member_position(struct arena *arena, struct slice key, struct slice score);

#endif
