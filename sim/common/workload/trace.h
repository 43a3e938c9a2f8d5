// SPDX-License-Identifier: Apache-2.0
// A trace: the distinct keys of requests, numbered as they first appear, and how often each is
// asked for.
#ifndef SIM_COMMON_WORKLOAD_TRACE_H
#define SIM_COMMON_WORKLOAD_TRACE_H

#include "base/buffer.h"
#include "sim/common/workload/record.h"

struct trace {
    struct buffer texts; // all keys, one behind the other
    uint32_t *ends;      // where each ends in `texts`
    uint32_t *counts;    // requests for each
    uint32_t *writes;    // those of them that write; NULL: not said
    uint32_t *sizes;     // of the values, as last said; NULL: not said
    uint64_t *before;    // requests for the keys before every 64th
    uint64_t *writes_before;
    uint32_t keys;
    uint64_t lines;           // all requests
    uint64_t written;         // all writes
    double from, until;       // seconds, of the first and the last request; 0: not said
    struct index *index;      // while it grows; else NULL
    struct key_place *places; // of each key (order.h); NULL until traces_order
};

// An empty one for lines of that layout.
struct trace *trace_new(const struct layout *layout);
void trace_free(struct trace *trace);

// At most TRACE_KEYS_MAX keys and 4 GiB of their texts. ERR_INVALID; `why` then says what is
// allowed (a sentence without a full stop).
int trace_add(struct trace *trace, const struct record *record, struct buffer *why);

// After the last: what follows wants it. There must be a key.
void trace_settle(struct trace *trace);

struct slice trace_key(const struct trace *trace, uint64_t key);

// The key of a request 0..lines-1, were the requests sorted by key.
uint64_t trace_key_of_line(const struct trace *trace, uint64_t line);

// Some requests: where reads and writes are not told apart, or there is none such, all stand for
// them.
enum trace_part { TRACE_ALL, TRACE_READS, TRACE_WRITES };
enum trace_part trace_part(const struct trace *trace, bool write);
uint64_t trace_part_size(const struct trace *trace, enum trace_part part);
uint32_t trace_part_count(const struct trace *trace, enum trace_part part, uint64_t key);
uint64_t trace_part_key(const struct trace *trace, enum trace_part part, uint64_t request);

// The theta of a Zipf distribution over as many keys by which two requests are for the same key as
// often as here: 0 to 2.
double trace_theta(const struct trace *trace);

#endif
