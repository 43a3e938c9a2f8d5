// SPDX-License-Identifier: Apache-2.0
// What happens when: a row for each interval of time and each node, and one for all nodes together.
#ifndef SIM_CLUSTER_EXPERIMENT_SERIES_H
#define SIM_CLUSTER_EXPERIMENT_SERIES_H

#include "base/arena.h"
#include "base/buffer.h"
#include "node/data/message.h"

enum { SERIES_ROWS_MAX = 1000000 };

#define SERIES_ALL UINT32_MAX // the row of all nodes together

// Of a row, in the order of CSV: X(name, title). What ended in the interval counts for the node
// that answered the client, or failed to.
#define SERIES_MAP(X)                                                                              \
    X(up, "running nodes, at the end of the interval")                                             \
    X(reads, "reads answered")                                                                     \
    X(writes, "writes acknowledged")                                                               \
    X(failed, "requests given up or refused")                                                      \
    X(read_p50, "median of reads, ms")                                                             \
    X(read_p99, "99th percentile of reads, ms")                                                    \
    X(write_p50, "median of writes, ms")                                                           \
    X(write_p99, "99th percentile of writes, ms")                                                  \
    X(stale, "reads that lacked a write acknowledged before them")                                 \
    X(stood_in, "writes that fallback nodes accepted")                                             \
    X(handed_over, "keys delivered by hinted handoff")                                             \
    X(repaired, "keys delivered by anti-entropy or read repair")                                   \
    X(moving, "replicas assigned to the node, at the end of the interval")                         \
    X(siblings, "reads that returned several values")                                              \
    X(load, "requests and messages that the node handled")

enum series_column {
#define X(name, title) SERIES_##name,
    SERIES_MAP(X)
#undef X
        SERIES_COLUMNS
};

extern const char *const series_names[SERIES_COLUMNS];

struct series_row {
    uint32_t node;
    double values[SERIES_COLUMNS]; // not a number: there is none
};

struct series_note {
    double at_s;
    const char *text;
};

// A node that has lost its disk. The times count from the start of the series.
struct recovery {
    uint32_t node;
    uint64_t lost_us;
    uint64_t started_us;  // when its replacement started; 0: not yet
    uint64_t complete_us; // when that had all its shards; 0: not yet
    uint32_t lost_shards; // whose other replicas were lost too
};

struct cell;

struct series {
    uint32_t nodes;
    uint32_t intervals;
    uint64_t every_us;
    struct cell *cells; // while it runs
    struct arena scratch;
    // intervals x (nodes + 1); the last of an interval is that of all
    struct series_row *rows;
    // what became of changes of the cluster
    struct arena texts;
    struct series_note *notes;
    uint32_t note_count;
    struct recovery *recoveries;
    uint32_t recovery_count;
};

// The last interval may be shorter than the others.
static inline uint64_t series_intervals(double seconds, uint64_t every_us)
{
    return ((uint64_t)(seconds * 1e6 + 0.5) + every_us - 1) / every_us;
}

void series_init(struct series *series, uint32_t nodes, uint32_t intervals, uint64_t every_us);
void series_done(struct series *series);

// The column of the node in the interval that `us` (since the beginning) lies in; one that nobody
// reads when it lies outside.
double *series_at(struct series *series, uint64_t us, uint32_t node, enum series_column column);

// An operation of a client has ended: in the column of reads, writes or failed ones.
void series_ended(struct series *series, uint64_t us, uint32_t node, enum series_column column,
                  double ms);

void series_note(struct series *series, uint64_t us, const char *text);

// Nothing more comes: makes the rows.
void series_close(struct series *series);

static inline const struct series_row *series_row(const struct series *series, uint32_t interval,
                                                  uint32_t node)
{
    return &series->rows[(size_t)interval * (series->nodes + 1) +
                         (node == SERIES_ALL ? series->nodes : node)];
}

#endif
