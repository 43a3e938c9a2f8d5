// SPDX-License-Identifier: Apache-2.0
// Which sums of a counter (typed.h) count, and by how much. tests/model/counters.py checks these
// rules, and shows how simpler ones fail.
//
// Each increment replaces its coordinator's sum with a larger one. The sums that follow each other
// form a series, which is named by its first dot, the origin. A put or delete that removes a sum
// whose series another node can continue also writes a reset, which says how much it has seen:
//
//     a1:+100    DEL at B, INCR at A    a2:+101  b1:reset(a1 100)    total: 1
//
// A sum also counts on a text that its coordinator never had, if it was made after that text:
//
//     a1:100     INCR at a fallback node    a1:100  f1:+1            total: 101
//
// Sums in the format of release 0.4 have no origin, and count only on the text that they name.
// Clients know only that format, so readers get the result of counter_flatten.
//
//     sum    u8 4, the fields of a sum of typed.h, u64 first stamp, origin, merged origins
//     reset  u8 5, then for each series: origin, varint counter of the last dot seen, i64 amount
//     (an origin is a u64 actor and a varint counter)
#ifndef NODE_DATA_COUNTER_H
#define NODE_DATA_COUNTER_H

#include "node/data/expiry/renewal.h"
#include "node/data/typed.h"

enum { SUM_TAG = 1, SERIES_TAG = 4, RESET_TAG = 5 };

// A reset is stored like a renewal that applies to nothing, so it is never taken for a value.
static inline bool version_is_reset(const struct version *version)
{
    return version_is_renewal(version) && version->value.size &&
           version->value.data[0] == RESET_TAG;
}

// Whether a version is a sum with an origin. Such a value names its own actor, which tells it from
// the values of other buckets.
bool version_is_series(const struct version *version);

// The timestamp of a version, or of the first sum in its series.
uint64_t version_first_stamp(const struct version *version);

// The newest text, or NULL.
const struct version *counter_text(const struct version *versions, uint32_t count);

// Whether a version is a sum that counts, and with what amount. `text` is counter_text.
bool counter_share(const struct object *object, const struct version *text,
                   const struct version *version, int64_t *out);

// The text whose deadline a sum shares although it was not added to that text, or NULL. It does so
// only if it was written before that deadline.
const struct version *counter_host(const struct object *object, const struct version *version);

// Whether a reset in the object applies to this sum, and whether this reset applies to any sum.
bool sum_is_reset(const struct object *object, const struct version *sum);
bool reset_is_needed(const struct object *object, const struct version *reset);

// Whether a reset names a series that commits have written (core/overlay/seal.c).
bool reset_is_of_commits(const struct version *reset);

// Whether only this node can continue the series of a sum or merge it into another.
bool sum_is_own(const struct typed_adder *adder, const struct version *version);

// The value of the version `next`, which replaces the `folded` sums.
struct slice counter_continue(struct arena *arena, const struct typed_sum *sum,
                              const struct object *folded, const struct version *next);

// A put or a delete.
struct counter_removal {
    const struct object *stored;
    const struct typed_adder *adder; // its own sums need no reset; NULL: all sums need one
    bool is_fallback;
    struct dot dot; // for a new reset; it follows the dots of the write's versions
    uint64_t stamp;
};

// Adds to the write's delta the resets that it must keep, and a new one for the sums that it
// removes. Returns whether it has used removal->dot.
bool counter_remove(struct arena *arena, const struct counter_removal *removal,
                    struct delta *delta);

// Whether a context has seen the start of a stored sum, but not its last increment.
bool counter_seen_partly(const struct object *stored, const struct clock *context);

// Whether a delta has no versions other than resets.
bool delta_deletes(const struct delta *delta);

// Whether an object has a version other than a reset. That version may have expired.
static inline bool object_has_value(const struct object *object)
{
    return !delta_deletes(&(struct delta){.versions = object->versions, .count = object->count});
}

// Replaces sums and resets with sums of release 0.4 that have the same total. It changes the array
// of versions, whose expired members must be gone. Never store the result.
void counter_flatten(struct arena *arena, struct object *object);

#endif
