// SPDX-License-Identifier: Apache-2.0
// While a trace grows, an open-addressing table of key numbers finds the keys that were there
// before; it is at most half full, grows by doubling and is gone afterwards. What stays is 8 bytes
// a key beside its text, and 4 for each other column.
#include "sim/common/workload/trace.h"

#include "base/check.h"
#include "base/option.h"
#include "node/data/hash.h"
#include "sim/common/workload/workload.h"
#include "sim/common/workload/zipf.h"

#include <stdlib.h>

enum { SLOTS_MIN = 1024, STRIDE = 64 };

struct index {
    uint32_t *slots; // number of a key + 1; 0: free
    size_t capacity; // a power of two
};

struct slice trace_key(const struct trace *trace, uint64_t key)
{
    uint32_t begin = key ? trace->ends[key - 1] : 0;

    check(key < trace->keys);
    return slice_of(trace->texts.data + begin, trace->ends[key] - begin);
}

// ---- growing ------------------------------------------------------------------------------------

// The slot where a text stands or would stand.
static size_t index_find(const struct index *index, const struct trace *trace, struct slice text)
{
    size_t mask = index->capacity - 1;
    size_t at = (size_t)hash_64(text) & mask;

    while (index->slots[at] && !slice_equal(trace_key(trace, index->slots[at] - 1), text))
        at = (at + 1) & mask;
    return at;
}

static uint32_t *column_grow(uint32_t *column, size_t keys)
{
    return (uint32_t *)memory_grow(column, keys * sizeof *column);
}

static void index_grow(struct index *index, struct trace *trace)
{
    size_t capacity = index->capacity ? 2 * index->capacity : SLOTS_MIN;

    free(index->slots);
    index->slots = (uint32_t *)memory_new(capacity * sizeof *index->slots);
    index->capacity = capacity;
    trace->ends = column_grow(trace->ends, capacity / 2);
    trace->counts = column_grow(trace->counts, capacity / 2);
    if (trace->writes)
        trace->writes = column_grow(trace->writes, capacity / 2);
    if (trace->sizes)
        trace->sizes = column_grow(trace->sizes, capacity / 2);
    for (uint32_t key = 0; key < trace->keys; key++)
        index->slots[index_find(index, trace, trace_key(trace, key))] = key + 1;
}

struct trace *trace_new(const struct layout *layout)
{
    struct trace *trace = (struct trace *)memory_new(sizeof *trace);

    trace->index = (struct index *)memory_new(sizeof *trace->index);
    if (layout_has(layout, COLUMN_OPERATION))
        trace->writes = column_grow(NULL, 1);
    if (layout_has(layout, COLUMN_SIZE))
        trace->sizes = column_grow(NULL, 1);
    return trace;
}

static int key_add(struct trace *trace, struct slice text, struct buffer *why)
{
    if (trace->keys == TRACE_KEYS_MAX)
        return option_refuse(why, "a trace is limited to 50 million distinct keys");
    if (trace->texts.size + text.size > UINT32_MAX)
        return option_refuse(why, "the keys of a trace are limited to 4 GiB in total");
    buffer_add_slice(&trace->texts, text);
    trace->ends[trace->keys] = (uint32_t)trace->texts.size;
    trace->counts[trace->keys] = 0;
    if (trace->writes)
        trace->writes[trace->keys] = 0;
    if (trace->sizes)
        trace->sizes[trace->keys] = 0;
    trace->keys += 1;
    return 0;
}

int trace_add(struct trace *trace, const struct record *record, struct buffer *why)
{
    uint32_t *slot;

    if (record->count > UINT32_MAX - trace->lines)
        return option_refuse(why, "a trace is limited to 2^32 - 1 requests");
    if (2 * (size_t)trace->keys >= trace->index->capacity)
        index_grow(trace->index, trace);
    slot = &trace->index->slots[index_find(trace->index, trace, record->key)];
    if (!*slot) {
        if (key_add(trace, record->key, why))
            return ERR_INVALID;
        *slot = trace->keys;
    }
    trace->counts[*slot - 1] += (uint32_t)record->count;
    trace->lines += record->count;
    if (trace->writes && record->write) {
        trace->writes[*slot - 1] += (uint32_t)record->count;
        trace->written += record->count;
    }
    if (trace->sizes && record->size)
        trace->sizes[*slot - 1] = record->size;
    return 0;
}

static uint64_t *sums_of(const uint32_t *counts, uint32_t keys)
{
    uint64_t *before = (uint64_t *)memory_new((keys / STRIDE + 1) * sizeof *before);
    uint64_t sum = 0;

    for (uint32_t key = 0; key < keys; key++) {
        if (key % STRIDE == 0)
            before[key / STRIDE] = sum;
        sum += counts[key];
    }
    return before;
}

static void index_free(struct trace *trace)
{
    if (trace->index)
        free(trace->index->slots);
    free(trace->index);
    trace->index = NULL;
}

void trace_settle(struct trace *trace)
{
    check(trace->keys > 0);
    index_free(trace);
    trace->before = sums_of(trace->counts, trace->keys);
    if (trace->writes)
        trace->writes_before = sums_of(trace->writes, trace->keys);
}

void trace_free(struct trace *trace)
{
    if (!trace)
        return;
    index_free(trace);
    buffer_done(&trace->texts);
    free(trace->ends);
    free(trace->counts);
    free(trace->writes);
    free(trace->sizes);
    free(trace->places);
    free(trace->before);
    free(trace->writes_before);
    free(trace);
}

// ---- reads and writes ---------------------------------------------------------------------------

enum trace_part trace_part(const struct trace *trace, bool write)
{
    if (!trace->writes || trace->written == (write ? 0 : trace->lines))
        return TRACE_ALL;
    return write ? TRACE_WRITES : TRACE_READS;
}

static uint64_t part_of(enum trace_part part, uint64_t all, uint64_t writes)
{
    return part == TRACE_ALL ? all : part == TRACE_WRITES ? writes : all - writes;
}

uint64_t trace_part_size(const struct trace *trace, enum trace_part part)
{
    return part_of(part, trace->lines, trace->written);
}

uint32_t trace_part_count(const struct trace *trace, enum trace_part part, uint64_t key)
{
    uint32_t writes = part == TRACE_ALL ? 0 : trace->writes[key];

    return (uint32_t)part_of(part, trace->counts[key], writes);
}

static uint64_t part_before(const struct trace *trace, enum trace_part part, uint32_t stride)
{
    uint64_t writes = part == TRACE_ALL ? 0 : trace->writes_before[stride];

    return part_of(part, trace->before[stride], writes);
}

uint64_t trace_part_key(const struct trace *trace, enum trace_part part, uint64_t request)
{
    uint32_t low = 0;
    uint32_t high = (trace->keys - 1) / STRIDE; // the last run that begins at or before the request
    uint32_t key;

    check(request < trace_part_size(trace, part));
    while (low < high) {
        uint32_t middle = high - (high - low) / 2;

        if (part_before(trace, part, middle) <= request)
            low = middle;
        else
            high = middle - 1;
    }
    request -= part_before(trace, part, low);
    for (key = low * STRIDE; request >= trace_part_count(trace, part, key); key++)
        request -= trace_part_count(trace, part, key);
    return key;
}

uint64_t trace_key_of_line(const struct trace *trace, uint64_t line)
{
    return trace_part_key(trace, TRACE_ALL, line);
}

// ---- what it resembles --------------------------------------------------------------------------

// How often two requests by Zipf's law are for the same key: the sum of the squares of all shares.
static double zipf_meeting(uint64_t keys, double theta)
{
    double sum = zipf_sum(keys, theta);

    return zipf_sum(keys, 2 * theta) / (sum * sum);
}

// Pairs of different requests: so a few requests for many keys, each asked for at random, are not
// taken for uneven ones.
double trace_theta(const struct trace *trace)
{
    double lines = (double)trace->lines;
    double low = 0, high = 2, pairs = 0;

    for (uint32_t key = 0; key < trace->keys; key++)
        pairs += (double)trace->counts[key] * ((double)trace->counts[key] - 1);
    if (trace->lines < 2 || trace->keys < 2)
        return 0;
    for (unsigned halvings = 0; halvings < 30; halvings++) {
        double middle = (low + high) / 2;

        if (zipf_meeting(trace->keys, middle) < pairs / (lines * (lines - 1)))
            low = middle;
        else
            high = middle;
    }
    return low;
}
