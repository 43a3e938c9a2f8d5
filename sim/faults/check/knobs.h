// SPDX-License-Identifier: Apache-2.0
// What differs from one run to the next: everything is a number with a name, drawn from the seed
// (swarm testing: Groce et al., ISSTA 2012: each kind of fault is left out with a probability of
// one half, sizes are shrunk, so that runs differ in what they can find). A run follows from its
// seed and the knobs that were set by hand.
#ifndef SIM_FAULTS_CHECK_KNOBS_H
#define SIM_FAULTS_CHECK_KNOBS_H

#include "base/buffer.h"

// X(NAME, name on the command line, least, most, what it is)
#define KNOB_MAP(X)                                                                                \
    X(MIX, "mix", 0, 1, "0: APIs, processes and restarts only on request")                         \
    X(NODES, "nodes", 1, 9, "nodes")                                                               \
    X(REPLICAS, "replicas", 1, 7, "replication factor, N")                                         \
    X(HOSTS, "hosts", 0, 9, "host labels that the nodes share in turn; 0: each has its own")       \
    X(REGIONS, "regions", 0, 3, "regions; 0 or 1: none")                                           \
    X(COPIES, "copies", 0, 511, "replicas of each region as digits, such as 331; 0: by seed")      \
    X(GAIN, "gain", 0, 1, "1: the last region is added, and removed, while clients run")           \
    X(WAN_US, "wan-us", 0, 1000000, "longest one-way delay between two regions")                   \
    X(WAN_KIB, "wan-kib", 0, 1048576, "repair from other regions, in KiB/s; 0: the default")       \
    X(LOCAL, "local", 0, 100, "percent of operations at the level local")                          \
    X(LOCAL_DEFAULT, "local-default", 0, 1, "1: the default levels of buckets are local")          \
    X(REDIS_TAGS, "redis-tags", 0, 2, "with redis, more clients: 1 tagged blocks, 2 and counters") \
    X(REDIS_WATCH, "redis-watch", 0, 1, "1: with redis, more clients use WATCH, EXPIRE")           \
    X(EVERYWHERE, "everywhere", 0, 2, "local Redis clients use 1: all regions, 2: a remote one")   \
    X(EACH, "each", 0, 100, "percent of the other writes at the level each")                       \
    X(PROCESSES, "processes", 0, 3, "processes of each node, which count as `nodes`; 0: one")      \
    X(SHARDS, "shards", 1, 256, "shards, a power of two")                                          \
    X(UPGRADED, "upgraded", 0, 1, "1: the topology starts at format 6, as after an upgrade")       \
    X(SECONDS, "seconds", 1, 100000, "length of the phase with faults")                            \
    X(KEYS, "keys", 1, 4096, "keys")                                                               \
    X(NATIVE, "native", 0, 1, "0: no native clients, only those of Redis or DynamoDB")             \
    X(CLIENTS, "clients", 1, 64, "native clients")                                                 \
    X(OPEN, "open", 0, 64, "how many of the clients do not wait for replies")                      \
    X(FIGHTERS, "fighters", 0, 64, "additional clients that use only compare-and-set")             \
    X(COUNTING, "counting", 0, 64, "clients that update counters and a set")                       \
    X(LIBRARY, "library", 0, 8, "clients that use the C library")                                  \
    X(RETRIERS, "retriers", 0, 8, "clients that retry a write and then write again")               \
    X(REDIS_SORTED, "redis-sorted", 0, 1, "1: with redis, more clients use sorted sets")           \
    X(REDIS, "redis", 0, 16, "Redis clients")                                                      \
    X(DYNAMO, "dynamo", 0, 16, "DynamoDB clients")                                                 \
    X(DYNAMO_BLIND, "dynamo-blind", 0, 1, "1: with dynamo, blind puts race transactions")          \
    X(TENANTS, "tenants", 0, 1, "1: checks fair shares and quotas, instead of other clients")      \
    X(QUOTAS, "quotas", 0, 1, "1: the default quotas keep changing during the faults")             \
    X(INSPECTORS, "inspectors", 0, 1, "1: tools send scans and other read-only requests")          \
    X(BOOTSTRAP, "bootstrap", 0, 5, "founders of an unattended bootstrap, instead of clients")     \
    X(WATCHERS, "watchers", 0, 8, "consumers of the change feed, beside any other clients")        \
    X(FEED_KIB, "feed-kib", 0, 16384, "bound of a node's change log, if there are watchers")       \
    X(FOUGHT, "fought", 1, 64, "additional keys for the compare-and-set clients")                  \
    X(THINK_US, "think-us", 100, 10000000, "pause of a client between operations, on average")     \
    X(BURST, "burst", 0, 1, "1: all pauses are short for a while, then long")                      \
    X(READS, "reads", 0, 100, "percent of operations that read")                                   \
    X(DELETES, "deletes", 0, 100, "percent of writes that delete")                                 \
    X(BLIND, "blind", 0, 100, "percent of writes without a causal context")                        \
    X(OVERWRITE, "overwrite", 0, 100, "percent of blind writes that overwrite")                    \
    X(STALE, "stale", 0, 100, "percent of causal contexts that are stale")                         \
    X(WEAK, "weak", 0, 100, "percent of operations with a random consistency level")               \
    X(SLOPPY, "sloppy", 0, 100, "percent of operations that allow fallback nodes")                 \
    X(TTL, "ttl", 0, 100, "percent of puts that expire")                                           \
    X(ROAM, "roam", 0, 100, "percent of operations that go to any node, not the client's own")     \
    X(RETRIES, "retries", 0, 10, "retries of a write with an unknown outcome")                     \
    X(W, "w", 1, 7, "minimum w of operations that are not weak")                                   \
    X(R, "r", 1, 7, "minimum r of operations that are not weak")                                   \
    X(TIMEOUT_MS, "timeout-ms", 50, 60000, "request timeout")                                      \
    X(VALUE_BYTES, "value-bytes", 8, 4096, "maximum value size")                                   \
    X(LARGE, "large", 0, 1, "1: values reach the limit, and siblings outgrow a WAL segment")       \
    X(SEGMENT_KIB, "segment-kib", 16, 16384, "size of a WAL segment")                              \
    X(MEMTABLE_KIB, "memtable-kib", 4, 32768, "memtable size that starts a checkpoint")            \
    X(MEMTABLE_KEYS, "memtable-keys", 2, 100000, "memtable keys that start a checkpoint")          \
    X(RECLAIM, "reclaim", 0, 1, "data files are compacted automatically; only on request")         \
    X(STEP_BYTES, "step-bytes", 0, 1048576, "size of a checkpoint transaction; 0: the default")    \
    X(DOT_LOG_KIB, "dot-log-kib", 1, 16384, "budget of the dot log")                               \
    X(SIBLINGS, "siblings", 2, 1000, "siblings above which writes are refused")                    \
    X(OPERATIONS, "operations", 4, 4096, "limit of requests in flight at a node")                  \
    X(REPAIR_KIB, "repair-kib", 1, 1048576, "background repair per node, in KiB a second")         \
    X(REPAIR_KEYS, "repair-keys", 1, 1000000, "background repair per node, in keys a second")      \
    X(PAGE_KEYS, "page-keys", 0, 512, "keys per shard transfer page under load; 0: the default")   \
    X(DIFF_RECORDS, "diff-records", 0, 16384, "missed records that a leader fetches; 0: default")  \
    X(LIMIT_SHIFT, "limit-shift", 0, 12, "halvings of batches, caches and limits on clocks")       \
    X(DISK_US, "disk-us", 0, 1000000, "duration of a disk write and its sync")                     \
    X(UNCACHED, "uncached", 0, 100, "percent of loop iterations that evict cached pages")          \
    X(TREE_US, "tree-us", 0, 10000000, "duration of a checkpoint; a step takes at most 2000")      \
    X(DELAY_US, "delay-us", 1, 1000000, "delay of a message")                                      \
    X(TAIL_US, "tail-us", 0, 10000000, "extra delay of one message in 64")                         \
    X(BREAK_MS, "break-ms", 50, 60000, "time until a silent link is closed")                       \
    X(DETECT_MS, "detect-ms", 50, 60000, "time until a silent node is declared dead")              \
    X(GOSSIP_MS, "gossip-ms", 1, 10000, "time until gossip reaches all nodes")                     \
    X(FAULT_MS, "fault-ms", 10, 3600000, "average time between faults")                            \
    X(FAULT_LENGTH_MS, "fault-length-ms", 1, 3600000, "average duration of a fault")               \
    X(MOVES_MS, "moves-ms", 0, 3600000, "average time between topology changes; 0: none")          \
    X(BALANCE, "balance", 0, 2, "1 or 2: plans also move and balance shards")                      \
    X(COPYSETS, "copysets", 0, 1, "1: plans also limit the partners of nodes, and align lanes")    \
    X(COMPRESS_MS, "compress-ms", 0, 3600000, "lifetime of a dictionary; 0: no compression")       \
    X(BURY, "bury", 0, 1, "1: one topology change declares a live node dead")                      \
    X(LOST_SHARDS, "lost-shards", 0, 2, "a shard first loses 1: all disks, 2: one in a transfer")  \
    X(FOLD_MS, "fold-ms", 0, 3600000, "time between requested clock compactions; 0: none")         \
    X(FOLD_RUNS, "fold-runs", 0, 64, "retired actors that trigger a clock compaction")             \
    X(SPEED_UP, "speed-up", 0, 1, "1: slow machines speed up while a healed quorum must serve")    \
    X(ROLLING, "rolling", 0, 100, "graceful restarts of a healthy cluster under load")             \
    X(MAINTENANCE, "maintenance", 0, 100, "restarts and plans in an extra check of Redis results") \
    X(ASIDE, "aside", 0, 2, "1: slow nodes step aside; 2: so do random healthy ones")              \
    X(SLOW_NODES, "slow-nodes", 0, 100, "slow nodes and false verdicts in an extra Redis check")   \
    X(OUTAGE, "outage", 0, 1, "1: extra checks of backlogs, crashed commits and renewals")         \
    X(THIN_KIB, "thin-kib", 0, 4096, "KiB/s of the slow links in an extra check of catch-up")      \
    X(TRANSFER, "transfer", 0, 6, "1 move 2 remove 3 replace 4 overflow 5 backlog 6 orphans")      \
    X(REMOVALS, "random-removals", 0, 1, "1: an extra cluster removes a cut-off minority")         \
    X(LOSS, "loss", 0, 500000, "lost messages per million")                                        \
    X(DUPLICATE, "duplicate", 0, 500000, "duplicated messages per million")                        \
    X(REORDER, "reorder", 0, 1000000, "reordered messages per million")                            \
    X(CORRUPT, "corrupt", 0, 100000, "corrupt messages per million")                               \
    X(LINK_KIB, "link-kib", 0, 4096, "bandwidth of each link under faults, in KiB/s")              \
    FAULT_MAP(KNOB_OF_FAULT)

// Kinds of faults that happen now and then: weights of how often.
// X(NAME, name, what it is)
#define FAULT_MAP(X)                                                                               \
    X(KILL, "kill", "a process dies")                                                              \
    X(POWER, "power", "a machine loses power and its unsynced writes")                             \
    X(ALL_DOWN, "all-down", "all processes die at once")                                           \
    X(PAUSE, "pause", "a process is paused")                                                       \
    X(ONE_WAY, "one-way", "one direction between two nodes is cut")                                \
    X(HALVES, "halves", "the network is partitioned in two")                                       \
    X(ISOLATE, "isolate", "a node is cut off")                                                     \
    X(BRIDGE, "bridge", "two parts see each other through one node only")                          \
    X(RING, "ring", "each node sees its neighbours only")                                          \
    X(SLOW_LINK, "slow-link", "messages between two nodes take much longer")                       \
    X(HALF_OPEN, "half-open", "a link silently drops everything")                                  \
    X(RESET, "reset", "a link breaks")                                                             \
    X(FALSE_DEATH, "false-death", "a live node is declared dead")                                  \
    X(CLIENTS, "clients-cut", "clients cannot reach a node")                                       \
    X(SLOW_DISK, "slow-disk", "a disk takes much longer")                                          \
    X(STALL, "stall", "a disk does nothing for a while")                                           \
    X(FULL, "full", "a disk is full")                                                              \
    X(DISK_ERROR, "disk-error", "an operation of a disk fails")                                    \
    X(CLOCK, "clock", "a wall clock jumps or drifts")                                              \
    X(ROT, "rot", "stored bytes change")                                                           \
    X(ROLLBACK, "rollback", "a disk goes back to an older image")                                  \
    X(EMPTY, "empty", "a disk is replaced by a new one")                                           \
    X(HIDE, "hide", "a data file hides records, and may show them again")                          \
    X(WAN_CUT, "wan-cut", "links between regions are cut")                                         \
    X(REGION_DOWN, "region-down", "a region loses power")                                          \
    X(REGION_LOST, "region-lost", "a region loses all its disks")                                  \
    X(RESTART, "restart", "a process stops gracefully, and may return upgraded")                   \
    X(LONG_PAUSE, "long-pause", "a process is paused for 2 to 12 s")                               \
    X(LATE, "late", "a node's packets are held for 1 to 6 s, and then arrive")                     \
    X(CUT_OFF, "cut-off", "for over 15 s, a node reaches its clients but no peer")                 \
    X(HANG, "hang", "a disk hangs, or only its checkpoints do, until all else is healed")          \
    X(SUSPEND, "suspend", "a machine, or all, stop for up to 9 s together with their clocks")      \
    X(PROPOSER, "proposer", "the next proposer of a topology dies during its round")

#define KNOB_OF_FAULT(name, text, what) KNOB_FAULT(name, text, what)

enum fault_kind {
#define X(name, text, what) FAULT_##name,
    FAULT_MAP(X)
#undef X
        FAULT_KINDS
};

enum knob {
#define KNOB_FAULT(name, text, what) KNOB_FAULT_##name,
#define X(name, ...)                 KNOB_##name,
    KNOB_MAP(X)
#undef X
#undef KNOB_FAULT
        KNOBS
};

enum { LONG_PAUSE_US_MAX = 12000000 };

struct knobs {
    uint64_t at[KNOBS];
    uint64_t origin; // what they were drawn from; usually the seed
};

// What is set by hand: values over those drawn.
struct knobs_set {
    bool is[KNOBS];
    uint64_t to[KNOBS];
    bool only_faults;   // kinds that are not in `faults` are left out
    bool faults[KNOBS]; // by knob: the weights, and LOSS, DUPLICATE, REORDER, CORRUPT
};

// Draws all knobs from `origin`, applies `set` and makes them fit each other. Returns a knob of
// `set` that has lost its value or has no effect in the result, or KNOBS if there is none.
enum knob knobs_try(struct knobs *knobs, uint64_t origin, const struct knobs_set *set);

// ERR_INVALID and a sentence if no run can have all the values of `set`.
int knobs_set_check(const struct knobs_set *set, struct buffer *why);

// All knobs of a seed, the same ones for the same seed and `set`. A draw that conflicts with `set`
// is repeated, so `set` must pass knobs_set_check.
void knobs_draw(struct knobs *knobs, uint64_t seed, const struct knobs_set *set);

const char *knob_name(enum knob knob);
const char *knob_text(enum knob knob);

// "name=value"; ERR_INVALID, and why: a sentence.
int knobs_set_read(struct knobs_set *set, struct slice text, struct buffer *why);

// A list of kinds of faults, "all" or "none".
int knobs_faults_read(struct knobs_set *set, const char *text, struct buffer *why);

bool knob_is_fault(enum knob knob);

// Whether the knob `copies` may have this value (regions.c).
bool knobs_copies_valid(uint64_t digits);

// Whether a disk may be corrupted or lost, or a member declared dead.
bool knobs_destroy(const struct knobs *knobs);

// Whether some clients use the Redis or the DynamoDB API.
static inline bool knobs_use_frontend(const struct knobs *knobs)
{
    return knobs->at[KNOB_REDIS] || knobs->at[KNOB_DYNAMO];
}

#endif
