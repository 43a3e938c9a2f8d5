// SPDX-License-Identifier: Apache-2.0
// What GET /metrics answers: the node's status and latencies, and what its process uses, as
// Prometheus reads them (text format 0.0.4).
#ifndef NODE_HTTP_METRICS_H
#define NODE_HTTP_METRICS_H

#include "base/buffer.h"
#include "node/data/latencies.h"
#include "node/data/status.h"
#include "node/observe/figures.h"

#define METRICS_TYPE "text/plain; version=0.0.4; charset=utf-8" // of the content

// Appends all of it, in a fixed order. The status is a reply to METHOD_STATUS: that to a ping lacks
// most counters.
void metrics_write(const struct status *status, const struct latencies *latencies,
                   struct buffer *out);

// Appends the numbers of Redis clients, of their commands, and of requests that were not atomic.
void metrics_write_redis(uint32_t clients, uint64_t commands, uint64_t nonatomic,
                         struct buffer *out);

// Directly follows metrics_write_redis, once for each refused command. The name is not escaped.
void metrics_write_refused(const char *command, uint64_t count, struct buffer *out);

void metrics_write_figures(const struct figures *figures, struct buffer *out);

// Directly follows metrics_write_figures, once for each member that has failed recently.
void metrics_write_failures(const char *member, uint32_t count, struct buffer *out);

// Appends the open client connections of each port.
void metrics_write_connections(uint32_t native, uint32_t http, uint32_t redis, struct buffer *out);

struct memory_use {
    const char *purpose; // NULL ends a list
    uint64_t bytes;
};

// Appends the memory budget, its use by purpose, and how often client buffers were short.
void metrics_write_memory(const struct memory_use *uses, uint64_t budget, uint64_t shortages,
                          struct buffer *out);

struct process_use {
    uint64_t started_ms; // since 1970; always the same
    uint64_t cpu_us;     // of all its threads, within the kernel too
    uint64_t resident_bytes;
    uint64_t certificate_end_ms; // since 1970; 0: it has none
    uint64_t disk_size_bytes;    // of the data directory's file system; 0: unknown
    uint64_t disk_free_bytes;    // that the process may use
};

// Appends that, under the names that all programs give it.
void metrics_write_process(const struct process_use *use, struct buffer *out);

struct process_metrics {
    bool is_up;
    struct buffer text; // what the functions above wrote in that process
};

// Appends the metrics of all processes of a node, each sample with a `process` label from 1.
void metrics_merge(const struct process_metrics *processes, uint32_t count, bool with_buckets,
                   struct buffer *out);

#endif
