// SPDX-License-Identifier: Apache-2.0
// Any bytes as a trace, its lines taken whole, by what they look like and by columns, and as a file
// of delays: refused with a sentence, or every line is counted and no key stands there twice.
#include "base/check.h"
#include "base/foreign.h"
#include "sim/common/number/delay.h"
#include "sim/common/workload/traces.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

// Lines that are not blank.
static uint64_t lines_of(struct slice bytes)
{
    uint64_t lines = 0;
    bool has_text = false;

    for (size_t i = 0; i <= bytes.size; i++) {
        if (i < bytes.size && bytes.data[i] != '\n') {
            has_text |= !memchr(" \t\r", bytes.data[i], 3);
            continue;
        }
        lines += has_text;
        has_text = false;
    }
    return lines;
}

// The bytes are NULL where lines may be passed over.
static void look_at(const struct trace *trace, struct slice bytes)
{
    uint64_t sum = 0;

    check(!bytes.data || trace->lines == lines_of(bytes));
    for (uint32_t key = 0; key < trace->keys; key++) {
        check(trace->counts[key] > 0 && trace_key_of_line(trace, sum) == key);
        sum += trace->counts[key];
        for (uint32_t other = 0; other < key && key < 100; other++)
            check(!slice_equal(trace_key(trace, key), trace_key(trace, other)));
    }
    check(sum == trace->lines);
}

// Packed files have other lines, a mark in front of the first is none of it.
static bool is_plain(struct slice bytes)
{
    static const char *const starts[] = {"\x1f\x8b\x08", "\xef\xbb\xbf"};

    for (size_t i = 0; i < sizeof starts / sizeof starts[0]; i++) {
        size_t size = strlen(starts[i]);

        if (bytes.size >= size && memcmp(bytes.data, starts[i], size) == 0)
            return false;
    }
    return !foreign_is_zstd(bytes);
}

static void read_traces(const char *path, struct slice bytes)
{
    const struct traces_setup setups[] = {
        {.path = path, .layout = "lines"},
        {.path = path},
        {.path = path, .columns = "time,key,op", .every_s = 60},
        {.path = path, .columns = "key=k,size=s"},
        {.path = path, .layout = "pageviews"},
        {.path = path, .layout = "oracleGeneral"},
    };

    for (size_t i = 0; i < sizeof setups / sizeof setups[0]; i++) {
        struct buffer why = {0};
        struct traces traces = {0};
        int err = traces_read(&setups[i], &traces, &why);

        check(err ? why.size > 0 : why.size == 0);
        for (uint32_t at = 0; at < traces.count; at++)
            look_at(traces.list[at], i == 0 && is_plain(bytes) ? bytes : (struct slice){0});
        traces_done(&traces);
        buffer_done(&why);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    int file = memfd_create("fuzz", 0);
    struct buffer why = {0};
    double *delays;
    size_t count;
    char path[64];
    int err;

    check(file >= 0 && write(file, data, size) == (ssize_t)size);
    snprintf(path, sizeof path, "/proc/self/fd/%d", file);
    read_traces(path, slice_of(data, size));
    err = delay_file_read(path, &delays, &count, &why);
    check(err ? why.size > 0 : why.size == 0);
    if (!err) {
        for (size_t i = 0; i < count; i++)
            check(delays[i] >= (i ? delays[i - 1] : 0));
        free(delays);
    }
    buffer_done(&why);
    close(file);
    return 0;
}
