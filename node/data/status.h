// SPDX-License-Identifier: Apache-2.0
// What a node says about itself: one list, from which follow the struct, the protocol, the client's
// copy of it and JSON. docs/reference/protocol.md has a row for each.
#ifndef NODE_DATA_STATUS_H
#define NODE_DATA_STATUS_H

#include "base/slice.h"

// X(name, type, unit, json, what it is)
//
// Types: ID (16 hex digits for people), TEXT, WORD (of fewer than 16 letters), ERR (0 or why), U32,
// U64, and TOTAL: a U64 that has only grown since the node started. The unit is empty where things
// are counted. `json` is the part of a member's JSON in `quorate cluster status` that has it: NODE,
// CLOCK (behind NODE), REPAIR (an object of its own) or NONE.
//
// The protocol has them in this order; the first STATUS_PING answer a ping. A new one gets a member
// at the end of struct quorate_status.
#define STATUS_MAP(X)                                                                              \
    X(id, ID, "", NONE, "node id")                                                                 \
    X(name, TEXT, "", NONE, "node name")                                                           \
    X(cluster, ID, "", NONE, "cluster id; 0: none yet")                                            \
    X(epoch, U64, "", NONE, "epoch of the node's topology; 0: none yet")                           \
    X(build, TEXT, "", NONE, "release of the node")                                                \
    X(starting, U32, "", NONE, "1 after a restart, until the other members have answered")         \
    X(avoid, U32, "", NONE, "why clients should prefer another node: 1 slow, 2 cut off; or 0")     \
    X(actor, ID, "", NONE, "current actor; the node's dots end in the same ten digits")            \
    X(digest, ID, "", NONE, "digest of the topology")                                              \
    X(shards_owned, U32, "", NONE, "shards owned by the node")                                     \
    X(shards_born, U32, "", NODE, "owned shards that are complete and being served")               \
    X(keys, U64, "", NODE, "keys stored")                                                          \
    X(bytes, U64, "bytes", NODE, "of the buckets, keys and values stored")                         \
    X(disk_bytes, U64, "bytes", NODE, "of write-ahead log and data file on disk")                  \
    X(log_bytes, U64, "bytes", NONE, "of write-ahead log not yet checkpointed")                    \
    X(memory_bytes, U64, "bytes", NONE, "of memory that the store uses")                           \
    X(checkpoints, TOTAL, "", NONE, "checkpoints of a memtable into the data file")                \
    X(unknown, U64, "", NONE, "corrupt keys that are not rebuilt yet")                             \
    X(rebuilt, TOTAL, "", NONE, "corrupt keys rebuilt from other replicas")                        \
    X(requests, TOTAL, "", NODE, "requests received")                                              \
    X(requests_refused, TOTAL, "", NONE, "requests answered with an error")                        \
    X(repairs, TOTAL, "", NODE, "replicas updated by read repair")                                 \
    X(hedges, TOTAL, "", NONE, "hedged reads: extra requests sent when a replica was slow")        \
    X(in_flight, U32, "", NONE, "requests in flight")                                              \
    X(uptime_ms, U64, "ms", NODE, "since the node started")                                        \
    X(refusal, ERR, "", NONE, "why puts are currently refused")                                    \
    X(repair_missing, U64, "", REPAIR, "writes that other nodes have and this one lacks")          \
    X(repair_owed, U64, "", REPAIR, "writes that other owners may lack, counted per owner")        \
    X(repair_bytes, U64, "bytes", REPAIR, "of the writes that this node lacks, estimated")         \
    X(repair_age_ms, U64, "ms", NONE, "that the owners have been out of sync; 0: in sync")         \
    X(repair_state, WORD, "", NONE, "state of anti-entropy; level: all owners are in sync")        \
    X(shards_filling, U32, "", REPAIR, "shards receiving a full shard transfer")                   \
    X(shards_waiting, U32, "", REPAIR, "shards copied to an empty disk, not yet readable")         \
    X(waits_for, TEXT, "", REPAIR, "owners that are down and that those shards wait for")          \
    X(guest_shards, U32, "", REPAIR, "shards held for hinted handoff")                             \
    X(guest_keys, U64, "", REPAIR, "keys held for hinted handoff")                                 \
    X(dots, U64, "", REPAIR, "entries in the dot log")                                             \
    X(dots_max, U64, "", REPAIR, "maximum number of entries in the dot log")                       \
    X(pulled_items, TOTAL, "", REPAIR, "keys received by anti-entropy")                            \
    X(pulled_bytes, TOTAL, "bytes", REPAIR, "received by anti-entropy")                            \
    X(digest_alarms, TOTAL, "", REPAIR, "digest mismatches between replicas with equal clocks")    \
    X(ended_runs, U32, "", REPAIR, "retired actors in the largest shard clock")                    \
    X(folds, U32, "", REPAIR, "clock compactions in the cluster")                                  \
    X(durability, TEXT, "", NONE, "durability mode: sync, or interval=MS")                         \
    X(clock_by, WORD, "", CLOCK, "time source for expiry: members, self or nobody")                \
    X(clocks_known, U32, "", NONE, "members that recently reported a time, including this one")    \
    X(clock_ahead_ms, U64, "ms", CLOCK, "that this node's clock is ahead of the median")           \
    X(clock_behind_ms, U64, "ms", CLOCK, "that this node's clock is behind the median")            \
    X(get_p50_us, U64, "us", NONE, "median latency of recent reads coordinated here")              \
    X(get_p99_us, U64, "us", NODE, "99th percentile latency of recent reads coordinated here")     \
    X(put_p50_us, U64, "us", NONE, "median latency of recent writes coordinated here")             \
    X(put_p99_us, U64, "us", NODE, "99th percentile latency of recent writes coordinated here")    \
    X(links_down, U32, "", NODE, "members to which this node has no working peer link")            \
    X(links_why, TEXT, "", NONE, "a line for each of them: its id, a space, the reason")           \
    X(vote_lost, U32, "", NONE, "1: its disk is new, and it cannot vote on topology changes yet")  \
    X(exposures, U32, "", NONE, "a bit for each finding of access check; 0: not reported")         \
    X(access_bypassable, U32, "", NODE, "1 if access is on and peers are not authenticated")       \
    X(oldest_release, U32, "", NONE, "oldest release that a member may run: N for 0.N")            \
    X(replica_reads, TOTAL, "", NONE, "reads of this node's replicas for gets")                    \
    X(replica_writes, TOTAL, "", NONE, "puts and deletes applied to this node's replicas")         \
    X(round_trips, TEXT, "", NONE, "a line for each linked member: its id, a space, microseconds") \
    X(feed_bytes, U64, "bytes", NONE, "of the change log, on disk and in memory")                  \
    X(feed_waiting, U32, "", NONE, "feed requests in flight that may wait for events")             \
    X(feed_events, TOTAL, "", NONE, "events sent to feed consumers")                               \
    X(feed_gaps, TOTAL, "", NONE, "feed requests that failed with GAP")                            \
    X(feed_resyncs, TOTAL, "", NONE, "shards sent again to a feed after a gap")                    \
    X(region_lags, TEXT, "", NONE,                                                                 \
      "a line for each other region: its name, a space, writes it lacks")                          \
    X(client_requests, TOTAL, "", NODE, "reads and writes of keys that clients sent to this node") \
    X(repair_backlog, U64, "", REPAIR, "writes that some owner lacks; one node counts each write") \
    X(shards_stalled, U32, "", REPAIR, "shards whose repair has kept failing for 30 seconds")      \
    X(stalled_why, TEXT, "", REPAIR, "the first of those shards, its source and the error")        \
    X(moves_idle_ms, U64, "ms", NONE, "that a rebalancing has made no progress on this node")      \
    X(disk_waits, TOTAL, "", NONE, "requests and peer messages that waited for uncached pages")    \
    X(disk_stalled, U32, "", NODE, "1 while the disk is hung or very slow")                        \
    X(disk_stalls, TOTAL, "", NONE, "times that the disk has become hung or very slow")            \
    X(fallback_reads, TOTAL, "", NONE, "reads that no owner answered, only fallback nodes")        \
    X(compactions, TOTAL, "", NONE, "completed compactions of the data file")                      \
    X(compaction_failures, TOTAL, "", NONE, "failed compactions of the data file")                 \
    X(expiring_keys, U64, "", NODE, "stored keys with an expiry time, past or future")             \
    X(expiry_lag_ms, U64, "ms", NODE, "by which the removal of expired keys is behind")            \
    X(expiry_lag_cause, WORD, "", NODE, "cause of an expiry lag of 30 seconds or more, or none")   \
    X(pass_lag_ms, U64, "ms", NODE, "by which the slowest background pass is behind schedule")     \
    X(lagging_pass, WORD, "", NODE, "background pass that is 5 minutes or more behind, or none")   \
    X(certificate_end_ms, U64, "ms", NONE,                                                         \
      "Unix time at which its certificate expires; 0: no TLS")                                     \
    X(slow_cause, WORD, "", NODE, "why it is slower than its peers: disk, cpu, network or none")   \
    X(slow_verdicts, TOTAL, "", NONE, "times that the node has become much slower than its peers") \
    X(scrub_percent, U32, "", NONE, "progress of the running scrub; 100 between scrubs")           \
    X(scrub_period_ms, U64, "ms", NONE, "between two scrubs, at the current pace")                 \
    X(link_symptoms, TEXT, "", NONE, "a line for each faulty link: the peer's id, a space, flags") \
    X(retained_strings, U64, "", NONE,                                                             \
      "expired Redis strings kept for an absent member, estimated")                                \
    X(disk_free_bytes, U64, "bytes", NODE, "free on the data directory's disk; 0: not known")      \
    X(gossip_address, TEXT, "", NONE, "HOST:PORT that the node advertises for gossip")             \
    X(shards_lost, U32, "", REPAIR, "shards of this node that have no complete replica anywhere")  \
    X(lost_shards, TEXT, "", REPAIR, "the first 4,096 of those shards, as in 3,8-11")              \
    X(unfound_writes, U64, "", REPAIR, "writes that it lacks and only a removed member can have")  \
    X(unfound_members, TEXT, "", REPAIR, "the names of those removed members")                     \
    X(shards_feed_paused, U32, "", REPAIR, "shards whose feed waits for a lost source's writes")   \
    X(disk_is_new, U32, "", NONE, "1 until the topology names this node's current disk")

enum { STATUS_PING = 7 };

// The values of `avoid`. Clients treat an unknown one like the last.
enum avoid { AVOID_NONE, AVOID_SLOW, AVOID_CUT_OFF };

// Why a node is much slower than its peers. Peer messages and gossip carry these numbers.
enum slow_reason { SLOW_NOT, SLOW_BY_CPU, SLOW_BY_DISK, SLOW_BY_NETWORK, SLOW_REASONS };

extern const char *const slow_reason_words[SLOW_REASONS]; // the values of `slow_cause`

// Replicas always differ by the writes in flight. A difference is a backlog once it is this old.
enum { BACKLOG_AGE_MS = 2000 };

enum status_type {
    STATUS_ID,
    STATUS_TEXT,
    STATUS_WORD,
    STATUS_ERR,
    STATUS_U32,
    STATUS_U64,
    STATUS_TOTAL
};

struct status {
#define STATUS_C_ID                     uint64_t
#define STATUS_C_TEXT                   struct slice
#define STATUS_C_WORD                   struct slice
#define STATUS_C_ERR                    int
#define STATUS_C_U32                    uint32_t
#define STATUS_C_U64                    uint64_t
#define STATUS_C_TOTAL                  uint64_t
#define X(name, type, unit, json, text) STATUS_C_##type name;
    STATUS_MAP(X)
#undef X
};

// The same for code that goes over all of them.
struct status_row {
    const char *name;
    enum status_type type;
    const char *unit;
    const char *text;
    size_t place; // in struct status
};

enum {
#define X(name, type, unit, json, text) STATUS_ROW_##name,
    STATUS_MAP(X)
#undef X
        STATUS_ROWS
};

extern const struct status_row status_rows[STATUS_ROWS];

#endif
