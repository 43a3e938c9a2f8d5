// SPDX-License-Identifier: Apache-2.0
// The violations that the checkers tolerate. A checker first finds a violation, then looks for a
// recorded event on that key or shard that explains it, and only then calls verdict_exempts. A knob
// alone is never a reason.
#ifndef SIM_FAULTS_CHECKER_EXEMPTION_H
#define SIM_FAULTS_CHECKER_EXEMPTION_H

#include "base/slice.h"

// X(NAME, name on the command line, kind, what is tolerated and after which event)
//
//   DESIGN  follows from the design, or from a fault that the guarantees exclude
//   LEVEL   follows from a consistency level that the client chose
//   BUG     hides an open bug, and tests/seeds_open.txt says how to reproduce it
#define EXEMPTION_MAP(X)                                                                           \
    X(LAST_REPLICA_LOST, "last-replica-lost", LEVEL,                                               \
      "a write is lost after as many disks were lost as had acknowledged it")                      \
    X(QUORUM_LOST_DISK, "quorum-lost-disk", DESIGN,                                                \
      "a Redis read misses a write after a disk was restored, or a whole quorum was lost")         \
    X(EARLY_EXPIRY, "early-expiry", DESIGN,                                                        \
      "a value expires early after a wrong clock that no majority could correct")                  \
    X(TTL_UNWITNESSED, "ttl-unwitnessed", DESIGN,                                                  \
      "a TTL is short because no replica of the put could correct its coordinator's time")         \
    X(LATE_EXPIRY, "late-expiry", DESIGN,                                                          \
      "a value outlives its expiry because a node could not outvote a wrong clock")                \
    X(STAMP_INVERTED, "stamp-inverted", DESIGN,                                                    \
      "an earlier write wins after a wrong clock has reversed the key's timestamps")               \
    X(COORDINATOR_TOTAL, "coordinator-total", DESIGN,                                              \
      "the reply to an increment or SADD misses a write after a fault has reached its key")        \
    X(REPLICA_MOVED, "replica-moved", DESIGN,                                                      \
      "a replica is incomplete, or has lost writes, after its shard has changed owners")           \
    X(REPLICA_DAMAGED, "replica-damaged", DESIGN,                                                  \
      "a replica has lost writes, or regained old ones, after its disk was damaged")               \
    X(RESTART_SETTLES, "restart-settles", DESIGN,                                                  \
      "a restart changes a shard that had orphaned dots")                                          \
    X(RESTART_COMPACTS, "restart-compacts", DESIGN,                                                \
      "a shard clock grows in a clock compaction that the restart has triggered")                  \
    X(FEED_LOST_WRITE, "feed-lost-write", LEVEL,                                                   \
      "a mirrored key reverts after corruption has destroyed the only replica of a write")         \
    X(FEED_CLOCK, "feed-clock", DESIGN,                                                            \
      "a mark or a mirrored expiry has a wrong time after a clock was wrong")                      \
    X(FEED_MARK_LOST_DISK, "feed-mark-lost-disk", DESIGN,                                          \
      "a mark or resync misses a write after an owner was restored or declared dead")              \
    X(FEED_GAP_MOVED, "feed-gap-moved", DESIGN,                                                    \
      "a gap has no other cause than a move or a full transfer of its shard")                      \
    X(REDIS_LOCAL, "redis-local", LEVEL,                                                           \
      "a `local` command misses a write: the key has two regions, or its region was down")         \
    X(REDIS_INTERLEAVED, "redis-interleaved", DESIGN,                                              \
      "no sequential order is found for a key after a fault or a second region reached it")        \
    X(REDIS_REWRITE_RACE, "redis-rewrite-race", DESIGN,                                            \
      "a derived value undoes a concurrent write after a fault has reached its key")               \
    X(REDIS_TWO_TYPES, "redis-two-types", DESIGN,                                                  \
      "a read before convergence is stale, and the key was written as two types")                  \
    X(REDIS_TTL_CLOCK, "redis-ttl-clock", DESIGN,                                                  \
      "a time to live is wrong because a node could not outvote a clock that was years off")       \
    X(DYNAMO_EVENTUAL_READ, "dynamo-eventual-read", LEVEL,                                         \
      "a read without ConsistentRead is stale at `local` or after DeleteTable")                    \
    X(DYNAMO_INDEX_DROPPED, "dynamo-index-dropped", DESIGN,                                        \
      "an index misses an item after a call to delete that index")                                 \
    X(REVIVED_RECORD, "revived-record", DESIGN,                                                    \
      "a replaced value is seen after a corrupt data file has exposed deleted records")            \
    X(DIGEST_ALARM, "digest-alarm", DESIGN,                                                        \
      "replicas with equal clocks differ after a data file has hidden records of the shard")       \
    X(DIGEST_LOST_WRITE, "digest-lost-write", DESIGN,                                              \
      "equal clocks hide a difference after a transfer lost its source")                           \
    X(SLOW_COMMIT, "slow-commit", LEVEL,                                                           \
      "a commit at `all` or `each` reports a true timeout after half of its time")                 \
    X(QUEUE_FULL, "queue-full", DESIGN,                                                            \
      "a write is refused while its coordinator's queue for a checkpoint is full")                 \
    X(AWAITS_HANDOFF, "awaits-handoff", DESIGN,                                                    \
      "a request fails while a new owner of its shard awaits its data, or an absent node")         \
    X(REDIS_DELETE_IN_DOUBT, "redis-delete-in-doubt", LEVEL,                                       \
      "a strict delete is refused while one owner is down and another needs a shard transfer")     \
    X(ABANDONED_UNSAVED, "abandoned-unsaved", DESIGN,                                              \
      "an abandoned put stays after a crash, because a slow or full disk had not stored its fate") \
    X(NEW_DISK_FENCED, "new-disk-fenced", BUG,                                                     \
      "a disk that no topology has named is written off after one has named its predecessor")

enum exemption {
#define X(name, ...) EXEMPT_##name,
    EXEMPTION_MAP(X)
#undef X
        EXEMPTIONS
};

_Static_assert(EXEMPTIONS < 64, "a set of exemptions is a 64-bit mask");

struct exemption_row {
    const char *name;
    const char *kind; // "design", "level" or "bug"
    const char *text;
};

extern const struct exemption_row exemption_rows[EXEMPTIONS];

// The set of the exemptions that have this name or kind; 0 if there are none.
uint64_t exemptions_named(struct slice name);

#endif
