// SPDX-License-Identifier: Apache-2.0
// A renewal changes the expiry of one Redis record without rewriting its value. It is one more
// version in the record, so it merges with concurrent increments, and it cannot undo a concurrent
// write or delete:
//
//     a1:+5  b1:+2    EXPIRE at A, INCR at B    a1:+5  a2:renewal  b2:+3
//
// A renewal states that the record lives from `since` until its deadline. It applies to one text
// and the sums on it, except for those whose own lifetime lies outside that interval: they belong
// to an earlier or a later key of the same name. Renewals whose intervals overlap form a chain,
// in which the newest one decides.
//
//     u8 2, u64 actor and varint counter of the text (0, 0: none), varint since, varint deadline
#ifndef NODE_DATA_EXPIRY_RENEWAL_H
#define NODE_DATA_EXPIRY_RENEWAL_H

#include "node/data/object.h"

// The stored `expires_ms` of a renewal. No client can write it, so it identifies a renewal without
// the name of the bucket.
#define EXPIRES_RENEWAL (UINT64_C(1) << 62)

// A compare-and-set with this value renews the record instead of replacing it.
#define RENEWAL_REQUEST "\2"
enum { RENEWAL_TAG = 2 };

static inline bool version_is_renewal(const struct version *version)
{
    return version->expires_ms == EXPIRES_RENEWAL;
}

// The effect of a record's renewals on one of its values.
struct renewed {
    const struct version *by; // the newest renewal that applies, or NULL
    uint64_t since_ms;        // of the oldest one that applies
    uint64_t deadline_ms;
};
struct renewed renewals_apply(const struct object *object, const struct version *version);

uint64_t renewed_deadline(const struct object *object, const struct version *version);

// When a version of a stored object expires; 0: never.
static inline uint64_t version_deadline(const struct object *object, const struct version *version)
{
    return object->count == 1 && !version_is_renewal(version) ? version->expires_ms
                                                              : renewed_deadline(object, version);
}

// Drops the expired versions, and all renewals if no value remains. Returns how many it dropped.
// Unlike object_expire, it changes no version, so the result may be stored.
uint32_t object_drop_expired(struct object *object, uint64_t wall_ms);

// Sets `expires_ms` of each version to its deadline. If no value lasts beyond wall_ms, it removes
// all versions. The result is only for readers.
void renewals_resolve(struct object *object, uint64_t wall_ms);

// Returns false if the version is not a renewal, or is a reset.
bool renewal_read_deadline(const struct version *version, uint64_t *out_ms);

// A renewal without a dot, which applies to this text whatever its own deadline.
struct version renewal_of(struct arena *arena, const struct version *text, uint64_t stamp,
                          uint64_t deadline_ms);

// The delta has all unexpired versions of a record, as they are stored. Keeps those that make up
// its value, and adds a renewal with the dot, stamp and expiry of `wanted`.
void delta_renew(struct arena *arena, struct delta *delta, struct version wanted, uint64_t wall_ms);

#endif
