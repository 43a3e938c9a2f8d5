// SPDX-License-Identifier: Apache-2.0
// The numbers that `quorate-sim placement` must give again, once: for `quorate-sim reproduce` and
// for the tests. Each table has its source and the command that makes it.
#ifndef SIM_STUDY_REPRODUCE_PUBLISHED_H
#define SIM_STUDY_REPRODUCE_PUBLISHED_H

#include <stddef.h>
#include <stdint.h>

// Where a number comes from, which says what its digits are worth.
// X(name, key in CSV and JSON, head of its column)
#define PUBLISHED_MAP(X)                                                                           \
    X(PUBLISHED_PRINTED, "printed", "published")                                                   \
    X(PUBLISHED_FIGURE, "figure", "from chart")                                                    \
    X(PUBLISHED_FORMULA, "formula", "formula")                                                     \
    X(PUBLISHED_CALCULATED, "calculated", "calculated")

enum published_kind {
#define X(name, key, head) name,
    PUBLISHED_MAP(X)
#undef X
};

struct published_value {
    const char *value; // with the digits of the source
    const char *where; // which row of the run: columns of its CSV, "copies=1 vnodes=32"
    const char *known; // why it is known to differ; NULL: it should not
};

// Tables with the same arguments and repetitions stand one behind the other and share a run.
struct published_table {
    const char *name;  // one word
    const char *title; // what is counted, and where
    const char *source;
    enum published_kind kind;
    const char *arguments; // of `quorate-sim placement`
    uint32_t quick, full;  // repetitions
    const char *rows;      // what the rows of all values share, like `where`
    double within;         // what a source that was read off or calculated may be off by; 0: half a
                           // unit of the last digit
    const struct published_value *values;
    size_t count;
};

extern const struct published_table published_tables[];
extern const size_t published_count;

#endif
