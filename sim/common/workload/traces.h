// SPDX-License-Identifier: Apache-2.0
// A file of requests as traces: one, or one for each hour or other stretch of time.
#ifndef SIM_COMMON_WORKLOAD_TRACES_H
#define SIM_COMMON_WORKLOAD_TRACES_H

#include "sim/common/workload/trace.h"

enum { TRACES_MAX = 1000 };

struct traces_setup {
    const char *path;    // "-": standard input
    const char *columns; // see layout.h; NULL: not given
    const char *layout;
    double every_s; // 0: all in one
};

struct traces {
    struct trace **list; // in the order of time; stretches without a request are left out
    uint32_t count;
    struct layout layout;
    uint64_t passed_over; // lines with columns whose key is empty or too long
};

// ERR_INVALID or ERR_IO; `why` then says what, and what is allowed (a sentence without a full
// stop).
int traces_read(const struct traces_setup *setup, struct traces *out, struct buffer *why);
void traces_done(struct traces *traces);

// The whole of a file as one trace, by what its first lines look like.
int trace_read(const char *path, struct trace **out, struct buffer *why);

#endif
