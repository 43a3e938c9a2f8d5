// SPDX-License-Identifier: Apache-2.0
// A published number beside what a run found. Pure.
#ifndef SIM_STUDY_REPRODUCE_COMPARE_H
#define SIM_STUDY_REPRODUCE_COMPARE_H

#include "sim/common/output/row.h"
#include "sim/study/reproduce/published.h"

// A run may be off by chance: by so many standard errors of its mean.
enum { COMPARE_ERRORS = 3 };

// X(name, word, what it means)
#define VERDICT_MAP(X)                                                                             \
    X(VERDICT_SAME, "yes", "within the precision of the source and the error of the run")          \
    X(VERDICT_KNOWN, "known", "differs, and it is known why")                                      \
    X(VERDICT_OTHER, "no", "differs")

enum verdict {
#define X(name, word, text) name,
    VERDICT_MAP(X)
#undef X
        VERDICTS
};

struct comparison {
    const struct published_table *table;
    const struct published_value *value;
    const char *command; // which makes it, as it can be typed
    uint32_t repetitions;
    double published;
    double found;
    double error;     // standard error of `found`
    double precision; // of the source: half a unit of its last digit, or what the table says
    enum verdict verdict;
};

// The word of a verdict: "yes".
const char *verdict_word(enum verdict verdict);

// How many rows of a run the table means by this value: 1, unless the list is wrong. Fills found,
// error, published, precision and the verdict from the last of them.
size_t compare(const struct row *rows, size_t count, struct comparison *comparison);

#endif
