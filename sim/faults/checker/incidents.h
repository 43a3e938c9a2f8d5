// SPDX-License-Identifier: Apache-2.0
// The events of a run that can justify an exemption, by shard or by key. For each kind, only the
// times of the first and the last event are kept.
//
// Shards double, so a set of shards is a mask of 64 slots, and a key's slot is its hash modulo 64.
#ifndef SIM_FAULTS_CHECKER_INCIDENTS_H
#define SIM_FAULTS_CHECKER_INCIDENTS_H

#include "base/arena.h"
#include "base/table.h"
#include "node/data/clock.h"
#include "node/data/key.h"

enum incident {
    INCIDENT_DISK_LOST = 1 << 0, // a disk that has held the shard was erased, restored or corrupted
    INCIDENT_RESTORED = 1 << 1,  // it was restored from an older backup
    INCIDENT_WRITE_LOST = 1 << 2, // its node reported that the only replica of a write is corrupt
    INCIDENT_DECLARED_DEAD = 1 << 3, // a member that has held the shard was declared dead
    INCIDENT_MOVED = 1 << 4,         // the shard's owners changed
    INCIDENT_FILLED = 1 << 5,        // a replica received a full shard transfer
    INCIDENT_DISK_FULL = 1 << 6,     // a disk that has held the shard began or ceased to be full
    INCIDENT_LOG_TRIMMED = 1 << 7, // a change log neared its bound, or its disk was full or failed
    INCIDENT_CLOCK_WRONG = 1 << 8, // this concerns all shards, as do the next two
    INCIDENT_CLOCK_FAR = 1 << 9,   // it was wrong by years
    INCIDENT_CLOCK_TRUSTED = 1 << 10,  // no majority could correct it
    INCIDENT_FALLBACK = 1 << 11,       // a fallback node took a value of the key
    INCIDENT_STAMP_INVERTED = 1 << 12, // after a wrong clock, the key's timestamps went back
    INCIDENT_DELETE_MISSED = 1 << 13,  // a delete did not cover all versions of a record of the key
    INCIDENT_RECREATED = 1 << 14,      // a record of the key got a new version after a delete
    // A Redis request for the key failed, was slow or reordered, or ran while an owner was
    // unreachable; a fallback node was asked; or the key's writes changed their coordinator.
    INCIDENT_DISTURBED = 1 << 15,
    INCIDENT_LISTING_DISTURBED = 1 << 16, // the same for a listing of the shard
    INCIDENT_CLOCK_USED = 1 << 17, // a Redis request for the key involved a node with a wrong clock
    // A quorum can miss a write: a disk was restored, a hidden record reappeared, or
    // the lost disks were a whole quorum.
    INCIDENT_QUORUM_BROKEN = 1 << 18,
    INCIDENT_TIME_UNSURE = 1 << 19, // host_time_is_unsure held during a request for the key
    // During a Redis request for the key or a listing of the shard, one owner was down or stalled,
    // and another lacked writes that only a full shard transfer could supply.
    INCIDENT_WRITES_UNNAMED = 1 << 20
};

enum { INCIDENT_KINDS = 21, INCIDENT_SLOTS = 64, INCIDENT_NODES_MAX = 64 };

#define ALL_SLOTS UINT64_MAX

struct incident_times {
    unsigned kinds; // that have occurred
    uint64_t first[INCIDENT_KINDS];
    uint64_t last[INCIDENT_KINDS];
};

// One request for a Redis program, and whether it may have run without its client's region.
struct program_run {
    uint64_t began, ended; // `ended` is 0 until its node has replied
    bool region_was_down;  // most of the region's owners, as the client's node saw them
    bool region_was_late;  // any owner as any node saw it
};

// Zero it before use.
struct incidents {
    uint64_t hash_seed;
    uint64_t held[INCIDENT_NODES_MAX]; // the slots that each node has ever owned or stored
    struct incident_times slots[INCIDENT_SLOTS];
    struct table keys;       // struct incident_times, by hash
    struct table deliveries; // by hash: when each version of the key reached replicas
    struct arena arena;
    struct table programs; // by hash: the runs that named the key
};

void incidents_done(struct incidents *incidents);

// The slots of a shard, or of the shard that has this key hash.
uint64_t slots_of_shard(uint64_t shard, uint32_t shards);

// The hashes of a record in a typed bucket (node/data/group.h). `low` is the same for a whole set
// or hash, and `high` identifies the record.
struct key incidents_key(const struct incidents *incidents, const char *bucket, const char *name,
                         const char *rest);

// `kinds` is a set of enum incident. Times must not decrease.
void incidents_add(struct incidents *incidents, unsigned kinds, uint64_t slots, uint64_t now);
void incidents_add_key(struct incidents *incidents, unsigned kinds, uint64_t hash, uint64_t now);

// Whether any of these kinds has occurred in these slots by that time. Accepts NULL.
bool incidents_by(const struct incidents *incidents, unsigned kinds, uint64_t slots, uint64_t time);

static inline bool incidents_any(const struct incidents *incidents, unsigned kinds, uint64_t slots)
{
    return incidents_by(incidents, kinds, slots, UINT64_MAX);
}

// Whether any may have affected the key or its shard within an interval. Accepts NULL.
bool incidents_on_key(const struct incidents *incidents, unsigned kinds, uint64_t hash,
                      uint64_t from, uint64_t to);

// A first replica has applied this version of the key; any replica has applied these dots.
void incidents_add_version(struct incidents *incidents, uint64_t hash, struct dot dot,
                           uint32_t node, uint64_t now);
void incidents_add_delivery(struct incidents *incidents, uint64_t hash, const struct clock *dots,
                            uint32_t node, uint64_t now);

// This owner coordinates a write of the key. The versions that it lacks are delivered no earlier
// than now, which a checker must know if it runs before they arrive.
void incidents_add_coordinator(struct incidents *incidents, uint64_t hash, uint32_t node,
                               uint64_t now);

// When the last replica applied the versions of the key that were written within an interval.
uint64_t incidents_delivered(const struct incidents *incidents, uint64_t hash, uint64_t from,
                             uint64_t to);

// `groups` has the hashes of the program's keys. The caller completes the result.
struct program_run *incidents_add_program(struct incidents *incidents, struct slice groups,
                                          uint64_t now);

// Whether a program on the key, within an interval, may have run without its client's region.
bool incidents_bypassed_region(const struct incidents *incidents, uint64_t hash, uint64_t from,
                               uint64_t to);

#endif
