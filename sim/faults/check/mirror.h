// SPDX-License-Identifier: Apache-2.0
// What a consumer of the change feed builds from its events. It replaces and removes keys, and
// merges nothing.
#ifndef SIM_FAULTS_CHECK_MIRROR_H
#define SIM_FAULTS_CHECK_MIRROR_H

#include "base/table.h"
#include "node/data/feed/feed.h"

struct mirror_key {
    struct key key; // as it is stored; `shard` is not set
    uint32_t hash;
    struct object object;   // its versions, then the later ones
    struct object previous; // before its last change; empty if a reset came in between
    struct clock removed;   // versions that it has lost for good since its last reset
    bool awaits_put;        // a reset covers it, and the sweep removes it unless a put comes first
};

struct mirror_calls {
    // A version leaves the mirror, by a put or delete or in a resync. Returns
    // false if it may return.
    bool (*removed)(void *data, const struct mirror_key *key, const struct version *version,
                    bool in_resync);
    // A version that has left the mirror comes back without a reset.
    void (*returned)(void *data, const struct key *key);
    // The events contradict each other.
    void (*wrong)(void *data, const struct key *key, const char *why);
    void *data;
};

// Zero it, then set `seed` and `calls`.
struct mirror {
    uint64_t seed; // of the key hash
    struct mirror_calls calls;
    struct table by_hash;
    struct mirror_key **keys; // in the order of their first event
    size_t count;
    uint8_t is_open[(FEED_HASH_MAX + 1) / 8];  // by hash: between a reset and its sweep
    uint8_t is_swept[(FEED_HASH_MAX + 1) / 8]; // by hash: was sent in full at some time
    uint32_t open_count;
    struct buffer scratch;
    struct arena arena;
};

void mirror_done(struct mirror *mirror);

// Returns the key of a put or delete, otherwise NULL.
const struct mirror_key *mirror_apply(struct mirror *mirror, const struct feed_event *event);

// Gives the key a new state, as an event does.
void mirror_replace(struct mirror *mirror, struct mirror_key *entry, const struct object *object);

// NULL: the key has had no event.
const struct mirror_key *mirror_find(const struct mirror *mirror, const struct key *key);

bool mirror_is_swept(const struct mirror *mirror, uint32_t hash);

// NULL if the object has no such version.
const struct version *mirror_version(const struct object *object, struct dot dot);

#endif
