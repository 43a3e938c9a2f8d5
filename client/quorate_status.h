/* SPDX-License-Identifier: Apache-2.0 */
/* The part of quorate.h that says what a node tells about itself: include that one. */
#ifndef QUORATE_STATUS_H
#define QUORATE_STATUS_H

#include <stdint.h>

/* The status of one node. Sizes are in bytes, and each time has its unit in its name. */
struct quorate_status {
    uint64_t id;
    const char *name;
    uint64_t cluster;
    uint64_t epoch;
    const char *build;
    const char *durability; /* "sync" or "interval=MS" */
    uint64_t actor;         /* changes each time the node starts */
    uint32_t shards_owned;
    uint32_t shards_born; /* owned shards that are complete and being served */
    uint32_t in_flight;
    uint64_t keys;
    uint64_t bytes; /* of buckets, keys and values */
    uint64_t disk_bytes;
    uint64_t log_bytes;
    uint64_t memory_bytes;
    uint64_t checkpoints;
    uint64_t unknown; /* corrupt keys not yet rebuilt */
    uint64_t rebuilt;
    uint64_t requests;
    uint64_t requests_refused;
    uint64_t repairs;
    uint64_t hedges;
    uint64_t uptime_ms;
    int refusal; /* 0, or the error with which puts are refused now */
    uint64_t get_p50_us, get_p99_us, put_p50_us, put_p99_us;
    /* the repair backlog of anti-entropy */
    uint64_t repair_missing; /* writes that other nodes are known to have and this one lacks */
    uint64_t repair_owed;    /* writes that other owners may lack, counted per owner */
    uint64_t repair_bytes;   /* estimated size of the missing writes */
    uint64_t repair_age_ms;  /* how long the owners have been out of sync; 0: in sync */
    char repair_state[16];   /* "level", "pulling", "budget", "unreachable", "retry", "others" */
    uint32_t shards_filling;
    uint32_t guest_shards; /* held as a fallback node for owners that were down */
    uint64_t guest_keys;
    uint64_t dots;                       /* entries of the dot log */
    uint64_t dots_max;                   /* size limit of the dot log */
    uint64_t pulled_items, pulled_bytes; /* received by anti-entropy since start */
    uint64_t digest_alarms; /* digest mismatches between replicas with equal clocks, since start */
    /* The time source for expiry and timestamps. "members": the median of the members' wall clocks.
       "self": the node's own clock, because it is alone or the others cannot report theirs.
       "nobody": too few members have reported since the node started, so nothing expires. "": the
       node runs a release that always uses its own clock. */
    char clock_by[16];
    uint32_t clocks_known; /* members that reported a time in the last minute, including this one */
    uint64_t clock_ahead_ms;  /* how far this node's clock is ahead of the median */
    uint64_t clock_behind_ms; /* how far it is behind */
    /* Shards that were transferred to an empty disk and serve no reads until all other owners have
       been heard from. */
    uint32_t shards_waiting;
    const char *waits_for; /* names of those owners that are down; "": none */
    uint64_t digest;       /* of the topology that it follows */
    /* Retired actors make causal contexts longer until the next clock compaction. */
    uint32_t ended_runs; /* retired actors in the largest shard clock */
    uint32_t folds;      /* number of clock compactions */
    /* Members to which this node has no working peer link, and a line for each: its id as 16 hex
       digits, a space, the reason. */
    uint32_t links_down;
    const char *links_why;
    /* 1 while the node has a new disk and cannot vote on topology changes. */
    uint32_t vote_lost;
    uint32_t exposures; /* a bit for each finding of `quorate access check`; 0: not reported */
    uint32_t access_bypassable; /* 1: access is on, but the peer port is not authenticated */
    uint32_t oldest_release;    /* always 9 */
    /* A line for each linked member whose round-trip time this node has measured: its id as 16 hex
       digits, a space, microseconds. */
    const char *round_trips;
    uint32_t starting;       /* 1 after a restart, until the other members have answered */
    uint64_t replica_reads;  /* reads of this node's replicas for gets, whoever coordinates */
    uint64_t replica_writes; /* puts and deletes applied to them; repairs do not count */
    /* The change feed. */
    uint64_t feed_bytes;   /* size of the change log */
    uint32_t feed_waiting; /* requests in flight that may wait for events */
    uint64_t feed_events;  /* sent to consumers since the node started */
    uint64_t feed_gaps;    /* requests that failed with QUORATE_GAP */
    uint64_t feed_resyncs; /* shards sent again after a gap */
    /* A line for each other region: its name, a space, the number of this node's writes that no
       replica there is known to have. */
    const char *region_lags;
    /* These two add up over the nodes. */
    uint64_t client_requests; /* reads and writes of keys that clients sent to this node */
    uint64_t repair_backlog;  /* writes that some owner lacks */
    uint32_t shards_stalled;  /* shards whose repair has kept failing for 30 seconds */
    const char *stalled_why;  /* the first of them, its source and the error */
    uint64_t moves_idle_ms;   /* for which a rebalancing has made no progress on this node */
    uint64_t disk_waits;      /* requests and peer messages that waited for uncached pages */
    uint32_t disk_stalled;    /* 1 while the disk is hung or very slow */
    uint64_t disk_stalls;     /* times that it has become so since the node started */
    uint64_t fallback_reads;  /* reads that no owner answered, only fallback nodes */
    uint64_t compactions;     /* of the data file, completed since the node started */
    uint64_t compaction_failures;
    uint64_t expiring_keys; /* stored keys with an expiry time, past or future */
    uint64_t expiry_lag_ms; /* by which the removal of expired keys is behind */
    /* "none" below 30 s; otherwise "time", "command", "disk", "scan", "renewals" or "owners" */
    char expiry_lag_cause[16];
    uint64_t pass_lag_ms; /* by which the slowest background pass is behind schedule */
    /* "none" below 5 minutes; otherwise "scrub", "index", "index-check", "count" or "sizes" */
    char lagging_pass[16];
    /* When the node's or its CA's certificate expires, since 1970. 0 without TLS. */
    uint64_t certificate_end_ms;
    uint32_t avoid;           /* 1 if the node is slow, 2 if it is cut off: prefer another node */
    char slow_cause[16];      /* "disk", "cpu" or "network" while it is slow; otherwise "none" */
    uint64_t slow_verdicts;   /* times that it has become much slower than its peers */
    uint32_t scrub_percent;   /* progress of the running scrub; 100 between scrubs */
    uint64_t scrub_period_ms; /* between two scrubs, at the current pace */
    /* A line for each faulty link: the peer's id, a space, and flags for cluster status. */
    const char *link_symptoms;
    uint64_t retained_strings;  /* expired Redis strings kept for an absent member, estimated */
    uint64_t disk_free_bytes;   /* on the data directory's disk; 0: not known */
    const char *gossip_address; /* "host:port", for quorate-members; "": not known */
    uint32_t shards_lost;       /* shards of this node that have no complete replica anywhere */
    const char *lost_shards;    /* the first 4,096 of those shards, as in "3,8-11" */

    uint64_t unfound_writes;     /* that this node lacks, and only a removed member can have */
    const char *unfound_members; /* the names of those members, as in "n1, n2" */
    uint32_t shards_feed_paused; /* shards whose feed waits for the writes of a lost source */
    uint32_t disk_is_new;        /* 1 until the topology names this node's current disk */
};

#endif
