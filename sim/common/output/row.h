// SPDX-License-Identifier: Apache-2.0
// The result of a run, as all outputs see it: rows, each one number over all repetitions, with the
// words that say which experiment and which number. What a column means is said here once, for the
// CSV header, the JSON keys, the tables and the manual.
#ifndef SIM_COMMON_OUTPUT_ROW_H
#define SIM_COMMON_OUTPUT_ROW_H

#include "base/arena.h"
#include "base/buffer.h"
#include "sim/common/number/summary.h"

#include <stdbool.h>
#include <stdint.h>

// Columns that name the experiment: what was varied by options.
// X(name, key in CSV and JSON, title in tables, is a number)
#define LABEL_MAP(X)                                                                               \
    X(LABEL_QUESTION, "question", "question", false)                                               \
    X(LABEL_SCHEME, "scheme", "scheme", false)                                                     \
    X(LABEL_NODES, "nodes", "nodes", true)                                                         \
    X(LABEL_REPLICAS, "replicas", "N", true)                                                       \
    X(LABEL_R, "r", "R", true)                                                                     \
    X(LABEL_W, "w", "W", true)                                                                     \
    X(LABEL_SHARDS, "shards", "S", true)                                                           \
    X(LABEL_VNODES, "vnodes", "V", true)                                                           \
    X(LABEL_PARTITIONS, "partitions", "Q", true)                                                   \
    X(LABEL_BOUND, "bound", "c", true)                                                             \
    X(LABEL_BOOST, "boost", "boost", false)                                                        \
    X(LABEL_WORKLOAD, "workload", "workload", false)                                               \
    X(LABEL_THETA, "theta", "theta", true)                                                         \
    X(LABEL_KEYS, "keys", "keys", true)                                                            \
    X(LABEL_OPERATIONS, "operations", "operations", true)                                          \
    X(LABEL_READ_SHARE, "read_share", "reads", true)                                               \
    X(LABEL_ZONES, "zones", "zones", true)                                                         \
    X(LABEL_WEIGHTS, "weights", "weights", false)                                                  \
    X(LABEL_LEGS, "legs", "legs", false)                                                           \
    X(LABEL_RATE, "rate", "rate", true)                                                            \
    X(LABEL_CLIENTS, "clients", "clients", true)                                                   \
    X(LABEL_SERVICE, "service_us", "service us", true)                                             \
    X(LABEL_FROM, "from_s", "from s", true)                                                        \
    X(LABEL_THINK, "think_ms", "think ms", true)                                                   \
    X(LABEL_CUT, "partition_s", "partition s", true)                                               \
    X(LABEL_SKEW, "clock_skew_ms", "skew ms", true)                                                \
    X(LABEL_PAUSE, "pause_s", "pause s", true)                                                     \
    X(LABEL_PAUSED, "paused", "paused", true)                                                      \
    X(LABEL_STREAM_TIMEOUT, "stream_timeout_ms", "stream-timeout", true)                           \
    X(LABEL_PROBE_INTERVAL, "probe_interval_ms", "probe-interval", true)                           \
    X(LABEL_PROBE_TIMEOUT, "probe_timeout_ms", "probe-timeout", true)                              \
    X(LABEL_INDIRECT_CHECKS, "indirect_checks", "indirect-checks", true)                           \
    X(LABEL_RETRANSMIT_MULT, "retransmit_mult", "retransmit-mult", true)                           \
    X(LABEL_SUSPICION_MULT, "suspicion_mult", "suspicion-mult", true)                              \
    X(LABEL_SUSPICION_MAX_MULT, "suspicion_max_mult", "suspicion-max-mult", true)                  \
    X(LABEL_AWARENESS_MAX, "awareness_max", "awareness-max", true)                                 \
    X(LABEL_GOSSIP_INTERVAL, "gossip_interval_ms", "gossip-interval", true)                        \
    X(LABEL_GOSSIP_NODES, "gossip_nodes", "gossip-nodes", true)                                    \
    X(LABEL_GOSSIP_DEAD, "gossip_dead_ms", "gossip-dead", true)                                    \
    X(LABEL_PUSH_PULL, "push_pull_ms", "push-pull", true)                                          \
    X(LABEL_RECLAIM, "reclaim_ms", "reclaim", true)                                                \
    X(LABEL_EVENT, "event", "event", false)                                                        \
    X(LABEL_SUBJECT, "subject", "of", false)                                                       \
    X(LABEL_COPIES, "copies", "copies", false)                                                     \
    X(LABEL_METRIC, "metric", "metric", false)                                                     \
    X(LABEL_AT, "at", "at", true)

enum label {
#define X(name, key, title, number) name,
    LABEL_MAP(X)
#undef X
        LABELS
};

struct row {
    const char *labels[LABELS]; // "" where one does not apply; owned by the run, equal texts may be
                                // different pointers
    const char *unit;           // "", "ms", "bytes", "ns"
    const char *note;           // for people; "" mostly
    struct summary value;
    uint32_t repetitions;
    bool is_overloaded; // a latency that includes a repetition with an overloaded node
    const double *each; // the value of each repetition; NULL unless asked for. Owned by the run
    const char *caveat; // sentences on what the experiment assumes or leaves out; may be NULL
    const char *means; // of its delays, for the Setup line: "; exp:10 averages 0.1 ms"; may be NULL
};

// Precedes an overloaded latency wherever people read it. CSV and JSON have no mark.
#define OVERLOAD_MARK   "*"
#define OVERLOAD_LEGEND " (framed or " OVERLOAD_MARK ": includes overload)"

struct run_result {
    const char *command; // as it can be typed again
    uint64_t seed;
    struct row *rows;
    size_t count;
    const char *options; // those that change the result and have no label, as typed; may be NULL
};

// Columns that were added later stand behind all others in CSV: between these two.
#define LABEL_LATE_FIRST LABEL_RATE
#define LABEL_LATE_LAST  LABEL_FROM

// These are the very last columns, and only results that use them have them.
#define LABEL_EXTRA_FIRST LABEL_THINK
#define LABEL_EXTRA_LAST  LABEL_RECLAIM

// The timings of gossip. Each has the name that --gossip-timing gives it as its title.
#define LABEL_TIMING_FIRST LABEL_STREAM_TIMEOUT
#define LABEL_TIMING_LAST  LABEL_RECLAIM

// Of each column.
extern const struct label_about {
    const char *key; // in CSV and JSON
    const char *title;
    bool number;
} label_about[LABELS];

// A number as all outputs write it: at most `digits` significant digits (1..17), without zeros at
// the end; plain from 1e-5 to below 1e15 ("0.0000125", "27000000"), beyond as "1.25e-6". Never
// locale dependent; "nan", "inf" and "-inf" as such, never "-0".
void number_write(struct buffer *out, double value, unsigned digits);
const char *number_text(struct arena *arena, double value, unsigned digits);

#endif
